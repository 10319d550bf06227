# PgQuorum::Etcd::Sources - reads flags from the command line and from ETCD_* variables.
#
# What is given is a hash by the spelling of the flag.  Each entry has the "flag" of
# Flags.pm, the "value", and a "label" that tells the user where it came from.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Etcd/Sources.pm

package PgQuorum::Etcd::Sources;

use strict;
use warnings;
use PgQuorum::Common;
use PgQuorum::Etcd::Flags;
use PgQuorum::Etcd::Values qw(value_of shown);

# Go programs end with status 2 if they cannot read their command line.
sub usage_error
{
	my ($message, $hint) = @_;
	relay(  "$PgQuorum::Common::PROGRAM: $message\nHint: "
		  . ($hint // '--help lists the flags.')
		  . "\n");
	exit 2;
}

# Note the text for a flag in %$given.  If it is no value of this flag, returns what $fail returns.
sub give
{
	my ($given, $spelling, $text, $label, $fail) = @_;
	my $flag = PgQuorum::Etcd::Flags::find($spelling);
	my ($value, $problem) = value_of($flag->{type}, $text);
	return $fail->('invalid value ' . shown($text) . " for $label", $problem) if !defined $value;
	# of a repeated flag the last one counts, but gates add up
	$value = { %{ $given->{$spelling}{value} }, %$value }
	  if ref $value eq 'HASH' && $given->{$spelling};
	$given->{$spelling} = { flag => $flag, value => $value, label => $label };
	return;
}

# In place of fail(), for what etcd 3.7 does not read.  Returns a line for the log.
sub pass_over { my ($message) = @_; return [ warn => "$message; it is ignored" ] }

# Returns what is given, or nothing if help is asked for.
sub from_arguments
{
	my (@arguments) = @_;
	my (%given, $previous);
	fail("\"$arguments[0]\" is not part of pg_quorum", 'That of etcd works with these members.')
	  if @arguments && $arguments[0] =~ /\A(?:gateway|grpc-proxy)\z/;
	while (@arguments && $arguments[0] =~ /\A-./s)
	{
		my $argument = shift @arguments;
		last if $argument eq '--';
		my ($spelling, $text) = $argument =~ /\A--?([^-=][^=]*)(?:=(.*))?\z/s
		  or usage_error('bad flag syntax: ' . shown($argument =~ s/=.*/=/sr));
		return if $spelling =~ /\A(?:h|help)\z/;
		my $flag = PgQuorum::Etcd::Flags::find($spelling)
		  // usage_error(
			'flag provided but not defined: ' . shown("--$spelling" =~ s/\s.*/ .../sr));
		$text //= $flag->{type} =~ /\A(?:bool|anything)\z/ ? 'true' : shift(@arguments)
		  // usage_error("flag needs an argument: --$spelling");
		give(\%given, $spelling, $text, "--$spelling", \&usage_error);
		$given{$spelling}{is_argument} = 1;
		$previous = $spelling;
	}
	return \%given if !@arguments;
	# it could be the rest of a password
	return fail("the argument after --$previous is not a valid flag")
	  if $previous && $previous =~ /\Adiscovery-(?:user|password|token)\z/;
	return fail(
		shown($arguments[0] =~ s/=.*/=.../sr) . ' is not a valid flag',
		$previous && $given{$previous}{flag}{type} eq 'bool'
		? "A boolean flag takes its value after \"=\", as in --$previous=true."
		: undef);
}

sub variable { my ($spelling) = @_; return 'ETCD_' . uc($spelling) =~ tr/-/_/r }

# The spellings of the flags that have a variable in the environment, by its name.  Images
# use ETCD_VERSION for something else.
sub variables
{
	my ($environment) = @_;
	return map { exists $environment->{ variable($_) } ? (variable($_) => $_) : () }
	  grep { $_ ne 'version' }
	  map { PgQuorum::Etcd::Flags::spellings($_) } PgQuorum::Etcd::Flags::flags();
}

# Add the variables to what the command line has given.  Returns lines for the log.  They have
# no values: variables that are not etcd's may hold passwords.
sub add_environment
{
	my ($given, $environment) = @_;
	my %spelling_of = variables($environment);
	my @lines;
	for my $name (sort keys %spelling_of)
	{
		my $spelling = $spelling_of{$name};
		fail("environment variable $name conflicts with the flag --$spelling",
			'Unset the variable, or remove the flag.')
		  if $given->{$spelling};
		next if $environment->{$name} eq '';
		push @lines,
		  give($given, $spelling, $environment->{$name}, $name,
			PgQuorum::Etcd::Flags::is_removed($spelling) ? \&pass_over : \&fail);
	}
	return @lines, map { [ warn => 'unrecognized environment variable ' . shown($_) ] }
	  grep { /\AETCD_/ && !$spelling_of{$_} } sort keys %$environment;
}

1;
