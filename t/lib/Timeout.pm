# Timeout - what happens when a wait of a test runs out of time.
#
# Every function that waits calls timed_out() at its limit.  So the test fails
# even if the caller ignores the result.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Timeout.pm

package Timeout;

use strict;
use warnings;
use Exporter 'import';
use List::Util 'min';
use Time::HiRes qw(sleep clock_gettime CLOCK_MONOTONIC);

our @EXPORT_OK = qw(timed_out happens_within);

# The places from which the wait was called.  Arguments are left out, as they can be large.
sub callers
{
	my @places;
	my $depth = 1;
	while (my (undef, $file, $line) = caller($depth++))
	{
		push @places, "  called at $file line $line";
	}
	return @places;
}

# Add a failed test, and go on, so that the caller can show what it saw.  A program
# that is no test, such as a benchmark, only gets the message.
sub timed_out
{
	my ($what) = @_;
	my $message = "did not happen in time: $what";
	if ($INC{'Test/More.pm'})
	{
		Test::More::fail($message);
		Test::More::diag($_) for callers();
	}
	else
	{
		print STDERR "# $_\n" for $message, callers();
	}
	return;
}

# The result of the condition once it is true, or undef after so many seconds.
# This fails no test: it is for a caller to which both outcomes mean something.
sub happens_within
{
	my ($seconds, $condition) = @_;
	my $began = clock_gettime(CLOCK_MONOTONIC);
	my $result;
	until ($result = $condition->())
	{
		my $waited = clock_gettime(CLOCK_MONOTONIC) - $began;
		last if $waited > $seconds;
		sleep(min(0.25, 0.002 + $waited / 8));
	}
	return $result || undef;
}

1;
