# Serving::Round - a new cluster, and episodes of faults that a seed draws.
#
# In an episode the faults stand for a while, the members are judged, and all is mended.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Serving/Round.pm

package Serving::Round;

use strict;
use warnings;
use Dice;
use Hosts;
use Hosts::System 'write_file';
use List::Util qw(any max);
use POSIX 'strftime';
use Serving::Faults;
use Serving::Members;
use Serving::Oracle;
use Serving::Record qw(now CALLS CLAIMS);
use Time::HiRes 'sleep';
use Timeout 'happens_within';

use constant EPISODES => 6;

# Faults stand for so many seconds before the members are judged, in a window of at least so many.
use constant { STANDING => 6, WINDOW => 4 };

# A busy machine can spoil a window, as by an election.  Members are wrong if so many in a row are.
use constant WINDOWS => 3;

# The promise to a watcher, in seconds, and what a busy machine may add
use constant { PROMISE => 4, MARGIN => $ENV{PGQ_SOAK} ? 1 : 4 };

# Seconds in which all must serve again
use constant RECOVERY => 90;

sub say_what
{
	my (@words) = @_;
	printf("%s %.1f %s\n", strftime('%H:%M:%S', gmtime), now(), "@words");
	return;
}

# ---------------------------------------------------------------------------
# The draws
# ---------------------------------------------------------------------------

# The words of an episode, as PGQ_CASES has them
sub draw_episode
{
	my ($dice, $sidecars) = @_;
	my @kinds = grep { $sidecars || !Serving::Faults::needs_sidecars($_) } Serving::Faults::kinds;
	my @later = grep { !Serving::Faults::comes_first($_) } @kinds;
	return join('+', $dice->one_of(@kinds), $dice->chance(0.3) ? $dice->one_of(@later) : ());
}

# The setup, whether there are sidecars, and the episodes.  The cases take the place of draws.
sub draw
{
	my ($seed, @cases) = @_;
	my $dice = Dice->new($seed, 'round');
	my @choices = ([qw(created launched)], [qw(direct sidecars)]);
	my %is_case = map { ($_ => 1) } @cases;
	my %is_choice = map { ($_ => 1) } map { @$_ } @choices;
	my ($setup, $way) = map { (grep({ $is_case{$_} } @$_), $dice->one_of(@$_))[0] } @choices;

	my @episodes = grep { !$is_choice{$_} } @cases;
	my $kinds = join('|', Serving::Faults::kinds);
	for my $fault (map { split(/\+/) } @episodes)
	{
		my ($kind, $role) = $fault =~ /\A($kinds)(?::(leader|follower|all))?\z/;
		die "there is no fault \"$fault\"\n"
		  if !$kind || ($role // '') eq 'all' && !Serving::Faults::can_hit_all($kind);
		$way = 'sidecars' if Serving::Faults::needs_sidecars($kind);
	}
	@episodes = map { draw_episode($dice, $way eq 'sidecars') } 1 .. EPISODES if !@episodes;
	return ($setup, $way, @episodes);
}

# ---------------------------------------------------------------------------
# The verdicts
# ---------------------------------------------------------------------------

# The records of all clients, up to now
sub records
{
	my ($members) = @_;
	my @records = map { $members->record($_) } $members->hosts;
	$_->read_on for @records;
	return @records;
}

# Has each client had a call and a claim of each kind since this time, which passes the test?
sub all_have
{
	my ($members, $since, $test) = @_;
	for my $seen (records($members))
	{
		return 0 if any {
			!any { $test->($_) }
			  $seen->calls($_, $since)
		} CALLS, CLAIMS;
	}
	return 1;
}

# Observe the members for a window, and return the complaints.
sub judge_window
{
	my ($members, $faults) = @_;
	my @hosts = $members->hosts;
	my $since = now();
	my %doctor = map { ($_ => $members->start_doctor($_)) } @hosts;
	sleep(WINDOW);
	$_->finish(120) for values %doctor;
	happens_within(
		60,
		sub {
			all_have($members, $since, sub { 1 });
		}) or die "a client hangs\n";

	my %serves = map { ($_ => Serving::Oracle::serves($members->record($_), $since)) } @hosts;
	my @leaders = grep { $serves{$_} } $members->leaders;
	my @complaints;
	for my $host (@hosts)
	{
		my ($name, $seen, $status) = ($host->name, $members->record($host), $doctor{$host}->status);
		say_what(
			"  $name:",
			Serving::Oracle::describe($seen, $since, CALLS, CLAIMS),
			"; doctor $status");
		write_file("$members->{logs}/$name/doctor.log",
			sprintf("%.1f status %d\n%s\n", $since, $status, $doctor{$host}->output), '>>');
		push @complaints,
		  map { "(agreement): $name $_" } Serving::Oracle::disagreements($seen, $since, $status);
		push @complaints,
		  "(progress): $name is linked to a majority, and gives "
		  . Serving::Oracle::describe($seen, $since, CALLS)
		  if !$serves{$host} && Serving::Oracle::must_serve($faults, $host, \@hosts, @leaders);
	}
	return @complaints;
}

sub judge_members
{
	my ($members, $faults) = @_;
	my @complaints;
	for my $number (1 .. WINDOWS)
	{
		@complaints = judge_window($members, $faults) or last;
		say_what("  window $number is spoilt $_") for @complaints;
	}
	return @complaints;
}

sub judge_watchers
{
	my ($members, $since) = @_;
	my $now = now();
	my @writes = grep { $_->{ok} } map { $_->calls('write', $since) } records($members);
	my @complaints;
	for my $host ($members->hosts)
	{
		my ($name, $seen) = ($host->name, $members->record($host));
		my $longest = max(0,
			map { Serving::Oracle::wait_for($seen, $_, $now) }
			grep { $_->{began} > $seen->began } @writes);
		my $words = sprintf('the watcher on %s got neither a change nor an error for %.1f s',
			$name, $longest);
		say_what("  $words") if $longest > 1;
		push @complaints, "(watch): $words" if $longest > PROMISE + MARGIN;
		my $gap = Serving::Oracle::first_gap($seen);
		push @complaints, "(watch): the watcher on $name did not get revision $gap next" if $gap;
	}
	return @complaints;
}

# A finding that is there from the start would let "doctor" pass in each episode.
sub await_no_finding
{
	my ($members, $host) = @_;
	my $doctor;
	happens_within(RECOVERY, sub { ($doctor = $members->start_doctor($host))->finish == 0 })
	  or die 'WRONG (agreement): before any fault, doctor says: ' . $doctor->output . "\n";
	return;
}

# Wait until all members serve and say so, and return their leader.
sub await_service
{
	my ($members, $when) = @_;
	my $since = now();
	my $leader = happens_within(
		RECOVERY,
		sub {
			return if !all_have($members, $since, sub { $_[0]{ok} });
			my @leaders = $members->leaders;
			return @leaders == 1 && $leaders[0];
		});
	say_what(sprintf('all serve after %.1f s', now() - $since)) if $leader;
	return $leader // die "WRONG (recovery): not all serve $when: " . join(
		'; ',
		map {
			$_->name . ': '
			  . Serving::Oracle::describe($members->record($_), $since, CALLS, CLAIMS)
		} $members->hosts) . "\n";
}

