# PgQuorum::Etcd::Values - the values of etcd's flags, spelt as Go programs read them.
#
# Each flag has a type, which says what value its text becomes:
#
#   text, anything      the text itself
#   bool                1 or 0
#   integer, unsigned   a number
#   duration            a number of milliseconds
#   path                an absolute path, or ""
#   list, urls          an array without duplicates
#   gates               a hash of 1 or 0 by the name of a feature gate
#   a|b                 one of the listed words
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Etcd/Values.pm

package PgQuorum::Etcd::Values;

use strict;
use warnings;
use Exporter 'import';
use File::Spec;
use List::Util qw(any uniq);
use URI::Split 'uri_split';
use PgQuorum::Base::Address;
use PgQuorum::Etcd::Flags;

our @EXPORT_OK = qw(value_of default_of is_same_value quoted url_parts);

# Go has two spellings of the letter mu.
my %MILLISECONDS_OF_UNIT = (
	ns => 1e-6,
	us => 1e-3,
	"\xc2\xb5s" => 1e-3,
	"\xce\xbcs" => 1e-3,
	ms => 1,
	s => 1000,
	m => 60_000,
	h => 3_600_000);

my %BASE_OF_PREFIX = ('' => 10, '0' => 8, '0o' => 8, '0x' => 16, '0b' => 2);

# White space as Go knows it, in UTF-8.  Text from a web page has no-break spaces.
my $BLANK =
  qr/\s | \xc2[\x85\xa0] | \xe1\x9a\x80 | \xe2\x80[\x80-\x8a\xa8\xa9\xaf] | \xe2\x81\x9f | \xe3\x80\x80/xa;

# Each parser returns the value of a text, or dies with a line that says what is expected.
my %PARSER_OF_TYPE = (
	text => \&parse_text,
	anything => \&parse_text,
	list => \&parse_list,
	bool => \&parse_bool,
	integer => \&parse_integer,
	unsigned => \&parse_unsigned,
	duration => \&parse_duration,
	path => \&parse_path,
	urls => \&parse_urls,
	gates => \&parse_gates);

