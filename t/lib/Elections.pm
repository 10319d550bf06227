# Elections - no election while a test needs its leader to stay.
#
#   my $leader = prevent_elections($cluster);
#   allow_elections($cluster);
#
# Without elections the leader still hands over when it is told to, or shut down.
# A lease then has a TTL of at least 30 seconds.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Elections.pm

package Elections;

use strict;
use warnings;
use Carp;
use Exporter 'import';
use Waits 'make_leader';

our @EXPORT_OK = qw(prevent_elections allow_elections);

sub set_timeout
{
	my ($cluster, $i, $timeout) = @_;
	return if $cluster->sql($i, 'SHOW pg_quorum.election_timeout') eq $timeout;

	my $node   = $cluster->node($i);
	my $logged = -s $node->logfile;
	$node->append_conf('postgresql.conf', "pg_quorum.election_timeout = '$timeout'");
	$node->reload;
	$node->wait_for_log(qr/new timeouts/, $logged);
	return;
}

# Returns the leader, which the caller may choose.  A member starts over as a follower when its
# timeout changes, so that one gets the long timeout first, and the leadership afterwards.
sub prevent_elections
{
	my ($cluster, $leader) = @_;
	$cluster->agreed or croak 'the members do not agree on a leader';
	$leader //= ($cluster->followers)[0];
	for my $i ($leader, grep { $_ != $leader } $cluster->running)
	{
		set_timeout($cluster, $i, '20s');
		make_leader($cluster, $leader);
	}
	return $leader;
}

# Give these members, or all that run, the default timeout.
sub allow_elections
{
	my ($cluster, @members) = @_;
	set_timeout($cluster, $_, '1s') for @members ? @members : $cluster->running;
	return;
}

1;
