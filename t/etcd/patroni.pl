# Patroni with "etcd3:" at our gateways: two PostgreSQL nodes are bootstrapped, replicate, are switched
# over, and fail over when the primary is killed, also while a member of ours is dead, the leader.  Without
# a majority of our members the primary is demoted, and returns with them.
#
# This runs with Debian's Patroni, without TLS and users.
#
# Tier: ci
# Needs: patroni
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/etcd/patroni.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PatroniSteps 'use_patroni';
use QuorumCluster;
use Test::More;

-x "/usr/bin/$_" or BAIL_OUT("$_ is missing: run scripts/install-deps") for qw(patroni patronictl);
my $cluster = QuorumCluster->new('patroni', gateway => 1)->start;
use_patroni($cluster, programs => '/usr/bin', etcd3 => '  hosts: ' . $cluster->endpoints);
$cluster->stop;
done_testing();
