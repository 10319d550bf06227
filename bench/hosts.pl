# hosts.pl - writes on separate hosts, beside etcd; called by bench/hosts.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/hosts.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/lib", "$FindBin::RealBin/../t/lib";
use Bench::Common qw(median wait_until);
use Bench::OnHosts;
use Getopt::Long;
use Hosts;
use List::Util qw(any max);
use POSIX 'ceil';
use Time::HiRes qw(sleep clock_gettime CLOCK_MONOTONIC);

# Seconds for which a follower is silent: longer than it takes the others to give
# up their connections and to try new ones.
use constant SILENCE => 15;

my %option = (only => 'follower,leader,far,lossy', rounds => 15, seconds => 20);
GetOptions(\%option, 'only=s', 'rounds=i', 'seconds=f', 'etcd=s', 'disks=s', 'logs=s') or exit 2;
die "--rounds and --seconds must be positive\n" if $option{rounds} <= 0 || $option{seconds} <= 0;

my %parts = (
	follower => \&silent_follower,
	leader => \&silent_leader,
	far => sub { distance('80 ms of round trip', 0, 0) },
	lossy => sub { distance('80 ms of round trip, jitter, 1 % of loss', 5, 1) });
my @parts = map { $parts{$_} // die "unknown part \"$_\"\n" } split(/,/, $option{only});

my $bed = Hosts->new(disks => $option{disks}, logs => $option{logs});
my $quorum = Bench::OnHosts->start_quorum($bed);
my @sides = (Bench::OnHosts->start_etcd($bed, $option{etcd}, $quorum->timeouts), $quorum);

sub now { return clock_gettime(CLOCK_MONOTONIC) }

sub between
{
	my ($from, $to, @puts) = @_;
	return grep { $_->{sent} >= $from && $_->{sent} < $to } @puts;
}

sub percentile
{
	my ($share, @puts) = @_;
	my @sorted = sort { $a <=> $b } map { $_->{ms} } @puts;
	return $sorted[ $share * $#sorted ];
}

# Print a row; the function gives the figure of a side.
sub row
{
	my ($name, $format, $figure) = @_;
	printf("  %-42s %12$format %12$format\n", $name, map { scalar $figure->($_) } @sides);
	return;
}

sub heading
{
	my ($text) = @_;
	printf("\n%-44s %12s %12s\n", $text, map { $_->name } @sides);
	return;
}

# The rows for the puts of each side.
sub put_rows
{
	my ($name, $puts) = @_;
	row("$name: median, ms", '.1f', sub { percentile(0.5, @{ $puts->{ $_[0] } }) });
	row("$name: 99th percentile, ms", '.1f', sub { percentile(0.99, @{ $puts->{ $_[0] } }) });
	row("$name: longest, ms", '.1f', sub { percentile(1, @{ $puts->{ $_[0] } }) });
	row("$name: failed or unanswered",
		'd',
		sub {
			grep { !$_->{ok} } @{ $puts->{ $_[0] } };
		});
	return;
}

# Both sides at once, so that a slow moment of the machine shows on both.
sub silent_follower
{
	my (%usual, %silent);
	for (1 .. ceil($option{rounds} / 5))
	{
		my @victims;
		for my $side (@sides)
		{
			my (undef, $leader, $follower, $victim) = $side->settle;
			$side->start_puts(0.02, $leader, $follower);
			push @victims, $victim;
		}
		my $began = now();
		sleep(SILENCE);
		my $fault = now();
		$bed->isolate(\@victims);
		sleep(SILENCE + 1);
		for my $side (@sides)
		{
			my @puts = $side->stop_puts;
			push @{ $usual{$side} }, between($began, $fault, @puts);
			push @{ $silent{$side} }, between($fault, $fault + SILENCE, @puts);
		}
		$bed->heal;
	}
	heading('a follower goes silent');
	put_rows('before', \%usual);
	put_rows('meanwhile', \%silent);
	return;
}

# The longest time without an acknowledged put when the leader goes silent, in ms.
sub pause
{
	my ($side) = @_;
	my (undef, $leader, @followers) = $side->settle;
	$side->start_puts(0.02, @followers);

	# at any moment between two heartbeats
	sleep(0.3 + rand(0.2));
	$bed->isolate($leader);
	my $fault = now();
	wait_until(
		60,
		'a put without the leader of ' . $side->name,
		sub {
			any { $_->{ok} && $_->{sent} > $fault } $side->puts;
		});
	my @ends = sort { $a <=> $b } map { $_->{ended} } grep { $_->{ok} } $side->stop_puts;
	$bed->heal;
	return 1000 * max(map { $ends[$_] - $ends[ $_ - 1 ] } 1 .. $#ends);
}

sub silent_leader
{
	my %pauses;
	for (1 .. $option{rounds})
	{
		push @{ $pauses{$_} }, pause($_) for @sides;
	}
	@$_ = sort { $a <=> $b } @$_ for values %pauses;
	heading("the leader goes silent, $option{rounds} times");
	row('pause: shortest, ms', '.0f', sub { $pauses{ $_[0] }[0] });
	row('pause: median, ms', '.0f', sub { median(@{ $pauses{ $_[0] } }) });
	row('pause: longest, ms', '.0f', sub { $pauses{ $_[0] }[-1] });
	return;
}

# What the network makes of the delay: the median time until a closed port refuses, in ms.
sub round_trip
{
	my ($from, $to) = @_;
	my $probe =
	  'for (1 .. 11) { my $t = time; IO::Socket::INET->new("$ARGV[0]:9"); print 1000 * (time - $t), " " }';
	return median(
		split(
			' ',
			$from->must(
				[ qw(perl -MIO::Socket::INET -MTime::HiRes=time -e), $probe, $to->address ])));
}

sub distance
{
	my ($name, $jitter, $loss) = @_;
	my (%term, %trip, %puts);
	$_->settle for @sides;

	# A round trip passes the wires of two hosts in both directions.
	$_->delay(80 / 4, $jitter) for $bed->hosts;
	$bed->drop([ $bed->hosts ], [ $bed->hosts ], percent => $loss) if $loss;
	for my $side (@sides)
	{
		($term{$side}, my ($leader, $follower)) = $side->settle;
		$trip{$side} = round_trip($leader, $follower);
		$side->start_puts(0.2, $leader);
	}
	my $began = now();
	sleep($option{seconds} + 2);
	$puts{$_} = [ between($began, $began + $option{seconds}, $_->stop_puts) ] for @sides;
	heading($name);
	row('measured round trip, ms', '.1f', sub { $trip{ $_[0] } });
	put_rows('put', \%puts);
	row("elections in $option{seconds} s", 'd', sub { ($_[0]->settle)[0] - $term{ $_[0] } });
	$bed->heal;
	$_->delay(0) for $bed->hosts;
	return;
}

STDOUT->autoflush(1);
$_->() for @parts;
