# SlowWorld::Oracle - the promises of docs/about/guarantees.md, for a world that lasts.
#
# The arguments of new():
#
#   plan, record
#   since       when the world began
#   majority    the members that have only the faults of all
#   held        the keys of the leases that are renewed
#   abandoned   the key of a lease that was granted just before
#   timed       also judge how long writes take
#
# Each check returns sentences about what is wrong.  test/ORACLES.md lists what they let pass.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/SlowWorld/Oracle.pm

package SlowWorld::Oracle;

use strict;
use warnings;
use List::Util qw(all max min);
use SlowWorld::Record 'now';

# All in seconds
use constant {
	REQUEST_TIMEOUT => 7,
	SHORTEST_WORLD => 25,    # more than twice the TTL of a lease
	REST => 15,
	CROWD => 5               # what a crowded machine can add to something that happens once
};

# One for the fault, and two for a crowded machine
use constant MOST_CHANGES => 3;

sub new
{
	my ($class, %args) = @_;
	my $plan = $args{plan};

	# A write can wait for a flush under way and for its own, on the leader and on its member.
	# It travels from the client to that member, to the leader, and to another follower.
	my $pace = (3 * $plan->{flush} + 3 * $plan->{round_trip}) / 1000;
	return bless { %args, pace => $pace }, $class;
}

sub is_steady { my ($self) = @_; return !$self->{plan}{restless} && !$self->{plan}{flickers} }

# Since when the present leader has led in this world, or undef
sub rests_since
{
	my ($self) = @_;
	my $reign = $self->{record}->reign;
	return $reign->{term} ? max($reign->{since}, $self->{since}) : undef;
}

