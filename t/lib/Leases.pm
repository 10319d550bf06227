# Leases - let leases expire although an election can come at any time.
#
#   my $term = lease_term($cluster, $member);
#   $cluster->advance_clock(600);
#   ok(await_lessor($cluster, $member, $term, sub { is_gone() }, sub { $cluster->advance_clock(600) }));
#
# A new leader rightly forgets the time since a lease's last checkpoint.  So that time must pass
# once for each leader.  The TTL should be longer than the limit of a wait.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Leases.pm

package Leases;

use strict;
use warnings;
use Exporter 'import';
use PostgreSQL::Test::Utils 'slurp_file';

our @EXPORT_OK = qw(ask_lessor lease_term await_lessor);

# The leader answers once it counts the time of leases.  It needs no apply for that.
sub ask_lessor
{
	my ($cluster, $i) = @_;
	return $cluster->sql($i, "SELECT quorum.lease_keepalive_many('{987654321}')");
}

# The leader of this term, or of a later one, counts the time from now on.  A leader that has stood
# still begins anew too, so the result counts that like a term.
sub lease_term
{
	my ($cluster, $i) = @_;
	my $term = $cluster->sql($i, 'SELECT term FROM quorum.status');
	for my $member ($cluster->members)
	{
		my @restarts = slurp_file($cluster->node($member)->logfile) =~ /time of leases anew/g;
		$term += @restarts;
	}
	ask_lessor($cluster, $i);
	return $term;
}

# Wait for what the leader does when time has passed.  Calls the last function in each later term.
sub await_lessor
{
	my ($cluster, $i, $term, $is_done, $pass_time) = @_;
	return $cluster->wait_until(
		'the leader to act on a lease',
		sub {
			return 1 if $is_done->();
			my $present = lease_term($cluster, $i);
			$pass_time->() if $present != $term;
			$term = $present;
			return 0;
		});
}

1;
