# Bench::OnHosts::Failures - the parts of bench/hosts in which a member goes silent or crashes.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/lib/Bench/OnHosts/Failures.pm

package Bench::OnHosts::Failures;

use strict;
use warnings;
use Bench::Common qw(median wait_until);
use Bench::OnHosts::Puts qw(now between longest_pause);
use Bench::OnHosts::Table;
use List::Util 'any';
use POSIX 'ceil';
use Time::HiRes 'sleep';

# Seconds for which a follower is silent: longer than it takes the others to give
# up their connections and to try new ones.
use constant SILENCE => 15;

# Both sides at once, so that a slow moment of the machine shows on both.
sub silent_follower
{
	my ($bed, $sides, %option) = @_;
	my (%usual, %silent);
	for (1 .. ceil($option{rounds} / 5))
	{
		my @victims;
		for my $side (@$sides)
		{
			my (undef, $leader, $follower, $victim) = $side->settle;
			$side->start_puts([ $leader, $follower ], rate => 50);
			push @victims, $victim;
		}
		my $began = now();
		sleep(SILENCE);
		my $fault = now();
		$bed->isolate(\@victims);
		sleep(SILENCE + 1);
		for my $side (@$sides)
		{
			my @puts = $side->stop_puts;
			push @{ $usual{$side} }, between($began, $fault, @puts);
			push @{ $silent{$side} }, between($fault, $fault + SILENCE, @puts);
		}
		$bed->heal;
	}
	my $table = Bench::OnHosts::Table->new('a follower goes silent', @$sides);
	$table->put_rows('before', \%usual);
	$table->put_rows('meanwhile', \%silent);
	return;
}

# The longest time without an acknowledged put when the leader fails, in ms.  The
# functions "fail" and "recover" get the side and the leader's host.
sub pause
{
	my ($side, %fault) = @_;
	my (undef, $leader, @followers) = $side->settle;
	$side->start_puts(\@followers, rate => $fault{rate});

	# at any moment between two heartbeats
	sleep(0.3 + rand(0.2));
	my $began = now();
	$fault{fail}->($side, $leader);
	my $failed = now();
	wait_until(
		60,
		'a put without the leader of ' . $side->name,
		sub {
			any { $_->{ok} && $_->{sent} > $failed } $side->puts;
		});
	my @puts = $side->stop_puts;
	$fault{recover}->($side, $leader);

	# so that the member's return does not disturb the other side's turn
	$side->settle;
	return longest_pause($began, @puts);
}

sub pauses
{
	my ($heading, $sides, $rounds, %fault) = @_;
	my %pauses;
	for (1 .. $rounds)
	{
		push @{ $pauses{$_} }, pause($_, %fault) for @$sides;
	}
	@$_ = sort { $a <=> $b } @$_ for values %pauses;
	my $table = Bench::OnHosts::Table->new("$heading, $rounds times", @$sides);
	$table->row('pause: shortest, ms', '.0f', sub { $pauses{ $_[0] }[0] });
	$table->row('pause: median, ms', '.0f', sub { median(@{ $pauses{ $_[0] } }) });
	$table->row('pause: longest, ms', '.0f', sub { $pauses{ $_[0] }[-1] });
	return;
}

sub silent_leader
{
	my ($bed, $sides, %option) = @_;
	return pauses(
		'the leader goes silent', $sides, $option{rounds},
		rate => 50,
		fail => sub { $bed->isolate($_[1]) },
		recover => sub { $bed->heal });
}

sub crashed_leader
{
	my ($bed, $sides, %option) = @_;
	return pauses(
		"the leader's processes are killed", $sides, $option{rounds},
		rate => 250,
		fail => sub { $_[0]->crash_member($_[1]) },
		recover => sub { $_[0]->start_member($_[1]) });
}

1;
