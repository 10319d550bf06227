# Applications share the gateway's time, its connections and its watches.  Long reads run one after
# another, and surplus calls are refused.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/gateway/fair_reads.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Gateway 'reload_gateway';
use HTTP::Tiny;
use PostgreSQL::Test::Utils;
use Protobuf qw(field varint_field);
use QuorumCluster;
use RawClient;
use Reader;
use Test::More;

# "Too many requests" has the code UNKNOWN, as in etcd.
use constant { DONE => 0, REFUSED => 2 };
use constant { RANGE => '/etcdserverpb.KV/Range', SCANS => 40, LIMIT => 100 };

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};
local $ENV{PGQ_FAULTS} = 1;

my $cluster = QuorumCluster->new(
	'fair',
	members => 1,
	gateway => 1,
	setup => 'CREATE ROLE quorum_managed; CREATE ROLE quorum_certificate;',
	conf => "pg_quorum.request_timeout = '1h'\npg_quorum.auth_token_ttl = '1d'")->start;
my $endpoint = $cluster->endpoint(1);
my $gateway = $cluster->worker_pid(1, 'pg_quorum gateway');
my $endless_sorts = $cluster->node(1)->data_dir . '/fault.endless_sorts';

my @names = qw(greedy modest);
for my $name (@names)
{
	my $verifier = $cluster->sql(1,
			"BEGIN; CREATE ROLE v PASSWORD 'secret';"
		  . " SELECT rolpassword FROM pg_authid WHERE rolname = 'v'; ROLLBACK");
	$cluster->sql(1, "SELECT quorum.login_set('$name', 'writer', '$verifier', false, '$name/')");
	$cluster->sql(1,
		"SELECT count(quorum.put('$name/' || n, '')) FROM generate_series(1, 5000) AS n");
}
$cluster->sql(1, 'SELECT quorum.auth_close()');

sub token_of
{
	my ($name) = @_;
	my $answer =
	  HTTP::Tiny->new(no_proxy => '127.0.0.1')->post("http://$endpoint/v3/auth/authenticate",
		{ content => qq({"name":"$name","password":"secret"}) });
	return $answer->{content} =~ /"token":"([^"]+)"/ ? $1 : die "no token for $name\n";
}
my %token = map { $_ => token_of($_) } @names;

