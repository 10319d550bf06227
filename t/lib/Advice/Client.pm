# Advice::Client - a program of test/clients/pools on a host, and what it has printed when.
#
# Times are those of Time::HiRes::time(), which all hosts share.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Advice/Client.pm

package Advice::Client;

use strict;
use warnings;
use List::Util qw(first max);

# It runs in this folder of the host, which has ca.crt.
use constant FOLDER => '/srv/app';

my $STAMP = 'while IFS= read -r line; do echo "$EPOCHREALTIME $line"; done';

# $env is a hash of variables.
sub start
{
	my ($class, $host, $env, @command) = @_;
	my $script = 'cd ' . FOLDER . qq{ && exec "\$@" > >($STAMP)};
	my $job = $host->start([ 'bash', '-c', $script, 'bash', @command ],
		env => { PATH => $ENV{PATH}, %$env });
	return bless { job => $job }, $class;
}

sub stop { my ($self) = @_; return $self->{job}->stop('KILL') }

# End its input, and wait for its end.
sub finish { my ($self) = @_; return $self->{job}->finish }

sub output { my ($self) = @_; return $self->{job}->output }
sub all_output { my ($self) = @_; return $self->output . $self->{job}->errors }
sub says { my ($self, $words) = @_; return scalar($self->output =~ /^\S+ $words/m) }

# Wait until it has filled its pool, has its lock, or has read the keys.
sub await_start
{
	my ($self) = @_;
	return $self->{job}->hear(qr/^\S+ (?:ready|KEYS)/m);
}

# For a pool: since when do all calls succeed, after a fault that was complete at this time?
# Returns undef if they do not.
sub serves_since
{
	my ($self, $fault) = @_;
	my ($since, $began) = (undef, 0);
	for my $line (split(/\n/, $self->output))
	{
		my ($ended, $outcome) = $line =~ /^(\S+) (ok|failed)/ or next;
		$since = undef if $outcome eq 'failed';

		# The answer to an earlier call can be on its way, but not for a second.
		$since //= $ended if $outcome eq 'ok' && ($began > $fault || $ended > $fault + 1);
		$began = $ended;
	}
	return $since;
}

# For a watch whose values are the times of their writes: [arrival, key, value] for each event
sub events
{
	my ($self) = @_;
	return map { /^(\S+) PUT "?([^" ]+)"? "?([\d.]+)/ ? [ $1, $2, $3 ] : () }
	  split(/\n/, $self->output);
}

# Since when does it get each value within two seconds, after a fault that was complete at this
# time?  Returns undef if it has got none that was written later.
sub is_current_since
{
	my ($self, $fault) = @_;
	my @events = $self->events;
	my $first = (first { $_->[2] > $fault } @events) // return;
	return max(map { $_->[0] } $first, grep { $_->[0] > $_->[2] + 2 } @events);
}

# Those of these events, each "KEY|VALUE", that it has not printed
sub missing_events
{
	my ($self, @expected) = @_;
	my %printed = map { ("$_->[1]|$_->[2]" => 1) } $self->events;
	return grep { !$printed{$_} } @expected;
}

1;
