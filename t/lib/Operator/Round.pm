# Operator::Round - a new cluster, a bad day that a seed draws, and its mending.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Operator/Round.pm

package Operator::Round;

use strict;
use warnings;
use Dice;
use List::Util qw(any head);
use Operator::Access;
use Operator::Commands;
use Operator::Doctor;
use Operator::Faults;
use Operator::Rules;
use Operator::Slips;
use Operator::Terminal;
use Operator::World;
use Psql;

use constant STEPS => 10;

# Draw an entry of a table, and return its name and the machines that it fits.  Each round favours
# some entries, so that these meet more often than even draws would let them.
sub draw
{
	my ($world, $dice, $table, $fits) = @_;
	my (%weight, %machines);
	for my $name (keys %$table)
	{
		$machines{$name} = [ grep { $fits->($table->{$name}) } $world->machines ];
		$weight{$name} =
		  $table->{$name}{weight} * (Dice->new($world->{seed}, $name)->chance(0.3) ? 5 : 1)
		  if @{ $machines{$name} };
	}
	my $name = $dice->weighted(%weight) // return;
	return ($name, $dice->shuffled(@{ $machines{$name} }));
}

sub cause_fault
{
	my ($world, $dice) = @_;
	my ($name, @machines) =
	  draw($world, $dice, \%Operator::Faults::FAULTS, sub { $_[0]{fits}->($world) })
	  or return;
	my $fault = $Operator::Faults::FAULTS{$name};
	@machines = head($fault->{many} ? $dice->one_of(1, 1, $world->{size} - 1) : 1, @machines);
	$world->note("$name: " . join(', ', map { $_->name } @machines));
	$fault->{cause}->($world, $dice, @machines);
	return $fault->{silent}
	  && $dice->chance(0.5) ? act_at_once($world, $dice, @machines) : $world->settle;
}

# Take another member away before the cluster has noticed that these machines have failed.
sub act_at_once
{
	my ($world, $dice, @failed) = @_;
	$world->foresee(@failed);
	my $machine = $dice->one_of($world->serving) // return $world->settle;
	my $command = $dice->one_of(qw(stop stop restart leave destroy));
	$world->note('nobody has noticed that yet');
	return Operator::Rules::run($world, { on => $machine, line => "pg_quorum $command" });
}

sub draw_call
{
	my ($world, $dice) = @_;
	my $anywhere = $dice->chance(0.2);
	my ($name, $machine) = draw(
		$world, $dice,
		\%Operator::Commands::COMMANDS,
		sub { $_->is_on && ($anywhere || ($_[0]{fits} ? $_[0]{fits}->($world) : $_->serves)) }
	) or return;
	my ($command, $call) = ($Operator::Commands::COMMANDS{$name}, { on => $machine });
	local $_ = $machine;
	my $arguments = $command->{draw} ? $command->{draw}->($world, $call, $dice) // return : '';
	$call->{line} = join(' ',
		'pg_quorum', $name,
		$arguments || (),
		$command->{forced} && $dice->chance(0.25) ? $dice->one_of(@{ $command->{forced} }) : ());
	return $call;
}

sub type_command
{
	my ($world, $dice) = @_;
	my $call = draw_call($world, $dice) // return;
	my $shell = Dice->new($world->{seed}, 'shell', $call->{line});
	$call->{variables} = Operator::Slips::draw_variables($shell) if $shell->chance(0.3);
	my $how =
	  $dice->weighted(plain => 13, interrupted => 3, twice => 1, elsewhere => 1, beside => 2);
	if ($how eq 'interrupted')
	{
		Operator::Rules::run(
			$world,
			{
				%$call,
				interrupt => $dice->one_of(Operator::Terminal::interruptions()),
				after => 0.1 + 2 * $dice->fraction**2
			});
		return if $dice->chance(0.5) || !$call->{on}->is_on;
	}

	# A line with --name or --address means one machine.
	my $other =
		 $how eq 'elsewhere'
	  && $call->{line} !~ /--address/
	  && $dice->one_of(grep { $_->is_on && $_ != $call->{on} } $world->members);
	return Operator::Rules::run($world, $call,
		  $how eq 'twice' ? {%$call}
		: $other ? { %$call, on => $other }
		: $how eq 'beside' ? draw_call($world, $dice)
		: ());
}

# The writes of the clusters that have ended are in the last one, unless a command has said otherwise
# or they went with a machine.
sub check_end
{
	my ($world) = @_;
	my ($survivor) = $world->serving;
	my $ledger = $world->ledger;
	for my $cluster (grep { $_ ne $survivor->cluster } $ledger->unwarned)
	{
		next if any { $_->{lost} && $_->cluster eq $cluster } $world->machines;
		my @missing = $ledger->take_lost($cluster, $survivor->{held});
		$world->violation('writes',
			"cluster $cluster has ended, and no command has said that @missing would be lost")
		  if @missing;
	}
	return Operator::Access::check_dropped($world);
}

# Prints the transcript.  The process has a bed afterwards, so it can play only one round.
sub play
{
	my ($seed, $logs) = @_;
	my $dice = Dice->new($seed);
	Psql::keep_all_sessions();
	my $world = Operator::World->new(
		seed => $seed,
		logs => $logs,
		size => $dice->weighted(2 => 1, 3 => 10, 5 => 1),
		gateway => $dice->chance(0.5),
		keys => $dice->one_of(0, 150));
	$world->note("seed $seed: $world->{size} members"
		  . ($world->{gateway} ? ", which serve etcd's API" : ''));

	# Such a cluster has a client and a backup already, or few days would get to a drop or a restore.
	if ($world->{gateway})
	{
		my ($first) = $world->machines;
		Operator::Rules::run($world,
			{ on => $first, line => "pg_quorum $_", keys => $first->{held} })
		  for 'role --certificate app', "backup $world->{files}/backup";
	}
	for my $step (1 .. STEPS)
	{
		my $own = Dice->new($seed, $step);
		my $is_calm = !any { !$_->serves } $world->members;
		$own->chance($is_calm ? 0.5 : 0.15)
		  ? cause_fault($world, $own)
		  : type_command($world, $own);
		my $slip = Dice->new($seed, $step, 'slip');
		Operator::Slips::mistype_anywhere($world, $slip) if $slip->chance(0.5);
	}

	$world->note('the network heals, and the power returns');
	$world->heal;
	Operator::Faults::boot($world, $dice, $_)
	  for grep { !$_->is_on && !$_->{lost} } $world->machines;
	$world->settle;
	check_end($world) if Operator::Doctor::mend($world, $dice);
	$world->save_logs;
	return $world->note('the round is over');
}

1;
