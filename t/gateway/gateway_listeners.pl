# URLs for one purpose, and Unix sockets.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/gateway/gateway_listeners.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Certificates 'issue_certificate';
use IO::Socket::UNIX;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use RawClient;
use Test::More;

Psql::keep_all_sessions();

my $folder = PostgreSQL::Test::Utils::tempdir_short();
my ($client, $http, $metrics) = map { PostgreSQL::Test::Cluster::get_free_port() } 1 .. 3;
my $range = '/etcdserverpb.KV/Range';

issue_certificate("$folder/localhost");

# A socket that a crash has left behind, one that is in use, and a file that is none
IO::Socket::UNIX->new(Local => "$folder/plain", Listen => 1) or BAIL_OUT("no socket: $!");
my $taken = IO::Socket::UNIX->new(Local => "$folder/taken", Listen => 100)
  or BAIL_OUT("no socket: $!");
append_to_file("$folder/file", 'precious');

my $cluster = QuorumCluster->new('listeners', members => 1, conf => <<"END")->start;
pg_quorum.request_timeout = '120s'
pg_quorum.listen_client_urls = 'http://127.0.0.1:$client,unix://$folder/plain,unixs://$folder/tls,unix://$folder/file,unix://pg_tblspc,unix://$folder/taken'
pg_quorum.listen_metrics_urls = 'http://0.0.0.0:$metrics'
pg_quorum.host_whitelist = 'x,localhost'
pg_quorum.cert_file = '$folder/localhost.crt'
pg_quorum.key_file = '$folder/localhost.key'
END
my $node = $cluster->node(1);

sub gateway_state
{
	return $cluster->try_sql(1,
		q{SELECT query FROM pg_stat_activity WHERE backend_type = 'pg_quorum gateway'}) // '';
}

sub await_state
{
	my ($pattern) = @_;
	return $cluster->wait_until("a gateway like $pattern", sub { gateway_state() =~ $pattern });
}

sub restart_with
{
	my (%settings) = @_;
	$node->append_conf('postgresql.conf', "pg_quorum.$_ = '$settings{$_}'") for sort keys %settings;
	$node->restart;
	$cluster->leader;
	return await_state(qr/^listens on/);
}

sub advertises
{
	my ($urls) = @_;
	return $cluster->wait_until(
		"the URLs $urls",
		sub {
			$cluster->sql(1, q{SELECT array_to_string(client_urls, ',') FROM quorum.members}) eq
			  $urls;
		});
}

