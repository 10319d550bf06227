# The comparison of the members' contents ignores an instance that is not the member
# of this cluster any more.  Its contents differ, and must not stop the cluster.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upkeep/other_contents.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Psql;
use QuorumCluster;
use Test::More;

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new('other', conf => "pg_quorum.corrupt_check_interval = '1s'\ntrack_functions = all\n")->start;
$cluster->leader;
$cluster->sql(1, "SELECT quorum.put('key', 'old cluster')");

# Member 3 founds a cluster of its own while the others are down.
$cluster->node($_)->stop('fast') for 1, 2;
$cluster->wait_until('loss of the leader', sub { ($cluster->try_sql(3, 'SELECT leader IS NULL FROM quorum.status') // '') eq 't' });
$cluster->sql(3, 'SELECT quorum.new_cluster(0)');
$cluster->sql(3, "SET pg_quorum.commit_mode = immediate;
	SELECT count(quorum.put('key', 'new cluster')) FROM generate_series(1, 100)");

# They would stop if they met it before they have a quorum.
$cluster->node(3)->stop('fast');
$cluster->start_member($_) for 1, 2;
ok($cluster->leader(among => [ 1, 2 ]), 'the others continue as the old cluster');
$cluster->start_member(3);
$cluster->sql(1, "SELECT quorum.put('key', 'old cluster')");

# An alarm would be raised after the second whole comparison.
my $calls = "SELECT coalesce(sum(calls), 0) FROM pg_stat_user_functions WHERE funcname = 'peer_hash'";
sub comparisons { return $cluster->sql(1, $calls) + $cluster->sql(2, $calls) }
my $before = comparisons();
ok($cluster->wait_until('four comparisons', sub { comparisons() >= $before + 4 }), 'they compare their contents');
is($cluster->sql(1, 'SELECT count(*) FROM quorum.alarms'), '0', 'no alarm because of the new cluster');
is($cluster->sql(1, "SELECT quorum.get('key')"), 'old cluster', 'clients can read');

$cluster->stop;
done_testing();
