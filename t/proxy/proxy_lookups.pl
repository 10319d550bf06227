# Subqueries and lateral joins that look up keys or ranges of quorum.keys for each row return what
# they do with an ordinary table, and take a proxy few round trips.  So do changes and row locks.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/proxy/proxy_lookups.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Dice 'pick';
use FaultSeed 'fault_seed';
use List::Util 'sum0';
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

Psql::keep_all_sessions();

my $cluster =
  QuorumCluster->new('lookups', members => 1, conf => "pg_quorum.request_timeout = '120s'")->start;
my $member = $cluster->node(1);
my $proxy = $cluster->start_proxy;

sub px { my ($sql) = @_; return $proxy->safe_psql('postgres', $sql) }
sub on_keys { my ($sql) = @_; return $sql =~ s/KEYS/quorum.keys/gr }
sub on_copy { my ($sql) = @_; return $sql =~ s/KEYS/copy/gr }

sub digest
{
	my ($query) = @_;
	return "SELECT count(*), md5(string_agg(q::text, ',' ORDER BY q::text)) FROM ($query) q;";
}

# Folder n has n % 7 keys, and folder 50 has 400.
$cluster->sql(1, <<'SQL');
INSERT INTO quorum.keys (key, value) SELECT 'k/' || n || '/' || i, n * i
FROM generate_series(1, 300) n, generate_series(1, CASE n WHEN 50 THEN 400 ELSE n % 7 END) i;
INSERT INTO quorum.keys (key_bytes, value) VALUES ('k/3/\377', 'not text');
SQL
$_->safe_psql('postgres', <<'SQL') for $member, $proxy;
CREATE TABLE copy AS SELECT * FROM quorum.keys;
CREATE INDEX ON copy (key);
CREATE INDEX ON copy (key_bytes);
CREATE TABLE items (id int PRIMARY KEY, dir text COLLATE "C", note text);
INSERT INTO items SELECT i, 'k/' || i * 7 % 320 || '/' FROM generate_series(0, 399) i;
INSERT INTO items VALUES (-1, NULL), (-2, 'k/3/'), (-3, repeat('long', 5000));
ANALYZE;
SQL

my $first = "SELECT value FROM KEYS WHERE key = dir || 1";
my $folder = 'FROM KEYS WHERE key ^@ dir';
my $lateral = 'SELECT id, k FROM items LEFT JOIN LATERAL';
for my $query (
	"$lateral ($first LIMIT 1) k ON true",
	"$lateral (SELECT key $folder ORDER BY key LIMIT 1) k ON true",
	"$lateral (SELECT key $folder AND value LIKE '%0' ORDER BY key DESC LIMIT 2) k ON true",
	"$lateral (SELECT count(*), max(value) $folder) k ON true",
	"$lateral (SELECT min(key), max(key) $folder) k ON true",
	"$lateral (SELECT key FROM KEYS WHERE key > dir ORDER BY key LIMIT 1) k ON true",
	"$lateral (SELECT key FROM KEYS WHERE key IN (dir || 1, dir || 3, '') ORDER BY key DESC LIMIT 1) k ON true",
	"$lateral (SELECT key FROM KEYS WHERE key ^@ (dir || 2) OR key = dir || 5 ORDER BY key OFFSET 1) k ON true",
	"$lateral ($first UNION ALL SELECT key FROM KEYS WHERE key ^@ (dir || 3)) k ON true",
	"SELECT id, key FROM items JOIN KEYS ON key ^@ dir",
	"SELECT id, ($first), ARRAY(SELECT key_bytes $folder ORDER BY key) FROM items",
	"SELECT i, ($first) FROM items i WHERE id % 3 > 0 AND ($first) < '5' AND id <> 11",
	"SELECT id FROM items WHERE id = 1 OR '60' IN (SELECT value $folder)",
	"SELECT sum(($first)::int) FROM items",
	"SELECT ($first) FROM items JOIN generate_series(1, 300) id USING (id)",
	"SELECT (SELECT value FROM KEYS WHERE key = 'k/' || o.value || '/1') FROM KEYS o",
	"SELECT (SELECT value FROM KEYS WHERE key = dir || (SELECT min(id) + 4 FROM items)) FROM items",
	"SELECT (SELECT count(*) FROM KEYS WHERE key_bytes >= (dir || 2)::bytea AND key_bytes < (dir || 3)::bytea) FROM items",
	"SELECT (SELECT max(($first)) FROM items WHERE id < n AND id > (SELECT n - 30)) FROM unnest('{20,300}'::int[]) n"
  )
{
	is(px(digest(on_keys($query))), px(digest(on_copy($query))), "the rows of $query");
	my @trips = px('EXPLAIN ANALYZE ' . on_keys($query)) =~ /Round Trips: (\d+)/g;
	ok(@trips && sum0(@trips) < 30, 'in fewer than thirty round trips') || diag("@trips");
}

