# pressure.pl - the rounds and the table of bench/pressure.  The rows are in lib/Bench/Pressure,
# and their clients in tools/pressure.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/pressure.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/lib", "$FindBin::RealBin/../t/lib";
use Bench::Common qw(in_turn median);
use Bench::Pressure::Lists;
use Bench::Pressure::Overload;
use Bench::Pressure::Ranges;
use Bench::Pressure::Side;
use Bench::Report;
use Getopt::Long;
use Hosts;
use JSON::PP;
use List::Util qw(max min pairs uniq);

# A row has:
#   prepare   gets a side ready, once
#   measure   gets the sides in their order, and returns the figures of each, as pairs
#   group     the options of each member's control group
#   fresh     whether each round needs new clusters
my %rows = (
	Bench::Pressure::Lists::rows(),
	Bench::Pressure::Ranges::rows(),
	Bench::Pressure::Overload::rows());

# A median would hide a failure, so the table has each round of these figures.
my $is_count = qr/failed|attempts|kills|lost|elections/;

my %option =
  (rows => 'lists,narrow,limited,ranges,overload', rounds => 5, keys => 1_000_000, limit => 30);
GetOptions(\%option, qw(rows=s rounds=i keys=i limit=i alone etcd=s clients=s disks=s logs=s))
  or exit 2;
die "unknown argument \"$ARGV[0]\"\n" if @ARGV;
die "--rounds and --limit must be positive\n" if min(@option{qw(rounds limit)}) <= 0;
die "--keys must be at least 1000\n" if $option{keys} < 1000;
my @names = map { $rows{$_} ? $_ : die "unknown row \"$_\"\n" } split(/,/, $option{rows});
my @products = ($option{alone} ? () : 'etcd', 'pg_quorum');

# Run rounds of a row on new clusters, and print a line of JSON for each.
sub measure
{
	my ($name, @rounds) = @_;
	my $row = $rows{$name};
	my $bed = Hosts->new(disks => $option{disks}, logs => "$option{logs}/$name-$rounds[0]");
	my @sides = map { Bench::Pressure::Side->start($bed, $_, $row->{group}, %option) } @products;
	$row->{prepare}->($_) for @sides;
	for my $round (@rounds)
	{
		my @order = in_turn($round, @sides);
		my %figures;
		@figures{ map { $_->product } @order } = $row->{measure}->(@order);
		print encode_json(\%figures), "\n";
	}
	$_->power_cut for grep { $_->is_on } $bed->hosts;
	return;
}

sub record
{
	my ($name, $figures) = @_;
	my $row = $rows{$name};
	for my $product (@products)
	{
		my @pairs = pairs(@{ $figures->{$product} });
		push @{ $row->{results}{$product} }, { map { @$_ } @pairs };
		push @{ $row->{figures} }, map { $_->key } @pairs;
		my @texts = map { $_->key . ': ' . Bench::Report::whole($_->value) } @pairs;
		print STDERR "$name, $product: ", join('; ', @texts), "\n";
	}
	return;
}

sub measure_and_exit
{
	my ($name, @rounds) = @_;

	# Only an exit removes the control groups.
	local @SIG{qw(HUP INT TERM PIPE)} = (sub { exit 130 }) x 4;
	measure($name, @rounds);
	exit 0;
}

# Measure in another process, because each can have only one bed of hosts.  Returns false if a
# round could not be measured.
sub collect
{
	my ($name, @rounds) = @_;
	my $pid = open(my $child, '-|') // die "could not fork: $!\n";
	measure_and_exit($name, @rounds) if $pid == 0;
	while (my $line = <$child>)
	{
		record($name, decode_json($line));
	}
	return close($child);
}

# A figure in each round; undef where it does not exist, like the time of lists that fail
sub values_of
{
	my ($row, $product, $figure) = @_;
	return map { $_->{$figure} } @{ $row->{results}{$product} };
}

sub median_of
{
	my (@values) = @_;
	my @known = grep { defined } @values;
	return @known ? median(@known) : undef;
}

# The cells of a figure: one for each side, and three for the ratio
sub cells
{
	my ($row, $figure) = @_;
	if ($figure =~ $is_count)
	{
		my @lists = map { join(', ', values_of($row, $_, $figure)) } @products;
		return (@lists, ('-') x 3);
	}
	my %values = map { ($_ => [ values_of($row, $_, $figure) ]) } @products;
	my @medians = map { median_of(@{ $values{$_} }) } @products;
	my ($theirs, $ours) = ($values{etcd} // [], $values{pg_quorum});
	my @comparable = grep { $theirs->[$_] && defined $ours->[$_] } 0 .. $#$theirs;
	my @ratios = map { $ours->[$_] / $theirs->[$_] } @comparable;
	my @spread = @ratios ? (median(@ratios), min(@ratios), max(@ratios)) : (undef) x 3;
	return map { Bench::Report::figure($_) } @medians, @spread;
}

sub print_line { my (@cells) = @_; print '| ', join(' | ', @cells), " |\n"; return }

STDOUT->autoflush(1);
my $status = 0;
for my $name (@names)
{
	my @rounds = 1 .. $option{rounds};
	for my $batch ($rows{$name}{fresh} ? map { [$_] } @rounds : \@rounds)
	{
		collect($name, @$batch) or $status = 1;
	}
}

my @headings = ('row', 'figure', @products, qw(ratio lowest highest));
print_line(@headings);
print '|---' x @headings, "|\n";
for my $name (@names)
{
	print_line($name, $_, cells($rows{$name}, $_)) for uniq @{ $rows{$name}{figures} // [] };
}
exit $status;
