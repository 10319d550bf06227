# Results that are too large: the command is carried out on every member, its
# client is told so, and no worker ends.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/sql/large_results.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Grpc qw(b64 range_of);
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;

Psql::keep_all_sessions();

my $cluster = QuorumCluster->new('large', members => 2, gateway => 1, conf => "max_wal_size = '4GB'\npg_quorum.request_timeout = '60s'")->start;
my @members = $cluster->members;
my %worker = map { $_ => $cluster->worker_pid($_, 'pg_quorum raft') } @members;

my $too_large = '8 etcdserver: request was applied, but its response is too large';
my $all       = "quorum.op_range('big/', prefix => true)";

# 10 MB of keys
$cluster->sql(1, "SET pg_quorum.commit_mode = immediate;
	SELECT count(quorum.put('big/' || i, repeat('x', 1000000))) FROM generate_series(1, 10) i");

# 1.2 GB of ranges in a transaction of 8 kB, by SQL and by gRPC
for my $i ($ENV{PGQ_SOAK} ? @members : ($cluster->followers)[0])
{
	my $revision = $cluster->sql($i, 'SELECT quorum.revision()');
	my ($state, $message) = $cluster->sql_error($i,
		"SELECT quorum.txn(NULL, ARRAY[quorum.op_put('sql/$i', 'x')] || ARRAY(SELECT $all FROM generate_series(1, 120)))");
	is($state, '08007', "n$i: the client of a transaction with many ranges gets an error");
	like($message, qr/request was carried out, but its result is too large/, "n$i: which says what has happened");
	is($cluster->sql($i, "SELECT mod_revision - $revision FROM quorum.range('sql/$i')"), '1', "n$i: the put is there");

	my $grpc = Grpc->new($cluster->endpoint($i));
	my @ops = ({ request_put => { key => b64("grpc/$i"), value => b64('x') } }, map { { request_range => range_of('big/', 'big0') } } 1 .. 120);
	is($grpc->refusal('KV/Txn', { success => \@ops }), $too_large, "n$i: gRPC says it too");
	is($cluster->sql($i, "SELECT quorum.get('grpc/$i')"), 'x', "n$i: the put is there");

	# transactions of reads
	shift @ops;
	is($grpc->refusal('KV/Txn', { success => \@ops }), '8 etcdserver: response is too large, ask for less at a time', "n$i: a transaction of reads fails");
	($state, $message) = $cluster->sql_error($i, "SELECT quorum.txn(NULL, array_agg($all)) FROM generate_series(1, 120)");
	is($state, '54000', "n$i: in SQL as well");
	like($message, qr/54000: result is too large/, "n$i: and says nothing of a request");
}

# a transaction that fits
is($cluster->sql(2, "SELECT length(responses::text) > 40000000 FROM quorum.txn(NULL, ARRAY[quorum.op_put('fits', 'x'), $all, $all, $all, $all])"),
	't', 'a result of 40 MB is returned');

# a delete that returns more than fits
$cluster->sql(1, "SET pg_quorum.commit_mode = immediate;
	SELECT count(quorum.put('big/' || i, repeat('y', 1000000))) FROM generate_series(11, 72) i");
my ($state, $message) = $cluster->sql_error(2, "SELECT succeeded FROM quorum.txn(NULL, ARRAY[quorum.op_delete('big/', prefix => true, prev_kv => true)])");
is($state, '08007', 'a delete with a large result');
like($message, qr/request was carried out, but its result is too large/, 'says that it was carried out');
is($cluster->sql(1, "SELECT count(*) FROM quorum.range('big/', prefix => true)"), '0', 'and was');

is($cluster->differences, '', 'all members are equal');
is($cluster->worker_pid($_, 'pg_quorum raft'), $worker{$_}, "n$_: the worker is the same") for @members;
is($cluster->findings, '', 'all pages are sound');
$cluster->stop;
done_testing();
