# What a member decides at its start, for each combination of the facts: the code agrees with the
# tables in src/member/start/README.md, and the decisions have the properties that Raft needs.
#
# Tier: ci
# Needs: nothing
# Also in: quick
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/identity/start_decision.pl

use strict;
use warnings;
use FindBin;
use List::Util qw(all first);
use PostgreSQL::Test::Utils;
use Test::More;

my $top = "$FindBin::RealBin/../..";
my $readme = slurp_file("$top/src/member/start/README.md");

# Turns "`role` sole, `files` copy or stopped-copy" into a hash of the permitted values by fact.
sub parse_conditions
{
	my ($text) = @_;
	my %conditions;
	return {} if $text eq 'otherwise';
	for my $condition (split(/, /, $text))
	{
		my ($fact, $values) = $condition =~ /^`([\w-]+)` (.+)$/
		  or die "invalid condition \"$condition\"";
		$conditions{$fact}{$_} = 1 for split(/ or /, $values);
	}
	return \%conditions;
}

# The rows of the table under this heading.
sub read_table
{
	my ($heading) = @_;
	my ($body) = $readme =~ /^### \Q$heading\E\n.*?^\|---[^\n]*\n(.*?)\n\n/ms
	  or die "there is no table under \"$heading\"";
	my @rows;
	for my $line (split(/\n/, $body))
	{
		my (undef, $text, $result) = split(/ *\| */, $line);
		push(@rows, { text => $text, conditions => parse_conditions($text), result => $result });
	}
	return \@rows;
}

# Does each of these facts have one of its permitted values?
sub holds
{
	my ($conditions, $case) = @_;
	return all { $conditions->{$_}{ $case->{$_} } } keys(%$conditions);
}

my %tables = map { $_ => read_table($_) }
  ('Creation', 'Recovery', 'Outcome with a new identity', 'Outcome with the old identity');

# The result of the first row that applies.  Counts the uses of that row.
sub look_up
{
	my ($heading, $case) = @_;
	my $row = first { holds($_->{conditions}, $case) } @{ $tables{$heading} };
	$row->{uses}++;
	return $row->{result};
}

my ($output) = run_command(["$top/test/build/start_decisions"]);
my ($header, @lines) = split(/\n/, $output);
my @columns = split(/ /, $header);
my @cases;
for my $line (@lines)
{
	my %case = (line => $line);
	@case{@columns} = split(/ /, $line);
	push(@cases, \%case);
}
is(scalar(@cases), 7 * 3 * 4 * 4 * 4 * 2**4, 'all combinations are there');

my $difference;
for my $case (@cases)
{
	my $creation = look_up('Creation', $case);
	my $recovery = look_up('Recovery', $case);
	my $is_new = $creation ne 'nothing' || $recovery ne 'nothing';
	my $outcome =
	  look_up($is_new ? 'Outcome with a new identity' : 'Outcome with the old identity', $case);
	my $expected = "$creation $recovery $outcome";
	$difference //= "$case->{line}: the tables say $expected"
	  if "@$case{qw(creation recovery outcome)}" ne $expected;
}
is($difference, undef, 'the code decides as the tables say');
for my $heading (sort(keys(%tables)))
{
	my @unused = grep { !$_->{uses} } @{ $tables{$heading} };
	is(join('; ', map { $_->{text} } @unused), '', "$heading: each row applies to some facts");
}

# Checks that each case with the first conditions also has the second.
sub implies
{
	my ($if, $then, $name) = @_;
	my $premise = parse_conditions($if);
	my $conclusion = parse_conditions($then);
	my @relevant = grep { holds($premise, $_) } @cases;
	my $exception = first { !holds($conclusion, $_) } @relevant;
	ok(@relevant && !$exception, $name)
	  or diag($header, "\n", $exception->{line} // 'no such case');
	return;
}

my $keeps_identity = '`creation` nothing, `recovery` nothing';
implies(
	"$keeps_identity, `outcome` go-on or join or ask-to-rejoin or await-repair",
	'`files` original, `quarantine` none',
	'only the original files speak under a stored id');
implies(
	'`creation` founder or takeover or joiner',
	'`role` nothing or obsolete, `damage` none or partial or total',
	'no store is replaced that may have made a promise');
implies('`outcome` go-on or join', '`unsafe` no', 'nothing is promised without fsync');
implies(
	'`recovery` moved or forced, `forced` no',
	'`role` sole, `files` copy or stopped-copy',
	'only an operator makes a member give the others up');
implies(
	'`outcome` ask-witnesses',
	'`files` stopped-copy, `quarantine` none or copy',
	'only the copy of a stopped and sound member can be accepted');
implies(
	'`first-start` refused',
	"$keeps_identity, `outcome` idle",
	'a takeover that is refused changes nothing');
implies(
	'`role` member or sole, `files` original, `quarantine` none, `damage` none or partial, '
	  . '`first-start` found or join or etcd, `forced` no, `unsafe` no',
	"$keeps_identity, `outcome` go-on",
	'a sound member goes on, whatever its settings say about a first start');

done_testing();
