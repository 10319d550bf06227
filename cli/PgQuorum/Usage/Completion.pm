# PgQuorum::Usage::Completion - the command "completion": a script for bash, from the table of commands.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Usage/Completion.pm

package PgQuorum::Usage::Completion;

use strict;
use warnings;
use PgQuorum::Base::Common;
use PgQuorum::Usage::Commands;

# A format for sprintf(), which gets the cases for the commands, the cases for the options, and the
# names of all commands.  The script needs nothing of the package bash-completion, and starts no
# program.
my $SCRIPT = <<'BASH';
# Completion of the command pg_quorum for bash; "pg_quorum completion" prints it.

_pg_quorum()
{
	local word=${COMP_WORDS[COMP_CWORD]} before=${COMP_WORDS[COMP_CWORD-1]} options='' argument='' value='' file
	# bash splits --option=value into three words
	if [ "$word" = = ]; then word=; elif [ "$before" = = ]; then before=${COMP_WORDS[COMP_CWORD-2]}; fi
	case "${COMP_WORDS[1]}" in
%s	esac
	case "$before" in
%s		*) if [[ $word == -* || -z $argument ]]; then value=$options; else value=$argument; fi ;;
	esac
	if [ "$COMP_CWORD" -eq 1 ]; then value=COMMAND; fi
	case "$value" in
		COMMAND) value='%s' ;;
		MEMBER)
			value=
			for file in "${PG_QUORUM_HOME:-/etc/pg_quorum}"/*/member ~/.pg_quorum/*/member; do
				if [ -e "$file" ]; then file=${file%%/member}; value+=" ${file##*/}"; fi
			done
			;;
		FILE) COMPREPLY=(); compopt -o default 2>/dev/null; return 0 ;;
		FOLDER) COMPREPLY=(); compopt -o dirnames 2>/dev/null; return 0 ;;
	esac
	mapfile -t COMPREPLY < <(compgen -W "$value" -- "$word")
}

complete -F _pg_quorum pg_quorum
BASH

# What the script completes for a value that the help calls so: FILE, FOLDER, MEMBER, COMMAND, or
# an empty text for nothing
sub kind_of_value
{
	my ($placeholder) = @_;
	my ($kind) = ($placeholder // '') =~ /\b(FILE|FOLDER|MEMBER|COMMAND)\b/;
	return $kind // '';
}

# The line of the script that knows a command's options and its first argument
sub case_of_command
{
	my ($command) = @_;
	my @option_names = (PgQuorum::Usage::Commands::options_of($command), 'help');
	my $options = join(' ', map { "--$_" } @option_names);
	my ($first_argument) = @{ $command->{arguments} // [] };
	my $kind = kind_of_value($first_argument);
	return "\t\t$command->{name}) options='$options' argument='$kind' ;;\n";
}

# The line of the script that knows an option's value; empty for a switch
sub case_of_option
{
	my ($name) = @_;
	my $option = $PgQuorum::Usage::Commands::OPTIONS{$name};
	return '' if !$option->{value} && !$option->{choices};
	my $value = $option->{choices} ? "@{ $option->{choices} }" : kind_of_value($option->{value});
	return "\t\t--$name) value='$value' ;;\n";
}

# The command "completion": print the script.
sub show
{
	my @commands = @PgQuorum::Usage::Commands::COMMANDS;
	my @option_names = sort keys %PgQuorum::Usage::Commands::OPTIONS;
	my $command_cases = join('', map { case_of_command($_) } @commands);
	my $option_cases = join('', map { case_of_option($_) } @option_names);
	my $command_names = join(' ', map { $_->{name} } @commands);
	say_text(sprintf($SCRIPT, $command_cases, $option_cases, $command_names));
	return;
}

1;
