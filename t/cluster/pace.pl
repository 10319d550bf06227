# The arithmetic behind the findings about a member that catches up, on samples that are made up:
# its figures are about right, and do not flicker.
#
# Tier: default
# Needs: nothing
# Also in: quick
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/cluster/pace.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Dice;
use IPC::Run;
use List::Util qw(max min);
use Test::More;

use constant MB => 1_000_000;

my @FIELDS = qw(ms written position snapshot_size snapshot_sent connected answers link_is_busy
  in_flight known waiting working unflushed);

# The figures after each of so many seconds.  The function gives the sample of a second, as far as
# it differs from that of an idle follower.  Where there are no figures, the outlook is "none".
sub figures_of
{
	my ($seconds, $sample_at) = @_;
	my ($input, $output) = ('', '');
	for my $second (0 .. $seconds)
	{
		my %sample = (
			ms => 1000 * $second,
			(map { ($_ => 1) } qw(connected answers link_is_busy known)),
			$sample_at->($second));
		$input .= join(' ', map { int($sample{$_} // 0) } @FIELDS) . "\n";
	}
	IPC::Run::run(["$FindBin::RealBin/../../test/build/paces"], '<', \$input, '>', \$output)
	  or die "paces has failed\n";
	my @figures;
	for my $line (split(/\n/, $output))
	{
		my %row;
		@row{qw(outlook limit bytes_left rate write_rate seconds_left)} = split(/ /, $line);
		push(@figures, \%row);
	}
	return @figures;
}

# The values that a field takes, one after the other
sub course
{
	my ($field, @figures) = @_;
	my @values = grep { defined } map { $_->{$field} } @figures;
	return map { $values[$_] } grep { $_ == 0 || $values[$_] ne $values[ $_ - 1 ] } 0 .. $#values;
}

sub goes
{
	my ($field, $figures, $expected, $name) = @_;
	return is(join(' ', course($field, @$figures)), $expected, $name);
}

sub is_near
{
	my ($got, $expected, $name) = @_;
	return ok(abs($got - $expected) <= $expected / 5, $name) || diag("$got is far from $expected");
}

# A follower that lacks a backlog, and acknowledges in lumps
sub follower
{
	my (%is) = @_;
	return sub {
		my ($second) = @_;
		my $written = $is{backlog} + $is{writes} * $second;
		my $taken = $is{lump} * int($is{rate} * $second / $is{lump});
		return (written => $written, position => min($taken, $written), %{ $is{sample} // {} });
	};
}

my %narrow = (backlog => 60 * MB, writes => 0.2 * MB, rate => 1.2 * MB, lump => MB);
my @figures = figures_of(70, follower(%narrow));
goes(outlook => \@figures, 'none gains none', 'a member gains until it has caught up');
goes(limit => \@figures, 'link', 'its link is the limit');
is_near($figures[20]{rate}, 1.2 * MB, 'its rate');
is_near($figures[20]{write_rate}, 0.2 * MB, 'that of the writes');
is_near($figures[$_]{bytes_left}, (60 - $_) * MB, "the bytes left after $_ s") for 20, 40;
is_near($figures[$_]{seconds_left}, 60 - $_, "the time left after $_ s") for 20, 40;
cmp_ok(scalar course('rate', @figures), '<=', 2, 'the rate stays, although the lumps are uneven');
my @times = course('seconds_left', @figures[ 15 .. 50 ]);
is("@times", join(' ', sort { $b <=> $a } @times), 'the time left counts down');

@figures = figures_of(60, follower(%narrow, writes => 2 * MB));
goes(outlook => \@figures, 'none unknown no-gain', 'a member that is slower than the writes');
goes(seconds_left => \@figures, '0', 'has no time left');

@figures = figures_of(30, follower(%narrow, writes => 0, rate => 0));
goes(outlook => \@figures, 'none unknown no-gain', 'nor does one gain that takes nothing');

@figures = figures_of(60, follower(%narrow, writes => 0, rate => MB / 13));
goes(outlook => \@figures, 'none unknown gains', 'a first lump that takes long causes no warning');

@figures = figures_of(
	80,
	sub {
		my ($second) = @_;
		return (written => (60 + 2 * min($second, 30)) * MB, position => $second * MB);
	});
goes(outlook => \@figures, 'none unknown no-gain gains', 'it gains when the writes end');

# As fast as the writes, on average
my $dice = Dice->new('pace');
my $position = 0;
@figures = figures_of(
	600,
	sub {
		my ($second) = @_;
		$position += MB * (0.7 + 0.6 * $dice->fraction);
		return (written => (100 + $second) * MB, position => $position);
	});
cmp_ok(scalar course('outlook', @figures), '<=', 4, 'noise does not turn the outlook');
cmp_ok(scalar course('rate', @figures), '<=', 10, 'the rate changes less than once a minute');

# Each flush takes all that had come when it began.
for my $flush (0.3, 1, 1.5, 2, 2.5, 3, 4, 6)
{
	@figures = figures_of(
		120,
		sub {
			my ($second) = @_;
			my $durable = max(int($second / $flush) - 1, 0) * $flush * MB;
			my $waits = $second * MB - $durable;
			return (
				written => $second * MB,
				position => $durable,
				in_flight => $waits,
				unflushed => $waits);
		});
	my $outlooks = join(' ', course('outlook', @figures[ 30 .. 120 ]));
	is($outlooks, $flush <= 2 ? 'none' : 'no-gain', "a steady outlook with flushes of $flush s");
	next if $flush <= 2;
	goes(limit => \@figures, 'disk', 'the disk is the limit');
	goes(outlook => \@figures, 'none unknown no-gain', 'it never seems to gain');
	is(scalar course('bytes_left', @figures[ 30 .. 120 ]), 1, 'the backlog does not swing');
}

# Some flushes take twice as long as the others.
my @ends = (0, 0);
push(@ends, $ends[-1] + $dice->one_of(2.5, 2.5, 5)) while $ends[-1] <= 600;
@figures = figures_of(
	600,
	sub {
		my ($second) = @_;
		my @past = grep { $_ <= $second } @ends;
		return (written => $second * MB, position => $past[-2] * MB);
	});
goes(outlook => [ @figures[ 30 .. 600 ] ], 'no-gain', 'uneven flushes do not pass for a gain');

for my $case (
	[ disk => 'whose worker is blocked', waiting => 80, working => 10 ],
	[ processor => 'whose worker computes', waiting => 10, working => 80 ],
	[ link => 'that flushes what trickles in', in_flight => 16 * MB, unflushed => MB ],
	[ unknown => 'that reports nothing', known => 0 ],
	[ unknown => 'to which nothing is sent', link_is_busy => 0 ])
{
	my ($limit, $which, %sample) = @$case;
	@figures = figures_of(30, follower(%narrow, sample => \%sample));
	goes(limit => \@figures, $limit, "the limit of a member $which");
}
@figures =
  figures_of(50, sub { (follower(%narrow)->($_[0]), waiting => $_[0] % 3 == 0 ? 90 : 0) });
goes(limit => \@figures, 'link', 'short waits for the disk do not change the limit');

# The snapshot has 40 MB, and stands for the log up to 500 MB.
@figures = figures_of(
	60,
	sub {
		my ($second) = @_;
		my $taken = $second * MB;
		my $written = (500 + $second / 5) * MB;
		return (written => $written, position => min(460 * MB + $taken, $written)) if $second > 40;
		return (
			written => $written,
			position => 500 * MB,
			snapshot_size => 40 * MB,
			snapshot_sent => $taken);
	});
goes(outlook => \@figures, 'none gains none', 'a snapshot and the log after it are one catch-up');
goes(rate => \@figures, MB, 'with one rate');
is_near($figures[10]{seconds_left}, 40, 'whose time left includes the log');

@figures = figures_of(30, follower(%narrow, rate => 0, sample => { answers => 0 }));
goes(outlook => \@figures, 'none', 'a member that is down does not catch up');
@figures = figures_of(50, sub { (follower(%narrow)->($_[0]), answers => $_[0] % 4 == 0) });
goes(outlook => \@figures, 'none gains', 'late answers do not interrupt a catch-up');
@figures = figures_of(32, sub { (follower(%narrow)->(min($_[0], 20)), answers => $_[0] <= 20) });
is($figures[-1]{outlook}, 'none', 'a silence without progress ends it');

done_testing();
