# Runner::Process - run a command so that nothing that it starts outlives it.
#
# Each command has a supervisor, which adopts its orphans, such as servers.  So it can end them
# without namespaces, and their processor time counts as the command's.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   test/runner/Runner/Process.pm

package Runner::Process;

use strict;
use warnings;
use feature 'state';
use Exporter 'import';
use List::Util 'sum';
use POSIX qw(WNOHANG);
use Runner::Files qw(lines_of read_file);
use Time::HiRes qw(sleep time);

our @EXPORT_OK = qw(start_command await_command end_commands);

use constant { PR_SET_PDEATHSIG => 1, PR_SET_CHILD_SUBREAPER => 36 };

# Seconds that servers get to remove their shared memory
use constant GRACE => 3;

# The start of each supervisor, by its id
my %started;

sub children
{
	my @stats = map {
		eval { read_file($_) }
		  // ()
	} glob('/proc/[0-9]*/stat');
	return map { /\A(\d+) .*\) \S $$ /s } @stats;
}

sub end_descendants
{
	my $deadline = time() + GRACE;
	my %is_told;
	while ((my $pid = waitpid(-1, WNOHANG)) >= 0)
	{
		next if $pid > 0;
		my @children = children();
		kill('INT', grep { !$is_told{$_}++ } @children);
		kill('KILL', @children) if time() > $deadline;
		sleep(0.05);
	}
	return;
}

sub execute
{
	my ($job) = @_;

	# A shell ignores some of these in the background, and the tests' programs would too.
	local @SIG{qw(INT QUIT TERM HUP PIPE)} = ('DEFAULT') x 5;
	local %ENV = %{ $job->{env} // \%ENV };
	exec(@{ $job->{command} }) or POSIX::_exit(127);
}

# Returns the command's status as a shell would.
sub supervise
{
	my ($job, $prctl) = @_;
	local $SIG{TERM} = sub { die "the run was interrupted\n" };
	local $SIG{ALRM} = sub { die "stopped at the time limit of $job->{limit} s\n" };

	# Linux shares the processors evenly among sessions.
	POSIX::setsid();
	syscall($prctl, PR_SET_CHILD_SUBREAPER, 1) == 0 or die "could not adopt orphans: $!\n";
	syscall($prctl, PR_SET_PDEATHSIG, POSIX::SIGTERM) == 0
	  or die "could not watch the parent: $!\n";
	open(STDIN, '<', '/dev/null') or die "could not open /dev/null: $!\n";
	open(STDOUT, '>', $job->{log}) or die "could not create file \"$job->{log}\": $!\n";
	open(STDERR, '>&', \*STDOUT) or die "could not redirect the errors: $!\n";

	my $child = fork() // die "could not fork: $!\n";
	execute($job) if $child == 0;
	alarm($job->{limit} // 0);
	1 while wait() != $child;
	return $? & 127 ? 128 + ($? & 127) : $? >> 8;
}

# Takes "command" and "log", and optionally "env", a "limit" in seconds, and a function
# "afterwards", which gets the status when all processes have ended.  Returns an id.
sub start_command
{
	my (%job) = @_;
	state $prctl = 0 + (lines_of($^X, '-e', 'require "syscall.ph"; print SYS_prctl()'))[0];
	my $pid = fork() // die "could not fork: $!\n";
	if ($pid == 0)
	{
		local @SIG{qw(INT TERM HUP ALRM)} = ('IGNORE') x 4;
		my $status = eval { supervise(\%job, $prctl) } // 124;
		print STDERR $@;
		end_descendants();
		$job{afterwards}->($status) if $job{afterwards};
		POSIX::_exit($status);
	}
	$started{$pid} = time();
	return $pid;
}

sub processor_of_children { return sum((times())[ 2, 3 ]) }

# Wait until a command ends.  Returns its id, its status, and pairs with its seconds.
sub await_command
{
	my $before = processor_of_children();
	my $pid = wait();
	die "no command is running\n" if $pid < 0;
	my $start = delete $started{$pid} // return await_command();
	my $status = $? >> 8 || $?;
	return (
		$pid, $status,
		processor => processor_of_children() - $before,
		duration => time() - $start);
}

sub end_commands
{
	kill('TERM', keys %started);
	waitpid($_, 0) for keys %started;
	%started = ();
	return;
}

1;
