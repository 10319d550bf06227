# Writes that wait in the gateway: a connection with many does not keep the others waiting.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/gateway/fair_writes.pl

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

Psql::keep_all_sessions();

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};
$ENV{PGQ_FAULTS} = 1;

my $cluster = QuorumCluster->new('fair', members => 1, gateway => 1,
	conf => "pg_quorum.request_timeout = '5min'\npg_quorum.client_memory = '1GB'")->start;
my $worker = $cluster->worker_pid(1, 'pg_quorum raft');

sub sql     { return $cluster->sql(1, $_[0]) }
sub created { return sql("SELECT create_revision FROM quorum.range('$_[0]', prefix => true)") }

sub client
{
	my $client = RawClient->http2($cluster->endpoint(1));
	$client->frame(WINDOW_UPDATE, 0, 0, pack('N', 1 << 30));
	return $client;
}

# Begin a call, or so many of them.  Returns the last stream when the gateway has run them all.
sub begin
{
	my ($client, $path, $request, $count) = @_;
	my $headers = RawClient::request_headers($path);
	my $stream = $client->{last_stream} // -1;
	my $frames = '';
	for (1 .. $count // 1)
	{
		$stream += 2;
		$frames .= RawClient::packed_frame(HEADERS, END_HEADERS, $stream, $headers)
		  . RawClient::packed_frame(DATA, END_STREAM, $stream, message($request));
	}
	$client->send($frames, 120) or die 'could not send';
	$client->call($client->{last_stream} = $stream + 2, '/grpc.health.v1.Health/Check', '');
	$client->status($stream + 2, 120) // die 'no answer';
	return $stream;
}

sub put { my ($client, $key, $count) = @_; return begin($client, '/etcdserverpb.KV/Put', field(1, $key), $count) }

# Run the code while the raft worker takes no requests.
sub while_stopped
{
	my ($code) = @_;
	my $folder = $cluster->node(1)->data_dir;
	my $client = client();
	append_to_file("$folder/fault", 'stop');
	rename("$folder/fault", "$folder/fault.taking") or die "rename: $!";
	put($client, 'stop');
	$cluster->wait_until('the stop', sub { slurp_file("/proc/$worker/status") =~ /^State:\s+T/m }) or die 'not stopped';
	my $done = eval { $code->(); 1 };
	kill('CONT', $worker);
	die $@ unless $done;
	return;
}

# About 500 small commands get a slot at once, and the others wait.
{
	my ($flood, $costly, $modest) = map { client() } 1 .. 3;
	my $txn = field(2, field(2, field(1, 'costly'))) . field(3, field(1, field(1, 'x'))) x 99;
	my @last;
	while_stopped(sub {
			@last = (put($flood, 'flood', 2000), begin($costly, '/etcdserverpb.KV/Txn', $txn, 30));
			put($modest, 'some', 100);
			push @last, put($modest, 'modest');
		});
	is($_->status(shift @last, 120), 0, 'all writes of a connection are done') for $flood, $costly, $modest;
	my $revision = created('modest');
	my $before = sub { sql("SELECT version FROM quorum.range('$_[0]', prefix => true, revision => $revision)") };
	cmp_ok($before->('flood'), '<', 1000, 'a connection does not wait for all writes of another');
	cmp_ok($before->('costly'), '<', 25, 'nor for all large transactions');
	is($before->('some'), 100, 'the writes of a connection keep their order');
}

# A call for a lock is cancelled on a busy connection, and repeated on another one.
{
	my ($flood, $other) = map { client() } 1, 2;
	my @lock = ('/v3lockpb.Lock/Lock', field(1, 'lock') . "\x10\x07");
	sql("SELECT quorum.lease_grant(3600, 7), quorum.put('lock/holder', '')");
	my $call = begin($flood, @lock);
	my $first = $cluster->wait_until('the key', sub { created('lock/7') }) or die 'no key';
	$flood->status(put($flood, 'flood'), 120) // die 'no answer';
	my $last;
	while_stopped(sub {
			put($flood, 'flood', 1000);
			$flood->frame(RST_STREAM, 0, $call, pack('N', 8));
			$last = put($flood, 'flood');
			$call = begin($other, @lock);
		});
	$flood->status($last, 120) // die 'no answer';
	sql("SELECT quorum.delete('lock/holder')");
	is($other->status($call, 120), 0, 'a repeated call gets the lock');
	cmp_ok(created('lock/7'), '>', $first, 'with a new key');
}

# A call for a free lock is cancelled while its command waits.
{
	my $flood = client();
	my $last;
	while_stopped(sub {
			put($flood, 'flood', 1000);
			$flood->frame(RST_STREAM, 0, begin($flood, '/v3lockpb.Lock/Lock', field(1, 'free') . "\x10\x07"), pack('N', 8));
			$last = put($flood, 'flood');
		});
	$flood->status($last, 120) // die 'no answer';
	is(created('free/'), '', 'a call that was cancelled in the queue takes no lock');
}

# The queue has room for 65,536 commands.  "Too many requests" has the code 2, as in etcd.
{
	my $modest = client();
	my $call;
	while_stopped(sub {
			my @floods = map { client() } 1 .. 7;
			my @last = map { put($_, 'flood', 9500) } @floods;
			$call = put($modest, 'modest');
			is($floods[-1]->status($last[-1], 120), 2, 'a queue that is nearly full refuses those that have much in it');
		});
	is($modest->status($call, 120), 0, 'and takes the write of a newcomer');
}

$cluster->stop;
done_testing();
