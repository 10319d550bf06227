# PgQuorum::Launcher::Process - running a program of the server's user that ends with the launcher.
#
# The "program" is a shell script that starts the postmaster, initdb or a single-user server.  A
# "run" is one start of it.  The program has a session of its own, and writes to a pipe.  So it has
# nothing of the terminal, and the end of the pipe shows that all of its processes have ended.  It
# gets SIGINT when it is to stop, and SIGQUIT from the kernel when the launcher is killed.  For
# PostgreSQL, these are the fast and the immediate shutdown.
#
# On a second pipe, the server reports "events": lines that begin with a word such as "ready"
# (src/member/process/launcher.c).
#
# etcd's supervisors know only one process, and some do not restart it after an exit status.  So the
# launcher mends what happens to the others: it continues stopped processes, kills those that do not
# end, and starts a program again that has failed.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Launcher/Process.pm

package PgQuorum::Launcher::Process;

use strict;
use warnings;
use Fcntl qw(F_SETFD :flock);
use IO::Select;
use List::Util 'any';
use POSIX 'WNOHANG';
use Time::HiRes ();
use PgQuorum::Base::Common;
use PgQuorum::Base::Procfs;
use PgQuorum::Launcher::Log;
use PgQuorum::Launcher::Systemd;

# The longest single wait
use constant POLL_SECONDS => 0.5;

# The time between two inspections of the processes
use constant INSPECTION_SECONDS => 2;

# The time in which processes must end, unless they wait for the disk.  systemd waits for 90 seconds.
use constant STOP_SECONDS => 60;

# So many failures in a row show a cause that will not pass.
use constant MAX_FAILURES => 5;

# After the member has been ready for so long, earlier failures count no more.
use constant STEADY_SECONDS => 60;

# A member that only waits for the others uses less than this share of a processor.
use constant BUSY_SHARE => 0.1;

# Every program in Go ignores these.  The server inherits that for the signals that it does not use.
my @IGNORED_SIGNALS = (
	qw(USR1 USR2 ALRM XCPU XFSZ VTALRM PROF IO PWR RTMIN RTMAX),
	map { "NUM$_" } POSIX::SIGRTMIN + 1 .. POSIX::SIGRTMAX - 1);

my $is_supervising;
my $is_stop_requested;
my $is_signalled;

# What inspect_processes() has seen last: when, below which process, the processor time of all, and
# the state of each by its id
my %last_inspection = (at => now(), pid => 0);

sub now { return PgQuorum::Base::Common::now() }

# ---------------------------------------------------------------------------
# Signals, and requests to stop
# ---------------------------------------------------------------------------

# Make supervise() stop its program and return.
sub request_stop { $is_stop_requested = 1; return }

# Take request_stop() back.  A signal to stop cannot be taken back.
sub cancel_stop_request { $is_stop_requested = 0; return }

# Has request_stop() or a signal asked to stop?
sub must_stop { return $is_stop_requested || $is_signalled }

# Call a function during which signals stop the launcher, and return its result.  As PID 1, the
# launcher would get no signal without a handler.
sub with_signal_handlers
{
	my ($function) = @_;
	my @stop_signals = qw(INT QUIT TERM);

	# nohup or the caller may have given SIGHUP another meaning.
	push @stop_signals, 'HUP' if ($SIG{HUP} || 'DEFAULT') eq 'DEFAULT';

	local @SIG{@stop_signals} = (\&handle_stop_signal) x @stop_signals;
	local @SIG{@IGNORED_SIGNALS} = ('IGNORE') x @IGNORED_SIGNALS;
	local $SIG{PIPE} = sub { };
	local $PgQuorum::Base::Child::WHILE_WAITING = \&inspect_processes;
	local $PgQuorum::Base::Common::TRIES_IF_KILLED = MAX_FAILURES;
	POSIX::sigprocmask(POSIX::SIG_SETMASK, POSIX::SigSet->new)
	  or fail("could not unblock signals: $!");
	return $function->();
}

# A program that runs has to be stopped first.  All other steps can be interrupted.
sub handle_stop_signal
{
	exit 0 if !$is_supervising;
	$is_signalled = 1;
	return;
}

# ---------------------------------------------------------------------------
# Processes that are stopped or left behind
# ---------------------------------------------------------------------------

