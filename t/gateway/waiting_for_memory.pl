# Answers wait for their memory.  Clients that read get all of them, clients that do not are closed
# only for the sake of others, and small calls pass large ones.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/gateway/waiting_for_memory.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use List::Util qw(max);
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Reader;
use Reads;
use Test::More;

use constant LIMIT => 16 * 1024 * 1024;

my $cluster = QuorumCluster->new(
	'waiting',
	members => 1,
	gateway => 1,
	conf => "pg_quorum.request_timeout = '1h'\npg_quorum.client_memory = '16MB'")->start;
my $endpoint = $cluster->endpoint(1);
my $reads = Reads->new($cluster);
$reads->fill('small/', 2, 10_000);
$reads->fill('medium/', 5, 100_000);
$reads->fill('wide/', 1, 1_200_000);
$reads->fill('large/', 45, 100_000);
$reads->fill('most/', 110, 100_000);

sub metric
{
	my ($name) = @_;
	return Reader::metric($cluster, $name);
}

# A new client that has asked for a read so many times
sub reader
{
	my ($kind, $prefix, $times, %options) = @_;
	my $reader = Reader->new($endpoint, %options);
	$reader->ask($reads->make($kind, $prefix)) for 1 .. $times;
	return $reader;
}

sub wait_until_held
{
	my ($bytes) = @_;
	return $cluster->wait_until('unread answers', sub { metric('buffered_bytes') > $bytes });
}

sub read_at_least
{
	my ($reader, $bytes) = @_;
	return $cluster->wait_until('a part of an answer', sub { ($bytes -= $reader->step) <= 0 });
}

sub wait_until_free
{
	return $cluster->wait_until('free memory', sub { metric('buffered_bytes') < 100_000 });
}

for my $kind (grep { $_ ne 'get' } Reads::KINDS)
{
	my $reader = reader($kind, 'large/', 8);
	Reader::run($cluster, $reader);
	is($reader->outcomes, 'right x 8', "$kind: one client asks for twice the memory at once");
}

{
	my @readers = map { reader('range', 'large/', 1, json => $_ % 2) } 1 .. 8;
	Reader::run($cluster, @readers);
	is(Reader::outcomes(@readers), 'right x 8', 'so do many clients, with gRPC and JSON');

	@readers = (reader('get', 'large/', 300), reader('get', 'small/', 2000));
	Reader::run($cluster, @readers);
	is(Reader::outcomes(@readers), 'right x 2300', 'and clients of single keys');

	@readers = (reader('range', 'large/', 2), map { reader('range', 'most/', 1) } 1 .. 2);
	Reader::run($cluster, @readers);
	is(Reader::outcomes(@readers), 'right x 4', 'an answer may need two thirds of the memory');
}

{
	my @readers = map { reader('range', 'large/', 1, bytes_a_step => 500_000) } 1 .. 4;
	my $most = 0;
	my $tick = sub {
		Reader::pass_time($cluster, 0.5);
		$most = max($most, metric('buffered_bytes'));
		return 0;
	};
	Reader::run_until($cluster, $tick, @readers);
	is(Reader::outcomes(@readers), 'right x 4', 'slow clients take many seconds, and get all');
	cmp_ok($most, '<', LIMIT, 'within the limit');
	is(metric('shed_connections_total'), 0, 'nobody was closed so far');
}

{
	my $deaf = reader('range', 'large/', 20, bytes_a_step => 0);
	wait_until_held(4_000_000);
	Reader::pass_time($cluster, 20);
	my $other = reader('range', 'medium/', 20);
	Reader::run($cluster, $other);
	is($other->outcomes, 'right x 20', 'others are served beside a client that has paused');
	$deaf->{bytes_a_step} = 1 << 22;
	Reader::run($cluster, $deaf);
	is($deaf->outcomes, 'right x 20', 'which is in the way of nobody, and may go on');
}

{
	my $slow = reader('range', 'most/', 1, bytes_a_step => 0);
	wait_until_held(10_000_000);
	my $other = reader('get', 'wide/', 1);
	Reader::run($cluster, $other);
	is($other->outcomes, 'right x 1', 'one answer of more than half the memory holds up no other');

	$slow->{bytes_a_step} = 1 << 20;
	read_at_least($slow, 4_000_000);
	$other = reader('range', 'large/', 1);
	$cluster->wait_until('a waiting answer', sub { metric('waiting_answers') == 1 });
	Reader::pass_time($cluster, 12);
	Reader::run($cluster, $slow, $other);
	is(Reader::outcomes($slow, $other), 'right x 2', 'a client may pause after a burst');
}

{
	my @deaf = map { reader('range', 'large/', 2, bytes_a_step => 0, from => '127.0.0.2') } 1 .. 12;
	wait_until_held(8_000_000);
	my $shed = metric('shed_connections_total');
	my $large = reader('range', 'large/', 1);
	my @small = map { reader($_, 'medium/', 1) } Reads::KINDS;
	Reader::run($cluster, @small);
	is(Reader::outcomes(@small), 'right x 7', 'small calls and watches pass large ones that wait');
	Reader::run($cluster, $large, @deaf);
	is($large->outcomes, 'right x 1', 'clients that do not read cannot starve another');
	cmp_ok(metric('shed_connections_total') - $shed,
		'<', 8, 'which need not wait for all of them, if it has another address');
}
wait_until_free();

{
	my $proxy = reader('range', 'large/', 1, window => 1000);
	wait_until_held(4_000_000);
	$proxy->open_window($proxy->ask($reads->make('range', 'large/')));
	Reader::run($cluster, $proxy);
	is($proxy->outcomes, 'reset x 1, right x 1', 'a call that is not read ends alone');
}
wait_until_free();

{
	# Streams that begin in one turn take most memory.
	my $gateway = $cluster->worker_pid(1, 'pg_quorum gateway');
	kill('STOP', $gateway);
	my @stuck = map { reader('stream', 'wide/', 1, window => 1_190_000) } 1 .. 6;
	kill('CONT', $gateway);
	ok(read_at_least($_, 1_190_000), 'a stream does not wait for a client that stays') for @stuck;
	my $other = reader('range', 'most/', 1);
	Reader::run_until($cluster, sub { !$other->is_busy }, $other, @stuck);
	is($other->outcomes, 'right x 1', 'an answer waits for the memory of nearly sent messages');
}
wait_until_free();

{
	$reads->fill('most/more/', 60, 100_000);
	my $reader = reader('range', 'most/', 1);
	$reader->ask($reads->make('range', 'large/'));
	Reader::run($cluster, $reader);
	is($reader->outcomes, 'right x 1, status 8 x 1', 'an answer that can never fit is refused');
	like(
		slurp_file($cluster->node(1)->logfile),
		qr/refuses a response.*\n.*client_memory/,
		'and the log names the setting');
}
ok(wait_until_free(), 'all memory is given back');

$cluster->stop;
done_testing();
