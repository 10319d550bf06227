# A proxy's join with quorum.keys fetches the keys of many rows together, and returns what a
# join with an ordinary table returns.
#
# Tier: default
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/proxy/proxy_joins.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

Psql::keep_all_sessions();

$ENV{PGCLIENTENCODING} = 'UTF8';

my $cluster = QuorumCluster->new('joins', members => 1, conf => "pg_quorum.request_timeout = '120s'")->start;
my $proxy = $cluster->start_proxy;

sub px { return $proxy->safe_psql($_[1] // 'postgres', "SET enable_hashjoin = off; SET enable_mergejoin = off; $_[0]") }

sub round_trips
{
	my ($query, $before) = @_;
	return join(' ', px(($before // '') . "EXPLAIN (ANALYZE, VERBOSE) $query") =~ /Round Trips: (\d+)/g);
}

# A third of the items has no key in the store, and some have the same one.
$cluster->sql(1, q{SET pg_quorum.commit_mode = on_commit;
	SELECT count(quorum.put('k/' || i, i)) FROM generate_series(1, 3000) i WHERE i % 3 <> 0;
	SELECT quorum.put('\xff'::bytea, 'binary')});
px(q{CREATE TABLE copy AS SELECT * FROM quorum.keys; CREATE INDEX ON copy (key); CREATE INDEX ON copy (key_bytes);
	CREATE TABLE items (id int PRIMARY KEY, key varchar, note text);
	INSERT INTO items SELECT i, 'k/' || i * 7 % 2500 FROM generate_series(1, 3000) i;
	INSERT INTO items VALUES (-1, NULL), (-2, ''), (-3, repeat('long', 5000));
	CREATE TABLE parts (LIKE items) PARTITION BY HASH (id);
	CREATE TABLE part0 PARTITION OF parts FOR VALUES WITH (MODULUS 2, REMAINDER 0);
	CREATE TABLE part1 PARTITION OF parts FOR VALUES WITH (MODULUS 2, REMAINDER 1);
	INSERT INTO parts TABLE items; ANALYZE});

for my $query (
	'SELECT id, value FROM items JOIN KEYS k USING (key)',
	'SELECT i, k FROM items i LEFT JOIN KEYS k ON k.key = i.key AND k.value < \'5\'',
	'SELECT id FROM items i WHERE EXISTS (SELECT FROM KEYS k WHERE k.key = i.key)',
	'SELECT id FROM items i WHERE NOT EXISTS (SELECT FROM KEYS k WHERE k.key = i.key)',
	"SELECT id, value_json FROM items JOIN KEYS k ON k.key = 'k/' || id % 10 AND k.key > 'k/3'",
	"SELECT id, k.key, value FROM items i JOIN KEYS k ON key_bytes = CASE WHEN id % 5 = 0 THEN '\\xff' ELSE i.key::bytea END",
	"SELECT id, a.value, b.value FROM parts p LEFT JOIN KEYS a USING (key) LEFT JOIN KEYS b ON b.key = 'k/1' || a.value",
	'SELECT id, value FROM (SELECT * FROM items ORDER BY id DESC) i JOIN KEYS k USING (key) UNION ALL SELECT 0, \'\'',
	'WITH j AS MATERIALIZED (SELECT id, value FROM items JOIN KEYS k USING (key)) TABLE j',
	"SELECT (SELECT string_agg(value, ',' ORDER BY id) FROM items JOIN KEYS k ON k.key = 'k/' || id * n WHERE id BETWEEN n AND 200) FROM generate_series(1, 3) n",
	"SELECT id, value FROM items i JOIN KEYS k ON k.key IN (i.key, note) AND k.key ^@ 'k/2'",
	"SELECT id, value FROM items JOIN KEYS k ON k.key = 'k/' || id + quorum.get('k/1')::int")
{
	my ($ours, $plain) = map { $query =~ s/KEYS/$_/gr } 'quorum.keys', 'copy';
	my $digest = sub { px("SET work_mem = '64kB'; SELECT count(*), md5(string_agg(q::text, ',' ORDER BY q::text)) FROM ($_[0]) q") };
	is($digest->($ours), $digest->($plain), "the rows of $query");
	like(round_trips($ours), qr/^1?\d( 1?\d)?$/, 'in fewer than twenty round trips');
}

my $join = 'FROM items JOIN quorum.keys USING (key)';
like(px("EXPLAIN ANALYZE SELECT value $join LIMIT 3"), qr/Scan on items .*actual .* rows=9\b/, 'a query that needs few rows reads few');
is(px("SET statement_timeout = '120s'; WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n)
		SELECT value FROM n JOIN quorum.keys ON key = 'k/' || i WHERE i < 3 LIMIT 1"), 1, 'the first row does not wait for others');
is(px("SELECT count(value) FROM items i, LATERAL (SELECT * FROM quorum.keys k WHERE k.key = 'k' || (SELECT substr(i.key, 2)) || left(i.key, 0) OFFSET 0) k"),
	px('SELECT count(value) FROM items JOIN copy USING (key)'), 'a key that depends on a subquery of the inner side');
is(px("SET plan_cache_mode = force_generic_plan; PREPARE p(int) AS SELECT count(value) $join WHERE id BETWEEN 1 AND \$1; EXECUTE p(30); EXECUTE p(3)"),
	"20\n2", 'a plan is used again');

# Rows that the query does not need must have no effect.
is(px("SELECT id $join WHERE id > 0 AND quorum.once('job/' || id) LIMIT 1; SELECT quorum.count('job/', prefix => true)"),
	"1\n1", 'a volatile function is not called ahead');
is(round_trips('SELECT value FROM (SELECT key FROM items WHERE id > 0 FOR UPDATE SKIP LOCKED) i JOIN quorum.keys USING (key) LIMIT 20'), 29,
	'nor are rows locked ahead');

is(px(q{CREATE TABLE firsts (who int);
		CREATE FUNCTION mark() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM quorum.put('seen/' || new.who, ''); RETURN new; END $$;
		CREATE TRIGGER mark BEFORE INSERT ON firsts FOR EACH ROW EXECUTE FUNCTION mark();
		INSERT INTO firsts SELECT id % 3 FROM items LEFT JOIN quorum.keys k USING (key)
		WHERE id BETWEEN 1 AND 50 AND quorum.get('seen/' || id % 3) IS NULL AND k.version IS DISTINCT FROM 0;
		SELECT count(*) FROM firsts}), 3, 'a read for each row sees what triggers have written for earlier ones');

is(px("BEGIN; SET LOCAL pg_quorum.commit_mode = on_commit; SELECT quorum.put('k/21', 'pending'), quorum.delete('k/7');
		SELECT string_agg(value, ' ' ORDER BY id) $join WHERE id BETWEEN 1 AND 4; ROLLBACK"),
	"-1000000|1\n14 pending 28", 'a join sees pending writes');
is(px("SET pg_quorum.commit_mode = immediate; BEGIN; DECLARE c CURSOR FOR SELECT value $join WHERE id > 0 ORDER BY id; FETCH c; SELECT quorum.put('k/700', 'later') > 0; MOVE 65 c; FETCH c"),
	"7\nt\n700", 'a later batch has the same revision');

$cluster->sql(1, "SET pg_quorum.commit_mode = immediate;
	SELECT count(quorum.put('large/' || i, repeat(i::text, 30000))) FROM generate_series(1, 100) i");
my $large = "SELECT count(*) FROM generate_series(1, 100) i JOIN quorum.keys ON key = 'large/' || i AND value = repeat(i::text, 30000)";
is(px("SET work_mem = '64kB'; $large"), 100, 'values that exceed work_mem');
cmp_ok(round_trips($large, "SET work_mem = '64kB';"), '>', 90, 'are fetched one by one');

# UPDATE evaluates the join again for a row that another transaction has changed.  That must
# not execute the guarded reads.
my $other = $cluster->session_on($proxy);
$cluster->send_to($other, "BEGIN; UPDATE items SET note = 'other ' WHERE id IN (1, 100); SELECT 'changed';");
$cluster->hear($other, qr/changed/) or die 'no answer';
my $update = $cluster->session_on($proxy);
$cluster->send_to($update, "SET enable_hashjoin = off; SET enable_mergejoin = off;
	UPDATE items i SET note = concat(note, value) FROM quorum.keys k WHERE k.key = i.key AND id <= 200
	AND (current_setting('app.key', true) IS NULL OR note = quorum.get(current_setting('app.key', true)))
	AND (id < -9 AND quorum.get('') = '') IS NOT TRUE
	AND NOT EXISTS (SELECT FROM copy c WHERE c.key = i.key AND length(c.key) < 0 AND c.key || c.key || c.key = quorum.get(current_setting('app.key', true)))
	AND (id, note) < (1000, quorum.get(''))
	AND (quorum.get('pointer') IS NOT NULL AND note = quorum.get(quorum.get('pointer'))) IS NOT TRUE
	AND (current_setting('app.key', true) IS NOT NULL AND note = quorum.get(current_setting('app.key', true))) IS NOT TRUE; SELECT 'updated';");
$cluster->wait_until('the update waits', sub { px('SELECT count(*) FROM pg_locks WHERE NOT granted') == 1 });
$cluster->send_to($other, 'COMMIT;');
ok($cluster->hear($update, qr/updated/), 'an update of rows that were changed meanwhile');
is(px("SELECT string_agg(note, ',' ORDER BY id) FROM items WHERE id IN (1, 2, 3, 100, 101)"), 'other 7,14,other later,707', 'has their new versions');

my $acute = "\xc3\xa9";
$cluster->sql(1, "SELECT quorum.put('$acute', 'found $acute')");
px("CREATE DATABASE latin1 TEMPLATE template0 ENCODING 'latin1' LOCALE 'C'; ALTER DATABASE latin1 SET quorum.prefix = ''");
is(px("CREATE EXTENSION pg_quorum; SELECT value FROM unnest(ARRAY['$acute', 'k/1']) key JOIN quorum.keys USING (key)", 'latin1'),
	"found $acute\n1", 'keys are converted to the encoding of the member');

px('CREATE DATABASE other');
is(px(q{CREATE SCHEMA quorum; CREATE SEQUENCE s; CREATE FUNCTION quorum.count() RETURNS bigint RETURN nextval('s');
		SELECT count(*) FROM generate_series(1, 10) i WHERE i = quorum.count()}, 'other'), 10, 'a function of a user is no read, whatever its name');

$proxy->stop;
$cluster->stop;
done_testing();
