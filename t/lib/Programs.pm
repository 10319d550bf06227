# Programs - programs that run in the background of a test, each with its output in a file.
#
#   my $program = start('sh', '-c', 'echo begun; exit 3');
#   prints($program, qr/begun/, 'it begins');
#   is(status($program), 3, 'and fails');
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Programs.pm

package Programs;

use strict;
use warnings;
use Carp;
use Cwd 'abs_path';
use Exporter 'import';
use File::Basename 'dirname';
use POSIX qw(WNOHANG setsid);
use PostgreSQL::Test::Utils;
use Test::More;
use Timeout qw(happens_within wait_until);

our @EXPORT_OK =
  qw(use_python_source start output prints has_ended status outcome stop stop_all state_of children_of);
our %EXPORT_TAGS = (all => \@EXPORT_OK);

my $python = abs_path(dirname(__FILE__) . '/../../clients/python');
my @started;

sub folder
{
	use feature 'state';
	state $folder = PostgreSQL::Test::Utils::tempdir();
	return $folder;
}

# For the rest of the test, programs find the Python library and pg_quorum_run of this tree.
sub use_python_source
{
	# Many programs start, so a copy of the source is compiled once.
	my $copy = folder() . '/python';
	system_or_bail('cp', '-r', "$python/src", $copy);
	system_or_bail(qw(/usr/bin/python3 -m compileall -q), $copy);

	## no critic (RequireLocalizedPunctuationVars)
	@ENV{qw(PATH PYTHONPATH PYTHONDONTWRITEBYTECODE)} = ("$python/bin:$ENV{PATH}", $copy, 1);
	return;
}

# Start a program in a session of its own.  The result has its "pid".
sub start
{
	my (@command) = @_;
	my $log = folder() . '/log' . @started;
	append_to_file($log, '');
	my $pid = fork() // croak "could not fork: $!";
	if ($pid == 0)
	{
		# A test in the background of a shell would pass on that it ignores some of these.
		local @SIG{qw(HUP INT QUIT TERM TSTP TTIN TTOU PIPE)} = ('DEFAULT') x 8;
		setsid();
		open(STDIN, '<', '/dev/null') or POSIX::_exit(127);
		open(STDOUT, '>>', $log) or POSIX::_exit(127);
		open(STDERR, '>&', \*STDOUT) or POSIX::_exit(127);
		exec { $command[0] } @command or POSIX::_exit(127);
	}
	push @started, { pid => $pid, log => $log, name => $command[0] };
	return $started[-1];
}

# Its standard output and error so far
sub output
{
	my ($program) = @_;
	return slurp_file($program->{log});
}

# Test that the output comes to match a pattern.
sub prints
{
	my ($program, $pattern, $name) = @_;
	local $Test::Builder::Level = $Test::Builder::Level + 1;    ## no critic (ProhibitPackageVars)
	wait_until($name, sub { has_ended($program) || output($program) =~ $pattern });
	return like(output($program), $pattern, $name);
}

sub has_ended
{
	my ($program) = @_;
	if (!defined $program->{status} && waitpid($program->{pid}, WNOHANG) > 0)
	{
		$program->{status} = $? & 127 ? 'signal ' . ($? & 127) : $? >> 8;
	}
	return defined $program->{status};
}

# Wait for the end, and return the exit status, or "signal N".
sub status
{
	my ($program) = @_;
	wait_until("the end of $program->{name}", sub { has_ended($program) }) or return 'running';
	return $program->{status};
}

# Wait for the end, and return "STATUS: OUTPUT".
sub outcome
{
	my ($program) = @_;
	my $status = status($program);
	return "$status: " . output($program);
}

# End a program and its process group, by force if need be.
sub stop
{
	my ($program) = @_;
	for my $signal (qw(TERM KILL))
	{
		return if has_ended($program);
		kill($signal, -$program->{pid});
		happens_within(5, sub { has_ended($program) });
	}
	return;
}

sub stop_all
{
	stop($_) for @started;
	return;
}

# The state of any process as ps has it, such as "T" for stopped; "" if it has ended.
sub state_of
{
	my ($pid) = @_;
	my $line = eval { slurp_file("/proc/$pid/stat") } // '';
	return $line =~ /.*\) ([^ZX]) /s ? $1 : '';
}

# The ids of the children of any process
sub children_of
{
	my ($pid) = @_;
	my ($output) = run_command([ 'pgrep', '-P', $pid ]);
	return split(' ', $output);
}

my $test = $$;

END
{
	local $? = $?;
	stop_all() if $$ == $test;
}

1;