# If that is due, look at a child and its descendants.  Continue those that a signal has stopped,
# since one of them soon blocks the others.  Tell systemd if they are at work.
sub inspect_processes
{
	my ($pid) = @_;
	my $elapsed = now() - $last_inspection{at};
	return if $elapsed < INSPECTION_SECONDS;
	my %previous = $last_inspection{pid} == $pid ? %last_inspection : (seconds => 0, states => {});
	my @processes = PgQuorum::Base::Procfs::process_tree($pid);
	%last_inspection = (at => now(), pid => $pid, seconds => 0, states => {});

	my $waits_for_machine = 0;
	my @continued;
	for my $process (@processes)
	{
		my $state = $process->{state};
		$last_inspection{seconds} += $process->{seconds};
		$last_inspection{states}{ $process->{pid} } = $state;
		my $is_unchanged = $state eq ($previous{states}{ $process->{pid} } // '');

		# At the first sight of a stopped process, somebody may be just pausing all, and the
		# launcher last.
		if ($state eq 'T' && $is_unchanged)
		{
			my $is_continued = kill('CONT', $process->{pid});
			push @continued, $process->{pid} if $is_continued;
		}

		# On a crowded machine, work is mostly a wait for the processor (R) or the disk (D).
		$waits_for_machine = 1 if $state eq 'D' || ($state eq 'R' && $is_unchanged);
	}
	for my $continued_pid (@continued)
	{
		PgQuorum::Launcher::Log::line(
			warn => "continuing process $continued_pid, which a signal has stopped");
	}

	my $is_busy = $last_inspection{seconds} - $previous{seconds} > BUSY_SHARE * $elapsed;
	PgQuorum::Launcher::Systemd::extend_start_timeout() if $waits_for_machine || $is_busy;
	return;
}

# Kill the other processes that have this pipe or this lock.  A process that is busy or stopped does
# not notice that its parent has gone.
sub kill_holders
{
	my ($handle, $user) = @_;
	my @pids = PgQuorum::Base::Procfs::holders($handle, $user);
	my $killed = kill('KILL', @pids);
	PgQuorum::Launcher::Log::line(warn => "killing processes that were left behind: @pids")
	  if $killed;
	return;
}

# Lock an open file that the server of a dead launcher may still have locked.  Those processes,
# which run as $user, get a moment to end, and are then killed.  Returns false and $! if the lock
# was not taken.
sub lock_killing_holders
{
	my ($handle, $user) = @_;
	for my $attempt (0 .. STOP_SECONDS / POLL_SECONDS)
	{
		my $is_locked = flock($handle, LOCK_EX | LOCK_NB);
		last if $is_locked || !$!{EWOULDBLOCK};
		if ($attempt == 0)
		{
			PgQuorum::Launcher::Log::line(
				info => 'waiting for the processes of the previous server to end');
		}
		else
		{
			kill_holders($handle, $user);
		}
		Time::HiRes::sleep(POLL_SECONDS);
	}
	return flock($handle, LOCK_EX | LOCK_NB);
}

# ---------------------------------------------------------------------------
# One run
# ---------------------------------------------------------------------------

# Keep a file open in the programs that this process starts.  Returns its descriptor, or calls
# fail().
sub make_inheritable
{
	my ($handle) = @_;
	fcntl($handle, F_SETFD, 0) or fail("could not pass on a file: $!");
	return fileno($handle);
}

# The program's environment.  Nothing of the caller's may change where the server listens or how it
# logs in.
sub environment
{
	my (%added) = @_;
	my @kept = grep { !/^(?:PG(?!Q_)|ETCD_|NOTIFY_SOCKET\z|TMPDIR\z)/ } keys %ENV;
	return (%ENV{@kept}, LC_ALL => 'C', %added);
}

# Start the program with the writing ends of the two pipes.  Returns its process id.
sub start
{
	my ($program, $output, $events) = @_;
	my $launcher_pid = $$;
	my $pid = fork() // fail("could not start a process: $!");
	return $pid if $pid != 0;

	POSIX::setsid() > 0 or PgQuorum::Base::Terminal::give_up('could not start a session');
	local $SIG{HUP} = 'IGNORE';    # until PostgreSQL has its handler
	redirect_to($output) or PgQuorum::Base::Terminal::give_up('could not redirect the output');
	local %ENV =
	  environment(%{ $program->{env} }, PG_QUORUM_LAUNCHER_FD => make_inheritable($events));
	delete $ENV{PG_QUORUM_LAUNCHER_FD} if $program->{is_plain};

	# The launcher may have been killed before setpriv has asked for the signal at its death.
	my $script = "[ \$PPID = $launcher_pid ] || exit 1\n$program->{script}";
	my @setpriv = (
		'setpriv',
		PgQuorum::Base::Common::setpriv_options($program->{user}, $program->{is_plain}),
		qw(--no-new-privs --pdeathsig QUIT --));
	return PgQuorum::Base::Terminal::become(@setpriv, 'sh', '-c', $script, 'pg_quorum',
		@{ $program->{arguments} });
}

# In the child: leave the launcher's working directory and standard files.  Returns false and $! on
# failure.
sub redirect_to
{
	my ($output) = @_;
	chdir('/') or return 0;
	open(STDIN, '<', '/dev/null') or return 0;
	POSIX::dup2(fileno($output), 1) or return 0;
	POSIX::dup2(fileno($output), 2) or return 0;
	return 1;
}

# Wait up to POLL_SECONDS for output or events of a run, and handle the lines that are complete.
sub receive
{
	my ($program, $run) = @_;
	read_pipes($run);
	log_output($program, $run);
	while ($run->{event_buffer} =~ s/\A((\w*).*)\n//)
	{
		my ($line, $event) = ($1, $2);
		$run->{first_time_of}{$event} //= now();
		$program->{on_event}->($line) if $event ne 'stopping';
	}
	return;
}

sub read_pipes
{
	my ($run) = @_;
	my $pipes = $run->{open_pipes};

	# Without a pipe, can_read() does not wait.
	Time::HiRes::sleep(0.001) if !$pipes->count;
	for my $pipe ($pipes->can_read(POLL_SECONDS))
	{
		my $count = sysread($pipe, my $bytes, 65_536);
		if (!defined $count)
		{
			next if $!{EINTR};
			fail("could not read from the server: $!");
		}
		$pipes->remove($pipe) if $count == 0;
		my $buffer = $pipe == $run->{output} ? 'output_buffer' : 'event_buffer';
		$run->{$buffer} .= $bytes;
	}
	return;
}

# Pass the whole lines of the output to the log, and the rest too if no more can come.
sub log_output
{
	my ($program, $run) = @_;
	my $is_open = $run->{open_pipes}->exists($run->{output});
	my $length = $is_open ? rindex($run->{output_buffer}, "\n") + 1 : length($run->{output_buffer});
	return if $length == 0;

	my @lines = split(/^/, substr($run->{output_buffer}, 0, $length, ''));
	@lines = map { $program->{rewrite_line}->($_) } @lines if $program->{rewrite_line};
	PgQuorum::Launcher::Log::server_output(join('', @lines));
	return;
}

# Did a process wait for the disk at the last inspection?
sub waits_for_disk
{
	return any { $_ eq 'D' } values %{ $last_inspection{states} // {} };
}

# Signal the program to stop, and kill it after STOP_SECONDS.  This is called again and again,
# because a process that is starting can miss a signal.
sub signal_to_stop
{
	my ($program, $run) = @_;
	if (!defined $run->{stop_signal})
	{
		my $is_volume_full = $program->{is_volume_full} && $program->{is_volume_full}->();
		$run->{stop_signal} = $is_volume_full ? 'QUIT' : 'INT';
		$run->{stop_deadline} = now() + STOP_SECONDS;
	}

	# SIGKILL would not end that wait, and the recovery would flush every file.
	$run->{stop_deadline} = now() + STOP_SECONDS if waits_for_disk();
	if ($run->{stop_signal} ne 'KILL' && now() > $run->{stop_deadline})
	{
		PgQuorum::Launcher::Log::line(
			warn => 'killing the server, which has not stopped in ' . STOP_SECONDS . ' seconds');
		$run->{stop_signal} = 'KILL';
	}
	kill($run->{stop_signal}, $run->{pid});
	return;
}

# Reap all children that have ended: as PID 1, the launcher is also the parent of all orphans.
# Returns the status of this child if it is among them, or undef.
sub reap_children
{
	my ($pid) = @_;
	my $status;
	while (1)
	{
		my $ended_pid = waitpid(-1, WNOHANG);
		last if $ended_pid <= 0;
		$status = $? if $ended_pid == $pid;
	}
	return $status;
}

# Attend to a run until its first process has ended.  Returns the status of that, as in $?.
sub await_exit
{
	my ($program, $run) = @_;
	my $status = reap_children($run->{pid});
	while (!defined $status)
	{
		# The server reports "stopping" when any shutdown begins.  After SIGTERM, the postmaster
		# would wait for the clients of SQL, and serve no others.
		if (must_stop() || $run->{first_time_of}{stopping})
		{
			signal_to_stop($program, $run);
		}
		elsif ($program->{on_poll})
		{
			$program->{on_poll}->($run->{pid});
		}
		inspect_processes($run->{pid});
		receive($program, $run);
		$status = reap_children($run->{pid});
	}
	return $status;
}

# Wait until the other processes of a run have closed the pipes.  Kill those that do not.
sub await_closed_pipes
{
	my ($program, $run, $ended_at) = @_;
	my $last_kill_at = $ended_at;
	while ($run->{open_pipes}->count)
	{
		if (now() >= $last_kill_at + POLL_SECONDS)
		{
			fail('the server has ended, but some of its processes do not')
			  if $last_kill_at > $ended_at + STOP_SECONDS;
			for my $pipe ($run->{open_pipes}->handles)
			{
				kill_holders($pipe, $program->{user});
			}
			$last_kill_at = now();
		}
		receive($program, $run);
	}
	return;
}

# Run a program until all its processes have ended.  Returns its status, and for how many seconds it
# has been ready, which is undef if it never was.
sub run_once
{
	my ($program) = @_;
	pipe(my $output, my $output_writer) or fail("could not create a pipe: $!");
	pipe(my $events, my $events_writer) or fail("could not create a pipe: $!");
	my $pid = start($program, $output_writer, $events_writer);
	close($output_writer) or fail("could not close a pipe: $!");
	close($events_writer) or fail("could not close a pipe: $!");

	my $run = {
		pid => $pid,
		output => $output,
		open_pipes => IO::Select->new($output, $events),
		output_buffer => '',
		event_buffer => '',
		first_time_of => {}    # by the event
	};
	my $status = await_exit($program, $run);
	my $ended_at = now();
	await_closed_pipes($program, $run, $ended_at);

	my $ready_at = $run->{first_time_of}{ready};
	return ($status, defined $ready_at ? $ended_at - $ready_at : undef);
}

# ---------------------------------------------------------------------------
# Supervision
# ---------------------------------------------------------------------------

# "with status N" or "by signal N", for a status as in $?
sub describe_status
{
	my ($status) = @_;
	my $signal = $status & 127;
	return "by signal $signal" if $signal;
	return 'with status ' . ($status >> 8);
}

# Run a shell script until it has succeeded, until must_stop(), or until it has failed MAX_FAILURES
# times in a row.  Each failure leads to another run, because a status does not tell whether a
# signal was the cause.  Returns the last status, as in $?.  Calls fail() if processes cannot be
# started or do not end.
#
#   user              who runs the script
#   script            its text
#   arguments         an array of its arguments
#   env               a hash of variables that it gets in addition
#
# These are optional:
#
#   always_restart    if true, an end with status 0 is a failure too
#   is_plain          if true, the server is no stand-in for etcd: it keeps PostgreSQL's ways,
#                     reports no events, and has all groups of its user
#   explain_failure   is called after a failure, and returns its cause or undef
#   is_volume_full    returns whether the checkpoint of a fast shutdown would fail
#   rewrite_line      is called with each line of the output, and returns the text for the log
#   on_event          is called with the line of each event; a server that reports any needs it
#   on_poll           is called with the process id every POLL_SECONDS or sooner, until a stop
sub supervise
{
	my (%program) = @_;
	$program{env} = {
		%{ $program{env} },
		PG_QUORUM_LAUNCHER_PARENT => getppid(),
		PG_QUORUM_LAUNCHER_TIME => sprintf('%d%06d', Time::HiRes::gettimeofday())
	};
	$is_supervising = 1;

	# With a handler, the end of a child interrupts the wait for its output.
	local $SIG{CHLD} = sub { };

	my $status;
	my $failures = 0;
	while (1)
	{
		($status, my $ready_seconds) = run_once(\%program);
		last if must_stop();
		last if $status == 0 && !$program{always_restart};
		$failures = 0 if defined $ready_seconds && $ready_seconds >= STEADY_SECONDS;
		$failures++;
		last if $failures == MAX_FAILURES;

		my $cause = $program{explain_failure} ? $program{explain_failure}->() : undef;
		PgQuorum::Launcher::Log::line(warn => $cause) if defined $cause;
		PgQuorum::Launcher::Log::line(
			warn => 'PostgreSQL has ended ' . describe_status($status) . '; starting it again');

		# If it has served, a load may have ended it, and that may pass.
		Time::HiRes::sleep(POLL_SECONDS * ($failures - 1)) if defined $ready_seconds;
		last if must_stop();
	}
	$is_supervising = 0;
	return $status;
}

1;