# The status of the answer to a request of HTTP/1.1
sub status_of
{
	my ($port, $request, %with) = @_;
	my $body = $with{body} // '';
	my $raw = RawClient->new("127.0.0.1:$port");
	$raw->send("$request HTTP/1.1\r\nHost: "
		  . ($with{host} // 'x') . "\r\n"
		  . ($with{head} // 'Content-Length: ' . length($body) . "\r\n")
		  . "\r\n$body");
	return (($raw->read_until(qr/\r\n\r\n/) // '') =~ m{^HTTP/1.1 (\d+)})[0];
}

sub json_status
{
	my ($port) = @_;
	return status_of($port, 'POST /v3/kv/range', body => '{"key": "YQ=="}');
}

sub websocket_status
{
	my ($port) = @_;
	return status_of(
		$port,
		'GET /v3/watch',
		head =>
		  "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n"
	);
}

# The first frame with data that answers a call of gRPC
sub grpc_answer
{
	my ($port) = @_;
	my $raw = RawClient->http2("127.0.0.1:$port");
	$raw->call(1, $range, "\x0a\x01a");
	return $raw->await(DATA, 1);
}

sub curl { my (@args) = @_; return (run_command([ qw(curl -s --noproxy *), @args ]))[0] }

await_state(qr/^listens on http/);
$cluster->sql(1, q{SELECT quorum.put('a', 'secret')});

# A URL for metrics
is(status_of($metrics, "GET $_", host => '10.0.0.1:2381'), 200, "the URL for metrics serves $_")
  for '/livez', '/readyz', '/readyz/linearizable_read', '/health',
  '/health?exclude=NOSPACE&serializable=true', '/health?serializable=false', '/metrics';
is(status_of($metrics, "GET $_"), 404, "but not $_") for '/version', '/debug/vars';
is(json_status($metrics), 404, 'no JSON');
isnt(websocket_status($metrics), 101, 'no WebSocket');
like(grpc_answer($metrics), qr/^404/, 'no gRPC');
is( join(' ', json_status($client), websocket_status($client), status_of($client, 'GET /metrics')),
	'200 101 200',
	'a client URL serves all that');
like(grpc_answer($client), qr/secret/, 'and gRPC');
ok(advertises("http://127.0.0.1:$client"), 'only that one is advertised');

# Unix sockets
my @read = ('-d', '{"key": "YQ=="}');
like(curl('--unix-socket', "$folder/plain", 'http://localhost/v3/kv/range', @read),
	qr/c2VjcmV0/, 'a Unix socket takes the place of a dead one');
like(
	curl(
		'--unix-socket', "$folder/tls",
		'--cacert', "$folder/localhost.crt",
		'https://localhost/v3/kv/range', @read),
	qr/c2VjcmV0/,
	'one with TLS');
is(curl('--unix-socket', "$folder/tls", 'http://localhost/version'), '', '... only');
like(
	join(
		'',
		run_command(
			[
				qw(env ETCDCTL_API=3 etcdctl --command-timeout=3m --dial-timeout=3m get a),
				"--endpoints=unix://$folder/plain"
			])),
	qr/^a\nsecret/,
	'etcdctl uses a socket');
is((stat "$folder/plain")[2] & oct(22), 0, 'other users cannot connect');
is(slurp_file("$folder/file"), 'precious', 'another file is not replaced');
ok(-d $node->data_dir . '/pg_tblspc', 'an empty folder of PostgreSQL stays');
like(
	slurp_file($node->logfile),
	qr/does not listen on unix:\/\/\Q$folder\E\/$_\n.*could not bind/,
	"the log says why there is no socket '$_'") for 'file', 'taken';
close($taken);
ok(await_state(qr/listens on [^;]*taken/), 'a socket is used when its owner has gone');

# gRPC and HTTP on different URLs
restart_with(
	listen_client_urls => "http://127.0.0.1:$client",
	listen_client_http_urls => "http://127.0.0.1:$http");
ok(!-e "$folder/plain", 'a socket is removed at the end');
like(grpc_answer($client), qr/secret/, 'beside a URL for HTTP, the client URL serves gRPC');
is(join(' ', json_status($client), status_of($client, 'GET /health')), '404 404', '... only');
isnt(websocket_status($client), 101, '... also no WebSocket');
is(join(' ', json_status($http), websocket_status($http), status_of($http, 'GET /version')),
	'200 101 200', 'the other one serves HTTP');
like(grpc_answer($http), qr/^404/, '... only');

restart_with(listen_client_urls => "unix://$folder/plain", listen_client_http_urls => '');
ok(advertises("unix://$folder/plain"), 'a Unix socket is advertised if there is nothing else');
restart_with(listen_client_urls => '');
is(status_of($metrics, 'GET /readyz'), 200, 'a member can serve metrics without clients');
ok(advertises(''), 'and then advertises nothing');

for my $setting (qw(listen_client_urls listen_client_http_urls listen_metrics_urls))
{
	like(
		($cluster->sql_error(1, "ALTER SYSTEM SET pg_quorum.$setting = 'unix://'"))[1],
		qr/invalid value.*$setting/,
		"$setting is checked");
}
like(
	(   $cluster->sql_error(
			1, "ALTER SYSTEM SET pg_quorum.listen_client_urls = 'unix:///" . 'x' x 107 . "'"))[1],
	qr/too long/,
	'a path is not cut off');

$cluster->stop;
done_testing();
