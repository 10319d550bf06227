# PgQuorum::Usage::Options - reading and checking the command line, by the tables of Commands.pm.
#
# $command is an entry of its table of commands.  A "word" is an element of the command line.
# A mistake in the line ends the program with a message.  A word that would have no effect is such a
# mistake: without its --check or --prefix, a command would do more than the person has meant.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Usage/Options.pm

package PgQuorum::Usage::Options;

use strict;
use warnings;
use Getopt::Long ();
use List::Util qw(any uniq);
use PgQuorum::Base::Address;
use PgQuorum::Base::ClientUrl;
use PgQuorum::Base::Common;
use PgQuorum::Usage::Commands;

use constant UNSET_VARIABLE => 'It may come from a variable that is not set.';

# Options that stand for a command
my %COMMAND_OF_OPTION = ('--help' => 'help', '--version' => 'version');

# The entry of an option in the table of all commands' options, or undef
sub definition_of
{
	my ($name) = @_;
	return $PgQuorum::Usage::Commands::OPTIONS{$name};
}

# The specifications for Getopt::Long, such as "port=s@".  They cover the options of all commands,
# so that one of another command gets a better message than a mistyped one.
sub getopt_specifications
{
	my %definitions = (%PgQuorum::Usage::Commands::OPTIONS, help => {});
	return map { $definitions{$_}{value} ? "$_=s@" : $_ } keys %definitions;
}

# Returns the name of the command among @words, and then the other words; or an empty list if
# they name no command.  Of the options, only --name and --data may come before the command.
sub split_line
{
	my (@words) = @_;

	# A script that was saved on Windows has a carriage return at the end of each line.
	$words[-1] =~ s/\r\z// if @words;

	my @leading_options;
	while (@words && $words[0] =~ /\A--(?:name|data)(?:=|\z)/)
	{
		my $word_count = $words[0] =~ /=/ ? 1 : 2;
		push(@leading_options, splice(@words, 0, $word_count));
	}
	return if !@words;

	my $name = shift(@words);
	$name = $COMMAND_OF_OPTION{$name} // $name;
	fail("\"$name\" is no option: options begin with two hyphens", 'See "pg_quorum --help".')
	  if $name =~ /\A-[^-]/;
	fail("the command must come before \"$name\"", 'See "pg_quorum --help".') if $name =~ /\A-/;
	return ($name, @leading_options, @words);
}

# Each option that takes a value comes with an array of all that were given.  Only an option that
# repeats may have several.
sub choose_values
{
	my ($option) = @_;
	for my $name (grep { ref $option->{$_} } sort keys %$option)
	{
		my $repeats = definition_of($name)->{repeats};
		my @values = uniq(@{ $option->{$name} });
		fail("--$name is empty", UNSET_VARIABLE) if any { !/\S/ } @values;
		fail("--$name is given more than once: \"$values[0]\" and \"$values[1]\"", 'Choose one.')
		  if @values > 1 && !$repeats;
		$option->{$name} = $repeats ? \@values : $values[0];
	}
	return;
}

# parse() for a command that passes its words on to another program.  Only --name and --data at
# the beginning are ours, and --help if it stands alone.
sub parse_raw
{
	my (@words) = @_;
	my %option;
	while (@words)
	{
		my ($name, $value) = $words[0] =~ /\A--(name|data)(?:=(.*))?\z/s;
		last if !defined $name;
		shift(@words);
		$value //= shift(@words);
		fail("option $name requires an argument") if !defined $value;
		push(@{ $option{$name} }, $value);
	}
	return { help => 1 } if "@words" eq '--help';
	choose_values(\%option);
	return (\%option, @words);
}

