# PgQuorum::Launcher::Process - running a program of the server's user that ends with the launcher.
#
# The program has a session of its own, and writes to a pipe.  So it has nothing of the terminal,
# and the end of the pipe shows that all of its processes have ended.  It gets SIGINT when it is to
# stop, and SIGQUIT from the kernel when the launcher is killed.  For PostgreSQL, these are the fast
# and the immediate shutdown.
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
use List::Util qw(any sum0);
use POSIX 'WNOHANG';
use Time::HiRes ();
use PgQuorum::Common;
use PgQuorum::Launcher::Log;
use PgQuorum::Launcher::Procfs;
use PgQuorum::Launcher::Systemd;

use constant {
	TICK => 0.5,       # the longest wait, in seconds
	LOOK => 2,         # seconds between two looks at the processes
	PATIENCE => 60,    # seconds in which processes must end; systemd waits for 90
	TRIES => 5,        # failures in a row that show a cause that will not pass
	STEADY => 60,      # seconds of service after which earlier failures count no more
	BUSY => 0.1,       # a member that only waits for the others uses less of a processor
};

# As in every program in Go.  The server inherits this for the signals that it does not use.
my @IGNORED = (
	qw(USR1 USR2 ALRM XCPU XFSZ VTALRM PROF IO PWR RTMIN RTMAX),
	map { "NUM$_" } POSIX::SIGRTMIN + 1 .. POSIX::SIGRTMAX - 1);

my $runs;
my ($is_stopped, $is_signalled);

sub stop { $is_stopped = 1; return }
sub must_stop { return $is_stopped || $is_signalled }

# Take stop() back.  False if a signal has asked to stop too.
sub resume { $is_stopped = 0; return !$is_signalled }

sub now { return PgQuorum::Common::now() }
sub complain { my ($text) = @_; return PgQuorum::Launcher::Log::line(warn => $text) }

# The words for a status as in $?
sub ending
{
	my ($status) = @_;
	return $status & 127 ? 'by signal ' . ($status & 127) : 'with status ' . ($status >> 8);
}

