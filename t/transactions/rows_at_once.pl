# FOR SHARE and FOR UPDATE ask the leader for many rows at a time, and lock no row that they
# would not lock one by one.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/transactions/rows_at_once.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use IdleSession;
use QuorumCluster;
use Test::More;

use constant ROWS => 2000;

my $cluster =
  QuorumCluster->new('many', members => 1, conf => "pg_quorum.request_timeout = '2min'")->start;
my ($locker, $other) = map { IdleSession->new($cluster, 1) } 1 .. 2;
my $all = "quorum.keys WHERE key LIKE 'r/%'";
$other->sql("INSERT INTO quorum.keys (key, value) SELECT 'r/' || to_char(n, 'FM0000'), n % 2"
	  . " FROM generate_series(1, ${\ROWS}) n");

sub rounds { return $other->sql('SELECT read_rounds FROM quorum.pg_stat_quorum') }

sub locked_rows
{
	return ROWS - $other->sql("SELECT count(*) FROM (SELECT FROM $all FOR UPDATE SKIP LOCKED) k");
}

for my $level ('READ COMMITTED', 'REPEATABLE READ')
{
	for my $mode (qw(SHARE UPDATE))
	{
		my $before = rounds();
		$locker->sql("BEGIN ISOLATION LEVEL $level; SELECT key FROM $all FOR $mode");
		cmp_ok(rounds() - $before, '<', ROWS / 20, "FOR $mode at $level needs few rounds");
		is(locked_rows(), ROWS, 'and locks all rows');
		$locker->sql('ROLLBACK');
	}
}

sub block { my ($body) = @_; return "DO \$\$ DECLARE k text; BEGIN $body; END \$\$" }

for (
	[ 'a filter', ROWS / 2, "SELECT key FROM $all AND value = '1' FOR UPDATE" ],
	[ 'LIMIT', 30, "SELECT key FROM $all LIMIT 30 FOR UPDATE" ],
	[ 'an outer LIMIT', 3, "SELECT FROM (SELECT key FROM $all FOR UPDATE) k LIMIT 3" ],
	[ 'a cursor', 30, "DECLARE c CURSOR FOR SELECT key FROM $all FOR UPDATE; FETCH 30 c" ],
	[ 'SELECT INTO', 1, block("SELECT key INTO k FROM $all FOR UPDATE") ],
	[ 'EXISTS', 1, "SELECT EXISTS (SELECT FROM $all FOR UPDATE)" ],
	[
		'a volatile filter',
		ROWS / 4, "CREATE SEQUENCE s; SELECT key FROM $all AND nextval('s') % 4 = 0 FOR UPDATE"
	])
{
	my ($name, $expected, $statement) = @$_;
	$locker->sql("BEGIN; $statement");
	is(locked_rows(), $expected, "$name locks only its rows");
	$locker->sql('ROLLBACK');
}

# The scan has read its batch when it begins to wait for the first row.
$other->sql("BEGIN; UPDATE quorum.keys SET value = 'new' WHERE key IN ('r/0001', 'r/0010');"
	  . "DELETE FROM quorum.keys WHERE key IN ('r/0011', 'r/0700')");
$locker->begin("BEGIN; SELECT count(*) || ' ' || count(*) FILTER (WHERE value = 'new')"
	  . " FROM (SELECT value FROM $all FOR SHARE) k");
$cluster->wait_until(
	'the wait',
	sub {
		$cluster->sql(1, 'SELECT wait_event_type FROM pg_stat_activity WHERE pid = ' . $locker->pid)
		  eq 'Extension';
	});
$other->sql("UPDATE quorum.keys SET value = 'new' WHERE key = 'r/1500'; COMMIT");
is($locker->result, (ROWS - 2) . ' 3', 'rows that have changed are returned as they are now');
$other->sql("SET lock_timeout = '1min'");
ok(eval { $other->sql("INSERT INTO quorum.keys (key, value) VALUES ('r/0700', '')"); 1 },
	'and a deleted one is not locked');

$cluster->stop('immediate');
done_testing();