# Returns a hash of the options among @words, and then the other words.
sub extract_options
{
	my ($hint, @words) = @_;

	# Getopt::Long reports each mistake as a warning.
	local $SIG{__WARN__} = sub {
		my ($message) = @_;
		fail(lcfirst($message =~ s/\s+\z//r), "Write options in full, with two hyphens. $hint");
	};
	my $parser = Getopt::Long::Parser->new(
		config => [qw(gnu_getopt no_gnu_compat no_auto_abbrev no_ignore_case)]);
	$parser->getoptionsfromarray(\@words, \my %option, getopt_specifications());

	# An option with another sign than two hyphens must not pass as an argument.
	for my $word (@words)
	{
		utf8::decode(my $text = $word);
		fail("\"$word\" is no option: options begin with two hyphens", $hint)
		  if $text =~ /\A(?!-)[\p{Dash}+]/;
	}
	return (\%option, @words);
}

# End the program at an option that only other commands have.
sub refuse_foreign_options
{
	my ($command, $hint, $option) = @_;
	my %is_own = map { ($_ => 1) } PgQuorum::Usage::Commands::options_of($command);
	for my $name (grep { !$is_own{$_} } sort keys %$option)
	{
		fail("\"$command->{name}\" does not take --$name", $hint);
	}
	return;
}

# End the program at an option that the command has, but would not use beside the other words.
sub refuse_idle_options
{
	my ($command, $hint, $option, @arguments) = @_;
	for my $entry (@{ $command->{refuses} // [] })
	{
		my ($applies, $when, @names) = @$entry;
		next if !$applies->($option, @arguments);
		fail("\"$command->{name}\" does not take --$_ $when", $hint)
		  for grep { exists $option->{$_} } @names;
	}
	return;
}

# End the program if there are too many arguments, too few, or an empty one.
sub check_arguments
{
	my ($command, $hint, @arguments) = @_;
	fail('an argument is empty', UNSET_VARIABLE) if any { $_ eq '' } @arguments;

	# In the table, "[NAME]" is optional, and "NAME..." stands for any number of arguments.
	my @names = @{ $command->{arguments} // [] };
	if (@arguments > @names && !any { /\.\.\./ } @names)
	{
		my $which = 'It acts on the member of this machine; --name chooses among several there.';
		fail("\"$command->{name}\" does not take the argument \"$arguments[@names]\"",
			$command->{acts_here} ? "$which $hint" : $hint);
	}
	for my $name (@names[ scalar(@arguments) .. $#names ])
	{
		fail("the argument $name is missing", $hint) if $name !~ /^\[/;
	}
	return;
}

# Read the words that split_line() has returned after the command's name.  Returns a hash of the
# options by their full names, and then the arguments.  If the hash has "help", nothing else has
# been checked.
sub parse
{
	my ($command, @words) = @_;
	return parse_raw(@words) if $command->{raw};

	my $hint = "See \"pg_quorum help $command->{name}\".";
	my ($option, @arguments) = extract_options($hint, @words);
	return $option if $option->{help};

	refuse_foreign_options($command, $hint, $option);
	choose_values($option);
	check_values($option);
	check_arguments($command, $hint, @arguments);
	refuse_idle_options($command, $hint, $option, @arguments);
	return ($option, @arguments);
}

# The checks that apply to any option.  Returns its value, with the home folder in place of a
# tilde if it is a path, and otherwise without spaces around it.
sub checked_value
{
	my ($name, $value) = @_;
	my $definition = definition_of($name);
	my $is_path = ($definition->{value} // '') =~ /FILE|FOLDER/;
	if ($is_path)
	{
		# The shell does not expand the tilde of --data=~/n1.
		my $home = $ENV{HOME} // '~';
		$value =~ s{\A~(?=/)}{$home};
	}
	else
	{
		$value =~ s/\A\s+|\s+\z//ga;
	}

	# If the value was forgotten, the next option has been taken for it.
	my ($next_option) = $value =~ /\A--([\w-]+)\z/;
	if (defined $next_option && definition_of($next_option))
	{
		fail("--$name needs a value before $value");
	}

	my $choices = $definition->{choices};
	if ($choices && !any { $_ eq $value } @$choices)
	{
		fail("--$name cannot be \"$value\"", 'Choose one of: ' . join(', ', @$choices) . '.');
	}
	return $value;
}

# Returns the value of --port as a number.
sub checked_port
{
	my ($text) = @_;
	my ($port) = $text =~ /\A(\d+)\z/a;
	if (!defined $port || $port < 1 || $port > 65_535)
	{
		fail("$text is not a port", 'Ports are between 1 and 65535.');
	}
	return 0 + $port;
}

# Turn --address HOST:PORT into --address HOST --port PORT.
sub split_address
{
	my ($option) = @_;
	my ($host, $port) = PgQuorum::Base::Address::parse_argument($option->{address});
	$option->{address} = $host;
	return if !$port;

	$option->{port} //= $port;
	fail("--address has the port $port, but --port is $option->{port}") if $port != $option->{port};
	return;
}

# Check the URLs of --client-url, and put commas between them.  With --anonymous, warn of those that
# other machines can reach.
sub check_client_urls
{
	my ($option) = @_;
	$option->{'client-url'} =~ s/;|[^,;\s]\K\s+(?=[^,;\s])/,/ga;
	for my $url (PgQuorum::Base::ClientUrl::of_argument($option->{'client-url'}))
	{
		next if !$option->{anonymous} || PgQuorum::Base::ClientUrl::is_local($url);
		warning("whoever reaches $url->{text} can read and write the store, "
			  . 'unless authentication is enabled');
	}
	return;
}

# Check the values in a hash of options, and normalize them in place.  Ends the program if one
# is not valid.
sub check_values
{
	my ($option) = @_;
	for my $name (sort keys %$option)
	{
		$_ = checked_value($name, $_)
		  for ref $option->{$name} ? @{ $option->{$name} } : $option->{$name};
	}
	$option->{port} = checked_port($option->{port}) if defined $option->{port};
	split_address($option) if defined $option->{address};
	check_client_urls($option) if defined $option->{'client-url'};
	return;
}

1;
