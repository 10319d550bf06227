# fairness.pl - measure how much one client of a gateway can delay the others;
# called by bench/fairness.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/fairness.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/lib";
use Bench::Common qw(run_all tool wait_until);
use Bench::Quorum;
use Getopt::Long;
use IO::Socket::INET;
use JSON::PP;
use MIME::Base64;
use POSIX ();
use Protobuf qw(field varint_field);
use Time::HiRes qw(time sleep);

my %option = (
	keys    => 400_000,
	seconds => 5,
	only    => '',
	limit   => 20,
	port    => 5541);
GetOptions(\%option, 'keys=i', 'seconds=i', 'only=s', 'limit=f', 'port=i', 'dir=s', 'bin=s') or exit 2;

# Time between two gets of the client that is delayed, in seconds.
use constant GET_INTERVAL => 0.005;

# All keys begin with this; it is also the queue of a lock.
use constant PREFIX => 'queue/';

# Operations in the largest transaction, and calls of a client at a time.
use constant OPS   => 128;
use constant CALLS => 100;

# The default of pg_quorum.max_concurrent_streams.
use constant MANY_CALLS => 10_000;

my $cluster = Bench::Quorum->new(
	dir       => $option{dir},
	port      => $option{port},
	grpc_port => $option{port} + 1,
	bin       => $option{bin},
	members   => 1);

$| = 1;

# ---------- requests ----------

sub b64 { return encode_base64($_[0], '') }

my %json_range = (key => b64(PREFIX), range_end => b64('queue0'));

sub json_txn
{
	my (%range) = @_;
	return encode_json({ success => [ map { { request_range => { %json_range, %range } } } 1 .. OPS ] });
}

sub grpc_range
{
	my ($fields) = @_;
	return field(1, PREFIX) . field(2, 'queue0') . $fields;
}

my $serializable = varint_field(7, 1);
my $keys_only    = varint_field(8, 1);
my $count_only   = varint_field(9, 1);
my $by_value     = varint_field(5, 2) . varint_field(6, 4);
my $put          = field(2, field(2, field(1, 'two')));

