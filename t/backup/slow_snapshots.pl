# Clients that read snapshots slowly, but never stop, do not keep all places for
# snapshots, and compaction, waiting.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/backup/slow_snapshots.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use IO::Select;
use IO::Socket::INET;
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Socket qw(SOL_SOCKET SO_RCVBUF);
use Test::More;
use Time::HiRes qw(sleep);

plan skip_all => 'needs a build with FAULT_POINTS=1' unless $ENV{FAULT_POINTS};

use constant PLACES => 4;
use constant BYTES  => 40_000_000;    # of the values in the store

$ENV{PGQ_FAULTS} = 1;
my $cluster = QuorumCluster->new('slow_snapshots', members => 1, gateway => 1)->start;
$cluster->sql(1, "SET pg_quorum.commit_mode = immediate;
	SELECT count(quorum.put('k' || i, repeat(md5(i::text), 3125))) FROM generate_series(1, @{[BYTES / 100_000]}) AS i");

sub request
{
	my ($host, $port) = split(/:/, $cluster->endpoint(1));
	my $socket = IO::Socket::INET->new(Proto => 'tcp') // die "no socket: $!";
	setsockopt($socket, SOL_SOCKET, SO_RCVBUF, 65536);
	connect($socket, Socket::pack_sockaddr_in($port, Socket::inet_aton($host))) or die "could not connect: $!";
	syswrite($socket, "POST /v3/maintenance/snapshot HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Length: 2\r\n\r\n{}");
	return $socket;
}

# The first bytes of the answer to another client
sub first_bytes
{
	my $socket = request();
	my $answer = '';
	while ($answer !~ /"(?:result|error)"/)
	{
		sysread($socket, $answer, 4096, length $answer) or last;
	}
	return $answer;
}

my @slow = map { { socket => request(), bytes => 0 } } 1 .. PLACES;
for my $client (@slow)
{
	$client->{bytes} += sysread($client->{socket}, my $some, 4096);
}
like(first_bytes(), qr/too many requests/, 'all places are taken');

# The call waits two seconds for a quarter of the file, in place of five minutes for a hundredth.
append_to_file($cluster->node(1)->data_dir . '/fault.snapshot_hurry', 'always');

# Each reads up to a megabyte a second.  In JSON, the file is a third longer than the values.
my $answer = '';
while ($answer !~ /"result"/ && !grep { $_->{bytes} > BYTES / 2 } @slow)
{
	for my $client (@slow)
	{
		next unless IO::Select->new($client->{socket})->can_read(0);
		$client->{bytes} += sysread($client->{socket}, my $some, 100_000) // 0;
	}
	sleep(0.1);
	$answer = first_bytes();
}
like($answer, qr/"result"/, 'slow clients lose their places');
cmp_ok($_->{bytes}, '<', BYTES / 2, 'before they have half of the file') for @slow;
close($_->{socket}) for @slow;

# A session that may allocate half of the file's size writes the file, and reads it.
my $session = $cluster->session(1);
$cluster->send_to($session, "SET pg_quorum.request_timeout = '2min'; SELECT 'pid ' || pg_backend_pid();");
$cluster->hear($session, qr/pid \d+\n/);
my ($pid) = $session->{out} =~ /pid (\d+)/ or die 'no session';
my ($used) = slurp_file("/proc/$pid/status") =~ /^VmData:\s*(\d+)/m;
system_or_bail('prlimit', "--pid=$pid", '--data=' . ($used * 1024 + BYTES / 2));
$cluster->send_to($session, <<"SQL");
CREATE UNLOGGED TABLE file (n serial PRIMARY KEY, chunk bytea);
INSERT INTO file (chunk) SELECT quorum.export(format => 'etcd');
SELECT 'written ' || (sum(length(chunk)) > @{[BYTES]}) FROM file;
SELECT 'read ' || quorum.import('SELECT chunk FROM file ORDER BY n', 'bump', true);
SELECT length(repeat('x', @{[BYTES]}));
\\echo END
SQL
$cluster->hear($session, qr/END/, 120);
like($session->{out}, qr/written true\nread \d+\n.*out of memory/, 'a file is written and read in less memory than its size');
$cluster->close_session($session);

$cluster->stop;
done_testing();
