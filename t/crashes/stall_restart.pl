# Members of the command and of the launcher restart by themselves for a worker that does not end.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/crashes/stall_restart.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Launched;
use Test::More;

# Holds a process as a debugger does, so that only SIGKILL reaches it.  16 is PTRACE_ATTACH.
my $debugger = <<'PYTHON';
import ctypes, os, sys
pid = int(sys.argv[1])
if ctypes.CDLL(None).ptrace(16, pid, None, None) != 0:
    sys.exit("refused")
print("attached", flush=True)
while os.WIFSTOPPED(os.waitpid(pid, 0)[1]):
    pass
PYTHON

my $bed = Hosts->new;
my ($made, $launched) = map { $bed->add($_) } qw(command launcher);
$made->create;
my $launcher = Launched->start($launched, [ '--data-dir', Launched::DATA_DIR ])->await_ready;

sub sql
{
	my ($host, @statements) = @_;
	return $host->pg_quorum(qw(psql -X -q -A -t), map { ('-c', $_) } @statements);
}

for my $case ([ $made, sub { $made->server_log } ], [ $launched, sub { $launcher->output } ])
{
	my ($host, $log) = @$case;
	sql($host,
		"SELECT quorum.put('kept', 'yes')",
		'ALTER SYSTEM SET pg_quorum.stall_timeout = 0',
		'SELECT pg_reload_conf()');
	my $pid = sql($host, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'pg_quorum raft'");
	my $holder = $host->start([ '/usr/bin/python3', '-c', $debugger, $pid ], merge => 1);
	$holder->hear(qr/attached/) or plan skip_all => 'needs ptrace';

	# A stall is named after five seconds at the earliest, and each question starts the command.
	sleep(6);
	like(
		$bed->wait_until(
			'the finding',
			sub { (($host->run([qw(pg_quorum doctor)]))[1] =~ /(\(PID $pid\).*)/s)[0] }, 180),
		qr/It is stopped.*not replaced while.*kill -CONT $pid/s,
		$host->name . ': doctor names the worker, which stays without a timeout');

	sql($host, "ALTER SYSTEM SET pg_quorum.stall_timeout = '10s'", 'SELECT pg_reload_conf()');
	ok( $bed->wait_until(
			'the restart',
			sub {
				$log->() =~
				  /restarting the server, because .*\(PID $pid\).*ready to accept connections/s;
			},
			180),
		'with one, the server restarts');
	is(sql($host, "SET pg_quorum.request_timeout = '1min'", "SELECT quorum.get('kept')"),
		'yes', 'and the member works again');
}
ok($launcher->is_running, 'the launcher has stayed');

done_testing();
