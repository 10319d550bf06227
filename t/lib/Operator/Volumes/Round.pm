# Operator::Volumes::Round - a new cluster on a site, the bad days that a seed draws, and their mending.
#
#   Rounds::play_all(sub { Operator::Volumes::Round::play(SITE_CLASS, @_) }, JOBS, SEED...);
#
# Site.pm says what a site is.  A line "WRONG (ORACLE)" ends the round, and fails it:
#
#   second      only the first cluster serves, or the one that the operator has recovered from it
#   lock        a lock gets no second holder
#   authority   no member gets an authority that the operator has not asked for
#   writes      no acknowledged write is missing, unless most members have lost their data
#   settles     a member that boots with its volumes runs, and a majority of such members serves
#   upgrade     an upgrade of PostgreSQL does not stop a member that stands alone
#   whole       the advice of "pg_quorum doctor" leads to three voters that serve
#   ends        each command ends ...
#   message     ... without an error of Perl
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Operator/Volumes/Round.pm

package Operator::Volumes::Round;

use strict;
use warnings;
use Dice;
use List::Util 'head';
use Operator::Volumes::Doctor;
use Operator::Volumes::Steps;
use Operator::Volumes::World;
use Time::HiRes 'sleep';

use constant { DAYS => 2, STEPS => 4 };

# Returns the name of a step, and the members that it hits.
sub draw
{
	my ($world, $dice) = @_;
	my $steps = \%Operator::Volumes::Steps::STEPS;
	my (%weight, %members);
	for my $name (keys %$steps)
	{
		my $step = $steps->{$name};
		next if $step->{needs} && !$world->site->offers($step->{needs});
		$members{$name} = [ grep { $step->{fits}->($world) } $world->machines ];
		$weight{$name} = $step->{weight} if @{ $members{$name} };
	}
	my $name = $dice->weighted(%weight);
	my $count = $steps->{$name}{many} ? $dice->one_of(1, 2, 2, 3) : 1;
	return ($name, head($count, $dice->shuffled(@{ $members{$name} })));
}

# The automation runs during the step, after it, or not at all.
sub take_step
{
	my ($world, $dice) = @_;
	my ($name, @members) = draw($world, $dice);
	my $when = $dice->weighted(during => 1, after => 3, never => 1);
	my @automated = $dice->chance(0.5) ? $world->machines : @members;
	my $cause = sub {
		$world->note("$name: " . join(', ', map { $_->name } @members));
		$Operator::Volumes::Steps::STEPS{$name}{cause}->($world, $dice, @members);
	};
	if ($when eq 'during')
	{
		local $world->{is_automated} = 1;
		$world->automate($dice, \@automated, sub { sleep($dice->fraction); $cause->() });
	}
	else
	{
		$cause->();
	}
	$world->automate($dice, \@automated) if $when eq 'after';
	return $world->settle;
}

# What the operator does without advice.  A lost volume has an empty successor by now.
sub end_day
{
	my ($world, $dice) = @_;
	$world->note('all volumes are mounted, and all machines are on');
	for my $member ($world->machines)
	{
		Operator::Volumes::Steps::attach($world, $dice, $member);
		Operator::Volumes::Steps::boot($world, $dice, $member) if !$member->is_on;
	}
	my @bare = grep { $_->{is_bare} } $world->machines;
	$world->automate($dice, \@bare) if @bare;
	return $world->settle;
}

sub play_days
{
	my ($site, $seed) = @_;
	my $world = Operator::Volumes::World->new($site);
	$world->note("seed $seed: " . $site->in_words);
	$site->back_up($_) for $site->names;
	for my $day (1 .. DAYS)
	{
		take_step($world, Dice->new($seed, $day, $_)) for 1 .. STEPS;
		my $dice = Dice->new($seed, $day, 'evening');
		end_day($world, $dice);
		Operator::Volumes::Doctor::mend($world, $dice);
		$world->note('the cluster is whole');
		$_->{must_run} = 1 for $world->machines;
	}
	return;
}

# Prints the transcript.  Each round needs a process of its own.
sub play
{
	my ($class, $seed, $logs) = @_;
	my $site = $class->new(logs => $logs, dice => Dice->new($seed, 'site'));
	my $has_ended = eval { play_days($site, $seed); 1 };
	my $error = $@;
	$site->finish;
	die $error if !$has_ended;
	return;
}

1;