sub has_rested
{
	my ($self) = @_;
	return now() - ($self->rests_since // now()) > REST + 2 * $self->{pace};
}

# Has the world lasted long enough to be judged?
sub can_judge
{
	my ($self) = @_;
	my $age = now() - $self->{since};
	my $lease = $self->{record}->lease($self->{abandoned});
	return 1 if $age > 120 + 10 * $self->{pace};
	return 0 if $age < SHORTEST_WORLD + 2 * $self->{pace};
	return 0 if !$lease->{gone} && $self->seconds_overdue($lease) <= 0;
	return !$self->is_steady || $self->has_rested || $self->changes_too_often;
}

# ---------------------------------------------------------------------------
# Writes go at the pace of the majority
# ---------------------------------------------------------------------------

sub longest_pause
{
	my ($self, $member) = @_;
	my @successes = grep { !$_->{error} } $self->{record}->writes($member, $self->{since});
	my @times = ($self->{since}, (map { $_->{ended} } @successes), now());
	return max(map { $times[$_] - $times[ $_ - 1 ] } 1 .. $#times);
}

sub check_speed
{
	my ($self, $member, @writes) = @_;
	my @durations = sort { $a <=> $b } map { $_->{ended} - $_->{began} } @writes;
	my $median = $durations[ @durations / 2 ];
	my $pause = $self->longest_pause($member);
	return sprintf('take %.2f s in the median', $median) if $median > $self->{pace} + 0.25;
	return sprintf('pause for %.1f s', $pause)
	  if $pause > REQUEST_TIMEOUT + CROWD + 4 * $self->{pace};
	return;
}

# Each write crosses the leader's link.
sub leader_has_slow_link
{
	my ($self) = @_;
	my $minority = $self->{plan}{minority} // return 0;
	my $leader = $self->{record}->reign->{leader} // return 0;
	return 0 if grep { $_ == $leader } @{ $self->{majority} };
	return $minority->{fault} =~ /^(?:narrow_link|far)$/;
}

sub check_writes_through
{
	my ($self, $member) = @_;
	my $record = $self->{record};
	my $at_rest = $self->is_steady && $self->has_rested;
	my $since = $at_rest ? $self->rests_since + CROWD : $self->{since};

	# Such writes may time out, and are still carried out.
	if ($self->{pace} >= REQUEST_TIMEOUT - 1 || $self->leader_has_slow_link)
	{
		return if $record->revision($member, now()) > $record->revision($member, $since);
		return 'are not carried out';
	}

	my @writes = $record->writes($member, $since);
	my @failed = grep { $_->{error} } @writes;
	return 'never succeed' if @failed == @writes;
	return 'fail ' . @failed . " times under one leader: $failed[0]{error}" if $at_rest && @failed;
	return $self->{timed} && $at_rest ? $self->check_speed($member, @writes) : ();
}

sub check_writes
{
	my ($self) = @_;
	my @wrong;
	for my $member (@{ $self->{majority} })
	{
		push @wrong,
		  map { 'writes through n' . ($member + 1) . " $_" } $self->check_writes_through($member);
	}
	return @wrong;
}

# ---------------------------------------------------------------------------
# Leadership comes to rest
# ---------------------------------------------------------------------------

sub changes { my ($self) = @_; return $self->{record}->changes_of_leader($self->{since}) }

sub changes_too_often { my ($self) = @_; return $self->changes > MOST_CHANGES }

sub check_leadership
{
	my ($self) = @_;
	return if !$self->is_steady || ($self->has_rested && !$self->changes_too_often);
	return sprintf(
		'leadership does not rest: %d changes in %.0f s, of which %.0f had no leader',
		$self->changes,
		now() - $self->{since},
		$self->{record}->seconds_without_leader($self->{since}, now()));
}

# ---------------------------------------------------------------------------
# A follower catches up
# ---------------------------------------------------------------------------

# Has the member what the others had a moment ago?
sub has_caught_up
{
	my ($self, $member) = @_;
	my $record = $self->{record};
	my $own = $record->revision($member, now());
	return all { $own >= $record->revision($_, now() - 2) } @{ $self->{majority} };
}

# The follower has not caught up yet, after so many seconds, bytes on its link and snapshots.
sub check_catching_up
{
	my ($self, $seconds, $bytes, $snapshots) = @_;
	my ($returning, $load) = @{ $self->{plan} }{qw(returning load)};

	# A write has a key and headers.  Heartbeats and the clients of the member use its link too.
	my $missing = $returning->{count} * ($returning->{size} + 100);
	my $per_second = $load->{rate} * ($load->{size} + 100) + 30_000;
	my $needed = $missing + $seconds * $per_second;
	my $expected_seconds = $missing / ($returning->{megabits} * 125_000 - $per_second);

	# A new leader begins anew.
	my $leaders = 1 + min($self->changes, MOST_CHANGES);
	return "a follower gets $snapshots snapshots" if $snapshots > $leaders;
	return sprintf(
		'a follower that needs %.0f MB is still behind after %.0f MB',
		$needed / 1e6,
		$bytes / 1e6) if $bytes > 1.5 * $needed * $leaders;
	return sprintf('a follower that needs %.0f s is still behind after %.0f s',
		$expected_seconds, $seconds)
	  if $seconds > 2 * $expected_seconds * $leaders + 30;
	return;
}

# ---------------------------------------------------------------------------
# Leases
# ---------------------------------------------------------------------------

# How much longer than promised a lease has lived in this world.  Its end is a write, which
# can wait for two others.
sub seconds_overdue
{
	my ($self, $lease) = @_;
	my ($from, $to) = (max($lease->{granted}, $self->{since}), $lease->{gone} // now());
	my $promised = 2 * $lease->{ttl} + $self->{record}->seconds_without_leader($from, $to);
	return $to - $from - $promised - 3 * $self->{pace} - CROWD;
}

sub check_abandoned_leases
{
	my ($self) = @_;
	my @late =
	  grep { $_->{key} =~ /abandoned/ && $self->seconds_overdue($_) > 0 } $self->{record}->leases;
	return unless @late;
	return sprintf('%d leases that nobody renews outlive twice their TTL of %d s, such as %s',
		scalar @late, @{ $late[0] }{qw(ttl key)});
}

# A client that knows one member loses its lease if that one is down, or its link is full.
sub may_end
{
	my ($self, $key) = @_;
	my $plan = $self->{plan};
	my ($number) = $key =~ /bound-n(\d)/ or return 0;
	return 1 if ($plan->{restless} // '') eq 'crash';
	return 0 if grep { $_ == $number - 1 } @{ $self->{majority} };
	return $plan->{returning} || $plan->{minority}{fault} =~ /^(?:down|narrow_link)$/;
}

# Has the gateway of the lease's first member waited for a page behind a stalled disk?
sub has_met_hanging_gateway
{
	my ($self, $lease) = @_;
	my $minority = $self->{plan}{minority} // return 0;
	my ($number) = $lease->{key} =~ /-n(\d)/;
	return 0 if $minority->{fault} ne 'stalled_disk';
	return 0 if grep { $_ == $number - 1 } @{ $self->{majority} };
	return $self->{record}->was_silent($number - 1, @{$lease}{qw(renewed gone)});
}

sub lost_leases
{
	my ($self) = @_;
	my @kept = grep { !$self->may_end($_) } @{ $self->{held} };
	return grep { $_->{gone} } map { $self->{record}->lease($_) } @kept;
}

sub losses_to_hanging_gateway
{
	my ($self) = @_;
	return scalar grep { $self->has_met_hanging_gateway($_) } $self->lost_leases;
}

sub check_held_leases
{
	my ($self) = @_;
	return map {
		sprintf('%s has ended after %.0f s, although its client sent renewals',
			$_->{key}, $_->{gone} - $self->{since})
	} grep { !$self->has_met_hanging_gateway($_) } $self->lost_leases;
}

# This concerns the passing faults too.
sub check_early_ends
{
	my ($self) = @_;
	return map {
		sprintf(
			'%s has ended early: %.1f s after a renewal for %d s',
			$_->{key}, $_->{gone} - $_->{renewed},
			$_->{ttl})
	} grep { $_->{gone} && $_->{gone} < $_->{renewed} + $_->{ttl} } $self->{record}->leases;
}

sub check_progress
{
	my ($self) = @_;
	return (
		$self->check_writes, $self->check_leadership,
		$self->check_abandoned_leases, $self->check_held_leases);
}

1;
