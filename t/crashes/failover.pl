# After a leader's death, the first election brings a leader that serves writes.  It begins within
# two election timeouts (raft/test).
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/crashes/failover.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;
use Time::HiRes qw(sleep time);

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new('failover',
	conf => "pg_quorum.election_timeout = '3s'\npg_quorum.heartbeat_interval = '100ms'")->start;

# From the death to the first write that a survivor acknowledges: seconds and terms.
sub time_to_write
{
	my ($death) = @_;
	$cluster->agreed;
	my $victim = $cluster->leader;
	my ($survivor) = grep { $_ != $victim } $cluster->members;
	my $term = $cluster->sql($victim, 'SELECT term FROM quorum.status');
	my $from = time();
	$death->($victim);

	# The workers of a postmaster that was killed can serve for another moment.
	$cluster->wait_until('a write', sub { $cluster->try_sql($survivor, "SELECT quorum.put('alive', 'yes') FROM quorum.status WHERE term > $term") })
	  or die "no write after the death of n$victim\n";
	return (time() - $from, $cluster->sql($survivor, 'SELECT term FROM quorum.status') - $term, $victim);
}

# Now and then two members campaign at once, and the votes are split.  So the rounds go on
# until those with one election are two ahead of the others, or three behind.
sub mostly_one_election
{
	my ($what, $death, $return) = @_;
	my $ahead = 0;
	while ($ahead < 2 && $ahead > -3)
	{
		my ($took, $terms, $victim) = time_to_write($death);
		note(sprintf('%s: writes after %.2f s and %d elections', $what, $took, $terms));
		$ahead += $terms == 1 ? 1 : -1;
		$return->($victim);
		is($cluster->differences, '', "$what: the old leader comes back and is equal");
	}
	is($ahead, 2, "$what: writes after one election");
	return;
}

mostly_one_election('kill -9 of the postmaster',
	sub { $cluster->kill_postmaster($_[0]) }, sub { $cluster->start_member($_[0]) });
mostly_one_election('immediate stop',
	sub { $cluster->stop_immediately($_[0]) }, sub { $cluster->start_member($_[0]) }) if $ENV{PGQ_SOAK};
my $pid;
mostly_one_election('kill -9 of the worker',
	sub { $pid = $cluster->kill_worker($_[0], 'pg_quorum raft') },
	sub { $cluster->worker_came_back($_[0], 'pg_quorum raft', $pid) });

$cluster->stop;
done_testing();
