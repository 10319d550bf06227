# Clients without a login that begin long requests and do not finish them.  The memory for
# clients must stay available for others: their long answers arrive, and a connection with many
# watches stays open.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/gateway/client_memory.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Gateway 'reload_gateway';
use MIME::Base64;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use RawClient;
use Test::More;

my $cluster  = QuorumCluster->new('memory', members => 1, gateway => 1, conf => "pg_quorum.request_timeout = '120s'\npg_quorum.client_memory = '64MB'")->start;
my $endpoint = $cluster->endpoint(1);

$cluster->sql(1, "SELECT quorum.user_add('root', 'secret'), quorum.role_add('root')");
$cluster->sql(1, "SELECT quorum.user_grant_role('root', 'root')");
$cluster->sql(1, "SET pg_quorum.commit_mode = immediate;
	SELECT quorum.put('big/' || i, repeat('x', 100000)) FROM generate_series(1, 40) i");
$cluster->sql(1, 'SELECT quorum.auth_enable()');

sub post
{
	my ($path, $body, @headers) = @_;
	return join("\r\n", "POST $path HTTP/1.1", 'Host: x', 'Content-Length: ' . length($body), @headers, '', $body);
}

my $client = RawClient->new($endpoint);
$client->send(post('/v3/auth/authenticate', '{"name":"root","password":"secret"}'));
my ($token) = ($client->read_until(qr/"token":"[^"]+"/) // '') =~ /"token":"([^"]+)"/;
ok($token, 'a token');
my $auth = "Authorization: $token";

# A client that holds more than each of the others: 3,000 watches with long keys
my $watcher = RawClient->new($endpoint);
my $watches = join('', map { '{"create_request":{"key":"' . encode_base64('k' x 1000 . $_, '') . '"}}' } 1 .. 3000);
$watcher->send("POST /v3/watch HTTP/1.1\r\nHost: x\r\n$auth\r\nContent-Length: 100000000\r\n\r\n$watches");
ok($watcher->read_until(qr/"watch_id":"2999"/), 'a client with many watches');

# Until the gateway has read all that was sent, and has had it for more than the second that it grants.
sub let_wait
{
	my $port = sprintf('0100007F:%04X', $cluster->gateway_port(1));
	$cluster->wait_until('empty sockets', sub { slurp_file('/proc/net/tcp') !~ /$port (?:\S+ 01 \w+:|01 )(?!0{8})/ });
	reload_gateway($cluster->node(1), $endpoint);
	$cluster->advance_clock(2);
	reload_gateway($cluster->node(1), $endpoint);
	return;
}

sub long_answer
{
	my $reader = RawClient->new($endpoint);
	$reader->send(post('/v3/kv/range', '{"key":"YmlnLw==","range_end":"YmlnMA=="}', $auth));
	return defined $reader->read_until(qr/"count":"40"\}/, 120);
}

# One connection with many calls, each of which lacks the end of its message
{
	my $other = RawClient->http2($endpoint);
	for my $stream (map { 2 * $_ + 1 } 0 .. 899)
	{
		$other->open_stream($stream, '/etcdserverpb.KV/Put');
		$other->frame(DATA, 0, $stream, pack('CN', 0, 65_000) . 'x' x 16_000);
		$other->frame(DATA, 0, $stream, 'x' x 16_000) for 1 .. 3;
	}
	let_wait();
	ok(long_answer(), 'a long answer arrives while one connection has many unfinished calls');
}

# Many connections, each of which holds less than that of the watches
my $unfinished = "POST /v3/kv/put HTTP/1.1\r\nHost: x\r\nContent-Length: 1500000\r\n\r\n{\"key\":\"" . 'x' x 1_400_000;
my @others;
my $answers = 0;
for my $round (1 .. 8)
{
	# as many again as were closed
	@others = grep { defined $_->read_some(0) } @others;
	while (@others < 50)
	{
		push @others, RawClient->new($endpoint);
		$others[-1]->send($unfinished);
	}
	let_wait();
	$answers++ if long_answer();
}
is($answers, 8, 'long answers arrive while others hold unfinished requests');
ok(defined $watcher->read_some(0), 'the client with many watches is still connected');

$cluster->stop;
done_testing();