# Returns the value of a text for a type.  If the text is invalid, it returns undef and a sentence
# that says what is expected.  So call it in list context, unless the text is known to be valid.
sub value_of
{
	my ($type, $text) = @_;
	my $value = eval {
		die "A value has no zero bytes.\n" if $text =~ /\0/;
		my $parser = $PARSER_OF_TYPE{$type};
		$parser ? $parser->($text) : parse_choice($text, split(/\|/, $type));
	};
	return $value if defined $value;
	return (undef, $@ =~ s/\n\z//r);
}

# The default value of a flag of Flags.pm
sub default_of
{
	my ($flag) = @_;
	return scalar value_of($flag->{type}, $flag->{default});
}

# Are two values equal?  Arrays are compared by their items, and an empty one equals "".
sub is_same_value
{
	my ($one, $other) = @_;
	my $one_text = ref $one eq 'ARRAY' ? "@$one" : $one;
	my $other_text = ref $other eq 'ARRAY' ? "@$other" : $other;
	return $one_text eq $other_text;
}

# A user's text for a message: in quotes, on one line, and without a key or the password of a URL
sub quoted
{
	my ($text) = @_;
	return '"..."' if $text =~ /-----BEGIN/;
	$text =~ s{(://)?[^/]*@}{($1 // '') . '...@'}ge;
	$text =~ s/([\0-\x1f\x7f])/sprintf('\x%02x', ord $1)/ge;
	return "\"$text\"";
}

# The scheme, the host and the port of a URL.  For a Unix socket, it returns only the scheme and the
# path.  Dies with a sentence if the URL is invalid, which none in a value of the type "urls" is.
sub url_parts
{
	my ($url) = @_;

	# The path of a socket can have any character.
	if (my ($socket_scheme, $socket) = $url =~ m{\A(unixs?):(?://)?(.+)\z}is)
	{
		return (lc $socket_scheme, $socket);
	}
	my ($scheme, $authority, $path) = uri_split($url);
	die "A URL begins with http://, https://, unix:// or unixs://.\n"
	  if ($scheme // '') !~ /\Ahttps?\z/i || !length($authority);
	die "A URL has no user and no password.\n" if $url =~ /@/;
	die "A URL has no path, not even \"/\".\n" if $path ne '';

	my ($address, $digits) = $authority =~ /\A(\[.*\]|[^:]*):(\d*)\z/a;
	my ($host) = PgQuorum::Base::Address::parse($address // '');

	# To Go, an empty port is 0.
	my $port = 0 + ($digits || 0);
	if (!defined $host || $port > 65_535)
	{
		die
		  "A URL has a host and a port up to 65535, as in http://10.0.1.10:2379 or http://[fd00::10]:2379.\n";
	}
	return (lc $scheme, $host, $port);
}

sub parse_text { my ($text) = @_; return $text }

sub parse_choice
{
	my ($text, @choices) = @_;
	return $text if any { $_ eq $text } @choices;
	die 'The values are ' . join(', ', @choices) . ".\n";
}

sub parse_list
{
	my ($text) = @_;
	my @items = map { s/\A$BLANK+|$BLANK+\z//gr } split(/,/, $text);
	return [ uniq grep { $_ ne '' } @items ];
}

sub parse_bool
{
	my ($text) = @_;
	return 1 if $text =~ /\A(?:1|t|T|true|True|TRUE)\z/;
	return 0 if $text =~ /\A(?:0|f|F|false|False|FALSE)\z/;
	die "Write true or false.\n";
}

# As a literal in Go: decimal, octal, hexadecimal or binary, with underscores between the digits
sub parse_integer
{
	my ($text) = @_;
	my $literal =
	  qr/[1-9](?:_?\d)* | 0(?:_?[0-7])* | 0o(?:_?[0-7])+ | 0x(?:_?[\da-f])+ | 0b(?:_?[01])+/xai;
	my ($sign, $magnitude) = $text =~ /\A([-+]?)($literal)\z/;
	die "Write a whole number, without a unit.\n" if !defined $magnitude;

	my ($prefix, $digits) = lc($magnitude =~ tr/_//dr) =~ /\A(0[xbo]?|)(.*)/;
	my $number = 0;
	for my $digit (split(//, $digits))
	{
		$number = $number * $BASE_OF_PREFIX{$prefix} + hex($digit);
	}
	die "The number is too large.\n" if $number > 2**64;
	return $sign eq '-' ? -$number : $number;
}

sub parse_unsigned
{
	my ($text) = @_;
	die "Write a number without a sign.\n" if $text =~ /\A[-+]/;
	return parse_integer($text);
}

# "0", or numbers with units as in "1h30m"
sub parse_duration
{
	my ($text) = @_;

	# The longest comes first, so that "ms" is not read as "m".
	my $unit = join('|', sort { length($b) <=> length($a) } keys %MILLISECONDS_OF_UNIT);
	my $number = qr/\d+\.?\d*|\.\d+/a;
	my ($sign, $parts) = $text =~ /\A([-+]?)(0|(?:$number(?:$unit))+)\z/;
	die "Write a time with its unit, such as 500ms, 5s or 1h30m.\n" if !defined $parts;

	my $milliseconds = 0;
	while ($parts =~ /($number)($unit)/g)
	{
		$milliseconds += $1 * $MILLISECONDS_OF_UNIT{$2};
	}
	return $sign eq '-' ? -$milliseconds : $milliseconds;
}

# The path becomes absolute, since the server runs in another directory.
sub parse_path
{
	my ($text) = @_;
	die "Write the name of a file, not its contents.\n" if $text =~ /-----BEGIN/;
	return $text eq '' ? '' : File::Spec->rel2abs($text);
}

# Each URL gets its scheme in lower case and its port as a plain number, and loses a query or a
# fragment.
sub parse_urls
{
	my ($text) = @_;
	my @urls;
	for my $url (@{ parse_list($text) })
	{
		my ($scheme, undef, $port) = url_parts($url);
		$url =~ s/:\d*(?:[?#].*)?\z/:$port/ if defined $port;
		$url =~ s/\A\w+/$scheme/;
		push @urls, $url;
	}
	return [ uniq @urls ];
}

sub parse_gates
{
	my ($text) = @_;
	my %gates;
	for my $item (@{ parse_list($text) })
	{
		my ($name, $value) = $item =~ /\A(\w+)\s*=\s*(.*)\z/s;
		die "Write NAME=true or NAME=false, with commas between them.\n" if !defined $name;
		die "etcd has no feature gate $name.\n" if !PgQuorum::Etcd::Flags::find_gate($name);
		$gates{$name} = parse_bool($value);
	}
	return \%gates;
}

1;
