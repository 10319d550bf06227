# PgQuorum::Child - a child process, and the pipes to it.  It needs no room on any disk.
#
# An error of this process ends the child, and finish() reports it.  So a caller has only one
# result to check.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Child.pm

package PgQuorum::Child;

use strict;
use warnings;
use IO::Handle;
use IO::Select;
use POSIX ();
use PgQuorum::Files;
use PgQuorum::Terminal;

# A function that gets the child's process id once a second or more often, while it is awaited
our $WHILE_WAITING;

# Start a command, or a function that returns whether it has succeeded.
#
#   input    a file for its standard input, in place of what feed() gets
#   output   a string's reference that collects its standard output, or a function for each piece
#   errors   the same for its standard error, which otherwise is that of this process
#   lines    the functions get whole lines
sub start
{
	my ($class, $work, %how) = @_;
	my $self = bless {
		name => ref $work eq 'ARRAY' ? "\"$work->[0]\"" : 'a process',
		lines => $how{lines},
		readers => IO::Select->new
	}, $class;
	my @ends = ($how{input});
	if (!$how{input})
	{
		pipe($ends[0], $self->{input}) and defined $self->{input}->blocking(0)
		  or return $self->abandon('create a pipe for');
	}
	for my $taker ($how{output}, $how{errors} // ())
	{
		pipe(my $from, my $to) or return $self->abandon('create a pipe for');
		binmode($from);
		$$taker = '' if ref $taker ne 'CODE';
		$self->{readers}->add([ $from, $taker, '' ]);
		push(@ends, $to);
	}
	$self->{pid} = fork() // return $self->abandon('start');
	$self->be_child($work, @ends) if $self->{pid} == 0;
	return $self;
}

sub be_child
{
	my ($self, $work, @ends) = @_;
	my @signals = ('PIPE', grep { ref $SIG{$_} } keys %SIG);
	local @SIG{@signals} = ('DEFAULT') x @signals;
	%$self = ();    # closes the parent's ends
	POSIX::dup2(fileno($ends[$_]), $_)
	  or PgQuorum::Terminal::give_up('could not redirect a process')
	  for 0 .. $#ends;
	PgQuorum::Terminal::become(@$work) if ref $work eq 'ARRAY';
	return POSIX::_exit($work->() ? 0 : 1);
}

# The signal comes first, so that the child does not take a part of its input for the whole.
sub abandon
{
	my ($self, $action) = @_;
	$self->{error} //= "could not $action $self->{name}: $!";
	$self->signal('TERM');
	@$self{qw(input readers)} = (undef, IO::Select->new);
	return $self;
}

sub signal { my ($self, $name) = @_; return $self->{pid} && kill($name, $self->{pid}) }

sub receive
{
	my ($self, $reader) = @_;
	my ($from, $taker) = @$reader;
	my $buffer = ref $taker eq 'CODE' ? \$reader->[2] : $taker;
	my $count = sysread($from, $$buffer, PgQuorum::Files::PIECE_BYTES, length($$buffer))
	  // return $!{EINTR} || $self->abandon('read from');
	$self->{readers}->remove($reader) if $count == 0;
	return if ref $taker ne 'CODE';
	my $ready =
	  substr($$buffer, 0, $self->{lines} && $count ? rindex($$buffer, "\n") + 1 : length($$buffer),
		'');
	$taker->($_) for $self->{lines} ? split(/^/, $ready) : $ready;
	return;
}

# Wait until the child has written something, or has room for more input.
sub attend
{
	my ($self) = @_;
	$WHILE_WAITING->($self->{pid}) if $WHILE_WAITING;
	local $! = 0;
	my ($readable) = IO::Select->select($self->{readers}, IO::Select->new($self->{input} // ()),
		undef, $WHILE_WAITING && 1);
	$self->abandon('wait for') if !$readable && $! && !$!{EINTR};
	$self->receive($_) for @{ $readable // [] };
	return !$self->{error};
}

sub feed
{
	my ($self, $bytes) = @_;
	local $SIG{PIPE} = 'IGNORE';
	return $self if !$self->{input} || write_all($self->{input}, $bytes, sub { $self->attend });
	return $self->abandon('write to') if !$!{EPIPE};

	# the child tells why it has ended
	@$self{qw(input has_unread)} = (undef, 1);
	return $self;
}

# End the input, and wait for the child.  Returns its status as a shell has it.  If that is
# NOT_RUN because of an error in this process, error() has the message.
sub finish
{
	my ($self) = @_;
	close(delete $self->{input}) or $self->abandon('write to') if $self->{input};
	$self->attend while $self->{readers}->count;
	return PgQuorum::Terminal::NOT_RUN if !$self->{pid};
	my $status = PgQuorum::Terminal::status_of($self->{pid});
	delete $self->{pid};
	$self->abandon('wait for') if !defined $status;
	$self->{error} //= "$self->{name} has not read all of its input"
	  if $self->{has_unread} && !$status;
	return $self->{error} ? PgQuorum::Terminal::NOT_RUN : $status;
}

sub error { my ($self) = @_; return $self->{error} }

1;
