# SteadyLeader - a leader that stays on a busy machine, for tests of what only a leader does.
#
#   prevent_elections($cluster);
#   allow_elections($cluster);
#
# In between, the leadership can still be handed over, and no lease is shorter than 75 s.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/SteadyLeader.pm

package SteadyLeader;

use strict;
use warnings;
use Carp;
use Exporter 'import';
use Waits 'make_leader';

our @EXPORT_OK = qw(prevent_elections allow_elections);

sub set_timeout
{
	my ($cluster, $i, $timeout) = @_;
	my $node = $cluster->node($i);
	my $from = -s $node->logfile;
	$node->append_conf('postgresql.conf', "pg_quorum.election_timeout = '$timeout'");
	$node->reload;
	$node->wait_for_log(qr/member starts over to use its new timeouts/, $from);
	$cluster->wait_until("a read on n$i", sub { $cluster->try_sql($i, 'SELECT quorum.read_barrier()') }) or croak "n$i does not come back";
	return;
}

# A member that gets a new timeout stops leading, so the leader hands over first.
# Returns the new leader.  No lease is shorter than one and a half of the timeout.
sub prevent_elections
{
	my ($cluster, $timeout) = @_;
	$timeout //= '50s';
	my $leader = $cluster->leader;
	my @others = grep { $_ != $leader } $cluster->running;
	set_timeout($cluster, $_, $timeout) for @others;
	make_leader($cluster, $others[0]);
	set_timeout($cluster, $leader, $timeout);
	return $others[0];
}

sub allow_elections
{
	my ($cluster) = @_;
	set_timeout($cluster, $_, '1s') for $cluster->followers, $cluster->leader;
	return;
}

1;
