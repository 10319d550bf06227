# PgQuorum::Base::Quoting - any bytes as text for a terminal, a shell or SQL.
#
# Applications choose the keys and values.  Shown as they are, these could move the cursor, hide a
# line, or turn its text around.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Base/Quoting.pm

package PgQuorum::Base::Quoting;

use strict;
use warnings;

# A byte, with those that continue it if it begins a character of UTF-8
my $NEXT = qr/[\x80-\xbf]/;
my $CHARACTER = qr/[\xc2-\xdf]$NEXT|[\xe0-\xef]${NEXT}{2}|[\xf0-\xf4]${NEXT}{3}|./s;

my %ESCAPE_OF = ("\n" => '\n', "\t" => '\t', '\\' => '\\\\');

# Another terminal would take some bytes of UTF-8 for control characters.
sub shows_utf8
{
	return scalar(($ENV{LC_ALL} || $ENV{LC_CTYPE} || $ENV{LANG} || '') =~ /utf-?8/i);
}

sub is_visible
{
	my ($character) = @_;
	return scalar($character =~ /[ -~]/) if length($character) == 1;
	return shows_utf8() && utf8::decode($character) && $character =~ /[\p{L}\p{M}\p{N}\p{P}\p{S}]/;
}

# The characters of the bytes, each as it is written between two of $quote
sub escaped
{
	my ($bytes, $quote) = @_;
	my %escape_of = (%ESCAPE_OF, $quote => "\\$quote");
	return
	  map { $escape_of{$_} // (is_visible($_) ? $_ : s/(.)/sprintf('\x%02x', ord($1))/gesr) }
	  $bytes =~ /$CHARACTER/g;
}

# The bytes in double quotes.  After $width characters, if that is given, "..." stands for the rest.
sub for_terminal
{
	my ($bytes, $width) = @_;
	my @characters = escaped($bytes, '"');
	my $is_cut = defined $width && @characters > $width;
	splice(@characters, $width) if $is_cut;
	return '"' . join('', @characters) . '"' . ($is_cut ? '...' : '');
}

# The bytes as one word of a command line that a person can copy
sub for_shell
{
	my ($bytes) = @_;
	return $bytes if $bytes =~ m{\A[\w/.:-]+\z}a;
	my $escaped = join('', escaped($bytes, q{'}));
	return $escaped eq $bytes ? "'$bytes'" : "\$'$escaped'";
}

# The bytes as an expression of type bytea
sub for_sql
{
	my ($bytes) = @_;
	return sprintf(q{decode('%s', 'hex')}, unpack('H*', $bytes));
}

1;
