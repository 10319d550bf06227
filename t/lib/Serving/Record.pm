# Serving::Record - the client on a host, and what it has seen.
#
# A call is a hash: kind, began, ended, ok and detail.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Serving/Record.pm

package Serving::Record;

use strict;
use warnings;
use Carp;
use Cwd 'abs_path';
use Exporter 'import';
use File::Basename 'dirname';
use Hosts::System 'write_file';
use Time::HiRes qw(clock_gettime CLOCK_MONOTONIC);

our @EXPORT_OK = qw(now CALLS CLAIMS);

# What the client wants of the member, and what the member says of itself
use constant CALLS => qw(write read renewal);
use constant CLAIMS => qw(has_leader health readyz login);

my $client = dirname(abs_path(__FILE__)) . '/client';

# The clock of the client
sub now { return clock_gettime(CLOCK_MONOTONIC) }

# Start the client with these arguments.  Its lines are added to the file $log.
sub new
{
	my ($class, $host, $log, @arguments) = @_;
	return bless {
		job => $host->start(
			[ $client, @arguments ],
			user => $host->{member} ? $host->server_user : 'postgres'),
		log => $log,
		offset => 0,
		calls => [],
		changes => [],
		errors => []
	}, $class;
}

# When the client had loaded its libraries
sub began { my ($self) = @_; return $self->{began} }

sub read_on
{
	my ($self) = @_;
	croak 'the client has ended: ' . $self->{job}->errors if !$self->{job}->is_running;
	my ($text) = $self->{job}->output_from($self->{offset}) =~ /\A(.*\n)/s or return;
	$self->{offset} += length($text);
	write_file($self->{log}, $text, '>>');
	for my $line (split(/\n/, $text))
	{
		my ($time, $kind, $rest) = split(' ', $line, 3);
		if ($kind eq 'started') { $self->{began} = $time }
		elsif ($kind eq 'change')
		{
			push @{ $self->{changes} }, { time => $time, revision => $rest };
		}
		elsif ($kind eq 'sent_away') { push @{ $self->{errors} }, { time => $time, why => $rest } }
		else
		{
			my %call = (kind => $kind, ended => $time);
			@call{qw(began ok detail)} = split(' ', $rest, 3);
			push @{ $self->{calls} },
			  { %call, ok => $call{ok} eq 'yes', detail => $call{detail} // '' };
		}
	}
	return;
}

# The calls of a kind that have begun since this time, and have ended
sub calls
{
	my ($self, $kind, $since) = @_;
	return grep { $_->{kind} eq $kind && $_->{began} >= $since } @{ $self->{calls} };
}

# What the watcher has got: hashes of time and revision, and of time and why
sub changes { my ($self) = @_; return @{ $self->{changes} } }

sub errors
{
	my ($self, $since) = @_;
	return grep { $_->{time} >= $since } @{ $self->{errors} };
}

1;
