# Manual - read the pages of the manual, and compare them with the product.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Manual.pm

package Manual;

use strict;
use warnings;
use Carp;
use Cwd 'abs_path';
use Exporter 'import';
use File::Basename 'dirname';
use Test::More;

our @EXPORT_OK =
  qw(TOP text_of section rows quoted examples readme_session transcript fits shows agree);

use constant TOP => abs_path(dirname(__FILE__) . '/../..');

# A file, by its path in the repository
sub text_of
{
	my ($path) = @_;
	open(my $file, '<', TOP . "/$path") or croak "could not open file \"$path\": $!";
	my $text = do { local $/ = undef; <$file> };
	close($file);
	return $text;
}

# The text between this heading and the next
sub section
{
	my ($text, $heading) = @_;
	return $text =~ /^#+ \Q$heading\E\n(.*?)(?=^#+ |\z)/ms
	  ? $1
	  : croak "there is no heading \"$heading\"";
}

# The rows, as arrays of cells, of all tables whose first column has this title
sub rows
{
	my ($text, $title) = @_;
	my @tables = $text =~ /^\| \Q$title\E \|.*\n\|-.*\n((?:\|.*\n)+)/mg
	  or croak "there is no table \"$title\"";
	return map { [/\| *(.*?) *(?=(?<!\\)\|)/g] } map { split(/\n/) } @tables;
}

# All that is in backticks
sub quoted
{
	my (@texts) = @_;
	return map { /`([^`]+)`/g } @texts;
}

# The examples in this language whose output the text shows: [command, output] for each
sub examples
{
	my ($text, $language) = @_;
	my $lines = qr/((?:(?!```).*\n)+)/;
	my @examples;
	while ($text =~ /^```\Q$language\E\n$lines```\n\n```text\n$lines```$/mg)
	{
		push @examples, [ $1, $2 ];
	}
	return @examples ? @examples : croak "there is no example in $language";
}

# The SQL of README.md as one script for psql, and the output that it shows, for fits()
sub readme_session
{
	my @examples = examples(text_of('README.md'), 'sql');
	return (join('', map { $_->[0] } @examples), join('', map { $_->[1] } @examples));
}

# The indented commands of a text, each with the "role" of its prompt (2 for "n2#", 0 for "#"),
# its "line", and the "output" that the text shows
sub transcript
{
	my ($text) = @_;
	my $code = join('', $text =~ /^ {4}(.*\n)/mg);
	my @commands;
	for my $piece (split(/^(?=(?:n\d)?# )/m, $code))
	{
		my ($role, $line, $output) = $piece =~ /\A(?:n(\d))?# (.*<<END\n.*^END|.*?[^\\])\n(.*)/ms;
		push(@commands, { role => $role // 0, line => $line, output => $output });
	}
	return @commands;
}

# The output without what differs between runs
sub comparable
{
	my ($output) = @_;
	$output =~ s/\b[A-Z][a-z]{2} [ \d:]+ GMT\b/DATE/g;
	$output =~ s/It took \K\d.*//g;
	$output =~ s/\b[0-9a-f]{16}\b|\d+(?:\.\d+)*/0/g;
	return $output =~ s/\s+//gr;
}

# Is this the output that the manual shows?  There, "..." stands for any text.
sub fits
{
	my ($output, $shown) = @_;
	my $pattern = join('.*', map { quotemeta(comparable($_)) } split(/\.\.\./, $shown, -1));
	return scalar(comparable($output) =~ /\A$pattern\z/);
}

# Test that a section shows this output for the first of its commands that begins with $start.
sub shows
{
	my ($page, $heading, $start, $output) = @_;
	local $Test::Builder::Level = $Test::Builder::Level + 1;    ## no critic (ProhibitPackageVars)
	my ($command) =
	  grep { $_->{line} =~ /\A\Q$start/ } transcript(section(text_of($page), $heading))
	  or croak "there is no command \"$start\" under \"$heading\"";
	note("$start\n$output");
	return ok(fits($output, $command->{output}), "as in \"$heading\": $start") || diag($output);
}

# Test that two lists have the same elements, and name all that differ.
sub agree
{
	my ($manual, $product, $name) = @_;
	local $Test::Builder::Level = $Test::Builder::Level + 1;    ## no critic (ProhibitPackageVars)
	my %manual = map { ($_ => 1) } @$manual;
	my %product = map { ($_ => 1) } @$product;
	my @differences = (
		(map { "only in the manual:  $_\n" } grep { !$product{$_} } sort keys %manual),
		(map { "only in the product: $_\n" } grep { !$manual{$_} } sort keys %product));
	return ok(%product && !@differences, "$name (" . keys(%product) . ')') || diag(@differences);
}

1;
