# PgQuorum::Launcher::Process - running a program of the server's user that ends with the launcher.
#
# The program has a session of its own, and writes to a pipe.  So it has nothing of the terminal,
# and the end of the pipe shows that all of its processes have ended.  It gets SIGINT when it is to
# stop, and SIGQUIT from the kernel when the launcher is killed.  For PostgreSQL, these are the fast
# and the immediate shutdown.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Launcher/Process.pm

package PgQuorum::Launcher::Process;

use strict;
use warnings;
use Fcntl 'F_SETFD';
use IO::Select;
use POSIX 'WNOHANG';
use Time::HiRes ();
use PgQuorum::Common;
use PgQuorum::Launcher::Log;

# The longest wait, in seconds
use constant TICK => 0.5;

my $runs;
my $must_stop;

sub stop { $must_stop = 1; return }
sub must_stop { return $must_stop }

# Call a function in which signals stop the launcher.  As PID 1 it would get none without a handler.
sub with_signals
{
	my ($function) = @_;
	my @names = (qw(INT QUIT TERM), ($SIG{HUP} // '') eq 'IGNORE' ? () : 'HUP');
	local @SIG{@names} = (sub { $runs ? stop() : exit 0 }) x @names;
	local $SIG{PIPE} = sub { };
	return $function->();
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
	return ((map { ($_ => $ENV{$_}) } grep { !/^(?:PG(?!Q_)|ETCD_|NOTIFY_SOCKET\z|TMPDIR\z)/ } keys %ENV), LC_ALL => 'C', %own);
}

sub start
{
	my ($program, $output, $news) = @_;
	my $launcher = $$;
	my $pid = fork() // fail("could not start a process: $!");
	return $pid if $pid != 0;
	POSIX::setsid() > 0 or PgQuorum::Terminal::give_up('could not start a session');
	local $SIG{HUP} = 'IGNORE';    # until PostgreSQL has its handler
	chdir('/') and open(STDIN, '<', '/dev/null') and POSIX::dup2(fileno($output), 1) and POSIX::dup2(fileno($output), 2)
	  or PgQuorum::Terminal::give_up('could not redirect the output');
	local %ENV = environment(%{ $program->{env} }, PG_QUORUM_LAUNCHER_FD => bequeath($news));
	# the launcher may have been killed before setpriv has asked for the signal
	return PgQuorum::Terminal::become('setpriv', PgQuorum::Common::setpriv_options($program->{user}), qw(--no-new-privs --pdeathsig QUIT --),
		'sh', '-c', "[ \$PPID = $launcher ] || exit 1\n$program->{script}", 'pg_quorum', @{ $program->{arguments} });
}

# Run a shell script until all its processes have ended.  Returns its status, as in $?.
#
#   user, script, arguments, env
#   reword  is called with each line of the output, and returns it for the log
#   hear    is called with each line that src/gateway/ready.c sends
#   tick    is called with the process id, at least every TICK
sub supervise
{
	my (%program) = @_;
	pipe(my $output, my $output_end) or fail("could not create a pipe: $!");
	pipe(my $news, my $news_end) or fail("could not create a pipe: $!");
	$runs = 1;
	local $SIG{CHLD} = sub { };    # ends the wait
	my $pid = start(\%program, $output_end, $news_end);
	close($_) or fail("could not close a pipe: $!") for $output_end, $news_end;

	my $pipes = IO::Select->new($output, $news);
	my ($heard, $said, $status) = ('', '');
	my $reword = $program{reword} // sub { $_[0] };
	while (1)
	{
		# PID 1 is also the parent of all orphans
		while ((my $ended = waitpid(-1, WNOHANG)) > 0) { $status = $? if $ended == $pid }
		last if defined $status && !$pipes->count;
		# again and again: a process that is starting can miss a signal
		$must_stop ? kill('INT', $pid) : $program{tick} && $program{tick}->($pid) if !defined $status;
		Time::HiRes::sleep(0.001) if !$pipes->count;
		for my $pipe ($pipes->can_read(TICK))
		{
			my $length = sysread($pipe, my $bytes, 65_536) // ($!{EINTR} ? next : fail("could not read from the server: $!"));
			if    ($length == 0)     { $pipes->remove($pipe) }
			elsif ($pipe == $output) { $said .= $bytes }
			else                     { $heard .= $bytes }
		}
		my $lines = substr($said, 0, $pipes->exists($output) ? rindex($said, "\n") + 1 : length($said), '');
		PgQuorum::Launcher::Log::pass_on(join('', map { $reword->($_) } split(/^/, $lines))) if $lines ne '';
		while ($heard =~ s/\A(.*)\n//) { $program{hear}->("$1") }
	}
	$runs = 0;
	return $status;
}

1;