# ---------------------------------------------------------------------------
# The round
# ---------------------------------------------------------------------------

# Returns the leader afterwards.
sub play_episode
{
	my ($bed, $members, $dice, $episode, $leader) = @_;
	my $faults = Serving::Faults->new($bed, $members, $dice);
	my $since = now();
	say_what("episode $episode, with the leader", $leader->name);
	for my $fault (split(/\+/, $episode))
	{
		my ($kind, $role) = split(/:/, $fault);
		$role //= $dice->one_of(qw(leader follower follower),
			Serving::Faults::can_hit_all($kind) ? qw(all all) : ());
		my @victims =
			$role eq 'all' ? $members->hosts
		  : $role eq 'leader' ? $leader
		  : $dice->one_of(grep { $_ != $leader } $members->hosts);
		my @words = $faults->begin($kind, @victims);
		say_what(join('; ', join(' ', $kind, map { $_->name } @victims), @words));
	}
	sleep(STANDING);
	say_what("WRONG $_, in $episode")
	  for judge_members($members, $faults), judge_watchers($members, $since);

	$since = now();
	$faults->end;
	$leader = await_service($members, "after $episode");
	say_what("WRONG $_, after $episode") for judge_watchers($members, $since);
	return $leader;
}

# Arguments: seed, logs, size, and cases, a list
sub play
{
	my (%args) = @_;
	my ($setup, $way, @episodes) = draw($args{seed}, @{ $args{cases} });
	say_what("seed $args{seed}, $args{size} members: $setup $way @episodes");
	my $bed = Hosts->new(logs => $args{logs}, by_name => 1);
	my $members = Serving::Members->new(
		%args{qw(logs size)},
		bed => $bed,
		setup => $setup,
		sidecars => $way eq 'sidecars');
	my $has_ended = eval {
		my $leader = await_service($members, 'at first');
		await_no_finding($members, $leader);
		for my $number (0 .. $#episodes)
		{
			my $dice = Dice->new($args{seed}, 'episode', $number);
			$leader = play_episode($bed, $members, $dice, $episodes[$number], $leader);
		}
		1;
	};
	my $error = $@;
	$members->save_log($_) for $members->hosts;
	die $error if !$has_ended;    ## no critic (RequireCarping)
	return;
}

1;
