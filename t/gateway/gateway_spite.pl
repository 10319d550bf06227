# Requests that cost a client little, and must not cost the others much.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/gateway/gateway_spite.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Protobuf 'field';
use QuorumCluster;
use RawClient;
use Test::More;

my $cluster  = QuorumCluster->new('spite', members => 1, gateway => 1, conf => "pg_quorum.request_timeout = '120s'\npg_quorum.client_memory = '16MB'")->start;
my $endpoint = $cluster->endpoint(1);
$cluster->sql(1, "SELECT quorum.user_add('root', 'secret'), quorum.role_add('root'), quorum.user_add('nobody', 'secret')");
$cluster->sql(1, "SELECT quorum.user_grant_role('root', 'root')");
$cluster->sql(1, 'SELECT quorum.auth_enable()');
my $pid = $cluster->worker_pid(1, 'pg_quorum gateway');

sub post
{
	my ($path, $body) = @_;
	return "POST $path HTTP/1.1\r\nHost: x\r\nContent-Length: " . length($body) . "\r\n\r\n$body";
}

sub log_in { return post('/v3/auth/authenticate', qq({"name":"$_[0]","password":"secret"})) }

# Has the gateway taken all frames, and does it still serve the connection?
sub is_served
{
	my ($client) = @_;
	$client->call(999_999, '/grpc.health.v1.Health/Check', '');
	return defined $client->status(999_999);
}

# Errors that quote a long request, and are never read
{
	my $memory = sub { (slurp_file("/proc/$pid/status") =~ /^RssAnon:\s+(\d+) kB/m)[0] };
	my $before = $memory->();
	my $client = RawClient->http2($endpoint, 4 => 0);
	for my $stream (map { 2 * $_ + 1 } 0 .. 999)
	{
		$client->frame(HEADERS, END_HEADERS, $stream, header_block(':method', 'POST', ':path', '/v3/kv/range'));
		$client->frame(DATA, 0, $stream, $_) for unpack('(a16000)*', '{' . 'x' x 60_000 . '}');
		defined $client->await(HEADERS, $stream) or last;
	}
	cmp_ok($memory->() - $before, '<', 24 * 1024, 'unread errors take bounded memory');
}

# Many connections for each of which little memory waits, and one that holds much
{
	my @small = map { RawClient->new($endpoint) } 1 .. 200;
	$_->send(substr(post('/v3/kv/range', '{"key":"' . 'A' x 20_000), 0, 15_000)) for @small;
	my $large = RawClient->http2($endpoint);
	$large->open_stream(2 * $_ + 1, '/etcdserverpb.KV/Range', token => 'x' x 8000) or last for 0 .. 4999;
	ok(!is_served($large), 'small unfinished requests do not lift the limit of memory');
}

# Frames that concern all streams of a connection
my $headers = RawClient::request_headers('/etcdserverpb.KV/Range');
my $streams = join('', map { RawClient::packed_frame(HEADERS, END_HEADERS, 2 * $_ + 1, $headers) } 0 .. 4999);
for my $kind ([ 'SETTINGS', SETTINGS, 0, 0, pack('nN', 4, 70_000) ], [ 'GOAWAY', GOAWAY, 0, 0, pack('NN', 0, 0) ],
	[ 'PRIORITY', 2, 0, 1, pack('NC', 0x80000000, 16) ])
{
	my ($name, @frame) = @$kind;
	for my $frames (5, 900)
	{
		my $client = RawClient->http2($endpoint);
		$client->send($streams);
		$client->send(RawClient::packed_frame(@frame) x $frames);
		is(!!is_served($client), $frames == 5, "$frames frames $name beside many streams");
	}
}

# Logins on more connections than the queue of passwords has places
{
	my @flood = map { RawClient->new($endpoint) } 1 .. 700;
	$_->send(log_in('unknown') x 50) for @flood;
	my @others = map { RawClient->new($endpoint, from => '127.0.0.2') } 1 .. 10;
	$_->send(log_in('root')) for @others;
	is(scalar(grep { ($_->read_until(qr/HTTP\/1\.1 \d+/) // '') =~ /200/ } @others), 10, 'clients with another address log in');
}

# A field with the number 0, which the decoder accepts in this spelling only
{
	my $client = RawClient->new($endpoint, from => '127.0.0.2');
	$client->send(log_in('nobody'));
	my ($token) = $client->read_until(qr/"token":"[^"]+"/) =~ /"token":"([^"]+)"/;
	my $put = field(1, 'key') . "\x80\x00\x01";
	$client = RawClient->http2($endpoint);
	$client->call(1, '/etcdserverpb.KV/Put', $put, token => $token);
	$client->call(3, '/etcdserverpb.KV/Txn', field(2, field(4, field(3, field(2, $put)))), token => $token);
	$client->call(5, '/etcdserverpb.Auth/RoleGrantPermission', field(1, 'root') . field(2, field(2, 'key') . "\x80\x00\x01"), token => $token);
	is($client->status($_), 7, "call $_ with an unknown field is judged as without it") for 1, 3, 5;
	unlike(slurp_file($cluster->node(1)->logfile), qr/could not decode log entry/, 'all log entries can be read');
}

# A large revision, of which each watcher in JSON gets a copy of its own
{
	$cluster->sql(1, 'SELECT quorum.auth_disable()');
	$cluster->sql(1, "SET pg_quorum.commit_mode = immediate;
		SELECT quorum.put('a' || i, repeat('x', 1000000)) FROM generate_series(1, 10) i");
	my @watchers = map { RawClient->new($endpoint, small => 1) } 1 .. 16;
	$_->send(post('/v3/watch', '{"create_request":{"key":"YQ==","range_end":"Yg==","prev_kv":true}}')) for @watchers;
	$_->read_until(qr/"created":true/) for @watchers;
	my $peak = sub { (slurp_file("/proc/$pid/status") =~ /^VmHWM:\s+(\d+) kB/m)[0] };
	my $before = $peak->();
	$cluster->sql(1, "SELECT quorum.delete('a', prefix => true)");
	$_->read_until(qr/"events"/) for @watchers;
	note('peak: ', $peak->() - $before, ' kB more');
	cmp_ok($peak->() - $before, '<', 150 * 1024, 'the copies are not made in one turn');
}

is($cluster->worker_pid(1, 'pg_quorum gateway'), $pid, 'the gateway is the same');
$cluster->stop;
done_testing();
