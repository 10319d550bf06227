# All memory that the gateway holds for clients is counted: it is compared with what the worker
# takes from the operating system.  And the limit holds for each kind of it.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/gateway/counted_memory.pl

use strict;
use warnings;
use File::Temp 'tempdir';
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Gateway 'reload_gateway';
use List::Util qw(max min uniq);
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use RawClient;
use Test::More;

Psql::keep_all_sessions();

use constant MB => 1024 * 1024;

my $folder   = tempdir('pgq_counted_XXXXXX', TMPDIR => 1, CLEANUP => 1);
my $cluster  = QuorumCluster->new('counted', members => 1, gateway => 1, conf => "pg_quorum.request_timeout = '120s'")->start;
my $tls      = $cluster->serve_tls(1, $folder);
my $endpoint = $cluster->endpoint(1);
my $pid;

$cluster->sql(1, "SET pg_quorum.commit_mode = immediate;
	SELECT quorum.put('big/' || i, repeat('x', 100000)) FROM generate_series(1, 10) i");

# Bytes that the worker has of its own, and those that it has counted for clients
sub taken { my ($kb) = slurp_file("/proc/$pid/status") =~ /^RssAnon:\s+(\d+) kB/m; return 1024 * $kb }
sub counted { return metric('buffered_bytes') }

sub metric
{
	my ($name) = @_;
	my $client = RawClient->new($endpoint);
	$client->send("GET /metrics HTTP/1.0\r\n\r\n");
	my ($value) = ($client->read_all // '') =~ /^pg_quorum_gateway_$name (\d+)$/m;
	return $value;
}

# What is counted once further turns of the gateway change nothing.
sub settled
{
	return $cluster->wait_until('a steady count', sub { my @counts = uniq(map { counted() } 1 .. 3); @counts == 1 && $counts[0] });
}

sub request { my ($path, $body) = @_; return "POST $path HTTP/1.1\r\nHost: x\r\nContent-Length: " . length($body) . "\r\n\r\n$body" }
sub http2_client { my $client = RawClient->http2($endpoint, @_); $client->await(SETTINGS); return $client }

# A header of HTTP/2 with a value of 60,000 bytes, of which the last ones do not come
my $block = "\0" . chr(1) . 'x' . chr(127) . chr(128 | (60_000 - 127) & 127) . chr(128 | (60_000 - 127) >> 7 & 127) . chr((60_000 - 127) >> 14) . 'x' x 59_000;

my $all_big = request('/v3/kv/range', '{"key":"YmlnLw==","range_end":"YmlnMA=="}');
my $waits   = request('/v3/watch', '{"create_request":{"key":"YQ=="}}');

# What each client does, and how much memory it takes at least
my @kinds = (
	[ 'HTTP/1.1: an unfinished header', 60_000, sub {
		my $client = RawClient->new($endpoint);
		$client->send("GET /version HTTP/1.1\r\nHost: x\r\nX-Long: " . 'x' x 60_000);
		return $client } ],
	[ 'HTTP/1.1: requests sent ahead', 60_000, sub {
		my $client = RawClient->new($endpoint);
		$client->send($waits);
		$client->read_until(qr/"created":true/);
		$client->send(request('/v3/kv/range', '{}' . ' ' x 1000) x 60);
		return $client } ],
	[ 'HTTP/2: idle', 20_000, sub { return http2_client() } ],
	[ 'HTTP/2: an unfinished header', 80_000, sub {
		my $client = http2_client();
		my $at = 0;
		while ($at < length $block)
		{
			$client->frame($at == 0 ? HEADERS : CONTINUATION, 0, 1, substr($block, $at, 16_000));
			$at += 16_000;
		}
		return $client } ],
	[ 'an answer that is not read', 1_000_000, sub {
		my $client = RawClient->new($endpoint, small => 1);
		$client->send($all_big);
		$client->read_some(120);
		return $client } ],
	[ 'TLS: a handshake that has not begun', 5_000, sub { return RawClient->new($tls) } ],
	[ 'TLS: an unfinished handshake', 150_000, sub {
		my $client = RawClient->new($tls);
		# the head of a message of 131,000 bytes
		$client->send(pack('H*', '1603010008' . '01' . '01ffb8' . '03030000'));
		return $client } ]);

# A new worker has no free memory that it could use again.
sub start_worker
{
	$cluster->sql(1, "SELECT pg_terminate_backend(pid, 120000) FROM pg_stat_activity WHERE backend_type = 'pg_quorum gateway'");
	$cluster->wait_until('a new worker', sub { eval { RawClient->new($tls) } && eval { counted() } });
	$pid = $cluster->worker_pid(1, 'pg_quorum gateway');
	return;
}

for my $kind (@kinds)
{
	my ($what, $least, $make) = @$kind;
	my $count = min(200, int(12 * MB / $least));
	start_worker();
	$make->();
	$cluster->wait_until('the end of the first client', sub { metric('connections') == 1 });
	my ($taken, $counted) = (taken(), counted());
	my @clients = map { $make->() } 1 .. $count;
	ok($cluster->wait_until("$what: counted", sub { counted() - $counted >= $least * $count }), "$what: its memory is counted");
	settled();
	($taken, $counted) = (taken() - $taken, counted() - $counted);
	note(sprintf('%s: %.1f kB a client taken, %.1f counted', $what, $taken / 1024 / $count, $counted / 1024 / $count));
	cmp_ok($taken, '<', 1.2 * $counted + 2 * MB, "$what: all of it");
	undef @clients;
	ok($cluster->wait_until("$what: given back", sub { counted() < MB }), "$what: and no longer when the clients have gone");
}

# A client may be refused until the memory has waited for others for a second.
sub long_answer
{
	$cluster->advance_clock(1.1);
	settled();
	my $reader = RawClient->new($endpoint);
	$reader->send($all_big);
	return ($reader->read_until(qr/"count":"10"\}|out of memory/) // '') =~ /"count"/;
}

# The limit
reload_gateway($cluster->node(1), $endpoint, client_memory => '16MB');
for my $kind (@kinds)
{
	my ($what, $least, $make) = @$kind;
	my $count = min(200, int(12 * MB / $least));
	my @clients;
	my $most = 0;
	my $answers = 0;
	for my $round (1 .. 4)
	{
		push @clients, map { eval { $make->() } // () } 1 .. $count;
		$most = max($most, counted(), settled());
		$answers++ if long_answer();
	}
	cmp_ok($most, '<', 17 * MB, "$what: the limit holds");
	is($answers, 4, "$what: other clients receive long answers");
}
is($cluster->worker_pid(1, 'pg_quorum gateway'), $pid, 'the worker is still the same');

$cluster->stop;
done_testing();
