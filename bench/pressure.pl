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
use Bench::Pressure::Draw;
use Bench::Pressure::Lists;
use Bench::Pressure::Neighbours;
use Bench::Pressure::Overload;
use Bench::Pressure::Ranges;
use Bench::Pressure::Side;
use Bench::Report;
use Getopt::Long;
use Hosts;
use JSON::PP;
use List::Util qw(max min pairs uniq);

# A row has:
#   prepare    gets a side ready, once
#   measure    gets a seed and the sides in their order, and returns the figures of each, as pairs
#   group      the options of each member's control group
#   fresh      whether each round needs new clusters
#   cluster    a name, if it has the same clusters as the other rows of this name
#   drawn      if each round has another load: gets the seed, and describes that
my %rows = (
	Bench::Pressure::Lists::rows(), Bench::Pressure::Ranges::rows(),
	Bench::Pressure::Overload::rows(), Bench::Pressure::Neighbours::rows());

# These stand for several rows.
my %sets = (
	answers => [qw(lists narrow limited ranges)],
	neighbours => [ Bench::Pressure::Draw::kinds() ]);

# A median would hide a failure, so the table has each round of these figures.
my $is_count = qr/failed|attempts|kills|lost|elections|starved|refused/;

my %option = (
	cores => 0.1,
	rows => 'answers,overload,neighbours,throttled,throttled_sql',
	rounds => 5,
	seed => 1,
	keys => 1_000_000,
	limit => 30);
GetOptions(\%option,
	qw(rows=s rounds=i seed=i cores=f keys=i limit=i alone etcd=s clients=s disks=s logs=s))
  or exit 2;
die "unknown argument \"$ARGV[0]\"\n" if @ARGV;
die "--rounds, --limit and --cores must be positive\n" if min(@option{qw(rounds limit cores)}) <= 0;
die "--keys must be at least 1000\n" if $option{keys} < 1000;
die "--seed must not be negative\n" if $option{seed} < 0;
my @names = uniq map { @{ $sets{$_} // [$_] } } split(/,/, $option{rows});
die "unknown row \"$_\"\n" for grep { !$rows{$_} } @names;
my @products = ($option{alone} ? () : 'etcd', 'pg_quorum');

sub seed_of { my ($round) = @_; return $option{seed} + $round - 1 }

# Run rounds of some rows on new clusters, and print a line of JSON for each row in each round.
sub measure
{
	my ($names, @rounds) = @_;
	my $first = $rows{ $names->[0] };
	my $bed = Hosts->new(disks => $option{disks}, logs => "$option{logs}/$names->[0]-$rounds[0]");
	my @sides = map { Bench::Pressure::Side->start($bed, $_, $first->{group}, %option) } @products;
	for my $prepare (grep { defined } map { $rows{$_}{prepare} } @$names)
	{
		$prepare->($_) for @sides;
	}
	for my $round (@rounds)
	{
		my @order = in_turn($round, @sides);
		for my $name (@$names)
		{
			my %figures;
			@figures{ map { $_->product } @order } =
			  $rows{$name}{measure}->(seed_of($round), @order);
			print encode_json([ $name, $round, \%figures ]), "\n";
		}
	}
	$_->power_cut for grep { $_->is_on } $bed->hosts;
	return;
}

sub record
{
	my ($name, $round, $figures) = @_;
	my $row = $rows{$name};
	if ($row->{drawn})
	{
		push @{ $row->{draws} }, "$name, round $round, " . $row->{drawn}->(seed_of($round));
		print STDERR "$row->{draws}[-1]\n";
	}
	for my $product (@products)
	{
		my @pairs = pairs(@{ $figures->{$product} });
		push @{ $row->{results}{$product} }, { map { @$_ } @pairs };
		push @{ $row->{figures} }, map { $_->key } @pairs;
		my @texts = map { $_->key . ': ' . Bench::Report::whole($_->value) } @pairs;
		print STDERR "$name, $product: ", join('; ', @texts), "\n" if @texts;
	}
	return;
}

sub measure_and_exit
{
	my ($names, @rounds) = @_;

	# Only an exit removes the control groups.
	local @SIG{qw(HUP INT TERM PIPE)} = (sub { exit 130 }) x 4;
	measure($names, @rounds);
	exit 0;
}

# Measure in another process, because each can have only one bed of hosts.  Returns false if a
# round could not be measured.
sub collect
{
	my ($names, @rounds) = @_;
	my $pid = open(my $child, '-|') // die "could not fork: $!\n";
	measure_and_exit($names, @rounds) if $pid == 0;
	while (my $line = <$child>)
	{
		record(@{ decode_json($line) });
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

sub list_of
{
	my (@values) = @_;
	return '-' if !grep { defined } @values;
	return join('; ', map { Bench::Report::whole($_) } @values);
}

# The cells of a figure: one for each side, and three for the ratio
sub cells
{
	my ($row, $figure) = @_;
	my %values = map { ($_ => [ values_of($row, $_, $figure) ]) } @products;
	my @lists = map { list_of(@{ $values{$_} }) } @products;
	return (@lists, ('-') x 3) if $figure =~ $is_count;

	my @medians = map { Bench::Report::figure(median_of(@{ $values{$_} })) } @products;
	my ($theirs, $ours) = ($values{etcd} // [], $values{pg_quorum});
	my @comparable = grep { $theirs->[$_] && defined $ours->[$_] } 0 .. $#$theirs;
	my @ratios = map { $ours->[$_] / $theirs->[$_] } @comparable;
	my @spread = @ratios ? (median(@ratios), min(@ratios), max(@ratios)) : (undef) x 3;
	return ($row->{drawn} ? @lists : @medians, map { Bench::Report::figure($_) } @spread);
}

sub print_line { my (@cells) = @_; print '| ', join(' | ', @cells), " |\n"; return }

STDOUT->autoflush(1);
my $status = 0;
my %cluster_of = map { ($_ => $rows{$_}{cluster} // $_) } @names;
for my $cluster (uniq @cluster_of{@names})
{
	my @together = grep { $cluster_of{$_} eq $cluster } @names;
	my @rounds = 1 .. $option{rounds};
	for my $batch ($rows{ $together[0] }{fresh} ? map { [$_] } @rounds : \@rounds)
	{
		collect(\@together, @$batch) or $status = 1;
	}
}

my @headings = ('row', 'figure', @products, qw(ratio lowest highest));
print_line(@headings);
print '|---' x @headings, "|\n";
for my $name (@names)
{
	print_line($name, $_, cells($rows{$name}, $_)) for uniq @{ $rows{$name}{figures} // [] };
}
my @draws = map { @{ $rows{$_}{draws} // [] } } @names;
print "\n", map { "- $_\n" } @draws if @draws;
exit $status;
