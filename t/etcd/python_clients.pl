# python3-etcd3 (gRPC) and python3-etcd3gw (JSON, by its default path /v3alpha) through
# their whole API: test/etcd/python_clients, on our members, and with PGQ_SOAK on Debian's etcd.
#
# Tier: ci
# Needs: etcd-python, etcd
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/etcd/python_clients.pl

use strict;
use warnings;
use Cwd 'abs_path';
use File::Temp 'tempdir';
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ClientPrograms;
use Etcd;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

my $program = abs_path("$FindBin::RealBin/../../test/etcd/python_clients");

# What the tests demand is what an etcd does.
if ($ENV{PGQ_SOAK})
{
	my $etcd = Etcd->new->start;
	run_program('etcd', [ $program, $etcd->endpoint(1), '--api-path', '/v3/' ], expire => sub { sleep($_[0]) });
	$etcd->stop;
}

# One of our members has TLS besides, which etcd3 wants for passwords.
my $folder = tempdir('pgq_python_XXXXXX', TMPDIR => 1, CLEANUP => 1);
my $cluster = QuorumCluster->new('python', members => 2, gateway => 1, conf => "pg_quorum.request_timeout = '120s'")->start;
my $tls = $cluster->serve_tls(2, $folder);
ok($cluster->node(1)->poll_query_until('postgres',
	'SELECT count(*) = 2 AND bool_and(cardinality(client_urls) > 0) FROM quorum.members'),
	'the members have said where they serve clients');

run_program('pg_quorum', [ $program, $cluster->endpoint(1), '--tls', $tls, "$folder/cert.pem" ], expire => sub { expire_leases($cluster, @_) });

is($cluster->differences, '', 'all members are equal');
is($cluster->findings, '', 'all pages are sound');
$cluster->stop;
done_testing();