my $guarded = "(SELECT value FROM KEYS WHERE key = 'k/' || 300 / (id - 30) || '/1')";
for my $sql (
	digest("SELECT CASE WHEN id <> 30 THEN $guarded END FROM items"),
	digest("$lateral ($guarded LIMIT sign(abs(id - 30))) k ON true"),
	"BEGIN; UPDATE items SET note = ($first); " . digest('TABLE items') . 'ROLLBACK',
	"BEGIN; UPDATE items SET (note, dir) = (SELECT min(value), max(key) $folder) WHERE id > 5; "
	. digest('TABLE items')
	. 'ROLLBACK',
	"BEGIN; DECLARE c CURSOR FOR SELECT ($first) FROM items; MOVE 5 c; FETCH PRIOR c; "
	. "DELETE FROM items WHERE CURRENT OF c RETURNING id; ROLLBACK",
	"SET enable_hashjoin = off; SET enable_nestloop = off; SET enable_material = off; "
	. digest(
		"SELECT b.id FROM (SELECT id / 2 AS id FROM items) a JOIN items b USING (id) WHERE ($first) < '5'"
	),
	"BEGIN; UPDATE KEYS o SET value = (SELECT max(value) FROM KEYS WHERE key ^@ left(o.key, -1)) WHERE key ^@ 'k/1'; "
	. digest("SELECT ($first) FROM items")
	. 'ROLLBACK')
{
	is(px(on_keys($sql)), px(on_copy($sql)), $sql);
}
like(
	($proxy->psql('postgres', on_keys("SELECT $guarded FROM items")))[2],
	qr/division by zero/,
	'an operand that is needed still fails');

# The update evaluates the subquery again for a row that another transaction has changed.
my ($other, $update) = map { $cluster->session_on($proxy) } 1, 2;
$cluster->send_to($other,
	"BEGIN; UPDATE items SET dir = 'k/6/' WHERE id IN (1, 100); SELECT 'changed';");
$cluster->hear($other, qr/changed/) or die 'no answer';
$cluster->send_to($update, on_keys("UPDATE items SET note = ($first); SELECT 'updated';"));
$cluster->wait_until('the update waits',
	sub { px('SELECT count(*) FROM pg_locks WHERE NOT granted') == 1 });
$cluster->send_to($other, 'COMMIT;');
$cluster->hear($update, qr/updated/) or die 'no answer';
is(px(on_copy("SELECT count(*) FROM items WHERE note IS DISTINCT FROM ($first)")),
	0, 'a row that has changed meanwhile gets the key of its new version');

# Random conditions, with constants or with the columns of a row
sub condition
{
	my ($depth, @columns) = @_;
	my $operand = sub {
		pick(@columns, @columns, "'k/" . int(rand(60)) . "'") . pick('', '', " || '2'", " || '/'");
	};
	return '('
	  . join(pick(' OR ', ' OR ', ' AND '),
		map { condition($depth - 1, @columns) } 0 .. 1 + rand(2))
	  . ')'
	  if $depth > 0 && rand() < 0.8;
	my ($one, $two) = ($operand->(), $operand->());
	return pick(
		"key ^@ ($one)",
		"key LIKE ($one || '%')",
		"key = $one || '1'",
		"key IN ($one || '1', $two || '/1')",
		"key BETWEEN $one AND $one || '4'",
		"key_bytes > ($one)::bytea",
		"key <= $one",
		"key ^@ ANY (ARRAY[$one, $two])",
		"value LIKE '%2'");
}

