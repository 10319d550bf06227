# Fleet::Losses - a lock is lost only if its holder had no way to a majority for half of its TTL.
#
# The deadline of a holder is four fifths of the TTL after its last successful renewal was sent.  So that is
# the window in which the time without a way counts.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Fleet/Losses.pm

package Fleet::Losses;

use strict;
use warnings;
use Fleet::Ways;
use Fleet::Worker qw(latest said);
use List::Util qw(first max uniq);

use constant { DEADLINE => 0.8, EXCUSE => 0.5, PRECISION => 0.02 };

# The times of a holder's steps
sub steps
{
	my ($job, $token) = @_;
	return map { /^$token (.*)/ } said($job, 'work');
}

# When a job was told to stop, unless the test had asked for that: a release gives the signal too.
sub unasked_signal
{
	my ($job, $token) = @_;
	my $worker = $job->{worker};
	my $asked_at = $job->{stopped_at} // $worker->{closed_at} // Fleet::Ways::NEVER;
	my $span = $worker->heard($job, "signal $token");
	return $span && $span->[1] < $asked_at ? $span : undef;
}

# The tokens with which a job has lost its lock
sub lost_tokens
{
	my ($job) = @_;
	return if !$job->{lock} || $job->{is_revoked};
	my @tokens = grep { unasked_signal($job, $_) } said($job, 'signal');
	push @tokens, latest($job, 'held') // ()
	  if (latest($job, 'ended') // '') eq 'lost' && !$job->{is_closed};
	return uniq(@tokens);
}

# A span that contains the holder's deadline.  Unless the test has ended the work, the step after the last one
# has found the lock lost, and was due before any later step of the worker.
sub deadline
{
	my ($job, $token) = @_;
	my $worker = $job->{worker};
	my $from = (steps($job, $token))[-1] // $worker->heard($job, "held $token")->[0];
	my $to = (unasked_signal($job, $token) // $worker->heard($job, 'ended lost'))->[1];
	my $later = first { $_ > $from + Fleet::Ways::STEP_GAP } $worker->signs_of_life;
	$to = $later
	  if $later && $later < $to && $later < ($job->{stopped_at} // $to) && steps($job, $token);
	return [ $from, $to ];
}

# The most seconds without a way that any deadline in this span gives
sub seconds_without_way
{
	my ($ways, $job, $deadline, $is_connected) = @_;
	my ($from, $to) = @$deadline;
	my $length = DEADLINE * $job->{ttl};
	my $meter = $ways->meter($job->{worker}, [ $from - $length, $to ], $is_connected);
	return max(map { $meter->([ $_ - $length, $_ ]) } $to,
		map { $from + $_ * PRECISION } 0 .. ($to - $from) / PRECISION);
}

# Has a job held one token during the whole span?
sub has_kept
{
	my ($job, $span) = @_;
	for my $token (said($job, 'held'))
	{
		my @steps = steps($job, $token);
		return 1 if @steps && $steps[0] < $span->[0] && $steps[-1] > $span->[1];
	}
	return 0;
}

# The twin shows that a connection was enough.  So the worker cannot plead that it could not make a new one.
sub is_outdone
{
	my ($ways, $job, $deadline) = @_;
	my $window = [ $deadline->[0] - 2 * $job->{ttl}, $deadline->[1] ];
	return
		 $job->{twin}
	  && $job->{worker}{keeps_connection}
	  && has_kept($job->{twin}, $window)
	  && !$ways->was_disturbed($window)
	  && seconds_without_way($ways, $job, $deadline, 1) < EXCUSE * $job->{ttl};
}

# The losses of a job, each with "job", "time" and "text".  Those without an excuse have "is_wrong".
sub of
{
	my ($ways, $job) = @_;
	my @losses;
	for my $token (lost_tokens($job))
	{
		my $deadline = deadline($job, $token);
		my $seconds = seconds_without_way($ways, $job, $deadline);
		my $window = [ $deadline->[0] - DEADLINE * $job->{ttl}, $deadline->[1] ];
		my $login = $ways->login_seconds($job->{worker}, $window, Fleet::Ways::ROUND_TRIPS);
		my $is_outdone = is_outdone($ways, $job, $deadline);
		push @losses,
		  {
			job => $job,
			time => $deadline->[0],
			is_wrong => $seconds < EXCUSE * $job->{ttl} || $is_outdone,
			text => sprintf(
				'%s has lost its lock of %d s with the token %d after %.2f s without a way (a login: %.2f s)%s',
				"$job->{name}$job->{id}", $job->{ttl}, $token, $seconds, $login,
				$is_outdone ? ", and $job->{twin}{worker}{name} has kept its own" : '')
		  };
	}
	return @losses;
}

1;
