# PgQuorum::Base::Child - a child process, and the pipes to it.
#
#   my $child = PgQuorum::Base::Child->start(['sort'], output => \my $sorted);
#   my $status = $child->feed($text)->finish;
#
# No method ends the command.  If this process has an error, such as a failed fork() or write(),
# the child is ended, and finish() reports that.  So a caller has only one result to check.  There
# are no temporary files, so all this works on a full disk.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Base/Child.pm

package PgQuorum::Base::Child;

use strict;
use warnings;
use IO::Handle;
use IO::Select;
use POSIX ();
use Time::HiRes ();
use PgQuorum::Base::Files;
use PgQuorum::Base::Terminal;

# If set, this function gets the child's process id once a second or more often, while this process
# waits for the child.
our $WHILE_WAITING;

# An object has these fields:
#
#   name               what messages call the child
#   pid                until the child has been waited for
#   input              the pipe to its standard input, while that is open
#   readers            an IO::Select with [handle, sink, buffer] for each open pipe from the child.
#                      The sink is the caller's "output" or "errors"; the buffer is a reference.
#   lines              the argument of start()
#   has_unread_input   the child has closed its input too early
#   error              the message of the first error of this process

# Start a child, and return the object.  $work is a reference to an array with a command and its
# arguments, or a function that returns whether it has succeeded.
#
#   input    an open file for its standard input, in place of what feed() gets
#   output   a reference to a string that collects its standard output, or a function that is
#            called with each piece of it
#   errors   the same for its standard error, which otherwise is that of this process
#   lines    the pieces for these functions are single lines
sub start
{
	my ($class, $work, %how) = @_;
	my $name = ref $work eq 'ARRAY' ? "\"$work->[0]\"" : 'a process';
	my $self = bless { name => $name, lines => $how{lines}, readers => IO::Select->new }, $class;

	my $child_input = $how{input};
	if (!$child_input)
	{
		pipe($child_input, $self->{input}) or return $self->abandon('create a pipe for');
		defined $self->{input}->blocking(0) or return $self->abandon('create a pipe for');
	}

	# These become the child's descriptors 0, 1 and perhaps 2.
	my @child_handles = ($child_input);
	my @sinks = ($how{output});
	push(@sinks, $how{errors}) if defined $how{errors};
	for my $sink (@sinks)
	{
		pipe(my $read_end, my $write_end) or return $self->abandon('create a pipe for');
		binmode($read_end);
		my $buffer = ref $sink eq 'CODE' ? \my $incomplete_line : $sink;
		$$buffer = '';
		$self->{readers}->add([ $read_end, $sink, $buffer ]);
		push(@child_handles, $write_end);
	}

	my $pid = fork();
	return $self->abandon('start') if !defined $pid;
	$self->run_as_child($work, @child_handles) if $pid == 0;
	$self->{pid} = $pid;
	return $self;
}

