# Bench::OnHosts::Puts - the times of the puts that Bench::OnHosts returns.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/OnHosts/Puts.pm

package Bench::OnHosts::Puts;

use strict;
use warnings;
use Exporter 'import';
use List::Util 'max';
use Time::HiRes qw(clock_gettime CLOCK_MONOTONIC);

our @EXPORT_OK = qw(now between longest_pause percentile);

# The clock of the puts
sub now { return clock_gettime(CLOCK_MONOTONIC) }

# The puts that were sent in this time
sub between
{
	my ($from, $to, @puts) = @_;
	return grep { $_->{sent} >= $from && $_->{sent} < $to } @puts;
}

# The longest time without an acknowledged put that has ended after this moment, in ms
sub longest_pause
{
	my ($since, @puts) = @_;
	my @ends = sort { $a <=> $b } map { $_->{ended} } grep { $_->{ok} } @puts;
	my @pauses = map { $ends[$_] - $ends[ $_ - 1 ] } grep { $ends[$_] > $since } 1 .. $#ends;
	return 1000 * max(0, @pauses);
}

sub percentile
{
	my ($share, @puts) = @_;
	my @sorted = sort { $a <=> $b } map { $_->{ms} } @puts;
	return $sorted[ $share * $#sorted ];
}

1;
