# Hosts::Job - a command that runs in the background.
#
#   my $job = $host->start('cat');
#   $job->send_line('hello');
#   $job->hear(qr/hello/) or die;
#   my $status = $job->finish;
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Hosts/Job.pm

package Hosts::Job;

use strict;
use warnings;
use Carp;
use Hosts::System 'read_file';
use List::Util 'first';
use POSIX ':sys_wait_h';
use Timeout 'wait_until';

# Names the files of a job.  File::Temp would draw from rand() for each look of a wait, and so
# change what a seed chooses afterwards.
my $jobs = 0;

# Start a command outside of the hosts.  It is killed when this process ends.
#
#   stdin     its whole input; without it, the input stays open for send_line()
#   merge     errors go to the output
#   wrapped   the command is nsenter or unshare, which starts the real one
sub new
{
	my ($class, $command, %args) = @_;
	my $self = bless { command => "@$command", wrapped => $args{wrapped} }, $class;
	my %file;
	$jobs++;
	for my $name (qw(in out err))
	{
		$self->{$name} = "/run/bed/job.$$.$jobs.$name";
		Hosts::System::write_file($self->{$name}, '');
		open($file{$name}, $name eq 'in' ? '<' : '>>', $self->{$name})
		  or croak "could not open a file: $!";
	}
	if (defined $args{stdin}) { Hosts::System::write_file($self->{in}, $args{stdin}) }
	else
	{
		close(delete $file{in});
		pipe($file{in}, $self->{pipe}) or croak "could not make a pipe: $!";
	}
	$self->{owner} = $$;
	$self->{pid} = fork() // croak "could not fork: $!";
	if ($self->{pid} == 0)
	{
		local $ENV{PATH} = Hosts::System::PATH;
		POSIX::setsid();
		POSIX::dup2(fileno($file{in}), 0);
		POSIX::dup2(fileno($file{out}), 1);
		POSIX::dup2(fileno($file{ $args{merge} ? 'out' : 'err' }), 2);
		exec(qw(setpriv --pdeathsig KILL), @$command) or POSIX::_exit(127);
	}
	return $self;
}

# What it has written so far.
sub output { my ($self) = @_; return read_file($self->{out}) }
sub errors { my ($self) = @_; return read_file($self->{err}) }

# Its output without the first bytes
sub output_from
{
	my ($self, $offset) = @_;
	open(my $file, '<', $self->{out}) or croak "could not open a file: $!";
	seek($file, $offset, 0);
	read($file, my $text, (-s $file) - $offset);
	close($file);
	return $text;
}

sub send_line
{
	my ($self, $text) = @_;
	local $SIG{PIPE} = 'IGNORE';
	syswrite($self->{pipe}, "$text\n");
	return;
}

# Wait until the output matches; true if it did.
sub hear
{
	my ($self, $words, $limit) = @_;
	wait_until("the words $words", sub { !$self->is_running || $self->output =~ $words }, $limit);
	return 1 if $self->output =~ $words;
	print STDERR map { "# $_\n" } "did not hear $words in:", split(/\n/, $self->output);
	return 0;
}

# For psql with "merge": send statements, and return what they print, errors
# too.  Returns undef if they have not ended in time.
sub query
{
	my ($self, $sql, $limit) = @_;
	my $from = length($self->output);
	my $mark = 'end of query ' . ++$self->{queries};
	$self->send_line("$sql\n;\n\\echo $mark");
	wait_until("the answer to $sql",
		sub { !$self->is_running || $self->output =~ /^$mark$/m }, $limit);
	my ($answer) = substr($self->output, $from) =~ /\A(.*?)\n?^$mark$/ms;
	return $answer;
}

# The exit status, 128 + N after signal N, or undef while it runs.
sub status
{
	my ($self) = @_;
	local $? = 0;
	if (!defined $self->{status} && waitpid($self->{pid}, WNOHANG) != 0)
	{
		$self->{status} = $? & 127 ? 128 + ($? & 127) : $? >> 8;
	}
	return $self->{status};
}

sub is_running { my ($self) = @_; return !defined $self->status }

# The process that does the work, as this one sees it; undef after its end.
sub pid
{
	my ($self) = @_;
	my $pid;
	wait_until(
		"the process of \"$self->{command}\"",
		sub {
			return 1 unless $self->is_running;
			$pid =
			   !$self->{wrapped}
			  ? $self->{pid}
			  : first { ((Hosts::System::state_and_parent($_))[1] // 0) == $self->{pid} }
			  Hosts::System::processes();
		},
		60);
	return $pid;
}

sub signal
{
	my ($self, $signal) = @_;
	my $pid = $self->pid // return;
	kill($signal, $pid);

	# nsenter stops when its child does
	kill('CONT', $self->{pid}) if $signal =~ /^(?:CONT|KILL)$/;
	return;
}

# End its input, and return its status.  After the limit the test fails, and the job is killed: 137.
sub finish
{
	my ($self, $limit) = @_;
	close(delete $self->{pipe}) if $self->{pipe};
	for my $seconds ($limit // 300, 60)
	{
		return $self->status
		  if wait_until("the end of \"$self->{command}\"", sub { !$self->is_running }, $seconds);
		$self->signal('KILL');
	}
	croak "\"$self->{command}\" does not end";
}

sub stop { my ($self, $signal) = @_; $self->signal($signal // 'TERM'); return $self->finish(120) }

sub DESTROY
{
	my ($self) = @_;
	local $! = 0;
	unlink(@{$self}{qw(in out err)}) if ($self->{owner} // 0) == $$;
	return;
}

1;
