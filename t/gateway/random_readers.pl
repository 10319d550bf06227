# Random clients ask for large answers with little memory.  Some are slow, some cancel calls or hang
# up, and some never read.  Each that reads gets what a plain table has, and the limit holds.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/gateway/random_readers.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Dice 'pick';
use Gateway 'reload_gateway';
use List::Util qw(max);
use QuorumCluster;
use Reader;
use Reads;
use Test::More;

use constant MB => 1024 * 1024;

my $first_seed = $ENV{PGQ_READERS_SEED} // 1;
my $rounds = $ENV{PGQ_READERS_ROUNDS} // 3;

# With these, streams of large values meet the end of the least memory.
my @hard_seeds = $ENV{PGQ_READERS_SEED} ? () : (123, 125, 139);

my $cluster = QuorumCluster->new(
	'readers',
	members => 1,
	gateway => 1,
	conf => "pg_quorum.request_timeout = '1h'")->start;
my $endpoint = $cluster->endpoint(1);
my $reads = Reads->new($cluster);

# Numbers and sizes of values.  The answers lie on both sides of the bounds of each class.
my %shapes = (
	'a/' => [ 3, 1000 ],
	'b/' => [ 3, 10_000 ],
	'c/' => [ 40, 1000 ],
	'd/' => [ 10, 100_000 ],
	'e/' => [ 2, 1_200_000 ],
	'f/' => [ 300, 10_000 ],
	'g/' => [ 10, 500_000 ]);
my @prefixes = sort keys %shapes;
$reads->fill($_, @{ $shapes{$_} }) for @prefixes;

sub held { return Reader::metric($cluster, 'buffered_bytes') }

# A client with its calls.  One of them may be cancelled right away.
sub draw_reader
{
	my (%options) = @_;
	my $json = rand() < 0.2;
	my $reader = Reader->new($endpoint, from => '127.0.0.' . pick(1 .. 3), json => $json, %options);
	if ($json)
	{
		$reader->ask($reads->make('range', pick(@prefixes)));
		return $reader;
	}
	my @ids =
	  map { $reader->ask($reads->make(pick(Reads::KINDS), pick(@prefixes))) } 1 .. pick(1, 3, 12);
	$reader->cancel(pick(@ids)) if rand() < 0.3;
	return $reader;
}

sub round
{
	my ($seed) = @_;
	srand($seed);
	my $megabytes = pick(16, 24, 64);
	reload_gateway($cluster->node(1), $endpoint, client_memory => "${megabytes}MB");

	my @deaf = map { draw_reader(bytes_a_step => 0, window => pick(0, undef)) } 1 .. pick(0, 2, 6);
	my @leaving = map { draw_reader(bytes_a_step => 0) } 1 .. pick(0, 3);
	my @readers = map { draw_reader(bytes_a_step => pick(100_000, 4 * MB)) } 1 .. pick(1, 4, 10);
	my ($steps, $most) = (0, 0);
	my $after_step = sub {
		return 0 if ++$steps % 20 != 0;
		shift @leaving;
		$most = max($most, held());
		return 0;
	};
	Reader::run_until($cluster, $after_step, @readers, @deaf, Reader->new($endpoint, window => 0));

	my $outcomes = Reader::outcomes(@readers);
	like(
		$outcomes,
		qr/^(?:(?:cancelled|right) x \d+(?:, |$))+$/,
		"seed $seed: those who read get all ($outcomes)");

	# A message of a stream may pass the limit.
	cmp_ok($most, '<', ($megabytes + 4) * MB, "seed $seed: within $megabytes MB");
	return;
}

for my $seed (@hard_seeds, $first_seed .. $first_seed + $rounds - 1)
{
	round($seed);
	ok($cluster->wait_until('free memory', sub { held() < 100_000 }),
		"seed $seed: all memory is given back");
}

$cluster->stop;
done_testing();
