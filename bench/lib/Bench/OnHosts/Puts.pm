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
use Time::HiRes qw(clock_gettime CLOCK_MONOTONIC);

our @EXPORT_OK = qw(now between percentile);

# The clock of the puts
sub now { return clock_gettime(CLOCK_MONOTONIC) }

# The puts that were sent in this time
sub between
{
	my ($from, $to, @puts) = @_;
	return grep { $_->{sent} >= $from && $_->{sent} < $to } @puts;
}

sub percentile
{
	my ($share, @puts) = @_;
	my @sorted = sort { $a <=> $b } map { $_->{ms} } @puts;
	return $sorted[ $share * $#sorted ];
}

1;