sub metric { my ($name) = @_; return Reader::metric($cluster, $name) }
sub next_stream { my ($client) = @_; return $client->{last} = ($client->{last} // -1) + 2 }

# Begins a serializable read, and returns its stream
sub ask
{
	my ($client, $kind, @headers) = @_;
	my $name = $client->{name};
	my $list = field(1, "$name/") . field(2, "${name}0") . varint_field(3, 1);
	my %requests = (
		get => field(1, "$name/1"),
		list => $list . varint_field(10, 1),
		sorted => $list . varint_field(5, 2) . varint_field(6, 3));
	my $stream = next_stream($client);
	$client->call(
		$stream, RANGE, $requests{$kind} . varint_field(7, 1),
		token => $token{$name},
		@headers);
	return $stream;
}

sub status_of { my ($client, $kind) = @_; return $client->status(ask($client, $kind)) // -1 }

sub client_of
{
	my ($name, @options) = @_;
	my $client = RawClient->http2($endpoint, @options);
	$client->{name} = $name;
	status_of($client, 'get') == DONE or die "$name is not served\n";
	return $client;
}

sub count_status
{
	my ($status, @clients) = @_;
	return scalar grep { ($_->status($_->{last}) // -1) == $status } @clients;
}

sub refusals_of
{
	my ($name) = @_;
	return $cluster->sql(1, "SELECT refusals FROM quorum.applications WHERE name = '$name'");
}

# A page is a call of the unnamed application, and tells how many ranges were answered before it.
subtest 'short calls' => sub {
	my $prober = RawClient->new($endpoint);
	my @greedy = map { client_of('greedy') } 1 .. SCANS;
	kill('STOP', $gateway);
	ask($_, 'get') for @greedy;
	$prober->send("GET /metrics HTTP/1.0\r\n\r\n");
	kill('CONT', $gateway);
	my ($ranges) = $prober->read_all =~ /^grpc_server_handled_total\{.*"OK".*"Range".*\} (\d+)/m;
	cmp_ok($ranges // die("no count of ranges\n"),
		'<', SCANS + 10, "a call passes those of another application's connections");
	is(count_status(DONE, @greedy), SCANS, 'which are answered too');
	done_testing();
};

# Returns when most scans wait.  The fault lets no sorted one end.
sub begin_scans
{
	my (@headers) = @_;
	append_to_file($endless_sorts, '');
	my @greedy = map { client_of('greedy') } 1 .. SCANS;
	ask($_, 'sorted', @headers) for @greedy;
	ok($cluster->wait_until('waiting scans', sub { metric('waiting_answers') >= SCANS - 12 }),
		'only a few scans run at a time');
	return @greedy;
}

subtest 'long reads' => sub {
	my @greedy = begin_scans();
	is(status_of(client_of('modest'), 'list'), DONE, "another application's list passes them");
	is(status_of(client_of('greedy'), 'get'), DONE, 'and so does a short read of the same one');
	unlink($endless_sorts) or die "could not remove $endless_sorts: $!\n";
	is(count_status(DONE, @greedy), SCANS, 'all of them finish');
	done_testing();
};

subtest 'long reads that wait in vain' => sub {
	my @greedy = begin_scans('grpc-timeout', '2000S');
	Reader::pass_time($cluster, 1800);
	$cluster->wait_until('no waiting scans', sub { metric('waiting_answers') == 0 });
	unlink($endless_sorts) or die "could not remove $endless_sorts: $!\n";
	my $refused = count_status(REFUSED, @greedy);
	cmp_ok($refused, '>=', SCANS - 12, 'are refused before their deadlines');
	is(count_status(DONE, @greedy), SCANS - $refused, 'while those that have begun finish');
	is(refusals_of('greedy') . '/' . refusals_of('modest'),
		"$refused/0", 'the refusals are counted');
	done_testing();
};

subtest 'a backlog' => sub {
	append_to_file($endless_sorts, '');
	my $client = client_of('greedy');
	my @old = map { ask($client, 'sorted') } 1 .. SCANS;
	$cluster->wait_until('waiting scans', sub { metric('waiting_answers') >= SCANS - 12 });

	# A refusal counts only for a moment, which a busy machine may miss.
	my $refuses_scan_only = sub {
		my $hasty = ask($client, 'sorted', 'grpc-timeout', '200S');
		status_of($client, 'get');
		$cluster->advance_clock(180);
		$client->status($hasty);
		my $scan = ask($client, 'sorted');
		return status_of($client, 'get') == DONE && ($client->{status}{$scan} // -1) == REFUSED;
	};
	ok($cluster->wait_until('an early refusal', $refuses_scan_only),
		'after a refusal, a call that would join the backlog is refused, but not a smaller one');
	unlink($endless_sorts) or die "could not remove $endless_sorts: $!\n";
	is(scalar(grep { $client->status($_) == DONE } @old), SCANS, 'the backlog is done');
	$cluster->advance_clock(3);
	is(status_of($client, 'sorted'), DONE, 'and then the next one');
	done_testing();
};

# Whether a new watch of the client is created
sub watch
{
	my ($client) = @_;
	my $stream = next_stream($client);
	$client->open_stream($stream, '/etcdserverpb.Watch/Watch', token => $token{ $client->{name} });
	$client->frame(DATA, 0, $stream, message(field(1, field(1, "$client->{name}/1"))));
	$client->await(HEADERS, $stream);
	return !defined $client->{status}{$stream} && $client->await(DATA, $stream) !~ /too many/;
}

# The greedy application takes what it can from many addresses, among them that of the modest one.
sub leak
{
	my ($addresses) = @_;
	my @leaked;
	while (@leaked < LIMIT)
	{
		my $client = client_of('greedy', from => '127.0.0.' . (1 + @leaked % $addresses));
		last unless watch($client);
		push @leaked, $client;
	}
	return @leaked;
}

for my $limit (qw(max_client_watches max_client_connections))
{
	reload_gateway($cluster->node(1), $endpoint, max_client_watches => 10 * LIMIT, $limit => LIMIT);
	for my $addresses (1, 20)
	{
		$cluster->wait_until('the clients have gone', sub { metric('connections') <= 2 });
		my @leaked = leak($addresses);
		cmp_ok(abs(@leaked - 3 * LIMIT / 4),
			'<=', 2, "$limit: an application with $addresses addresses gets three quarters");
		my @modest = map { client_of('modest') } 1 .. 10;
		is(scalar(grep { watch($_) } @modest), 10, 'another one at the same address finds room');
		is(status_of(client_of('greedy'), 'get'), DONE, 'and short calls of the first still work');
	}
}

$cluster->stop;
done_testing();
