# PgQuorum::Options - reading and checking the command line, by the table of commands.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Options.pm

package PgQuorum::Options;

use strict;
use warnings;
use PgQuorum::Address;
use PgQuorum::Commands;
use PgQuorum::Common;

# Scripts may abbreviate the options of the first release, whatever others have come since.
my @FIRST_OPTIONS =
  qw(name address port client-url bin data restore bump replace authority yes help);

# The options for Getopt::Long.  An abbreviation means an option of the command, if it can.
sub specifications
{
	my ($command) = @_;
	my %known = (%PgQuorum::Commands::OPTIONS, help => {});
	my %meaning = map { (tr/-/_/r => $_, $_ => $_) } keys %known;
	for my $names ([ PgQuorum::Commands::options_of($command), 'help' ], \@FIRST_OPTIONS)
	{
		my %begun;
		for my $name (@$names)
		{
			push @{ $begun{ substr($name, 0, $_) } }, $name for 1 .. length($name);
		}
		$meaning{$_} //= $begun{$_}[0] for grep { @{ $begun{$_} } == 1 } keys %begun;
	}
	my %spellings = map { ($_ => $_) } keys %known;
	$spellings{ $meaning{$_} } .= "|$_" for grep { !$known{$_} } keys %meaning;
	return
	  map { $spellings{$_} . ($known{$_}{value} || $known{$_}{choices} ? '=s' : '') } keys %known;
}

# Split a command line into the name of the command and the rest.  --name and --data may come first.
sub split_line
{
	my (@words) = @_;
	# of a script that was saved on Windows
	$words[-1] =~ s/\r\z// if @words;
	my @before;
	push @before, splice(@words, 0, $1 ? 1 : 2)
	  while @words && $words[0] =~ /\A--(?:name|data)(?:(=)|\z)/;
	my $name = shift(@words) // return;
	$name =
	  { '-h' => 'help', '--help' => 'help', '-V' => 'version', '--version' => 'version' }->{$name}
	  // $name;
	fail("the command must come before \"$name\"", 'See "pg_quorum --help".') if $name =~ /\A-/;
	return ($name, @before, @words);
}

# Returns a hash of the options, and the arguments.
sub parse
{
	my ($command, @words) = @_;
	my %option;
	if ($command->{raw})
	{
		while (@words && $words[0] =~ /\A--(name|data)(?:=(.*))?\z/s)
		{
			shift(@words);
			$option{$1} = $2 // shift(@words) // fail("option $1 requires an argument");
		}
		return ({ help => 1 }) if "@words" eq '--help';
		return (\%option, @words);
	}
	my $hint = "See \"pg_quorum help $command->{name}\".";
	# word processors make dashes of hyphens; as an unused argument, the option would only get a warning
	fail("\"$_\" begins with a dash in place of two hyphens", $hint)
	  for grep { /\A\xE2\x80[\x90-\x95]-?([\w-]+)(?:=|\z)/a && $PgQuorum::Commands::OPTIONS{$1} }
	  @words;
	local $SIG{__WARN__} = sub { fail(lcfirst($_[0] =~ s/\s+\z//r), $hint) };
	if (grep { /\A[-+]/ } @words)
	{
		require Getopt::Long;
		Getopt::Long::Parser->new(config => ['permute'])
		  ->getoptionsfromarray(\@words, \%option, specifications($command));
	}
	return \%option if $option{help};

	# Scripts pass the same options to several commands, so one too many is no error.
	my %is_used = map { ($_ => 1) } PgQuorum::Commands::options_of($command);
	for (grep { !$is_used{$_} } sort keys %option)
	{
		warning("\"$command->{name}\" does not use --$_");
		delete $option{$_};
	}
	my @names = @{ $command->{arguments} // [] };
	if (@words > @names && "@names" !~ /\.\.\./)
	{
		warning("\"$command->{name}\" does not use the argument \"$_\"") for splice(@words, @names);
	}
	fail("the argument $_ is missing", $hint) for grep { !/^\[/ } @names[ @words .. $#names ];
	check_values(\%option);
	return (\%option, @words);
}

sub check_values
{
	my ($option) = @_;
	for my $name (sort keys %$option)
	{
		my $kind = $PgQuorum::Commands::OPTIONS{$name}{value} // '';
		# the shell leaves the tilde of --data=~/n1
		if ($kind =~ /FILE|FOLDER/) { $option->{$name} =~ s{\A~(?=/)}{$ENV{HOME} // '~'}e }
		else { $option->{$name} =~ s/\A\s+|\s+\z//ga }
		fail("--$name needs a value before $option->{$name}")
		  if $option->{$name} =~ /\A--([\w-]+)\z/ && $PgQuorum::Commands::OPTIONS{$1};
		my $choices = $PgQuorum::Commands::OPTIONS{$name}{choices} // next;
		fail(
			"--$name cannot be \"$option->{$name}\"",
			'Choose one of: ' . join(', ', @$choices) . '.'
		) unless grep { $_ eq $option->{$name} } @$choices;
	}
	if (defined $option->{port})
	{
		my ($port) = $option->{port} =~ /\A\+?(\d+)\z/a;
		fail("$option->{port} is not a port", 'Ports are between 1 and 65535.')
		  if !defined $port || $port < 1 || $port > 65_535;
		$option->{port} = 0 + $port;
	}
	if (defined $option->{address})
	{
		($option->{address}, my $port) = PgQuorum::Address::parse_argument($option->{address});
		fail("--address has the port $port, but --port is $option->{port}")
		  if $port && $port != ($option->{port} //= $port);
	}
	for my $url (split(/\s*,\s*/, $option->{'client-url'} // ''))
	{
		my @address = $url =~ m{^\s*https?://([^/\s]+)/?\s*\z}i ? PgQuorum::Address::parse($1) : ();
		fail("\"$url\" is not a URL for etcd's API",
			'Write it as http://127.0.0.1:2379 or http://[::1]:2379.')
		  if !@address || $url =~ m{//[^[]*:.*:};
		warning(
			"whoever reaches $url can read and write the store, unless authentication is enabled")
		  if $option->{anonymous} && !PgQuorum::Address::is_loopback($address[0]);
	}
	return;
}

1;
