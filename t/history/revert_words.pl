# What "pg_quorum revert" reads and shows: times, and keys and values of any bytes.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/history/revert_words.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../../cli";
use IPC::Run;
use PgQuorum::Base::Moment;
use PgQuorum::Base::Quoting;
use PgQuorum::Cluster::Difference;
use POSIX 'tzset';
use Test::More;

# Central Europe, by a rule that needs no database of zones
local $ENV{TZ} = 'CET-1CEST,M3.5.0,M10.5.0/3';
tzset();
local $ENV{LC_ALL} = 'C.UTF-8';
local $PgQuorum::Base::Common::ON_FAILURE =    ## no critic (ProhibitPackageVars)
  sub { die "@_\n" };

sub read_as
{
	my ($text) = @_;
	return eval { PgQuorum::Base::Moment->parse($text)->in_words } // $@;
}

my %moments = (
	'2025-01-08 14:00' => '2025-01-08 14:00:00+01:00 (the local zone)',
	'2025-07-08 9:05:07' => '2025-07-08 09:05:07+02:00 (the local zone)',
	'2025-10-26 03:00' => '2025-10-26 03:00:00+01:00 (the local zone)',
	'2025-10-26 02:30+02' => '2025-10-26 02:30:00+02:00',
	'2025-01-08T14:00:30Z' => '2025-01-08 14:00:30+00:00',
	'2025-01-08 14:00 UTC' => '2025-01-08 14:00:00+00:00',
	'2025-01-08 14:00:30.05-0330' => '2025-01-08 14:00:30.050000-03:30',
	'2025-01-08T14:00:30.123456789+05:45' => '2025-01-08 14:00:30.123456+05:45');
is(read_as($_), $moments{$_}, "\"$_\" is read") for sort keys %moments;
is( PgQuorum::Base::Moment->parse('1970-01-02 00:00-03:30')->{microseconds},
	27.5 * 3600 * 1e6,
	'an offset counts in the right direction');

{
	local $ENV{TZ} = 'Europe/Berln';
	like(
		read_as('2025-01-08 14:00'),
		qr/"Europe.Berln" in the variable TZ/,
		'an unknown zone is not taken for UTC');
}

my %ages = ('90s ago' => 90, '10 minutes ago' => 600, '2h ago' => 7200, '1 week ago' => 604_800);
for my $text (sort keys %ages)
{
	my $before = time();
	my $now = int(PgQuorum::Base::Moment->parse($text)->{microseconds} / 1e6) + $ages{$text};

	# time() may lag behind the finer clock
	ok($before <= $now && $now <= time() + 1, "\"$text\" is read");
}

my %refusals = (
	'2025-10-26 02:30' => qr/came twice.*\+02:00 or \+01:00/,
	'2025-03-30 02:30' => qr/never came/,
	'2025-02-29 12:00' => qr/not a time of the calendar/,
	'2025-01-08 24:30' => qr/not a time of the calendar/,
	'2999-01-01 00:00' => qr/in the future.*read as 2999-01-01 00:00:00\+01:00/,
	'999999999 weeks ago' => qr/before 1970/);
$refusals{$_} = qr/is not a time Write/
  for '2025-01-08', '01/08/2025 14:00', '14:00', '2025-01-08 14:00 IST', '2h', '1M ago', 'now';
like(read_as($_), $refusals{$_}, "\"$_\" is refused") for sort keys %refusals;

is( PgQuorum::Base::Quoting::for_terminal(
		"\xc3\xa4 \e[2J\r\n\x7f\"\\\xff\xc2\x9b\xe2\x80\xae\xed\xa0\x80"),
	"\"\xc3\xa4 " . '\x1b[2J\x0d\n\x7f\"\\\\\xff\xc2\x9b\xe2\x80\xae\xed\xa0\x80"',
	'only visible text reaches the terminal');
{
	local $ENV{LC_ALL} = 'C';
	is(PgQuorum::Base::Quoting::for_terminal("\xc3\x9b"),
		'"\xc3\x9b"', 'and only ASCII one that may not know UTF-8');
}
for my $word ('a/b', 'a b$(id)`id`*', "it's \\ \"\xc3\xa4\"", join('', map { chr } 1 .. 255))
{
	my $quoted = PgQuorum::Base::Quoting::for_shell($word);
	IPC::Run::run([ 'bash', '-c', "printf %s $quoted" ], '>', \my $output);
	is($output, $word, 'the shell reads ' . length($word) . ' quoted bytes back');
}

sub line_for
{
	my ($old, $new) = @_;
	return PgQuorum::Cluster::Difference::change_in_words(
		{ key => 'k', old => $old, new => $new, old_size => length $old, new_size => length $new });
}

is( line_for('', 'x' x 100),
	'change "k": "" -> "' . 'x' x 40 . '"... (100 bytes)',
	'a long value is cut');
is( line_for('x' x 500 . 'old', 'x' x 500 . 'new'),
	'change "k": ..."' . 'x' x 16 . 'old" (503 bytes) -> ..."' . 'x' x 16 . 'new" (503 bytes)',
	'where the values differ');

done_testing();
