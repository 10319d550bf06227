# PgQuorum::Completion - bash's completion, from the table of commands.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Completion.pm

package PgQuorum::Completion;

use strict;
use warnings;
use PgQuorum::Commands;
use PgQuorum::Common;

# It needs nothing of the package bash-completion, and starts no program.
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

# What the script can complete of a value with this name
sub kind { my ($name) = @_; return ($name // '') =~ /\b(FILE|FOLDER|MEMBER|COMMAND)\b/ ? $1 : '' }

sub of_command
{
	my ($command) = @_;
	my $options = join(' ', map { "--$_" } PgQuorum::Commands::options_of($command), 'help');
	return
		"\t\t$command->{name}) options='$options' argument='"
	  . kind(($command->{arguments} // [])->[0])
	  . "' ;;\n";
}

sub of_option
{
	my ($name) = @_;
	my $option = $PgQuorum::Commands::OPTIONS{$name};
	return if !$option->{value} && !$option->{choices};
	return
		"\t\t--$name) value='"
	  . ($option->{choices} ? "@{ $option->{choices} }" : kind($option->{value}))
	  . "' ;;\n";
}

sub show
{
	my @commands = @PgQuorum::Commands::COMMANDS;
	say_text(
		sprintf($SCRIPT,
			join('', map { of_command($_) } @commands),
			join('', map { of_option($_) } sort keys %PgQuorum::Commands::OPTIONS),
			join(' ', map { $_->{name} } @commands)));
	return;
}

1;
