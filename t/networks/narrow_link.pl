# A follower fetches the log over a link that it fills for longer than any timeout.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/networks/narrow_link.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use HostCluster;
use Test::More;

my $bed = Hosts->new;
my $cluster = HostCluster->new($bed, $bed->cluster(3));
my ($away, $other) = $cluster->followers;
my $host = $cluster->host($away);

# Every member keeps that much, so an election changes nothing.
my $missing = 15_000_000;
$host->pg_quorum('stop');
$cluster->sql(
	$other,
	"SET pg_quorum.commit_mode = immediate;
		SELECT count(quorum.put('k' || i, repeat('v', $missing / 150))) FROM generate_series(1, 150) i"
);
my $revision = $cluster->sql($other, 'SELECT quorum.revision()');

$host->limit_bandwidth(8);
my $before = $host->bytes_received;
$host->pg_quorum('start');
ok( $cluster->wait_until(
		'the follower',
		sub {
			$cluster->try_sql($other, "SELECT quorum.put('small', 'v')");
			return ($cluster->try_sql($away, 'SELECT revision FROM quorum.status') || 0) >=
			  $revision;
		}),
	'a follower behind a narrow link catches up');
cmp_ok($host->bytes_received - $before, '<', 1.3 * $missing, 'and gets each entry once');
is($cluster->sql($away, 'SELECT snapshots_received FROM quorum.pg_stat_quorum'),
	0, 'without a snapshot');

done_testing();