sub grpc_txn
{
	my ($fields, $n) = @_;
	return join('', map { field(2, field(1, grpc_range($fields))) } 1 .. $n // OPS);
}

# Comparisons of a range: each reads all keys, as all fulfil it (VERSION > 0).
sub grpc_compares
{
	my ($n) = @_;
	return join('', map { field(1, varint_field(1, 1) . field(3, PREFIX) . field(64, 'queue0')) } 1 .. $n);
}

# A client of one connection that repeats a request.  JSON: path and body, one
# request at a time.  gRPC: method and message, CALLS at a time.
my @worst = (
	[ 'nothing' ],
	[ 'JSON: all keys', 'kv/range', encode_json({%json_range}) ],
	[ 'JSON: all keys, without values', 'kv/range', encode_json({ %json_range, keys_only => \1 }) ],
	[ 'JSON: number of all keys', 'kv/range', encode_json({ %json_range, count_only => \1 }) ],
	[ 'JSON: all keys, ' . OPS . ' times', 'kv/txn', json_txn(keys_only => \1, serializable => \1) ],
	[ 'JSON: number of all keys, ' . OPS . ' times', 'kv/txn', json_txn(count_only => \1) ],
	[ 'JSON: a request of many small parts', 'kv/txn', '{"compare":[' . join(',', ('{}') x 600_000) . ']}' ],
	[ 'gRPC: all keys', 'etcdserverpb.KV/Range', grpc_range('') ],
	[ 'gRPC: all keys, sorted by value', 'etcdserverpb.KV/Range', grpc_range($by_value), calls => 4 ],
	[ 'gRPC: number of all keys', 'etcdserverpb.KV/Range', grpc_range($count_only . $serializable) ],
	[ 'gRPC: all keys, ' . OPS . ' times', 'etcdserverpb.KV/Txn', grpc_txn($keys_only . $serializable) ],
	[ 'gRPC: number of all keys, ' . OPS . ' times', 'etcdserverpb.KV/Txn', grpc_txn($count_only . $serializable) ],
	[ 'gRPC: ' . OPS . ' comparisons of all keys', 'etcdserverpb.KV/Txn', grpc_compares(OPS) ],
	[ 'gRPC: a put, and a comparison of all keys', 'etcdserverpb.KV/Txn', grpc_compares(1) . $put ],
	[ 'gRPC: a put, and all keys ' . (OPS - 1) . ' times', 'etcdserverpb.KV/Txn', $put . grpc_txn($keys_only, OPS - 1) ],
	[ 'gRPC: ' . OPS . ' puts', 'etcdserverpb.KV/Txn',
		join('', map { field(2, field(2, field(1, "put$_"))) } 1 .. OPS) ],
	[ 'gRPC: a request of many small parts', 'etcdserverpb.KV/Txn', "\x0a\x00" x 900_000 ],
	[ 'gRPC: the leader of a long queue', 'v3electionpb.Election/Leader', field(1, 'queue') ],
	[ 'gRPC: waiters in a long queue', 'v3lockpb.Lock/Lock', field(1, 'queue'), timeout => '500m' ],
	[ 'gRPC: puts, ' . MANY_CALLS . ' at a time', 'etcdserverpb.KV/Put', field(1, 'two'), calls => MANY_CALLS ],
	[ 'gRPC: puts of a megabyte', 'etcdserverpb.KV/Put', field(1, 'two') . field(2, 'v' x 1_000_000) ]);

# ---------- clients ----------

sub connect_gateway
{
	return IO::Socket::INET->new(
		PeerAddr => '127.0.0.1',
		PeerPort => $cluster->client_port(1),
		Proto    => 'tcp') // die "could not connect: $!\n";
}

# Send a JSON request and discard its answer.  Returns false if the connection
# was closed.
sub ask
{
	my ($socket, $path, $body) = @_;
	my $request = "POST /v3/$path HTTP/1.1\r\nHost: localhost\r\nContent-Length: " . length($body) . "\r\n\r\n$body";
	while (length $request)
	{
		my $n = syswrite($socket, $request) // return 0;
		substr($request, 0, $n, '');
	}
	my $answer = '';
	until ($answer =~ /\r\n\r\n/)
	{
		return 0 unless sysread($socket, $answer, 65536, length $answer);
	}
	my ($head, $rest) = split(/\r\n\r\n/, $answer, 2);
	if ($head =~ /^Content-Length: (\d+)/mi)
	{
		my $left = $1 - length $rest;
		while ($left > 0)
		{
			my $n = sysread($socket, $rest, 1 << 20) or return 0;
			$left -= $n;
		}
		return 1;
	}
	# chunks, until an empty one
	my $end = substr("\r\n$rest", -7);
	while ($end ne "\r\n0\r\n\r\n")
	{
		sysread($socket, $rest, 1 << 20) or return 0;
		$end = substr($end . $rest, -7);
	}
	return 1;
}

# Start a process that runs $code.
sub start_process
{
	my ($code) = @_;
	my $pid = fork() // die "could not fork: $!\n";
	return $pid if $pid;
	$SIG{TERM} = 'DEFAULT';
	eval { $code->(); 1 } or print STDERR $@;
	POSIX::_exit($@ ? 1 : 0);
}

sub start_worst
{
	my ($name, $path, $body, %with) = @_;
	return start_process(sub { sleep(600) }) unless defined $path;
	if ($name =~ /^gRPC/)
	{
		my $file = "$option{dir}/worst.body";
		open(my $fh, '>:raw', $file) or die "could not write $file: $!\n";
		print $fh $body;
		close($fh);
		my @command = (tool('grpcload'), '--workload', 'repeat', '--port', $cluster->client_port(1), '--seconds', 600,
			'--connections', 1, '--clients', $with{calls} // CALLS, '--method', "/$path", '--body', $file,
			($with{timeout} ? ('--timeout', $with{timeout}) : ()));
		return start_process(sub {
				open(STDOUT, '>', "$option{dir}/worst.out");
				exec(@command);
			});
	}
	return start_process(sub {
			while (1)
			{
				my $socket = connect_gateway();
				1 while ask($socket, $path, $body);
			}
		});
}

# Get one key again and again, and write the latencies in ms to a file.  While a
# get waits, a client that came later would wait too: for each interval that it
# waits, there is one more latency, shorter by the time that has passed.
sub start_gets
{
	my ($file) = @_;
	return start_process(sub {
			my $socket = connect_gateway();
			my $body = encode_json({ key => b64('one') });
			my $end  = time() + $option{seconds};
			my @took;
			while ((my $sent = time()) < $end)
			{
				ask($socket, 'kv/range', $body) or die "the gateway closed the connection of the gets\n";
				my $took = time() - $sent;
				for (my $rest = $took; $rest > 0; $rest -= GET_INTERVAL) { push @took, 1000 * $rest }
				sleep(GET_INTERVAL - $took) if $took < GET_INTERVAL;
			}
			open(my $fh, '>', $file) or die "could not write $file: $!\n";
			print $fh "$_\n" for @took;
			close($fh) or die "could not write $file: $!\n";
		});
}

# ---------- measuring ----------

# Memory of the gateway's process without shared memory, in MB.
sub gateway_memory
{
	my ($pid) = @_;
	open(my $fh, '<', "/proc/$pid/status") or die "the gateway has gone\n";
	my ($kb) = join('', <$fh>) =~ /^RssAnon:\s+(\d+)/m;
	return $kb / 1024;
}

# Requests that were sent before their client ended may still be carried out.
# Wait until ten gets in a row are answered at once.
sub wait_for_calm
{
	my $socket = connect_gateway();
	my $body   = encode_json({ key => b64('one') });
	my $quick  = 0;
	wait_until(300, 'the end of all requests', sub {
			my $sent = time();
			ask($socket, 'kv/range', $body) or $socket = connect_gateway();
			$quick = time() - $sent < 0.05 ? $quick + 1 : 0;
			return $quick >= 10;
		});
	return;
}

sub end_process
{
	my ($pid) = @_;
	kill('TERM', $pid);
	waitpid($pid, 0);
	return;
}

print 'starting a member: ', $cluster->version, "\n";
$cluster->start;
my $jobs  = 4;
my $share = POSIX::ceil($option{keys} / $jobs);
run_all(1200,
	map {
		my ($first, $last) = ($_ * $share + 1, ($_ + 1) * $share);
		[
			"$option{dir}/load$_.log", "$cluster->{bin}/psql", '-X', '-q', '-v', 'ON_ERROR_STOP=1',
			'-h', '127.0.0.1', '-p', $cluster->port(1), '-U', 'postgres', '-d', 'postgres', '-c',
			"SET pg_quorum.commit_mode = immediate; DO \$\$ DECLARE i bigint; BEGIN
			   FOR i IN $first..$last BY 100 LOOP
			     PERFORM quorum.txn('{}'::quorum.compare[],
			       (SELECT array_agg(quorum.op_put('@{[PREFIX]}' || lpad(k::text, 24, '0'), 'value'))
			          FROM generate_series(i, least(i + 99, $last)) k),
			       '{}'::quorum.op[]);
			   END LOOP; END \$\$" ]
	} 0 .. $jobs - 1);
$cluster->sql(1, "SELECT quorum.put('one', 'x')");
printf "%d keys\n\n%-44s %8s %8s %8s %8s\n", $option{keys}, 'another client repeats:', 'p50, ms', 'p99, ms', 'longest', 'MB more';

my $missed = 0;
for my $worst (@worst)
{
	next unless $worst->[0] =~ /$option{only}/;
	my $gateway = $cluster->sql(1, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'pg_quorum gateway'");
	my $file    = "$option{dir}/gets";
	my $before  = gateway_memory($gateway);
	my $most    = $before;
	my $pid     = start_worst(@$worst);
	sleep(0.5);
	unlink($file);
	my $gets = start_gets($file);
	while (waitpid($gets, POSIX::WNOHANG()) == 0)
	{
		my $now = gateway_memory($gateway);
		$most = $now if $now > $most;
		sleep(0.02);
	}
	end_process($pid);
	open(my $fh, '<', $file) or die "the gets failed\n";
	my @ms = sort { $a <=> $b } map { $_ + 0 } <$fh>;
	close($fh);
	my $p99  = $ms[ $#ms * 0.99 ];
	my $over = $p99 > $option{limit};
	$missed++ if $over;
	printf "%-44s %8.2f %8.2f %8.2f %8.0f%s\n", $worst->[0], $ms[ $#ms * 0.5 ], $p99, $ms[-1], $most - $before,
	  $over ? "  more than $option{limit}" : '';
	wait_for_calm();
}
print $missed ? "\n$missed kinds of requests delay others too much\n" : "\nall gets were in time\n";
exit($missed ? 1 : 0);
