# PgQuorum::Etcd::Sources - reads etcd's flags from the command line and from ETCD_* variables.
#
# The result is the hash of the "given" flags.  Its key is the spelling that was used, such as
# "data-dir" or "experimental-memory-mlock".  Each entry is a hash:
#
#   flag          the flag of Flags.pm
#   value         its value of Values.pm
#   label         how a message names its origin, such as "--data-dir" or "ETCD_DATA_DIR"
#   is_argument   whether that is the command line
#
# A "log entry" is [level, text], for the caller to log.  No message has a text that may be a
# password.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Etcd/Sources.pm

package PgQuorum::Etcd::Sources;

use strict;
use warnings;
use PgQuorum::Base::Common;
use PgQuorum::Etcd::Flags;
use PgQuorum::Etcd::Values qw(value_of quoted);

# Go programs end with status 2 if they cannot read their command line.
sub usage_error
{
	my ($message, $hint) = @_;
	$hint //= '--help lists the flags.';
	relay("$PgQuorum::Base::Common::PROGRAM: $message\nHint: $hint\n");
	exit 2;
}

# Parse the text of a flag, and enter it in %$given.  Returns the empty list.  If the text is
# invalid, it calls $on_invalid with a message and a hint, and returns the result of that.
sub add_given
{
	my ($given, $spelling, $text, $label, $on_invalid) = @_;
	my $flag = PgQuorum::Etcd::Flags::find($spelling);
	my ($value, $problem) = value_of($flag->{type}, $text);
	return $on_invalid->('invalid value ' . quoted($text) . " for $label", $problem)
	  if !defined $value;

	# Of a repeated flag the last one counts, but feature gates add up.
	if ($flag->{type} eq 'gates' && $given->{$spelling})
	{
		$value = { %{ $given->{$spelling}{value} }, %$value };
	}
	$given->{$spelling} = { flag => $flag, value => $value, label => $label };
	return;
}

# An $on_invalid for a flag that etcd 3.7 does not read, and so cannot refuse.  Returns a log entry.
sub warn_and_ignore
{
	my ($message) = @_;
	return [ warn => "$message; it is ignored" ];
}

# Read the command line as Go's package "flag" does.  Returns the given flags, or nothing if help is
# asked for.  A mistake ends the program with etcd's status, 1 or 2.
sub from_arguments
{
	my (@arguments) = @_;
	if (@arguments && $arguments[0] =~ /\A(?:gateway|grpc-proxy)\z/)
	{
		fail("\"$arguments[0]\" is not part of pg_quorum",
			'That of etcd works with these members.');
	}

	my (%given, $last_spelling);
	while (@arguments && $arguments[0] =~ /\A-./s)
	{
		my $argument = shift @arguments;
		last if $argument eq '--';
		my ($spelling, $text) = $argument =~ /\A--?([^-=][^=]*)(?:=(.*))?\z/s;
		usage_error('bad flag syntax: ' . quoted($argument =~ s/=.*/=/sr)) if !defined $spelling;
		return if $spelling eq 'h' || $spelling eq 'help';

		my $flag = PgQuorum::Etcd::Flags::find($spelling);
		usage_error('flag provided but not defined: ' . quoted("--$spelling" =~ s/\s.*/ .../sr))
		  if !$flag;
		if (!defined $text)
		{
			my $takes_next_word = $flag->{type} ne 'bool' && $flag->{type} ne 'anything';
			usage_error("flag needs an argument: --$spelling") if $takes_next_word && !@arguments;
			$text = $takes_next_word ? shift @arguments : 'true';
		}
		add_given(\%given, $spelling, $text, "--$spelling", \&usage_error);
		$given{$spelling}{is_argument} = 1;
		$last_spelling = $spelling;
	}
	return fail_for_extra_word($arguments[0], $last_spelling) if @arguments;
	return \%given;
}

# $last_spelling is that of the flag before the word, or undef.
sub fail_for_extra_word
{
	my ($word, $last_spelling) = @_;
	my $hint;
	if (defined $last_spelling)
	{
		# The word could be the rest of a password.
		if ($last_spelling =~ /\Adiscovery-(?:user|password|token)\z/)
		{
			return fail("the argument after --$last_spelling is not a valid flag");
		}
		if (PgQuorum::Etcd::Flags::find($last_spelling)->{type} eq 'bool')
		{
			$hint = "A boolean flag takes its value after \"=\", as in --$last_spelling=true.";
		}
	}
	return fail(quoted($word =~ s/=.*/=.../sr) . ' is not a valid flag', $hint);
}

# Pairs of the name of each variable in %$environment that stands for a flag, and the flag's
# spelling
sub flag_variables
{
	my ($environment) = @_;
	my @spellings = map { PgQuorum::Etcd::Flags::spellings($_) } PgQuorum::Etcd::Flags::flags();
	my %spelling_of;
	for my $spelling (@spellings)
	{
		# Container images use ETCD_VERSION for something else.
		next if $spelling eq 'version';
		my $name = 'ETCD_' . uc($spelling =~ tr/-/_/r);
		$spelling_of{$name} = $spelling if exists $environment->{$name};
	}
	return %spelling_of;
}

# Add the variables to the flags that the command line has given.  Returns log entries.  Calls
# fail() if a value is invalid, or a flag is given in both ways.
sub add_environment
{
	my ($given, $environment) = @_;
	my %spelling_of = flag_variables($environment);
	my @log_entries;
	for my $name (sort keys %spelling_of)
	{
		my $spelling = $spelling_of{$name};
		if ($given->{$spelling})
		{
			fail("environment variable $name conflicts with the flag --$spelling",
				'Unset the variable, or remove the flag.');
		}
		next if $environment->{$name} eq '';
		my $on_invalid = PgQuorum::Etcd::Flags::is_removed($spelling) ? \&warn_and_ignore : \&fail;
		push @log_entries, add_given($given, $spelling, $environment->{$name}, $name, $on_invalid);
	}

	# Variables that are not etcd's may hold passwords, so only their names are logged.
	for my $name (sort keys %$environment)
	{
		next if $name !~ /\AETCD_/ || $spelling_of{$name};
		push @log_entries, [ warn => 'unrecognized environment variable ' . quoted($name) ];
	}
	return @log_entries;
}

1;
