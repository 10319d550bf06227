# Failover::Round - a new site, and days of routine and trouble that a seed draws.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Failover/Round.pm

package Failover::Round;

use strict;
use warnings;
use Dice;
use Failover::Doctor;
use Failover::Page;
use Failover::Routine;
use Failover::Setups;
use Failover::Site;
use Failover::Troubles;

use constant STEPS => 3;

# Draw a name from a table.  If the round's "cases" name some of its entries, take these in turn.
sub draw
{
	my ($round, $dice, $table) = @_;
	my @named = grep { $table->{$_} } @{ $round->{cases} };
	return $named[ $round->{draws}{"@named"}++ % @named ] if @named;
	return $dice->weighted(map { ($_ => $table->{$_}[0]) } keys %$table);
}

sub require_reign
{
	my ($site, $reign) = @_;
	my $present = $site->await_primary('routine');
	return if $present == $reign;
	return $site->wrong('routine', "the primary was $reign->{name}, and is $present->{name}");
}

sub do_routine
{
	my ($round, $site, $dice) = @_;
	my $reign = $site->await_replicas;
	require_reign($site, $_) for delete $site->{promised_reign} // ();
	for (1 .. STEPS)
	{
		my $name = draw($round, $dice, \%Failover::Routine::STEPS);
		$site->sync;
		$site->note("ROUTINE $name, while the primary is $reign->{name}");
		$Failover::Routine::STEPS{$name}[1]
		  ->($site, $dice, $dice->one_of($site->others($reign->{host})));
		$site->await_members;
		$site->await_replicas;
		require_reign($site, $reign);
	}
	sleep(Failover::Site::TTL);
	return require_reign($site, $reign);
}

sub cause_trouble
{
	my ($round, $site, $dice) = @_;
	my $name = draw($round, $dice, \%Failover::Troubles::TROUBLES);
	$site->sync;
	$site->note("TROUBLE $name");
	$Failover::Troubles::TROUBLES{$name}[1]->($site, $dice);
	return Failover::Doctor::mend($site, $dice);
}

sub kill_primary
{
	my ($site) = @_;
	my $primary = $site->await_replicas->{host};
	$site->sync;
	$site->cut_power($primary);
	$site->note('FAILOVER to ' . $site->await_primary('failover')->{name});
	$site->boot($primary);
	return $site->await_members;
}

# Prints the transcript, and dies if an oracle objects.  A process can play only one round.
#
#   seed, logs
#   days     how many
#   newest   the folder with the programs of the newest Patroni
#   cases    names of what is to be taken in place of draws
sub play
{
	my (%round) = @_;
	my $dice = Dice->new($round{seed});
	my $patroni = draw(\%round, $dice, { debian => [1], newest => [1] });
	my $service = draw(\%round, $dice, { enable => [1], disable => [2], mask => [1] });
	my $setup = draw(\%round, $dice, \%Failover::Setups::SETUPS);
	my $site = Failover::Site->new(
		logs => $round{logs},
		service => $service,
		patroni => $patroni eq 'newest' ? $round{newest} : undef);
	$site->note("SETUP $setup, Patroni: $patroni, postgresql.service: $service");
	$Failover::Setups::SETUPS{$setup}[1]->($site);
	$site->await_replicas;
	Failover::Page::follow($site, 'Make a backup');
	$site->{backup} = ($site->hosts)[0]->read_file('/root/store.snapshot');

	for my $day (1 .. $round{days})
	{
		do_routine(\%round, $site, Dice->new($round{seed}, "routine $day"));
		cause_trouble(\%round, $site, Dice->new($round{seed}, "trouble $day"));
		kill_primary($site);
		$site->wrong('two primaries', $_) for $site->witness->overlaps;
	}
	return $site->note('the round is over');
}

1;
