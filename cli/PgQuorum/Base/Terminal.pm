# PgQuorum::Base::Terminal - keeping other users' programs away from this user's terminal.
#
# Whoever controls the server's account controls the programs that run under it.  With
# root's terminal, they could type commands for root's shell (TIOCSTI), or stay behind
# and read what root types.  So they get neither the session of the terminal nor a file
# descriptor for it.  Even that of the standard error can be read from.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Base/Terminal.pm

package PgQuorum::Base::Terminal;

use strict;
use warnings;
use POSIX ();

# The status of a command that could not be run for no fault of its own, as with env and timeout
use constant NOT_RUN => 125;

sub give_up
{
	my ($what, $status) = @_;
	print STDERR "$what: $!\n";    # unchecked: the status tells it too
	POSIX::_exit($status // NOT_RUN);
}

# Wait for a child.  Returns its status as a shell has it, or undef and $!.
sub status_of
{
	my ($pid) = @_;
	return waitpid($pid, 0) != $pid ? undef : shell_status($?);
}

# The status that a shell gives for one as in $?
sub shell_status
{
	my ($status) = @_;
	return $status & 127 ? 128 + ($status & 127) : $status >> 8;
}

# May this process be in the session of a terminal?
sub in_session { return sysopen(my $terminal, '/dev/tty', POSIX::O_RDONLY | POSIX::O_NONBLOCK) || !$!{ENXIO} }

# Become a command.  Of the descriptors for terminals, it inherits only the standard ones.
sub become
{
	my (@command) = @_;
	for my $number (grep { $_ > 2 } map { m{(\d+)$} } glob('/proc/self/fd/*'))
	{
		open(my $copy, '<&', $number) or next;
		POSIX::close($number) or give_up('could not close the terminal') if -t $copy;
	}
	no warnings 'exec';
	exec { $command[0] } @command or give_up($command[0], $!{ENOENT} || $!{ENOTDIR} || $!{EACCES} ? 127 : NOT_RUN);
}

# Run a command without a terminal, and exit with its status.  This process passes on
# signals such as Ctrl-C, and the output for the terminal.  Input from there is empty.
sub exec_detached
{
	my (@command) = @_;
	my @shown = grep { -t $_ } \*STDOUT, \*STDERR;
	pipe(my $from, my $to) or give_up('could not create a pipe');
	my $pid = fork() // give_up('could not start a process');
	if ($pid == 0)
	{
		POSIX::setsid() > 0 or give_up('could not start a session');
		if (-t STDIN) { open(STDIN, '<', '/dev/null') or give_up('could not open /dev/null') }
		for my $handle (@shown) { open($handle, '>&', $to) or give_up('could not redirect the output') }
		become(@command);
	}
	# its process group may not exist yet
	$SIG{$_} = sub { kill($_[0], -$pid) or kill($_[0], $pid) } for qw(HUP INT QUIT TERM);
	close($to) or give_up('could not close a pipe');
	while (@shown)
	{
		my $length = sysread($from, my $bytes, 8192);
		next if !defined $length && $!{EINTR};
		last unless $length // give_up('could not read the output');
		$shown[0]->printflush($bytes) or give_up('could not write to the terminal');
	}
	POSIX::_exit(status_of($pid) // give_up('could not wait for a process'));
}

# A command that does the same, for those who start it themselves
sub detached
{
	my (@command) = @_;
	return ($^X, '-e', 'require(shift); PgQuorum::Base::Terminal::exec_detached(@ARGV)', '--', __FILE__, @command);
}

1;
