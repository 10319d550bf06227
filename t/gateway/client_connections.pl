# More clients than the gateway may have connections.  Idle connections are closed to admit new
# clients, those with open calls never, and no address can take all connections.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/gateway/client_connections.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Gateway 'reload_gateway';
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Protobuf 'field';
use QuorumCluster;
use RawClient;
use Test::More;

use constant LIMIT => 100;

my $cluster  = QuorumCluster->new('connections', members => 1, gateway => 1, conf => 'pg_quorum.max_client_connections = ' . LIMIT)->start;
my $endpoint = $cluster->endpoint(1);
my ($health, $watch) = ('/grpc.health.v1.Health/Check', '/etcdserverpb.Watch/Watch');

# Addresses of the loopback interface
my ($here, $there) = ('127.0.0.1', '127.0.0.2');

# The status of a call on a connection; undef if the connection is closed.
my %calls;
sub status_of
{
	my ($client) = @_;
	my $stream = $calls{$client} = ($calls{$client} // -1) + 2;
	$client->call($stream, $health, '') or return undef;
	return $client->status($stream);
}

sub served
{
	my ($from, $what) = @_;
	my $client = RawClient->http2($endpoint, from => $from);
	is(status_of($client), 0, $what);
	return $client;
}

sub watcher
{
	my ($from, $key) = @_;
	my $client = RawClient->http2($endpoint, from => $from);
	$client->open_stream(1, $watch);
	$client->frame(DATA, 0, 1, message(field(1, field(1, $key))));
	return defined $client->await(DATA, 1) ? $client : undef;
}

sub count_open { return scalar grep { $_->is_open } @_ }

# Wait until the gateway has seen that all these clients have gone.
sub gone
{
	return $cluster->wait_until('the clients have gone', sub {
		my $client = RawClient->new($endpoint);
		$client->send("GET /metrics HTTP/1.0\r\n\r\n");
		return ($client->read_all // '') =~ /^pg_quorum_gateway_connections ([12])$/m;
	});
}

subtest 'idle connections' => sub {
	my $watcher = watcher($here, 'news');
	ok($watcher, 'a client with a watch');
	my $quiet = served($here, 'a client that is idle after a call');

	# of each kind more than there may be connections
	my %idle = (
		'silent connections'          => sub { RawClient->new($endpoint, from => $there) },
		'HTTP/2 without a call'       => sub { RawClient->http2($endpoint, from => $there) },
		'unfinished requests'         => sub { my $c = RawClient->new($endpoint, from => $there); $c->send("GET /version HTTP/1.1\r\nHost: "); $c },
		'connections after a request' => sub { my $c = RawClient->http2($endpoint, from => $there); status_of($c); $c });
	my $pacer = RawClient->http2($endpoint, from => $here);
	for my $kind (sort keys %idle)
	{
		# A gateway that lags would accept many at once, and read from them in another order.
		my @idle = map { my $client = $idle{$kind}->(); status_of($pacer); $client } 1 .. LIMIT + 20;
		my $new = served($here, "$kind: a new client is served");
		my $own = served($there, "$kind: so is one with the same address");
		ok($quiet->is_open, "$kind: an idle client with another address is still connected");
		my $open = count_open(@idle);
		cmp_ok($open, '>', LIMIT / 2, "$kind: most connections stay open");
		is(count_open(@idle[ -$open .. -1 ]), $open, "$kind: those that have been idle for the longest time are closed");
		if ($kind eq 'HTTP/2 without a call')
		{
			ok(defined $idle[0]->await(GOAWAY), 'an HTTP/2 client is told');
		}
	}
	$cluster->sql(1, "SELECT quorum.put('news', 'x')");
	like($watcher->await(DATA, 1) // '', qr/news/, 'the watch goes on');
	is(status_of($quiet), 0, 'and so does the idle client');
	done_testing();
};
gone();

subtest 'connections with open calls' => sub {
	my @watchers;
	while (@watchers < LIMIT)
	{
		my $client = eval { watcher($there, 'news') } or last;
		push @watchers, $client;
	}
	cmp_ok(scalar @watchers, '>=', 3 * LIMIT / 4, 'an address can have three quarters of the connections');
	cmp_ok(scalar @watchers, '<', LIMIT, 'but not all');
	served($here, 'a client with another address is served');
	my $refused = RawClient->new($endpoint, from => $there);
	$refused->send("GET /version HTTP/1.0\r\n\r\n");
	is($refused->read_all, '', 'one more with the same address is refused');
	is(count_open(@watchers), scalar @watchers, 'none of the watches was closed');

	# several addresses that each take what they can
	while (my $client = eval { watcher('127.0.0.3', 'news') }) { push @watchers, $client }
	served($here, 'also when a second address has taken all it can');
	$cluster->sql(1, "SELECT quorum.put('news', 'y')");
	is(scalar(grep { ($_->await(DATA, 1) // '') =~ /news/ } @watchers), scalar @watchers, 'all watches go on');
	done_testing();
};

subtest 'watches' => sub {
	reload_gateway($cluster->node(1), $endpoint, max_client_watches => 100);
	gone();
	my @clients;
	for (1 .. 5)
	{
		my $client = RawClient->new($endpoint, from => $there);
		$client->send("POST /v3/watch HTTP/1.1\r\nHost: x\r\nContent-Length: 100000\r\n\r\n" . '{"create_request":{"key":"YQ=="}}' x 30);
		$client->read_until(qr/(?:"created":true.*?){30}/s);
		push @clients, $client;
	}
	my $watcher = watcher($here, 'news');
	$cluster->sql(1, "SELECT quorum.put('news', 'z')");
	like($watcher->await(DATA, 1) // '', qr/news/, 'a client with another address can watch');
	my $refused = RawClient->new($endpoint, from => $there);
	$refused->send("POST /v3/watch HTTP/1.1\r\nHost: x\r\nContent-Length: 1000\r\n\r\n" . '{"create_request":{"key":"YQ=="}}');
	like($refused->read_until(qr/"created":true[^\n]*\n/), qr/too many requests/, 'one with the same address gets no more');
	done_testing();
};

$cluster->stop;
done_testing();