# Call a function in which signals stop the launcher.  As PID 1 it would get none without a handler.
sub with_signals
{
	my ($function) = @_;
	my @names = (qw(INT QUIT TERM), ($SIG{HUP} // '') eq 'IGNORE' ? () : 'HUP');
	local @SIG{@names} = (sub { $is_signalled = $runs or exit 0 }) x @names;
	local @SIG{@IGNORED} = ('IGNORE') x @IGNORED;
	local $SIG{PIPE} = sub { };
	local $PgQuorum::Child::WHILE_WAITING = \&tend;
	local $PgQuorum::Common::TRIES_IF_KILLED = TRIES;
	POSIX::sigprocmask(POSIX::SIG_SETMASK, POSIX::SigSet->new)
	  or fail("could not unblock signals: $!");
	return $function->();
}

my %seen = (at => now(), pid => 0);

# Look after a child and its descendants, if that is due.  One stopped process soon blocks the
# others.  But at the first look, somebody may be just pausing all, and the launcher last.
sub tend
{
	my ($pid) = @_;
	my $elapsed = now() - $seen{at};
	return if $elapsed < LOOK;
	my %before = $seen{pid} == $pid ? %seen : (seconds => 0);
	my @family = PgQuorum::Launcher::Procfs::family($pid);
	%seen = (
		at => now(),
		pid => $pid,
		seconds => sum0(map { $_->{seconds} } @family),
		states => { map { @$_{qw(pid state)} } @family });
	my @unchanged = grep { $_->{state} eq ($before{states}{ $_->{pid} } // '') } @family;
	complain("continuing process $_->{pid}, which a signal has stopped")
	  for grep { $_->{state} eq 'T' && kill('CONT', $_->{pid}) } @unchanged;
	# on a crowded machine, work is mostly a wait for the processor or the disk
	my $is_held_up = (any { $_->{state} eq 'R' } @unchanged) || any { $_->{state} eq 'D' } @family;
	PgQuorum::Launcher::Systemd::still_working()
	  if $is_held_up || $seen{seconds} - $before{seconds} > BUSY * $elapsed;
	return;
}

# A process that is busy or stopped does not notice that its parent has gone.
sub kill_holders
{
	my ($handle, $user) = @_;
	my @pids = PgQuorum::Launcher::Procfs::holders($handle, $user);
	complain("killing processes that were left behind: @pids") if kill('KILL', @pids);
	return;
}

# Lock a file that the processes of a dead launcher may still have locked.  False and $! if that fails.
sub seize
{
	my ($lock, $user) = @_;
	for my $round (0 .. PATIENCE / TICK)
	{
		last if flock($lock, LOCK_EX | LOCK_NB) || !$!{EWOULDBLOCK};
		$round
		  ? kill_holders($lock, $user)
		  : PgQuorum::Launcher::Log::line(
			info => 'waiting for the processes of the previous server to end');
		Time::HiRes::sleep(TICK);
	}
	return flock($lock, LOCK_EX | LOCK_NB);
}

# Let the programs of this process have the file too.  Returns its descriptor.
sub bequeath
{
	my ($handle) = @_;
	fcntl($handle, F_SETFD, 0) or fail("could not pass on a file: $!");
	return fileno($handle);
}

# Nothing of the caller's environment may change where the server listens or how it logs in.
sub environment
{
	my (%own) = @_;
	return (
		(   map { ($_ => $ENV{$_}) }
			grep { !/^(?:PG(?!Q_)|ETCD_|NOTIFY_SOCKET\z|TMPDIR\z)/ } keys %ENV),
		LC_ALL => 'C',
		%own);
}

sub start
{
	my ($program, $output, $news) = @_;
	my $launcher = $$;
	my $pid = fork() // fail("could not start a process: $!");
	return $pid if $pid != 0;
	POSIX::setsid() > 0 or PgQuorum::Terminal::give_up('could not start a session');
	local $SIG{HUP} = 'IGNORE';    # until PostgreSQL has its handler
	chdir('/')
	  and open(STDIN, '<', '/dev/null')
	  and POSIX::dup2(fileno($output), 1)
	  and POSIX::dup2(fileno($output), 2)
	  or PgQuorum::Terminal::give_up('could not redirect the output');
	local %ENV = environment(%{ $program->{env} }, PG_QUORUM_LAUNCHER_FD => bequeath($news));
	# the launcher may have been killed before setpriv has asked for the signal
	return PgQuorum::Terminal::become(
		'setpriv',
		PgQuorum::Common::setpriv_options($program->{user}),
		qw(--no-new-privs --pdeathsig QUIT --),
		'sh',
		'-c',
		"[ \$PPID = $launcher ] || exit 1\n$program->{script}",
		'pg_quorum',
		@{ $program->{arguments} });
}

# Wait for the output or the news of a run, and pass the whole lines on.
sub receive
{
	my ($program, $run) = @_;
	my $pipes = $run->{pipes};
	Time::HiRes::sleep(0.001) if !$pipes->count;
	for my $pipe ($pipes->can_read(TICK))
	{
		my $length = sysread($pipe, my $bytes, 65_536)
		  // ($!{EINTR} ? next : fail("could not read from the server: $!"));
		$pipes->remove($pipe) if $length == 0;
		$run->{ $pipe == $run->{output} ? 'said' : 'heard' } .= $bytes;
	}
	my $lines = substr($run->{said}, 0,
		$pipes->exists($run->{output}) ? rindex($run->{said}, "\n") + 1 : length($run->{said}), '');
	my $reword = $program->{reword} // sub { $_[0] };
	PgQuorum::Launcher::Log::pass_on(join('', map { $reword->($_) } split(/^/, $lines)))
	  if $lines ne '';
	while ($run->{heard} =~ s/\A((\w*).*)\n//)
	{
		my ($line, $word) = ($1, $2);
		$run->{words}{$word} //= now();
		$program->{hear}->($line) if $word ne 'stopping';
	}
	return;
}

# Again and again: a process that is starting can miss a signal.
sub urge_to_stop
{
	my ($program, $run) = @_;
	$run->{signal} //= $program->{is_full} && $program->{is_full}->() ? 'QUIT' : 'INT';
	my $is_late = now() > ($run->{stop_by} //= now() + PATIENCE);
	complain('killing the server, which has not stopped in ' . PATIENCE . ' seconds')
	  if $is_late && !$run->{killed}++;
	kill($is_late ? 'KILL' : $run->{signal}, $run->{pid});
	return;
}

# Run a program until all its processes have ended.  Returns its status, and for how many seconds it
# has been ready, or undef.
sub run_once
{
	my ($program) = @_;
	pipe(my $output, my $output_end) or fail("could not create a pipe: $!");
	pipe(my $news, my $news_end) or fail("could not create a pipe: $!");
	my $pid = start($program, $output_end, $news_end);
	close($_) or fail("could not close a pipe: $!") for $output_end, $news_end;

	my $run = {
		pid => $pid,
		output => $output,
		pipes => IO::Select->new($output, $news),
		said => '',
		heard => ''
	};
	my $status;
	while (1)
	{
		# PID 1 is also the parent of all orphans
		while ((my $ended = waitpid(-1, WNOHANG)) > 0) { $status = $? if $ended == $pid }
		last if defined $status;
		# after SIGTERM, the postmaster would wait for the clients of SQL, and serve no others
		must_stop()
		  || $run->{words}{stopping} ? urge_to_stop($program, $run) : $program->{tick}
		  && $program->{tick}->($pid);
		tend($pid);
		receive($program, $run);
	}
	my $ended_at = now();
	for (my $since = $ended_at; $run->{pipes}->count; receive($program, $run))
	{
		next if now() < $since + TICK;
		fail('the server has ended, but some of its processes do not')
		  if $since > $ended_at + PATIENCE;
		kill_holders($_, $program->{user}) for $run->{pipes}->handles;
		$since = now();
	}
	return ($status, $run->{words}{ready} && $ended_at - $run->{words}{ready});
}

# Run a shell script until it has succeeded, is stopped, or has failed TRIES times in a row without
# steady service.  A status does not tell whether a signal is the cause.  Returns the last, as in $?.
#
#   user, script, arguments, env
#   endless  each end is a failure
#   explain  is called after a failure, and may return its cause
#   is_full  returns whether the checkpoint of a fast shutdown would fail
#   reword   is called with each line of the output, and returns it for the log
#   hear     is called with each line that src/gateway/ready.c sends
#   tick     is called with the process id, at least every TICK
sub supervise
{
	my (%program) = @_;
	$program{env} = {
		%{ $program{env} },
		PG_QUORUM_LAUNCHER_PARENT => getppid(),
		PG_QUORUM_LAUNCHER_TIME => sprintf('%d%06d', Time::HiRes::gettimeofday())
	};
	$runs = 1;
	local $SIG{CHLD} = sub { };    # ends the wait
	my ($status, $served, $failures);
	while (1)
	{
		($status, $served) = run_once(\%program);
		$failures = ($served // 0) >= STEADY ? 1 : ($failures // 0) + 1;
		last if must_stop() || $failures == TRIES || $status == 0 && !$program{endless};
		complain($_) for $program{explain} ? $program{explain}->() // () : ();
		complain('PostgreSQL has ended ' . ending($status) . '; starting it again');
		Time::HiRes::sleep(TICK * ($failures - 1))
		  if defined $served;    # the load that has ended it may pass
		last if must_stop();
	}
	$runs = 0;
	return $status;
}

1;
