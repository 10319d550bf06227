# Slow downloads hold up no shorter list, and an answer waits whatever its last bytes are.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/gateway/slow_downloads.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use List::Util qw(sum0);
use QuorumCluster;
use Reader;
use Reads;
use Test::More;
use Time::HiRes 'sleep';

my $cluster = QuorumCluster->new(
	'downloads',
	members => 1,
	gateway => 1,
	conf => "pg_quorum.request_timeout = '1h'\npg_quorum.client_memory = '64MB'")->start;
my $endpoint = $cluster->endpoint(1);
my $reads = Reads->new($cluster);
$reads->fill('huge/', 120, 100_000);
$reads->fill('list/', 12, 100_000);

sub metric { my ($name) = @_; return Reader::metric($cluster, $name) }

sub reader
{
	my ($kind, $prefix, %options) = @_;
	my $reader = Reader->new($endpoint, %options);
	$reader->ask($reads->make($kind, $prefix));
	return $reader;
}

# With eight of them, some have to wait.
for my $count (3, 8)
{
	my @slow = map { reader('range', 'huge/', bytes_a_step => 10_000) } 1 .. $count;
	my $pace = sub { sleep(0.1); return 0 };
	Reader::run_until($cluster, sub { $pace->() || metric('buffered_bytes') > 35_000_000 }, @slow);

	my @lists = map { reader($_, 'list/') } qw(range txn write);
	Reader::run_until(
		$cluster,
		sub {
			$pace->() || !grep { $_->is_busy } @lists;
		},
		@lists,
		@slow);
	is(Reader::outcomes(@lists), 'right x 3', "lists are answered beside $count slow downloads");
	unlike(Reader::outcomes(@slow), qr/right/, 'before any of those has ended');

	@slow = ();
	ok($cluster->wait_until('free memory', sub { metric('buffered_bytes') < 100_000 }),
		'their memory is given back');
}

# These answers end at each few bytes around a megabyte.  The larger ones wait for the first answer.
my @prefixes = map { sprintf('edge%02d/', $_) . 'x' x $_ } map { 8 * $_ } 3 .. 10;
$reads->fill($_, 1, 2**20 - 96) for @prefixes;
for my $kind (qw(range sorted txn))
{
	my $proxy = reader('range', 'huge/', window => 0);
	$cluster->wait_until('an unread answer', sub { metric('buffered_bytes') > 12_000_000 });
	my @ids = map { $proxy->ask($reads->make($kind, $_)) } @prefixes;
	$proxy->open_window($_) for @ids;
	my $ended = sub {
		return scalar grep { defined $proxy->outcome($_) } @ids;
	};
	$cluster->wait_until('an outcome or a wait for each',
		sub { $proxy->step; $ended->() + metric('waiting_answers') >= @ids });
	$proxy->cancel(1);
	Reader::run($cluster, $proxy);
	is(sum0(map { $proxy->outcome($_) eq 'right' } @ids), scalar @ids, "$kind: no size fails");
}

$cluster->stop;
done_testing();
