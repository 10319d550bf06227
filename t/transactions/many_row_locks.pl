# A statement locks all its rows of quorum.keys, or fails.
#
# Tier: ci
# Needs: nothing
# Also in: main
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/transactions/many_row_locks.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use QuorumCluster;
use RowLocker;
use Test::More;

my $cluster =
  QuorumCluster->new('many_locks', members => 1, conf => "pg_quorum.request_timeout = '60s'")
  ->start;
my $proxy = $cluster->start_proxy("pg_quorum.request_timeout = '60s'");
my %conninfo = (member => $cluster->conninfo(1), proxy => $proxy->connstr('postgres'));
my ($first, $scan_limit) = (100_001, 50_000);

sub rows
{
	my ($count) = @_;
	return "SELECT n, '' FROM generate_series($first, $first + $count - 1) n";
}

sub nth_key { my ($n) = @_; return $first + $n - 1 }

for (my $skip = 0; $skip <= $scan_limit; $skip += 5000)
{
	$cluster->sql(1,
		'INSERT INTO quorum.keys (key, value) ' . rows($skip + 5000) . " OFFSET $skip");
}

for my $place (sort keys %conninfo)
{
	my ($one, $two) = map { RowLocker->new($cluster, $conninfo{$place}) } 1, 2;
	my $take = 'SELECT min(key), max(key) FROM'
	  . ' (SELECT key FROM quorum.keys ORDER BY key LIMIT 1500 FOR UPDATE SKIP LOCKED) batch';

	$one->run("BEGIN; $take");
	is( $two->run($take),
		nth_key(1501) . '|' . nth_key(3000),
		"$place: two large batches have no row in common");
	$one->run('ROLLBACK');
	$two->await_free($first);

	my $insert = 'INSERT INTO quorum.keys (key, value)';
	my $keep =
	  "ON CONFLICT (key) DO UPDATE SET value = '' WHERE keys.key < '" . nth_key(5001) . "'";
	is($one->run("BEGIN; $insert " . rows(7500) . " $keep"), '', "$place: a large upsert");
	is($two->probe(nth_key(7500)), 'locked', "$place: locks its last unchanged row");
	is($one->run("$insert " . rows(7501) . " $keep; ROLLBACK"),
		'54000', "$place: a larger one fails");
	is( $one->run(
			"$insert " . rows(7501) . ' ON CONFLICT (key) DO UPDATE SET value = 1 WHERE false'),
		'54000',
		"$place: also if it changes no row");
	$two->await_free($first);
	is( $one->run("$insert SELECT '" . nth_key(6000) . "', '' FROM generate_series(1, 8000) $keep"),
		'',
		"$place: an unchanged row counts once");
	$two->await_free(nth_key(6000));
}

# All rows of the join are the same row.  The query after it reaches the limit.
my ($one, $two) = map { RowLocker->new($cluster, $conninfo{member}) } 1, 2;
is( $one->run(
		"SELECT count(*) FROM (SELECT FROM generate_series(0, $scan_limit), quorum.keys WHERE key = '$first' FOR SHARE OF keys) r"
	),
	$scan_limit + 1,
	'a row that is returned again does not count again');
$one->run('BEGIN; DECLARE c CURSOR FOR SELECT FROM quorum.keys ORDER BY key FOR UPDATE');
is($one->run("MOVE $scan_limit c"), '', 'a query locks as many rows as the limit allows');
is($two->probe(nth_key($scan_limit)), 'locked', 'also the last one');
is($one->run('MOVE c'), '54000', 'and fails at the next');
ok($two->await_free($first), 'which unlocks them');

$proxy->stop;
$cluster->stop;
done_testing();
