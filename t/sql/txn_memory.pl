# The memory that a transaction needs does not depend on how often it reads large values.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/sql/txn_memory.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Grpc qw(b64 key_of);
use JSON::PP;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;
use Time::HiRes qw(time);

my $cluster = QuorumCluster->new('txn_memory', members => 1, gateway => 1, conf => "pg_quorum.request_timeout = '60s'")->start;
my $grpc    = Grpc->new($cluster->endpoint(1));
my $worker  = $cluster->worker_pid(1, 'pg_quorum raft');

# The most memory that the raft worker has had to itself, in MB
sub peak
{
	my $status = slurp_file("/proc/$worker/status");
	my ($peak) = $status =~ /^VmHWM:\s+(\d+) kB/m;
	my ($shared) = $status =~ /^RssShmem:\s+(\d+) kB/m;
	return ($peak - $shared) / 1024;
}

sub put_of { return { request_put => key_of(@_) } }

$cluster->sql(1, "SELECT quorum.put('large', repeat('x', 1400000))");
my $calm = peak();

sub bounded
{
	my ($what, $txn) = @_;
	my $began = time();
	my $answer = $grpc->call('KV/Txn', $txn);
	note("$what: code $answer->{code} $answer->{message}, ", time() - $began, ' s, ', peak() - $calm, ' MB');
	is($cluster->worker_pid(1, 'pg_quorum raft'), $worker, "$what: the worker is the same");
	cmp_ok(peak() - $calm, '<', 200, "$what: memory is bounded");
	return $answer;
}

my $compare = { key => b64('large'), target => 'VALUE', result => 'NOT_EQUAL', value => b64('y') };
my $leaf    = { compare => [ ($compare) x 40 ], success => [] };
my $refused = bounded('compares of a large value', { success => [ put_of('a', value => b64('1')), map { { request_txn => $leaf } } 1 .. 40 ] });

is($refused->{code}, 8, 'more than 2 GB are refused');

my $range = { request_range => key_of('large', min_mod_revision => '1000000') };
$leaf = { success => [ ($range) x 40 ] };
bounded('ranges that filter a large value', { success => [ put_of('a', value => b64('1')), map { { request_txn => $leaf } } 1 .. 10 ] });

# each put copies a large value
$cluster->sql(1, "SET pg_quorum.commit_mode = immediate;
	SELECT count(quorum.put('large/' || i, repeat('x', 1400000))) FROM generate_series(1, 180) i");
$calm = peak();
my $n = 0;
my $puts = { success => [ map { { request_txn => { success => [ map { put_of('large/' . ++$n, ignore_value => JSON::PP::true) } 1 .. 60 ] } } } 1 .. 3 ] };
bounded('puts that keep a large value', $puts);
is($cluster->sql(1, "SELECT count(*) FROM quorum.keys WHERE key ^@ 'large/' AND version = 2 AND length(value_bytes) = 1400000"), '180', 'they were carried out');
is($cluster->sql(1, "SELECT count(DISTINCT mod_revision) FROM quorum.range('large/', prefix => true, keys_only => true)"), '1', 'in one revision');

$cluster->stop('immediate');
done_testing();
