# Bench::Pressure::Draw - the greedy application and its surroundings, as a seed draws them.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/Pressure/Draw.pm

package Bench::Pressure::Draw;

use strict;
use warnings;
use Dice;
use List::Util qw(min pairkeys);

# With those of the modest application, these fit into the least max_connections of the command.
use constant MOST_SESSIONS => 56;

# What a habit can have.  The words describe it, from its size and its shape.
my @HABITS = (
	bulk => {
		clients => [ 8, 60, 1000 ],
		sizes => [ 1, 128, 5000 ],
		words => 'write small keys, SIZE at a time if the interface permits'
	},
	large => {
		clients => [ 8, 30, 80 ],
		sizes => [ 100_000, 500_000, 1_000_000 ],
		words => 'write values of SIZE bytes'
	},
	scans => {
		clients => [ 4, 30, 200 ],
		shapes => [qw(whole sorted sorted filtered compared)],
		words => 'scan a range, SHAPE'
	},
	downloads => {
		clients => [ 4, 8 ],
		sizes => [ 200_000, 1_000_000 ],
		words => 'download at SIZE bytes a second'
	},
	deletion => { clients => [1], sizes => [ 100_000, 200_000 ], words => 'deletes SIZE keys' },
	leases => {
		clients => [ 16, 60, 200 ],
		sizes => [ 1, 20 ],
		words => 'grant short leases (keys in each: SIZE)'
	});
my %HABIT = @HABITS;

sub kinds { return pairkeys @HABITS }

# Successive seeds take the kinds in turn.  This is the seed of a kind in a turn.
sub seed_of
{
	my ($kind, $turn) = @_;
	my @kinds = kinds();
	my ($place) = grep { $kinds[$_] eq $kind } 0 .. $#kinds;
	return $turn * @kinds + $place;
}

sub habit
{
	my ($dice, $kind, $most_clients) = @_;
	my $choices = $HABIT{$kind};
	return {
		kind => $kind,
		clients => min($most_clients, $dice->one_of(@{ $choices->{clients} })),
		size => $dice->one_of(@{ $choices->{sizes} // [0] }),
		shape => $dice->one_of(@{ $choices->{shapes} // ['whole'] })
	};
}

# Returns a hash:
#
#   habits                  those of the greedy application
#   uses_sql                whether that calls through SQL, where the product has it
#   greedy_at, modest_at    0 for the leader, 1 for a follower
#   has_names               whether the two applications have a role each
#   narrow, megabits        the members whose links are narrow, by such numbers, and their rate
#   cores                   of each member; 0 for no limit
sub draw
{
	my ($seed) = @_;
	my $dice = Dice->new('greedy', $seed);
	my @kinds = kinds();
	my %drawn = (
		seed => $seed,
		uses_sql => $dice->chance(0.5),
		greedy_at => $dice->one_of(0, 1),
		modest_at => $dice->one_of(0, 1),
		has_names => $dice->chance(0.6),
		narrow => $dice->one_of([], [ 0, 1, 2 ], [ 0, 1, 2 ], [2]),
		megabits => $dice->one_of(30, 100),
		cores => $dice->one_of(0, 0, 0.5, 0.3));
	my $kind = $kinds[ $seed % @kinds ];
	my @habits = habit($dice, $kind, $drawn{uses_sql} ? MOST_SESSIONS : 'Inf');
	push @habits, habit($dice, $dice->one_of(grep { $_ ne $kind } qw(bulk large leases)), 4)
	  if $dice->chance(0.3);
	return { %drawn, habits => \@habits };
}

sub habit_in_words
{
	my ($habit) = @_;
	return "$habit->{clients} " . $HABIT{ $habit->{kind} }{words} =~
	  s/(SIZE|SHAPE)/$habit->{lc $1}/gr;
}

sub in_words
{
	my ($drawn) = @_;
	my @place = ('the leader', 'a follower');
	my $narrow = { 1 => 'the other follower', 3 => 'each member' }->{ @{ $drawn->{narrow} } };
	return join('; ',
		"seed $drawn->{seed}: of the greedy clients, "
		  . join(' and ', map { habit_in_words($_) } @{ $drawn->{habits} }),
		'through ' . ($drawn->{uses_sql} ? 'SQL' : 'the API') . " at $place[$drawn->{greedy_at}]",
		"the modest ones at $place[$drawn->{modest_at}]",
		$drawn->{has_names} ? 'with names' : 'an open cluster',
		$narrow ? "$drawn->{megabits} Mbit/s for $narrow" : 'fast links',
		$drawn->{cores} ? "$drawn->{cores} cores" : 'all cores');
}

1;
