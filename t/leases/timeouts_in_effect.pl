# Leases follow the election timeout that is in effect, however the two timeouts are set.  They get
# the least TTL that belongs to it, and they end.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/leases/timeouts_in_effect.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Dice;
use FaultSeed 'fault_seed';
use List::Util 'max';
use POSIX 'ceil';
use Psql;
use QuorumCluster;
use Test::More;
use Timeout 'eventually';

Psql::keep_all_sessions();

my $cluster =
  QuorumCluster->new('in_effect', members => 1, conf => "pg_quorum.request_timeout = '60s'")->start;
my $node = $cluster->node(1);
my $dice = Dice->new(fault_seed());
note('seed ', fault_seed());

# Heartbeat intervals and election timeouts, in ms
my @pairs = ([ 400, 25 ], [ 100, 50 ], [ 300, 1000 ]);
push @pairs, [ $dice->one_of(20, 70, 150, 600, 1100), $dice->one_of(25, 90, 500, 1000, 1390) ]
  for 1 .. ($ENV{PGQ_SOAK} ? 20 : 1);

for my $pair (@pairs)
{
	my ($heartbeat, $election) = @$pair;
	my $name = "heartbeats of $heartbeat ms, election timeout of $election ms";
	my $in_effect = $heartbeat * max(5, int($election / $heartbeat));
	$node->append_conf('postgresql.conf',
		"pg_quorum.heartbeat_interval = $heartbeat\npg_quorum.election_timeout = $election");
	$node->reload;
	my $read = q{SELECT string_agg(setting, ' ' ORDER BY name DESC) FROM pg_settings
		WHERE name ~ '^pg_quorum.(heartbeat_interval|election_timeout)'};
	eventually("$name: both are shown as they were set",
		sub { $cluster->sql(1, $read) eq "$heartbeat $election" });

	my $granted = $cluster->sql(
		1, "SELECT extract(epoch FROM granted)::int
		FROM quorum.lease_grant('1s') AS id, quorum.lease_ttl(id)");
	is($granted, ceil(1.5 * $in_effect / 1000), '... the least TTL');
	eventually('... and the lease ends',
		sub { $cluster->sql(1, 'SELECT count(*) FROM quorum.leases') == 0 });
}

$cluster->stop;
done_testing();
