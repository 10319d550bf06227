# Failover::Witness - what the database's user has seen.
#
# A "reign" is the time in which one server has committed on one timeline without a restart.  It has
# a "host", a "name", and the times "from" and "to", between which it was certainly the primary.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Failover/Witness.pm

package Failover::Witness;

use strict;
use warnings;
use File::Basename 'dirname';
use Hosts::Job;
use List::Util 'first';
use Time::HiRes qw(clock_gettime CLOCK_MONOTONIC);
use Timeout 'happens_within';

# No partition between the hosts keeps it from any of them.
sub new
{
	my ($class, @hosts) = @_;
	my %host_at = map { ($_->address => $_) } @hosts;
	my $job = Hosts::Job->new([ dirname(__FILE__) . '/witness', keys %host_at ]);
	return bless { job => $job, host_at => \%host_at, read => 0, reigns => {} }, $class;
}

# The reigns so far, the oldest first
sub reigns
{
	my ($self) = @_;
	my $new = $self->{job}->output_from($self->{read}) =~ s/[^\n]*\z//r;
	$self->{read} += length($new);
	for my $line (split(/\n/, $new))
	{
		my ($began, $ended, $address, $timeline, $start) = split(' ', $line);
		my $host = $self->{host_at}{$address};
		my $reign = $self->{reigns}{"$address $timeline $start"} //=
		  { host => $host, name => $host->name . ' on timeline ' . hex($timeline), from => $ended };
		$reign->{to} = $began;
	}
	my @reigns = sort { $a->{from} <=> $b->{from} } values %{ $self->{reigns} };
	return @reigns;
}

# The reign in which a commit succeeds within so many seconds from now, or undef
sub next_commit
{
	my ($self, $seconds) = @_;
	my $now = clock_gettime(CLOCK_MONOTONIC);
	my $find = sub {
		first { $_->{to} > $now } $self->reigns;
	};
	return happens_within($seconds, $find, first_pause => 0.2);
}

# A text for each time that there were two primaries
sub overlaps
{
	my ($self) = @_;
	my @reigns = $self->reigns;
	my @texts;
	while (my $earlier = shift(@reigns))
	{
		push(@texts, "$earlier->{name} and $_->{name}")
		  for grep { $_->{from} < $earlier->{to} } @reigns;
	}
	return @texts;
}

1;
