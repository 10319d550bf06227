# Operator::Rules - runs commands, and checks the rules that hold for all of them.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Operator/Rules.pm

package Operator::Rules;

use strict;
use warnings;
use List::Util qw(any first);
use Operator::Access;
use Operator::Commands;
use Operator::Terminal;

# Believe what a command has said before it acted.
sub take_announcement
{
	my ($world, $call) = @_;
	my $ledger = $world->ledger;
	my $said = $call->{announced} =~ s/No acknowledged write will be lost//r;
	return if $said !~ /will be (?:lost|replaced|removed|discarded)/;
	$ledger->warn_of_loss($call->{cluster})
	  if $call->{line} =~ /\Apg_quorum (?:recover|rejoin|join|destroy)/;
	my $backup =
	  $call->{line} =~ /\Apg_quorum restore/ && Operator::Commands::backup_of($world, $call)
	  or return;
	$ledger->keep_only($call->{cluster}, $backup->{keys});
	$ledger->readmit($call->{cluster}, $_)
	  for grep { $said =~ /\b$_\b/ } $ledger->dropped($call->{cluster});
	return;
}

sub check_status
{
	my ($world, $call) = @_;
	my $holds = Operator::Commands::entry_of($call->{line})->{holds};
	return if $call->{status} != 0 || !$holds || !$call->{on}->is_on;
	$world->eventually(sub { local $_ = $call->{on}; $holds->($world, $call) })
	  or $world->violation(
		'status',
		"\"$call->{line}\" has ended with 0 on "
		  . $call->{on}->name
		  . ', but what it was asked for is not true');
	return;
}

# The exceptions of the second rule in docs/reference/command.md#rules-for-every-command
sub may_cost_majority
{
	my ($call, @calls) = @_;
	my $accepted = $call->{line} =~ / --force/ ? $call->{output} : $call->{announced};
	return 1 if $accepted =~ /would have no majority/;
	return 1 if $call->{interrupted} && !$call->{on}->takes_part;
	return 0 if $call->{line} !~ /\Apg_quorum (?:stop|destroy)/;

	# These two do not take turns with commands on other machines.
	return $call->{was_alone} || any { $_->{on} != $call->{on} && !$_->{on}->takes_part } @calls;
}

sub check_majority
{
	my ($world, $served, @calls) = @_;
	return if any { may_cost_majority($_, @calls) } @calls;

	# Of two clusters, one has to give way.
	$world->eventually(sub { $world->clusters })
	  or $world->violation('majority',
		'the cluster takes no writes after ' . join(' and ', map { "\"$_->{line}\"" } @calls))
	  if $served;
	return;
}

# Run one call of Operator::Terminal, or several at once.
sub run
{
	my ($world, @calls) = @_;
	my $served = $world->clusters;
	for my $call (@calls)
	{
		$call->{cluster} = $call->{on}->cluster;
		$call->{findings} = $call->{on}->says('findings');
		$call->{was_alone} = $call->{on}->voters == 1;
		$call->{argument} = first { !/\A--/ } reverse split(' ', $call->{line});
	}
	Operator::Terminal::type($world, @calls);
	for my $call (@calls)
	{
		local $_ = $call->{on};
		my $then = Operator::Commands::entry_of($call->{line})->{then};
		$world->violation('message', "\"$call->{line}\" shows an error of Perl")
		  if $call->{output} =~ / at \S+ line \d+[.,]/;
		take_announcement($world, $call);
		$then->($world, $call) if $then && $call->{status} == 0 && $_->is_on;
		$_->{unfinished} = { %$call{qw(on line token wanted)} }
		  if $call->{status} != 0 && $call->{line} =~ /\Apg_quorum (?:create|join|destroy)/;
	}
	$world->settle;

	# Of two different commands, each may undo the other.
	if (!any { $_->{line} ne $calls[0]{line} } @calls)
	{
		check_status($world, $_) for @calls;
	}
	check_majority($world, $served, @calls);
	Operator::Access::check_dropped($world)
	  if any { $_->{line} =~ /\Apg_quorum (?:role --drop|revoke|restore|recover)/ } @calls;
	return;
}

1;
