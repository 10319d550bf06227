# PgQuorum::Usage::Help - the commands "help" and "version", and the texts of the help.
#
# A $command here is a row of the table in Commands.pm.  scripts/manual-page uses the same texts.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Usage/Help.pm

package PgQuorum::Usage::Help;

use strict;
use warnings;
use List::Util 'max';
use PgQuorum::Base::Common;
use PgQuorum::Usage::Commands;

use constant COLUMNS => 80;

# Returns the command with this name.  Ends the process if there is none.
sub command_named
{
	my ($name) = @_;
	my $command = PgQuorum::Usage::Commands::named($name);
	fail("unknown command \"$name\"", 'See "pg_quorum --help".') if !$command;
	return $command;
}

# Returns the name of a command with those of its arguments, such as "backup FILE".
sub synopsis
{
	my ($command) = @_;
	return join(' ', $command->{name}, @{ $command->{arguments} // [] });
}

# Returns what a command does, as one paragraph.
sub description
{
	my ($command) = @_;
	my $text = ucfirst($command->{summary}) . '.';
	$text .= " $command->{about}" if defined $command->{about};
	return $text;
}

# Returns a pair for each option of a command: how it is written, and what it does.
sub option_rows
{
	my ($command) = @_;
	my $own_help = $command->{help} // {};
	my @rows;
	for my $name (PgQuorum::Usage::Commands::options_of($command))
	{
		my $option = $PgQuorum::Usage::Commands::OPTIONS{$name};
		my $value = $option->{choices} ? join('|', @{ $option->{choices} }) : $option->{value};
		my $spelling = defined $value ? "--$name $value" : "--$name";
		push(@rows, [ $spelling, $own_help->{$name} // $option->{help} ]);
	}
	return @rows;
}

# Returns a pair for each exit status that the table explains: the number, and its meaning.
sub status_rows
{
	my ($command) = @_;
	my $meaning_of = $command->{statuses} // {};
	my @statuses = sort { $a <=> $b } keys %$meaning_of;
	return map { [ $_, $meaning_of->{$_} ] } @statuses;
}

# A paragraph that begins with a label, and whose further lines are indented as far
sub wrap_paragraph
{
	my ($label, $text) = @_;
	require Text::Wrap;
	no warnings 'once';    ## no critic (ProhibitNoWarnings)
	local $Text::Wrap::columns = COLUMNS;

	# Make no tabs, and break no long word.
	local $Text::Wrap::unexpand = 0;
	local $Text::Wrap::huge = 'overflow';
	return Text::Wrap::wrap($label, ' ' x length($label), $text) . "\n";
}

# A title and a table of pairs, as a list of texts; empty if there are no pairs
sub section
{
	my ($title, @rows) = @_;
	return if !@rows;
	my $width = max(map { length($_->[0]) } @rows);
	my @texts = ("\n$title:\n");
	for my $row (@rows)
	{
		my ($term, $explanation) = @$row;
		push(@texts, wrap_paragraph(sprintf('  %-*s  ', $width, $term), $explanation));
	}
	return @texts;
}

# Returns the help that lists all commands, as a list of texts to print.
sub overview
{
	my @groups;
	for my $command (@PgQuorum::Usage::Commands::COMMANDS)
	{
		push(@groups, { title => $command->{heading}, rows => [] }) if $command->{heading};
		push(@{ $groups[-1]{rows} }, [ synopsis($command), $command->{summary} ]);
	}
	my @sections = map { section($_->{title}, @{ $_->{rows} }) } @groups;
	return (
		"pg_quorum creates the members of a cluster, and looks after them.\n\n",
		"Usage: pg_quorum COMMAND [OPTION...] [ARGUMENT...]\n",
		@sections,
		"\n\"pg_quorum help COMMAND\" lists the options of a command.\n",
		"\nTo run a command under a lock, on one of several machines, or when keys change,\n",
		"use pg_quorum_run, of the package python3-pg-quorum (docs/reference/run.md).\n");
}

# Returns the help of one command, as a list of texts to print.
sub of_command
{
	my ($command) = @_;
	return (
		'Usage: pg_quorum ' . synopsis($command) . "\n\n",
		wrap_paragraph('', description($command)),
		section('Options', option_rows($command)),
		section('Exit status', status_rows($command)));
}

# The command "help".  It has no use for a member or options.
sub show
{
	my (undef, undef, $name) = @_;
	my @texts = defined $name ? of_command(command_named($name)) : overview();
	say_text(@texts);
	return;
}

# The command "version"
sub show_version
{
	say_line('pg_quorum ' . PgQuorum::Usage::Commands::VERSION_OF_RELEASE);
	return;
}

1;
