# Leases beside a member of release 1.2.0, which logs no first renewals and serves no courier.
#
# Tier: all
# Needs: releases
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upgrades/old_leader_leases.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use List::Util 'first';
use QuorumCluster;
use Releases;
use Test::More;
use Time::HiRes 'time';
use Waits 'make_leader';

my $release = first { $_->{commit} =~ /^5af3427d/ } releases();
plan(skip_all => 'release 1.2.0 is not built') if !$release;

my $cluster = QuorumCluster->new('old_leases',
	conf => "pg_quorum.request_timeout = '60s'\npg_quorum.stall_timeout = 0")->start;
$cluster->node(1)->stop;
use_release($cluster->node(1), $release);
$cluster->start_member(1);

make_leader($cluster, 2);
my $lease = $cluster->sql(2, "SELECT quorum.lease_grant('3600s')");

sub remaining
{
	return $cluster->sql(2, "SELECT extract(epoch FROM remaining) FROM quorum.lease_ttl($lease)");
}

# The time of this leader would count against the lease, had the old one not led afterwards
make_leader($cluster, 3);
$cluster->wait_until('some seconds of the lease', sub { remaining() < 3596 });
make_leader($cluster, 1);
my $renewed_at = time();
$cluster->sql(1, "SELECT quorum.lease_keepalive($lease)");
make_leader($cluster, 2);
cmp_ok(remaining() + (time() - $renewed_at),
	'>=', 3600, 'the next leader keeps a renewal that the old release has answered');

make_leader($cluster, 1);
my $worker = $cluster->worker_pid(2, 'pg_quorum raft');
$cluster->stop_asleep(2, $worker);
is($cluster->sql(2, "SELECT quorum.lease_keepalive($lease)"),
	'01:00:00', 'a courier finds the member that serves it');
kill('CONT', $worker);

$cluster->stop;
done_testing();
