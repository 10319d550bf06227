# The launcher kills a server that does not stop, but not while that waits for the disk.
#
# A program stands in for the server, and the launcher's clock runs faster.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/launcher/slow_stop.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../../cli";
use POSIX 'mkfifo';
use PgQuorum::Launcher::Process;
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(clock_gettime CLOCK_MONOTONIC);

use constant SPEED => 40;

# posix_spawn() waits in the state D until its child has opened the pipe, which a second child
# permits after some seconds.
my $server = <<'PYTHON';
import os, signal, sys, time
signal.signal(signal.SIGINT, signal.SIG_IGN)
pipe, waits_for = sys.argv[1:]
events = int(os.environ["PG_QUORUM_LAUNCHER_FD"])
if waits_for == "nothing":
    os.write(events, b"stopping\n")
    time.sleep(120)
elif os.fork() == 0:
    while ") D " not in open(f"/proc/{os.getppid()}/stat").read():
        time.sleep(0.01)
    os.write(events, b"stopping\n")
    time.sleep(4)
    os.open(pipe, os.O_WRONLY)
else:
    opening = (os.POSIX_SPAWN_OPEN, 0, pipe, os.O_RDONLY, 0)
    os.posix_spawn("/bin/true", ["true"], {}, file_actions=[opening])
os._exit(0)
PYTHON

my $pipe = PostgreSQL::Test::Utils::tempdir() . '/pipe';
mkfifo($pipe, oct(600)) or die "could not create \"$pipe\": $!\n";

# The status of a server that waits for this when it is to stop
sub status_after_stop
{
	my ($waits_for) = @_;
	no warnings 'redefine';    ## no critic (ProhibitNoWarnings)
	local *PgQuorum::Launcher::Process::now = sub { SPEED * clock_gettime(CLOCK_MONOTONIC) };
	my ($status) = PgQuorum::Launcher::Process::run_once(
		{
			script => 'exec /usr/bin/python3 -c "$@"',
			arguments => [ $server, $pipe, $waits_for ],
			env => {}
		});
	return PgQuorum::Launcher::Process::describe_status($status);
}

is(status_after_stop('nothing'), 'by signal 9', 'a server that does not stop is killed');
is(status_after_stop('disk'), 'with status 0', 'one that waits for the disk may finish');

done_testing();
