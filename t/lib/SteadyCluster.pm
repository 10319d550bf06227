# SteadyCluster - a QuorumCluster that starts with its elections prevented (Elections.pm).
#
# All links of a member are opened anew when its timeout changes.  So only one member begins with
# the short timeout that brings the first leader.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/SteadyCluster.pm

package SteadyCluster;

use strict;
use warnings;
use parent 'QuorumCluster';
use Elections 'prevent_elections';

sub configure
{
	my ($self, $i) = @_;
	$self->SUPER::configure($i);
	$self->node($i)->append_conf('postgresql.conf', "pg_quorum.election_timeout = '20s'")
	  if $self->{starting} && $i != 2;
	return;
}

# Member 1 leads afterwards.
sub start
{
	my ($self) = @_;
	local $self->{starting} = 1;
	$self->SUPER::start;
	prevent_elections($self, leader => 1);
	return $self;
}

1;
