# PgQuorum::Options - reading and checking the command line, by the table of commands.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Options.pm

package PgQuorum::Options;

use strict;
use warnings;
use Getopt::Long ();
use PgQuorum::Address;
use PgQuorum::Commands;
use PgQuorum::Common;

# Returns a hash of the options, and the arguments.
sub parse
{
	my ($command, @words) = @_;
	my %option;
	if ($command->{raw})
	{
		while (@words > 1 && $words[0] =~ /^--(name|data)\z/) { $option{$1} = (splice(@words, 0, 2))[1] }
		return (\%option, @words);
	}
	my $known = \%PgQuorum::Commands::OPTIONS;
	my $hint  = "See \"pg_quorum help $command->{name}\".";
	local $SIG{__WARN__} = sub { fail(lcfirst($_[0] =~ s/\s+\z//r), $hint) };
	Getopt::Long::Parser->new(config => ['permute'])
	  ->getoptionsfromarray(\@words, \%option, 'help|h', map { $_ eq 'port' ? "$_=i" : $known->{$_}{value} ? "$_=s" : $_ } keys %$known);
	return \%option if $option{help};

	# Scripts pass the same options to several commands, so one too many is no error.
	my %is_used = map { ($_ => 1) } PgQuorum::Commands::options_of($command);
	for (grep { !$is_used{$_} } sort keys %option)
	{
		warning("\"$command->{name}\" does not use --$_");
		delete $option{$_};
	}
	my @names = @{ $command->{arguments} // [] };
	if (@words > @names && "@names" !~ /\.\.\./) { warning("\"$command->{name}\" does not use the argument \"$_\"") for splice(@words, @names) }
	fail("the argument $_ is missing", $hint) for grep { !/^\[/ } @names[ @words .. $#names ];
	check_values(\%option);
	return (\%option, @words);
}

sub check_values
{
	my ($option) = @_;
	for my $name (sort keys %$option)
	{
		my $choices = $PgQuorum::Commands::OPTIONS{$name}{choices} // next;
		fail("--$name cannot be \"$option->{$name}\"", 'Choose one of: ' . join(', ', @$choices) . '.') unless grep { $_ eq $option->{$name} } @$choices;
	}
	if (defined $option->{address})
	{
		($option->{address}, my $port) = PgQuorum::Address::parse_argument($option->{address});
		fail("--address has the port $port, but --port is $option->{port}") if $port && $port != ($option->{port} //= $port);
	}
	fail("$option->{port} is not a port", 'Ports are between 1 and 65535.') if defined $option->{port} && ($option->{port} < 1 || $option->{port} > 65535);
	for my $url (split(/\s*,\s*/, $option->{'client-url'} // ''))
	{
		my @address = $url =~ m{^\s*https?://([^/\s]+)/?\s*\z}i ? PgQuorum::Address::parse($1) : ();
		fail("\"$url\" is not a URL for etcd's API", 'Write it as http://127.0.0.1:2379 or http://[::1]:2379.') if !@address || $url =~ m{//[^[]*:.*:};
		warning("whoever reaches $url can read and write the store, unless authentication is enabled")
		  if $url =~ /https:/i && !PgQuorum::Address::is_loopback($address[0]);
	}
	return;
}

1;
