# Timeout - how a test waits, and what happens when the time is over.
#
#   wait_until('the end of the job', sub { !$job->is_running }) or croak 'the job hangs';
#   eventually('the follower has the key', sub { has_key($follower) });
#   my $has_ended = happens_within(5, sub { !$job->is_running });
#
# happens_within() has the only loop of the tests that polls.  A function that blocks on a socket
# instead calls timed_out() at its limit.  So the test fails even if the caller ignores the result.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Timeout.pm

package Timeout;

use strict;
use warnings;
use Exporter 'import';
use List::Util qw(max min);
use Psql;
use Time::HiRes qw(sleep clock_gettime CLOCK_MONOTONIC);

our @EXPORT_OK = qw(eventually happens_within timed_out wait_until);

# A condition that is not true after so many seconds never will be.
use constant DEFAULT_LIMIT => 120;

# Once a file has failed, its later waits often fail too, and would only delay the verdict.
use constant LIMIT_AFTER_FAILURE => 10;

# Some conditions start a process, so the pause between two calls grows during the first seconds.
use constant { FIRST_PAUSE => 0.002, LAST_PAUSE => 0.25, GROWTH_SECONDS => 3 };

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

sub has_failed { return $INC{'Test/More.pm'} && !Test::More->builder->is_passing }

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

# Call the condition until it is true, and return its result; undef after so many seconds.
# This fails no test: it is for a caller to which both outcomes mean something.
#
#   first_pause, last_pause   the seconds between two calls at first, and in a long wait
sub happens_within
{
	my ($seconds, $condition, %pace) = @_;
	my $first_pause = $pace{first_pause} // FIRST_PAUSE;
	my $last_pause = $pace{last_pause} // max($first_pause, LAST_PAUSE);
	my $began = clock_gettime(CLOCK_MONOTONIC);
	my $result = $condition->();
	while (!$result)
	{
		my $waited = clock_gettime(CLOCK_MONOTONIC) - $began;
		last if $waited > $seconds;
		my $growth = min(1, $waited / GROWTH_SECONDS);
		sleep($first_pause + $growth * ($last_pause - $first_pause));
		$result = $condition->();
	}
	return $result || undef;
}

# The same for a condition that must come true.  After the limit, in seconds, this adds a failed
# test that says what was awaited, and returns undef.
sub wait_until
{
	my ($what, $condition, $limit, %pace) = @_;
	$limit //= DEFAULT_LIMIT;
	$limit = min($limit, LIMIT_AFTER_FAILURE) if has_failed();
	my $result = happens_within($limit, $condition, %pace);
	timed_out($what) if !$result;
	return $result;
}

# wait_until() as a test of this name.  The SQL calls of the condition keep their sessions (Psql.pm).
sub eventually
{
	my ($name, $condition, $limit) = @_;
	my $result = Psql::keep_sessions(sub { wait_until($name, $condition, $limit) });
	local $Test::Builder::Level = $Test::Builder::Level + 1;    ## no critic (ProhibitPackageVars)
	Test::More::ok($result, $name);
	return $result;
}

1;
