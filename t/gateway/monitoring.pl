# The dashboard and the alerts in monitoring/ fit the metrics of a member.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/gateway/monitoring.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use HTTP::Tiny;
use JSON::XS;
use List::Util 'uniq';
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

my $files   = "$FindBin::RealBin/../../monitoring";
my $cluster = QuorumCluster->new('monitoring', gateway => 1)->start;
my $metrics = HTTP::Tiny->new(no_proxy => '127.0.0.1')->get('http://' . $cluster->endpoint($cluster->leader) . '/metrics')->{content};
$cluster->stop;

my @panels = map { $_->{targets}[0]{expr} } @{ decode_json(slurp_file("$files/dashboard.json"))->{panels} };
my @names  = uniq(map { /\b((?:etcd|grpc_server|pg_quorum)_\w+)/g } @panels, slurp_file("$files/alerts.yml"));
cmp_ok(scalar @names, '>', 10, 'the files use metrics');
is(join(' ', grep { $metrics !~ /^$_[ {]/m } @names), '', 'a member has all of them');

done_testing();
