# Leases while the answers of the leader are late, and their checkpoints after a change of leader.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/leases/late_renewals.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

my $cluster = QuorumCluster->new('late', proxies => 1, conf => "pg_quorum.request_timeout = '60s'\npg_quorum.lease_checkpoint_interval = '100s'\nlog_min_messages = debug1")->start;

$cluster->sql(1, "SELECT quorum.lease_grant('1000s')");
my ($leader) = $cluster->followers;
$cluster->wait_until('a new leader', sub { $cluster->try_sql($leader, "SELECT quorum.move_leader('n$leader')"); $cluster->leader == $leader })
  or die 'the leader stays';
my ($follower) = $cluster->followers;

# Each answer takes more than two election timeouts, but much less than the TTL.
my $holder = $cluster->session($follower);
$cluster->send_to($holder, "SELECT quorum.session_lease('90s'); SELECT 'token=' || quorum.lock('late');");
$cluster->hear($holder, qr/token=\d/) or die 'no lock';
$cluster->set_links('late', "$follower>$leader");
for (1 .. 4)
{
	my $offset = -s $cluster->node($follower)->logfile;
	$cluster->advance_clock(30);
	$cluster->wait_until('a renewal', sub { $cluster->node($follower)->log_contains(qr/renewed the leases of/, $offset) }) or last;
}
$cluster->set_links('pass', "$follower>$leader");
$cluster->send_to($holder, "SELECT 'unlocked=' || quorum.unlock('late');\n\\echo END");
$cluster->hear($holder, qr/END/);
like($holder->{out}, qr/unlocked=true/, 'a session keeps its lock although all renewals are answered late');

# The first one comes after one interval, not after two.
my $first = $cluster->wait_until('a checkpoint', sub {
	$cluster->sql($leader, q{SELECT max(substring(request::text FROM '(?i)"remaining_?TTL": "?(\d+)')::int) FROM quorum.raft_log}) });
cmp_ok($first, '>', 1000 - 195, 'a new leader records the remaining time of a lease in time');

$cluster->stop;
done_testing();