# The child's side of start().  It does not return.
sub run_as_child
{
	my ($self, $work, @handles) = @_;
	my @handled_signals = grep { ref $SIG{$_} } keys %SIG;
	my @signals = ('PIPE', @handled_signals);
	local @SIG{@signals} = ('DEFAULT') x @signals;

	# Dropping the handles closes the parent's ends of the pipes.
	%$self = ();
	for my $descriptor (0 .. $#handles)
	{
		POSIX::dup2(fileno($handles[$descriptor]), $descriptor)
		  or PgQuorum::Base::Terminal::give_up('could not redirect a process');
	}
	PgQuorum::Base::Terminal::become(@$work) if ref $work eq 'ARRAY';
	my $has_succeeded = $work->();
	return POSIX::_exit($has_succeeded ? 0 : 1);
}

# Record the error in $! of an action such as "write to", and end the child.  Returns the object.
sub abandon
{
	my ($self, $action) = @_;
	$self->{error} //= "could not $action $self->{name}: $!";

	# The signal comes first, so that the child does not take a part of its input for the whole.
	$self->signal('TERM');
	$self->{input} = undef;
	$self->{readers} = IO::Select->new;
	return $self;
}

# Send a signal such as "INT" to the child.  Returns false if there is none any more.
sub signal
{
	my ($self, $name) = @_;
	return 0 if !$self->{pid};
	return kill($name, $self->{pid});
}

# Read once from a pipe that is ready, and pass that on to its sink.
sub read_output
{
	my ($self, $reader) = @_;
	my ($handle, $sink, $buffer) = @$reader;
	my $count = sysread($handle, $$buffer, PgQuorum::Base::Files::PIECE_BYTES, length($$buffer));
	if (!defined $count)
	{
		$self->abandon('read from') if !$!{EINTR};
		return;
	}
	my $is_at_end = $count == 0;
	$self->{readers}->remove($reader) if $is_at_end;

	# A string is its own buffer.
	return if ref $sink ne 'CODE';

	# An incomplete line stays in the buffer until its rest or the end comes.
	my $ready_bytes = length($$buffer);
	$ready_bytes = rindex($$buffer, "\n") + 1 if $self->{lines} && !$is_at_end;
	my $ready = substr($$buffer, 0, $ready_bytes, '');
	my @pieces = $self->{lines} ? split(/^/, $ready) : ($ready);
	for my $piece (@pieces)
	{
		$sink->($piece);
	}
	return;
}

# Wait until the child has written something or has room for more input, and read what it has
# written.  With "output_only" in %how, room does not end the wait.  Returns false after an error.
sub wait_for_pipes
{
	my ($self, %how) = @_;
	$WHILE_WAITING->($self->{pid}) if $WHILE_WAITING;
	my $timeout = $WHILE_WAITING ? 1 : undef;
	my $writers = IO::Select->new;
	$writers->add($self->{input}) if $self->{input} && !$how{output_only};

	# Only $! tells a timeout from an error.
	local $! = 0;
	my ($readable) = IO::Select->select($self->{readers}, $writers, undef, $timeout);
	$self->abandon('wait for') if !$readable && $! && !$!{EINTR};
	for my $reader (@{ $readable // [] })
	{
		$self->read_output($reader);
	}
	return !$self->{error};
}

# Read the child's output until a function returns true.  Returns false if the output ends first.
sub read_until
{
	my ($self, $is_enough) = @_;
	until ($is_enough->())
	{
		return 0 if !$self->{readers}->count;
		$self->wait_for_pipes(output_only => 1);
	}
	return 1;
}

# Read what the child has written, without waiting.  Returns whether more can come.
sub poll
{
	my ($self) = @_;
	for my $reader ($self->{readers}->can_read(0))
	{
		$self->read_output($reader);
	}
	return $self->{readers}->count > 0;
}

# Write to the child's standard input.  Its output is read meanwhile, so that neither process
# blocks the other.  Returns the object; finish() reports a failure.
sub feed
{
	my ($self, $bytes) = @_;
	return $self if !$self->{input};
	local $SIG{PIPE} = 'IGNORE';
	my $is_written = write_all($self->{input}, $bytes, sub { return $self->wait_for_pipes });
	return $self if $is_written;
	return $self->abandon('write to') if !$!{EPIPE};

	# The child has probably failed, and its status and messages will tell why.
	$self->{input} = undef;
	$self->{has_unread_input} = 1;
	return $self;
}

# Wait until the child has ended, which can be long after it has closed its pipes.  Returns its
# status as a shell has it, or undef and $!.
sub wait_for_end
{
	my ($self) = @_;
	my $flags = $WHILE_WAITING ? POSIX::WNOHANG : 0;
	my $ended_pid = waitpid($self->{pid}, $flags);
	while ($ended_pid == 0)
	{
		$WHILE_WAITING->($self->{pid});
		Time::HiRes::sleep(0.001);
		$ended_pid = waitpid($self->{pid}, $flags);
	}
	return $ended_pid == $self->{pid} ? PgQuorum::Base::Terminal::shell_status($?) : undef;
}

# End the input, read the rest of the output, and wait for the child.  Returns its status as a
# shell has it.  After an error of this process, or if the child has claimed success without
# reading all input, the status is PgQuorum::Base::Terminal::NOT_RUN, and error() has the message.
sub finish
{
	my ($self) = @_;
	my $input = delete $self->{input};
	if ($input)
	{
		close($input) or $self->abandon('write to');
	}
	while ($self->{readers}->count)
	{
		$self->wait_for_pipes;
	}
	return PgQuorum::Base::Terminal::NOT_RUN if !$self->{pid};

	my $status = $self->wait_for_end;
	delete $self->{pid};
	$self->abandon('wait for') if !defined $status;
	if ($self->{has_unread_input} && !$status)
	{
		$self->{error} //= "$self->{name} has not read all of its input";
	}
	return $self->{error} ? PgQuorum::Base::Terminal::NOT_RUN : $status;
}

# Returns the message that finish() speaks of, or undef.
sub error
{
	my ($self) = @_;
	return $self->{error};
}

1;
