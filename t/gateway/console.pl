# How the gateway serves the console: the setting, the headers, which pages may call it, and
# what it does for the console alone.  t/clients/console_browser.pl tests the page itself.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/gateway/console.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Gateway 'reload_gateway';
use JSON::PP;
use List::Util 'sum';
use MIME::Base64;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use RawClient;
use Test::More;

my $cluster = QuorumCluster->new('console', members => 2, gateway => 1, conf => <<'CONF')->start;
pg_quorum.election_timeout = '3s'
pg_quorum.request_timeout = '120s'
CONF
my $own = $cluster->endpoint(1);
my $port = $cluster->gateway_port(1);
my %console = ('Pg-Quorum-Console' => 1, Origin => "http://$own");

sub change { my (%settings) = @_; return reload_gateway($cluster->node(1), $own, %settings) }

# A GET, or with a body a POST
sub request
{
	my ($path, $body, %more) = @_;
	my %headers =
	  (Host => $own, Connection => 'close', 'Content-Length' => length($body // ''), %more);
	my $client = RawClient->new($own);
	$client->send((defined $body ? 'POST' : 'GET')
		. " $path HTTP/1.1\r\n"
		  . join('', map { "$_: $headers{$_}\r\n" } sort keys %headers) . "\r\n"
		  . ($body // ''));
	my ($head, $content) = split(/\r\n\r\n/, $client->read_all, 2);
	return { status => (split(' ', $head))[1], head => $head, body => $content };
}

sub status { my (@request) = @_; return request(@request)->{status} }

my $all = encode_json({ key => 'AA==', range_end => 'AA==', limit => 1, serializable => \1 });
my $put = encode_json({ success => [ { request_put => { key => encode_base64('edited', '') } } ] });

# A read by a page of this origin that is addressed to this host
sub from
{
	my ($origin, $host) = @_;
	return status('/v3/kv/range', $all, Origin => $origin, Host => $host);
}

is(status($_), 404, "by default there is no $_")
  for qw(/console /console/ /console/main.js /console/mode);
is(status('/v3/kv/range', $all, %console), 403, 'and no page may call the gateway');

# ---------- the files ----------

change(console => 'read');
my $sources = "$FindBin::RealBin/../../console";
my @files =
  map { substr($_, length "$sources/") } glob("$sources/{*.html,*.css,*.svg,*.js,views/*.js}");
is_deeply(
	[
		grep { request("/console/$_", undef, %console)->{body} ne slurp_file("$sources/$_") }
		  @files
	],
	[],
	'each file is served as it is');
cmp_ok(sum(map { -s "$sources/$_" } @files), '<', 200_000, 'they have less than 200 kB');
is(status("/console/$_"), 404, "there is no $_") for qw(tsconfig.json views/ ../version);
like(
	request('/console')->{head},
	qr{\AHTTP/1.1 302 .*^location: /console/\r}ms,
	'the path without a slash leads to the page');
like(
	request('/console/main.js')->{head},
	qr{^Content-Type: text/javascript}m,
	'a module has its type');

my ($http2) =
  run_command([ qw(curl -si --noproxy * --http2-prior-knowledge), "http://$own/console/" ]);
for my $head (request('/console/')->{head}, $http2)
{
	my ($version) = split(' ', $head);
	my ($policy) = $head =~ /^content-security-policy: (.*)/m;
	like(
		$policy,
		qr/\Adefault-src 'none'; script-src 'self';.* frame-ancestors 'none'; require-trusted-types-for/,
		"$version: the policy");
	like($head, qr/^x-content-type-options: nosniff/m, "$version: types are not guessed");
}

# ---------- who may call ----------

is(from("http://$_:$port", "$_:$port"), 200, "the console may call at $_")
  for qw(127.0.0.1 localhost [::1]);
unlike(request('/v3/kv/range', $all, %console)->{head},
	qr/^access-control/mi, 'which allows nothing to other sites');
is(from($_, $own), 403, "a page of $_ may not")
  for 'http://other.example', 'http://127.0.0.1:1', "https://$own", "http://$own.example", 'null';
is(from("http://$_:$port", "$_:$port"), 403, "nor one whose name $_ leads to the gateway")
  for qw(other.example 127.0.0.1.example localhost.example);

change(host_whitelist => 'listed.example,127.0.0.1');
is(from("http://listed.example:$port", "listed.example:$port"), 200, 'a listed name is trusted');
is(from("http://localhost:$port", "localhost:$port"), 403,
	'and the list holds for the console too');
change(host_whitelist => '*', advertise_client_urls => "http://n1.example:$port");
is(from("http://n1.example:$port", "n1.example:$port"), 200, 'an advertised URL is trusted');

my %upgrade = (
	Connection => 'Upgrade, close',
	Upgrade => 'websocket',
	'Sec-WebSocket-Version' => 13,
	'Sec-WebSocket-Key' => encode_base64('x' x 16, ''));
is(status('/v3/watch', undef, %upgrade, Origin => 'http://other.example'),
	403, 'another page gets no WebSocket');

my $folder = PostgreSQL::Test::Utils::tempdir();
my $secure = $cluster->serve_tls(1, $folder);
for my $case (
	[ "https://tls.example:1", 200 ],
	[ "http://tls.example:1", 403 ],
	[ 'https://other.example:1', 403 ])
{
	my ($origin, $expected) = @$case;
	my @headers = ('-H', 'Host: tls.example:1', '-H', "Origin: $origin");
	my ($answer) = run_command(
		[
			qw(curl -si --noproxy * --cacert),
			"$folder/cert.pem", @headers, '-d', $all, "https://$secure/v3/kv/range"
		]);
	like(
		$answer,
		qr{\AHTTP/\S+ $expected},
		"with TLS every name is trusted for itself: $origin gets $expected");
}

# ---------- read and edit ----------

is(request('/console/mode')->{body}, 'read', 'the page learns that it only reads');
is(status("/v3/$_", $put, %console), 403, "and $_ is refused")
  for qw(kv/txn kv/put kv/deleterange lease/revoke auth/disable);
is($cluster->sql(1, "SELECT quorum.get('edited') IS NULL"), 't', 'nothing was written');

change(console => 'edit');
is(request('/console/mode')->{body}, 'edit', 'editing is switched on');
is(status('/v3/kv/txn', $put, %console), 200, 'then the console may write');
is(status('/v3/auth/disable', '{}', %console), 403, 'but only keys');

$cluster->sql(1,
	"SET pg_quorum.commit_mode = immediate; SELECT quorum.put('k' || i, '') FROM generate_series(1, 9) i"
);
is(decode_json(request('/v3/kv/range', $all)->{body})->{count}, 10, 'a range counts all keys');
my $page = decode_json(request('/v3/kv/range', $all, %console)->{body});
ok($page->{more} && $page->{count} <= 2, 'but that of the console ends at its limit');

# ---------- a login without a quorum ----------

sub log_in
{
	my ($password, %headers) = @_;
	return request('/v3/auth/authenticate', qq({"name": "root", "password": "$password"}),
		%headers);
}

is(status("/v3/auth/$_->[0]", $_->[1]), 200, $_->[0])
  for [ 'user/add', '{"name": "root", "password": "right"}' ],
  [ 'user/grant', '{"user": "root", "role": "root"}' ], [ 'enable', '{}' ];
is(log_in('right', %console)->{status}, 200, 'the console logs in');
isnt(status('/v3/kv/range', $all, %console), 200, 'and has no rights without a token');

$cluster->stop_immediately(2);
ok( $cluster->wait_until(
		'no leader', sub { request('/metrics')->{body} =~ /^etcd_server_has_leader 0$/m }),
	'the quorum is lost');
my $token = decode_json(log_in('right', %console)->{body})->{token};
is(status('/v3/kv/range', $all, %console, Authorization => $token),
	200, 'the console still logs in, and reads');
is(status('/v3/auth/user/list', '{}', %console, Authorization => $token), 200, 'also the users');
like(log_in('wrong', %console)->{body}, qr/authentication failed/, 'but not with a wrong password');

change(request_timeout => '200ms');
is(log_in('right')->{status}, 503, 'other clients need a quorum to log in');
change(console => 'off');
is(log_in('right', 'Pg-Quorum-Console' => 1)->{status},
	503, 'and so does everybody when the console is off');
is(status('/console/'), 404, 'the page is gone then');

$cluster->stop;
done_testing();