sub random_query
{
	my $order = pick('key, key_bytes', 'key DESC NULLS LAST', 'key_bytes', 'key_bytes DESC');
	my $limit = pick(1, 3, 30, 'ALL');
	my @columns = pick(0, 1) ? 'dir' : ();
	my $rows =
		'SELECT key_bytes, value FROM KEYS WHERE '
	  . condition(2, @columns)
	  . " ORDER BY $order LIMIT $limit";
	my $list = "ARRAY(SELECT r::text FROM ($rows) r)";
	return "SELECT md5(${list}::text);" if !@columns;
	my $items = '(SELECT * FROM items WHERE id BETWEEN 40 AND 52) i';
	return digest(
		pick("SELECT id, $list FROM $items", "SELECT id, k FROM $items, LATERAL ($rows) k"));
}

srand(fault_seed());
for my $query (map { random_query() } 1 .. 60)
{
	my $expected = px(on_copy($query));
	is($member->safe_psql('postgres', on_keys($query)) . ' ' . px(on_keys($query)),
		"$expected $expected", $query);
}

# Only the ranges of an OR are conditions of a transaction's writes.
for my $node ($member, $proxy)
{
	for ([ 'k/10/new' => 'fails' ], [ 'z' => 'fails' ], [ 'k/11/new' => 'commits' ])
	{
		my ($key, $expected) = @$_;
		my $session = $cluster->session_on($node);
		$cluster->send_to(
			$session,
			"BEGIN ISOLATION LEVEL REPEATABLE READ;
			 SELECT 'read', count(*) FROM quorum.keys WHERE key ^@ 'k/10/' OR key > 'k/99';");
		$cluster->hear($session, qr/read\|\d/) or die 'no answer';
		$cluster->sql(1, "SELECT quorum.put('$key', '')");
		$cluster->send_to($session,
			"SELECT quorum.put('a', ''); COMMIT;\n\\echo state :LAST_ERROR_SQLSTATE .");
		$cluster->hear($session, qr/state \w+ \./) or die 'no answer';
		like(
			$session->{out},
			$expected eq 'fails' ? qr/state 40001/ : qr/state 00000/,
			$node->name . ": after a write of $key, it $expected");
		$cluster->close_session($session);
	}
}

# The statements that the member executes and parses for 100 more rows
$cluster->sql(1, 'ALTER SYSTEM SET log_min_duration_statement = 0');
$member->reload;

sub work_of
{
	my ($statement) = @_;
	my @counts;
	for my $rows (10, 110)
	{
		my $offset = -s $member->logfile;
		my $session = $cluster->session_on($proxy);
		$cluster->send_to($session,
			"BEGIN; DO \$\$ BEGIN FOR i IN 1 .. $rows LOOP $statement; END LOOP; END \$\$; ROLLBACK; SELECT 'done';"
		);
		$cluster->hear($session, qr/done/) or die 'no answer';
		$cluster->close_session($session);
		my $log = slurp_file($member->logfile, $offset) =~ s/^.*pg_quorum scout.*//mgr;
		push @counts, [ map { scalar(() = $log =~ /ms +$_/g) } qr/execute|statement/, 'parse' ];
	}
	return join(' ', map { $counts[1][$_] - $counts[0][$_] } 0, 1);
}

my $row = "WHERE key = 'k/50/' || i";
is(work_of("INSERT INTO quorum.keys (key, value) VALUES ('new/' || i, '')"),
	'100 0', 'an insertion takes one round trip, and is not parsed again');
is(work_of($_), '200 0', "two: $_")
  for "UPDATE quorum.keys SET value = value || 1 $row", "DELETE FROM quorum.keys $row",
  map { "PERFORM FROM quorum.keys $row FOR UPDATE$_" } '', ' SKIP LOCKED';

$proxy->stop;
$cluster->stop;
done_testing();
