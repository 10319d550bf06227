# Leases while the answers of the leader are late, and their checkpoints after a change of leader.
#
# Tier: ci
# Needs: nothing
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
use Psql;
use Leases qw(await_lessor lease_term);
use QuorumCluster;
use Test::More;
use Waits 'make_leader';

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new('late', proxies => 1, conf => "pg_quorum.request_timeout = '60s'\npg_quorum.lease_checkpoint_interval = '1000s'\nlog_min_messages = debug1")->start;

$cluster->sql(1, "SELECT quorum.lease_grant('10000s')");
my ($leader) = $cluster->followers;
make_leader($cluster, $leader);

# The first checkpoint comes after one interval, not after two.
my $term = lease_term($cluster, $leader);
my $recorded = sub { $cluster->sql($leader, q{SELECT max(substring(request::text FROM '(?i)"remaining_?TTL": "?(\d+)')::int) FROM quorum.raft_log}) };
$cluster->advance_clock(1000);
await_lessor($cluster, $leader, $term, $recorded, sub { $cluster->advance_clock(1000) });
cmp_ok($recorded->() || 0, '>', 10000 - 1250, 'a new leader records the remaining time of a lease in time');

my ($follower) = $cluster->followers;
my @others = grep { $_ != $follower } $cluster->members;

# Each answer takes more than two election timeouts, but much less than the TTL.
my $holder = $cluster->session($follower);
$cluster->send_to($holder, "SELECT quorum.session_lease('600s'); SELECT 'token=' || quorum.lock('late');");
$cluster->hear($holder, qr/token=\d/) or die 'no lock';
$cluster->set_links('late', $cluster->links_from([$follower], \@others));
for (1 .. 3)
{
	my $offset = -s $cluster->node($follower)->logfile;
	$cluster->advance_clock(220);
	$cluster->wait_until('a renewal', sub {
		$cluster->node($follower)->log_contains(qr/renewed the leases of/, $offset)
		  && $cluster->sql($others[0], "SELECT min(remaining) > '400s' FROM quorum.leases") eq 't' }) or last;
}
$cluster->set_links('pass', $cluster->links_from([$follower], \@others));
$cluster->send_to($holder, "SELECT 'unlocked=' || quorum.unlock('late');\n\\echo END");
$cluster->hear($holder, qr/END/);
like($holder->{out}, qr/unlocked=true/, 'a session keeps its lock although all renewals are answered late');

$cluster->stop;
done_testing();
