# PgQuorum::Help - the help, from the table of commands.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Help.pm

package PgQuorum::Help;

use strict;
use warnings;
use PgQuorum::Commands;
use PgQuorum::Common;

sub command_named
{
	my ($name) = @_;
	return PgQuorum::Commands::named($name)
	  // fail("unknown command \"$name\"", 'See "pg_quorum --help".');
}

sub synopsis
{
	my ($command) = @_;
	return join(' ', $command->{name}, @{ $command->{arguments} // [] });
}

sub description
{
	my ($command) = @_;
	return join(' ', ucfirst($command->{summary}) . '.', $command->{about} // ());
}

# For each option of a command, how it is written and what it does
sub option_rows
{
	my ($command) = @_;
	my @rows;
	for my $name (PgQuorum::Commands::options_of($command))
	{
		my $option = $PgQuorum::Commands::OPTIONS{$name};
		my $value = $option->{choices} ? join('|', @{ $option->{choices} }) : $option->{value};
		push @rows,
		  [
			join(' ', "--$name", $value // ()),
			($command->{help} // {})->{$name} // $option->{help}
		  ];
	}
	return @rows;
}

sub status_rows
{
	my ($command) = @_;
	return map { [ $_, $command->{statuses}{$_} ] }
	  sort { $a <=> $b } keys %{ $command->{statuses} // {} };
}

sub wrap
{
	my ($first, $text) = @_;
	require Text::Wrap;
	no warnings 'once';    ## no critic (ProhibitNoWarnings)
	local ($Text::Wrap::columns, $Text::Wrap::unexpand, $Text::Wrap::huge) = (80, 0, 'overflow');
	return Text::Wrap::wrap($first, ' ' x length($first), $text) . "\n";
}

sub section
{
	my ($title, @rows) = @_;
	my ($width) = sort { $b <=> $a } map { length($_->[0]) } @rows;
	return @rows
	  ? ("\n$title:\n", map { wrap(sprintf('  %-*s  ', $width, $_->[0]), $_->[1]) } @rows)
	  : ();
}

sub overview
{
	my @groups;
	for my $command (@PgQuorum::Commands::COMMANDS)
	{
		push @groups, [ $command->{heading} ] if $command->{heading};
		push @{ $groups[-1] }, [ synopsis($command), $command->{summary} ];
	}
	return
	  "pg_quorum creates the members of a cluster, and looks after them.\n\nUsage: pg_quorum COMMAND [OPTION...] [ARGUMENT...]\n",
	  (map { section(@$_) } @groups),
	  "\n\"pg_quorum help COMMAND\" lists the options of a command.\n";
}

sub of_command
{
	my ($command) = @_;
	return 'Usage: pg_quorum ', synopsis($command), "\n\n", wrap('', description($command)),
	  section('Options', option_rows($command)), section('Exit status', status_rows($command));
}

sub show
{
	my (undef, undef, $name) = @_;
	say_text(defined $name ? of_command(command_named($name)) : overview());
	return;
}

sub show_version { say_line('pg_quorum ' . PgQuorum::Commands::VERSION_OF_RELEASE); return }

1;
