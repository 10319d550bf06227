# PgQuorum::Etcd::Values - the values of flags, spelt as Go programs read them.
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
use List::Util qw(sum0 uniq);
use PgQuorum::Address;
use PgQuorum::Etcd::Flags;

our @EXPORT_OK = qw(value_of default_of same shown url_parts);

my %MILLISECONDS = (
	ns => 1e-6,
	us => 1e-3,
	"\xc2\xb5s" => 1e-3,
	"\xce\xbcs" => 1e-3,
	ms => 1,
	s => 1000,
	m => 60_000,
	h => 3_600_000);

# White space as Go knows it, in UTF-8.  Text from a web page has no-break spaces.
my $BLANK =
  qr/\s | \xc2[\x85\xa0] | \xe1\x9a\x80 | \xe2\x80[\x80-\x8a\xa8\xa9\xaf] | \xe2\x81\x9f | \xe3\x80\x80/xa;

# Each returns the value, or dies with a line that says what is expected.
my %readers = (
	text => sub { return $_[0] },
	anything => sub { return $_[0] },
	list => \&list,
	bool => \&bool,
	integer => \&integer,
	unsigned => \&unsigned,
	duration => \&duration,
	path => \&path,
	urls => \&urls,
	gates => \&gates);

# Returns the value of a text, or undef and a sentence.  A type like "a|b" lists its values.
sub value_of
{
	my ($type, $text) = @_;
	my $value = eval {
		die "A value has no zero bytes.\n" if $text =~ /\0/;
		$readers{$type} ? $readers{$type}->($text) : choice($text, split(/\|/, $type));
	};
	return defined $value ? $value : (undef, $@ =~ s/\n\z//r);
}

sub default_of { my ($flag) = @_; return scalar value_of($flag->{type}, $flag->{default}) }

sub same
{
	my (@two) = @_;
	my ($one, $other) = map { ref eq 'ARRAY' ? "@$_" : $_ } @two;
	return $one eq $other;
}

# A user's text for a message: in quotes, on one line, and without a key or the password of a URL
sub shown
{
	my ($text) = @_;
	return '"..."' if $text =~ /-----BEGIN/;
	return '"'
	  . ($text =~ s{(://)?[^/]*@}{($1 // '') . '...@'}ger =~
		  s/([\0-\x1f\x7f])/sprintf('\x%02x', ord $1)/ger)
	  . '"';
}

sub choice
{
	my ($text, @choices) = @_;
	return $text if grep { $_ eq $text } @choices;
	die 'The values are ' . join(', ', @choices) . ".\n";
}

sub list
{
	my ($text) = @_;
	return [ uniq grep { $_ ne '' } map { s/\A$BLANK+|$BLANK+\z//gr } split(/,/, $text) ];
}

sub bool
{
	my ($text) = @_;
	return 1 if $text =~ /\A(?:1|t|T|true|True|TRUE)\z/;
	return 0 if $text =~ /\A(?:0|f|F|false|False|FALSE)\z/;
	die "Write true or false.\n";
}

sub integer
{
	my ($text) = @_;
	my ($sign, $digits) =
	  $text =~
	  /\A([-+]?)( [1-9](?:_?\d)* | 0(?:_?[0-7])* | 0o(?:_?[0-7])+ | 0x(?:_?[\da-f])+ | 0b(?:_?[01])+ )\z/xai
	  or die "Write a whole number, without a unit.\n";
	my ($prefix, $rest) = lc($digits =~ tr/_//dr) =~ /\A(0[xbo]?|)(.*)/;
	my $base = { '' => 10, '0x' => 16, '0b' => 2 }->{$prefix} // 8;
	my $number = 0;
	$number = $number * $base + hex for split(//, $rest);
	die "The number is too large.\n" if $number > 2**64;
	return $sign eq '-' ? -$number : $number;
}

sub unsigned
{
	my ($text) = @_;
	die "Write a number without a sign.\n" if $text =~ /\A[-+]/;
	return integer($text);
}

# In milliseconds
sub duration
{
	my ($text) = @_;
	my $units = join('|', sort { length $b <=> length $a } keys %MILLISECONDS);
	my $number = qr/\d+\.?\d*|\.\d+/a;
	my ($sign, $parts) = $text =~ /\A([-+]?)(0|(?:$number(?:$units))+)\z/
	  or die "Write a time with its unit, such as 500ms, 5s or 1h30m.\n";
	my $sum =
	  sum0(map { /($number)(.+)/ ? $1 * $MILLISECONDS{$2} : 0 } $parts =~ /$number(?:$units)/g);
	return $sign eq '-' ? -$sum : $sum;
}

# Absolute, since the server runs in another directory
sub path
{
	my ($text) = @_;
	die "Write the name of a file, not its contents.\n" if $text =~ /-----BEGIN/;
	return $text eq '' ? '' : File::Spec->rel2abs($text);
}

# The scheme, the host and the port of a URL.  A Unix socket has a path and no port.  To Go, an
# empty port is 0.
sub url_parts
{
	my ($url) = @_;
	my ($scheme, $rest) = $url =~ m{\A(?| (https?):// | (unixs?):(?://)? )(.+)\z}xis
	  or die "A URL begins with http://, https://, unix:// or unixs://.\n";
	return (lc $scheme, $rest) if $scheme =~ /unix/i;
	die "A URL has no user and no password.\n" if $rest =~ /@/;
	die "A URL has no path, not even \"/\".\n" if $rest =~ m{/};
	my ($address, $port) = $rest =~ /\A(\[.*\]|[^:]*):(\d*)(?:[?#].*)?\z/a;
	my ($host) = PgQuorum::Address::parse($address // '');
	die
	  "A URL has a host and a port up to 65535, as in http://10.0.1.10:2379 or http://[fd00::10]:2379.\n"
	  if !defined $host || ($port ||= 0) > 65_535;
	return (lc $scheme, $host, 0 + $port);
}

sub urls
{
	my ($text) = @_;
	my @urls;
	for my $url (@{ list($text) })
	{
		my ($scheme, undef, $port) = url_parts($url);
		$url =~ s/:\d*(?:[?#].*)?\z/:$port/ if defined $port;
		push @urls, $url =~ s/\A\w+/$scheme/r;
	}
	return [ uniq @urls ];
}

# A hash of the gates that are named
sub gates
{
	my ($text) = @_;
	my %gates;
	for my $item (@{ list($text) })
	{
		my ($name, $value) = $item =~ /\A(\w+)\s*=\s*(.*)\z/s
		  or die "Write NAME=true or NAME=false, with commas between them.\n";
		die "etcd has no feature gate $name.\n" if !PgQuorum::Etcd::Flags::find_gate($name);
		$gates{$name} = bool($value);
	}
	return \%gates;
}

1;
