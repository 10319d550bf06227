# SlowWorld::Plan - draws a round from its seed.
#
# A plan has faults that pass, and then a world that lasts.  Times are in milliseconds.
#
#   passing      a list of { fault, place, amount, seconds }; see SlowWorld::Faults
#   flush        how much longer each flush takes on all members
#   round_trip   between any two members
#   flickers     the slow flushes of all members come and go
#   minority     { fault, place, amount, flickers }: what one member suffers besides
#   returning    { count, size, megabits, new_leader }: a follower has missed so many
#                writes, and returns behind a narrow link
#   load         { rate, size } of further writes
#   restless     'move' or 'crash': how leadership changes again and again
#
# A place is 'leader', 'follower' or 'all'.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/SlowWorld/Plan.pm

package SlowWorld::Plan;

use strict;
use warnings;
use Dice;

# The amounts that a fault can have
my %AMOUNTS = (
	slow_disk => [ 300, 700, 2000, 5000 ],
	narrow_link => [ 1, 2 ],
	far => [ 100, 500 ]);

sub fault
{
	my ($dice, $name, @places) = @_;
	return {
		fault => $name,
		place => $dice->one_of(@places),
		amount => $dice->one_of(@{ $AMOUNTS{$name} // [0] })
	};
}

sub passing_fault
{
	my ($dice) = @_;
	my $name = $dice->one_of(qw(slow_disk stalled_disk narrow_link far down reset move));
	my @all = $name =~ /^(?:down|reset|move)$/ ? () : 'all';
	return { %{ fault($dice, $name, qw(leader follower), @all) },
		seconds => $dice->one_of(1 .. 5) };
}

# The range is that of docs/about/guarantees.md.
sub all_are_slow
{
	my ($dice) = @_;
	my %world = (
		flush => $dice->one_of(100, 300, 300, 600, 1000, 2000, 5000),
		round_trip => $dice->one_of(0, 0, 0, 100, 500),
		flickers => $dice->chance(0.2));
	$world{minority} = fault($dice, $dice->one_of(qw(down stalled_disk)), qw(leader follower))
	  if $dice->chance(0.25);
	return %world;
}

sub one_is_slow
{
	my ($dice) = @_;
	my $name =
	  $dice->weighted(stalled_disk => 4, slow_disk => 3, narrow_link => 2, far => 1, reset => 1);
	my $minority = fault($dice, $name, qw(leader follower));
	$minority->{flickers} = $name eq 'reset' || ($name ne 'far' && $dice->chance(0.35));

	# These writes are too much for a narrow link, and for the buffers before a stalled disk.
	my $has_load = $name eq 'narrow_link' || $dice->chance(0.5);
	my @load = $has_load ? (load => { rate => 20, size => 16_000 }) : ();
	return (minority => $minority, @load);
}

# Each member keeps 5000 entries.  The link is at least three times as fast as the writes.
sub one_returns
{
	my ($dice) = @_;
	my $megabits = $dice->one_of(4, 6, 10);
	my $seconds = $dice->one_of(20, 30);
	my $needs_snapshot = $dice->chance(0.5);
	my $bytes = ($seconds + 10 * $needs_snapshot) * $megabits * 125_000;
	my $count = $needs_snapshot ? 7000 : 500;
	return (
		flush => $dice->one_of(0, 0, 20),
		round_trip => $dice->one_of(0, 0, 0, 40),
		load => { rate => $needs_snapshot ? 400 : 40, size => 200 },
		returning => {
			count => $count,
			size => int($bytes / $count),
			megabits => $megabits,
			new_leader => $dice->chance(0.5)
		});
}

sub leadership_is_restless
{
	my ($dice) = @_;
	return (restless => 'crash') if $dice->chance(0.4);
	return (restless => 'move', flush => $dice->one_of(0, 0, 100, 300));
}

my %WORLD = (
	all_are_slow => \&all_are_slow,
	one_is_slow => \&one_is_slow,
	one_returns => \&one_returns,
	leadership_is_restless => \&leadership_is_restless);

sub draw
{
	my ($seed) = @_;
	my $dice = Dice->new($seed, 'world');
	my $world = $dice->weighted(
		all_are_slow => 3,
		one_is_slow => 4,
		one_returns => 2,
		leadership_is_restless => 1);
	return {
		seed => $seed,
		passing =>
		  [ map { passing_fault(Dice->new($seed, "fault $_")) } 1 .. $dice->one_of(0 .. 5) ],
		flush => 0,
		round_trip => 0,
		$WORLD{$world}->($dice)
	};
}

sub describe_fault
{
	my ($fault) = @_;
	return join(' ',
		$fault->{flickers} ? 'flickering' : (),
		$fault->{fault}, $fault->{amount} || (),
		"($fault->{place})");
}

# The world that lasts, in one line
sub describe
{
	my ($plan) = @_;
	my ($returning, $load) = @{$plan}{qw(returning load)};
	my @parts;
	push @parts, ($plan->{flickers} ? 'flickering ' : '') . "flushes of $plan->{flush} ms"
	  if $plan->{flush};
	push @parts, "round trips of $plan->{round_trip} ms" if $plan->{round_trip};
	push @parts, describe_fault($plan->{minority}) if $plan->{minority};
	push @parts,
	  "a follower lacks $returning->{count} writes of $returning->{size} bytes behind $returning->{megabits} Mbit/s"
	  if $returning;
	push @parts, "$load->{rate} writes of $load->{size} bytes a second" if $load;
	push @parts, "one $plan->{restless} of the leader after another" if $plan->{restless};
	return join(', ', @parts);
}

1;
