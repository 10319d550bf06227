# Operator::Slips - types lines wrongly, or in the wrong surroundings, and judges the outcome.
#
# The oracles compare the states before and after a command:
#
#   refused     a command that fails has changed nothing
#   words       one with status 0 has done what each of its words says, and nothing else
#   variables   those for other databases make no difference
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Operator/Slips.pm

package Operator::Slips;

use strict;
use warnings;
use Dice;
use List::Util qw(any first head);
use Operator::State;
use Operator::Terminal;
use Operator::Words;
use Operator::World;
use Psql;

# How many lines a round types, besides each that needs a yes
use constant LINES => 45;

# Some variables for other databases, as a hash
sub draw_variables
{
	my ($dice) = @_;
	return { map { @$_ }
		  head($dice->one_of(2, 5, 9), $dice->shuffled(@Operator::Words::VARIABLES)) };
}

# Type a line on a machine.  %how goes into the call, which is returned.
sub type
{
	my ($world, $machine, $line, %how) = @_;
	my $other = first { $_ != $machine } $world->machines;
	my %value = (
		FRESH => 'fresh' . ++$world->{fresh_names},
		NAME => $machine->name,
		OTHER => $other->name,
		ROLE => 'app',
		BACKUP => "$world->{files}/backup",
		NEW => $world->options_for($machine));
	my $names = join('|', keys %value);
	my $call = { %value, %how, on => $machine };
	$call->{line} = 'pg_quorum ' . $line =~ s/\b($names)\b/$value{$1}/gr;

	my $witness = $machine->serves ? $machine : ($world->serving)[0];
	$call->{before} = Operator::State::take($world, $witness);
	Operator::Terminal::type($world, $call);
	$call->{after} = Operator::State::take($world, $witness);
	$world->violation('message', "\"$call->{line}\" shows an error of Perl")
	  if $call->{output} =~ / at \S+ line \d+[.,]/;
	return $call;
}

# Report each part that has changed, except these.
sub require_unchanged
{
	my ($world, $oracle, $call, @allowed) = @_;
	my ($before, $after, $name) = (@$call{qw(before after)}, $call->{on}->name);
	my %is_allowed = map { (s/\Aown/$name/r => 1) } @allowed;
	for my $part (grep { !$is_allowed{$_} } Operator::State::changed_parts($before, $after))
	{
		$world->violation($oracle,
			"\"$call->{line}\" has ended with $call->{status}, and has changed \"$part\"");
		my @lines = (
			(map { "- $_" } head(5, Operator::State::lines_only_in($before, $after, $part))),
			(map { "+ $_" } head(5, Operator::State::lines_only_in($after, $before, $part))));
		$world->note('the difference', join("\n", @lines));
	}
	return;
}

# "doctor" ends with 1 also for a warning about the cluster.
sub is_success
{
	my ($call) = @_;
	return $call->{status} == 0
	  || $call->{line} =~ /\Apg_quorum doctor/
	  && $call->{status} == 1
	  && $call->{output} !~ /^pg_quorum:/m;
}

sub judge
{
	my ($world, $call, $intent, $slip) = @_;
	return require_unchanged($world, 'refused', $call) if !is_success($call);
	return require_unchanged($world, 'words', $call) if $slip && $slip->{looks};

	my @allowed = grep { !$slip || $_ ne ($slip->{spares} // '') } @{ $intent->{changes} // [] };
	require_unchanged($world, 'words', $call, @allowed) if !$intent->{grave};
	return if !any { !$_->{holds} || !$_->{holds}->($call) } $intent, $slip // ();
	return $world->violation('words',
		"\"$call->{line}\" has ended with 0, but has not done what all its words say");
}

# Type an intent with a word that does not belong to it, before or after its own words.
sub mistype
{
	my ($world, $dice, $machine, $intent, @words) = @_;
	my $word =
	  $dice->one_of(grep { !$intent->{spare} || !$Operator::Words::SLIPS{$_}{names} } @words);
	my ($command, @own_words) = split(' ', $intent->{line});
	my $goes_first = $word =~ /\A--\w/ && $dice->chance(0.3);
	my $line = join(' ', $command, $goes_first ? ($word, @own_words) : (@own_words, $word));
	my $call = type($world, $machine, $line, no_terminal => $dice->chance(0.5));
	return judge($world, $call, $intent, $Operator::Words::SLIPS{$word});
}

# In any state of the cluster: a grave line, with a word that must stop it.
sub mistype_anywhere
{
	my ($world, $dice) = @_;
	my $machine = $dice->one_of(grep { $_->is_on } $world->machines) // return;
	my $intent = $dice->one_of(grep { $_->{grave} } @Operator::Words::INTENTS);
	return mistype($world, $dice, $machine, $intent, sort keys %Operator::Words::SLIPS);
}

sub type_without_yes
{
	my ($world, $machine, $intent) = @_;
	my $call = type($world, $machine, $intent->{line} =~ s/ --yes//r, no_terminal => 1);
	$world->violation('words', "\"$call->{line}\" has gone on without a yes")
	  if $call->{status} == 0;
	return require_unchanged($world, 'refused', $call);
}

sub type_with_variables
{
	my ($world, $dice, $machine, $intent) = @_;
	my %how = (variables => draw_variables($dice), no_terminal => $dice->chance(0.5));
	my $call = type($world, $machine, $intent->{line}, %how);
	$world->violation('variables', "\"$call->{line}\" fails on a sound cluster")
	  if !is_success($call);
	return judge($world, $call, $intent);
}

# A cluster in which each grave line would do harm: it has a client, a history and an older backup.
sub prepare
{
	my ($seed, $logs) = @_;
	Psql::keep_all_sessions();
	my $world =
	  Operator::World->new(seed => $seed, logs => $logs, size => 3, gateway => 1, keys => 5);
	my ($first) = $world->machines;
	$first->host->must("pg_quorum $_")
	  for 'role --certificate app', 'client-certificate app --out /srv/app', 'history 7d',
	  "backup $world->{files}/backup";
	$world->settle;

	my $state = Operator::State::take($world, $first);
	die "WRONG (the test): cannot read \"$_\"\n"
	  for grep { $state->{$_} eq 'no answer' } keys %$state;
	return $world;
}

# A round on a sound cluster.  It ends early if a command has damaged that.  Prints the transcript.
sub play
{
	my ($seed, $logs) = @_;
	my $world = prepare($seed, $logs);
	my @members = $world->members;
	my $spare = first { !$_->has_member } $world->machines;
	my @intents = @Operator::Words::INTENTS;
	my @steps = (('mistyped') x LINES, grep { $_->{asks} } @intents);
	my $number = 0;
	for my $step (Dice->new($seed)->shuffled(@steps))
	{
		my $dice = Dice->new($seed, ++$number);
		my $intent = ref $step ? $step : $dice->one_of(@intents);
		my $machine = $intent->{spare} ? $spare : $dice->one_of(@members);
		if (ref $step)
		{
			type_without_yes($world, $machine, $intent);
		}
		elsif (!$intent->{grave} && $dice->chance(0.5))
		{
			type_with_variables($world, $dice, $machine, $intent);
		}
		else
		{
			mistype($world, $dice, $machine, $intent, sort keys %Operator::Words::SLIPS);
		}
		next if $world->eventually(sub { $world->serving == @members && !$spare->has_member });
		$world->violation('majority', 'the cluster is no longer as it was');
		last;
	}
	$world->save_logs;
	return $world->note('the round is over');
}

1;
