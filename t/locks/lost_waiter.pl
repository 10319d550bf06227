# acquire() enters the queue again if a renewal tells it first that its place is lost, as happens
# on a member that was cut off.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/locks/lost_waiter.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use IdleSession;
use QuorumCluster;
use Test::More;
use Timeout 'eventually';

my $cluster =
  QuorumCluster->new('waiter', members => 1, conf => "pg_quorum.request_timeout = '120s'")->start;
my ($holder, $waiter) = map { IdleSession->new($cluster, 1) } 1, 2;
my $held = $holder->sql("SELECT quorum.acquire('job', 'holder', '1h')");
my $place = "FROM quorum.keys WHERE key ^@ 'job/' AND create_revision > $held";

sub waiting_token { return $holder->sql("SELECT coalesce(max(create_revision), 0) $place") }

$waiter->begin("SELECT quorum.acquire('job', 'waiter', '1h', 1, '30s')");
eventually('the call waits', \&waiting_token);
my $first = waiting_token();

# With another lease the key stays, so nothing wakes the call.
my $lease = $holder->sql("SELECT lease $place");
$holder->sql("SELECT quorum.put(key, value, lease => quorum.lease_grant('1h')) $place");
$holder->sql("SELECT quorum.lease_revoke($lease)");
eventually('it takes a new place', sub { waiting_token() > $first }, 30);

$holder->sql("SELECT quorum.release('job', $held)");
cmp_ok($waiter->result, '>', $first, 'and gets the lock with that');

$cluster->stop;
done_testing();
