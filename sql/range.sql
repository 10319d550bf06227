-- Ranges: range, count, delete over ranges, quorum.keys
SET client_min_messages = warning;
DROP EXTENSION IF EXISTS pg_quorum;
CREATE EXTENSION pg_quorum;
RESET client_min_messages;
-- each call makes a revision, also where a statement has several
SET pg_quorum.commit_mode = immediate;

SELECT quorum.put('a', '5'), quorum.put('b/1', '4'), quorum.put('b/2', '3'), quorum.put('b/3', '2'),
	quorum.put('c', '1'), quorum.put('b/2', '33');

-- one key, [key, range_end), prefix, everything
SELECT * FROM quorum.range('b/1');
SELECT * FROM quorum.range('b');
SELECT key, value FROM quorum.range('a', 'b/2');
SELECT key, value FROM quorum.range('b/', prefix => true);
SELECT key, value FROM quorum.range('', prefix => true);
SELECT key, value FROM quorum.range('b/2'::bytea, '\x00');
SELECT key FROM quorum.range('c', 'a');

-- limits and order
SELECT key FROM quorum.range('', prefix => true, max_rows => 2);
SELECT key FROM quorum.range('', prefix => true, descending => true);
SELECT key FROM quorum.range('', prefix => true, descending => true, max_rows => 1);
SELECT key, value FROM quorum.range('', prefix => true, sort_by => 'value');
SELECT key, version FROM quorum.range('', prefix => true, sort_by => 'version', descending => true, max_rows => 1);
SELECT key FROM quorum.range('', prefix => true, sort_by => 'create_revision', descending => true);
SELECT key FROM quorum.range('', prefix => true, sort_by => 'mod_revision');
SELECT key FROM quorum.range('', prefix => true, sort_by => 'key');

-- filters
SELECT key, mod_revision FROM quorum.range('', prefix => true, min_mod_revision => 4);
SELECT key, mod_revision FROM quorum.range('', prefix => true, max_mod_revision => 3);
SELECT key, create_revision FROM quorum.range('', prefix => true, min_create_revision => 4, max_create_revision => 5);

-- keys alone
SELECT * FROM quorum.range('b/', prefix => true, keys_only => true);
SELECT * FROM quorum.range('b/'::bytea, prefix => true, keys_only => true, max_rows => 1);

-- an older revision
SELECT key, value FROM quorum.range('b/', prefix => true, revision => 5);
SELECT key, value FROM quorum.range('b/', prefix => true, revision => 5, serializable => true, max_rows => 1);

-- bytea form
SELECT * FROM quorum.range('b/'::bytea, prefix => true);
SELECT key FROM quorum.range('\xff'::bytea, prefix => true);

-- count
SELECT quorum.count('a'), quorum.count('b'), quorum.count('b/', prefix => true),
	quorum.count('', prefix => true), quorum.count('a', 'c'), quorum.count('b'::bytea, '\x00');
SELECT quorum.count('b/', prefix => true, revision => 3), quorum.count('b/', prefix => true, serializable => true);

-- a range as a table
SELECT t.n, r.key, r.value
FROM (VALUES (1, 'a'), (2, 'b/'), (3, 'zz')) AS t (n, prefix)
LEFT JOIN LATERAL quorum.range(t.prefix, prefix => true) AS r ON true
ORDER BY t.n, r.key COLLATE "C";
SELECT quorum.range('b/', prefix => true);

-- byte order, whatever the collation; the end of a prefix of 0xff bytes
SELECT quorum.put('Z', 'Z'), quorum.put('z', 'z'), quorum.put('é', 'e acute');
SELECT quorum.put('\xff'::bytea, '1'), quorum.put('\xffff'::bytea, '2'), quorum.put('\xffff01'::bytea, '3');
SELECT key FROM quorum.range('Z', '~');
SELECT key FROM quorum.range('\xff'::bytea, prefix => true);
SELECT key FROM quorum.range('\xffff'::bytea, prefix => true);
SELECT key FROM quorum.range('é', prefix => true);

-- quorum.keys
SELECT quorum.put('json', '{"b": 1, "a": "x"}'), quorum.put('binary'::bytea, '\x00ff'::bytea);
SELECT key, value, value_json, create_revision, mod_revision, version, lease, key_bytes, value_bytes
FROM quorum.keys ORDER BY key_bytes;
SELECT key, value_json ->> 'a' AS a FROM quorum.keys WHERE value_json ? 'a';
SELECT count(*) FROM quorum.keys WHERE key LIKE 'b/%';

-- delete ranges
SELECT quorum.delete('\xff'::bytea, prefix => true);
SELECT key, value, version FROM quorum.delete_returning('b/', prefix => true);
SELECT key FROM quorum.delete_returning('a'::bytea, 'b');
SELECT quorum.delete('Z', 'a'), quorum.count('', prefix => true);
SELECT quorum.delete('', prefix => true), quorum.delete('', prefix => true), quorum.count('', prefix => true);
SELECT * FROM quorum.keys;

-- many keys: more than fit on a page, in order, and no more memory than asked for
SELECT count(quorum.put('many/' || lpad(i::text, 5, '0'), repeat('v', i % 300))) FROM generate_series(1, 2000) AS i;
SELECT quorum.count('many/', prefix => true), count(*), min(key), max(key), sum(length(value)),
	bool_and(key > lag) AS ordered
FROM (SELECT key, value, lag(key, 1, '') OVER () AS lag FROM quorum.range('many/', prefix => true)) AS r;
SELECT key FROM quorum.range('many/', prefix => true, max_rows => 2, descending => true);
SELECT key FROM quorum.range('many/01000', 'many/9', max_rows => 2);
SELECT count(*) FROM quorum.keys;

-- quorum.keys reads only what the conditions on the key allow
CREATE FUNCTION plan_of(query text) RETURNS SETOF text LANGUAGE plpgsql AS $$
BEGIN
	RETURN QUERY EXECUTE 'EXPLAIN (COSTS OFF) ' || query;
END $$;
SELECT plan_of($$SELECT value FROM quorum.keys WHERE key = 'many/00007'$$);
SELECT plan_of($$SELECT value FROM quorum.keys WHERE key LIKE 'many/0000%' ORDER BY key LIMIT 3$$);
SELECT plan_of($$SELECT value FROM quorum.keys WHERE 'many/00003' <= key_bytes AND key < 'n' AND version = 1$$);
SELECT plan_of($$SELECT value FROM quorum.keys WHERE key < 'n' COLLATE "default"$$);
SELECT quorum.put('\xff01'::bytea, 'not text'::bytea) > 0 AS put, quorum.put('\x6d61ff'::bytea, 'nor this'::bytea) > 0 AS put;
SELECT key FROM quorum.keys WHERE key = 'many/00007';
SELECT key FROM quorum.keys WHERE key BETWEEN 'many/00003' AND 'many/00005';
SELECT key FROM quorum.keys WHERE key > 'many/00003' AND key < 'many/00006';
SELECT key FROM quorum.keys WHERE key LIKE 'many/0000_' AND key > 'many/00007';
SELECT key FROM quorum.keys WHERE key LIKE 'many/0\_%' OR key ^@ 'many/0199';
SELECT key FROM quorum.keys WHERE key ^@ 'many/0199' ORDER BY key LIMIT 2;
SELECT key FROM quorum.keys WHERE key IN ('many/00009', 'none', NULL, 'many/00002', 'many/00009');
SELECT count(*) FROM quorum.keys WHERE key = NULL OR key < '';
SELECT count(*) FROM quorum.keys WHERE key < '';
SELECT count(*) FROM quorum.keys WHERE key >= '' AND key LIKE '%9';
SELECT count(*) FROM quorum.keys WHERE key > 'b' AND key < 'a';
SELECT key, as_text FROM quorum.keys, quorum.as_text(value_bytes) WHERE key_bytes >= 'many/01999' ORDER BY key_bytes;
-- nulls are last, as everywhere
SELECT key, key_bytes FROM quorum.keys WHERE key > 'many/01999' OR key IS NULL ORDER BY key;
SELECT key FROM quorum.keys ORDER BY key LIMIT 1;
SELECT key FROM quorum.keys ORDER BY key DESC NULLS LAST LIMIT 1;
-- joins, subqueries, generic plans
CREATE TEMP TABLE app (id int, name varchar(40));
INSERT INTO app SELECT i, 'many/' || lpad((i * 7)::text, 5, '0') FROM generate_series(1, 400) i;
ANALYZE app;
SELECT plan_of('SELECT id, value FROM app JOIN quorum.keys ON key = name');
SELECT count(*), count(key), sum(length(value)) FROM app LEFT JOIN quorum.keys ON key = name;
SELECT id, (SELECT length(value) FROM quorum.keys WHERE key = name) FROM app WHERE id < 4;
SELECT id, k.key FROM app, LATERAL (SELECT key FROM quorum.keys WHERE key > name ORDER BY key LIMIT 1) k WHERE id < 3;
SELECT count(*) FROM app, quorum.keys a JOIN quorum.keys b ON b.key = a.key WHERE a.key = name;
SET plan_cache_mode = force_generic_plan;
PREPARE one(text) AS SELECT length(value) FROM quorum.keys WHERE key = $1;
EXECUTE one('many/00007');
EXECUTE one('many/00008');
EXECUTE one(NULL);
DEALLOCATE one;
RESET plan_cache_mode;
-- other types that text can be compared with
SELECT key FROM quorum.keys WHERE key = 'many/00007'::name;
SELECT key FROM quorum.keys WHERE key = ANY ('{many/00007,many/00008}'::name[]);
SELECT key FROM quorum.keys WHERE key > 'many/00007'::name AND key <= 'many/00008'::name;
SELECT key FROM quorum.keys WHERE key = 'many/00007'::bpchar OR key = ANY ('{many/00008}'::bpchar[]);
SELECT count(*) FROM quorum.keys WHERE key = current_user;
SELECT key FROM (SELECT 'many/00007'::name AS name) r JOIN quorum.keys ON key = name;
SELECT plan_of($$SELECT key FROM quorum.keys WHERE key = 'many/00007'::name$$);
-- a scan reads the keys that it returns, or with a LIMIT one batch
CREATE FUNCTION reads_of(rest text, OUT returned int, OUT read int) LANGUAGE plpgsql AS $$
DECLARE
	plan jsonb;
BEGIN
	EXECUTE 'EXPLAIN (ANALYZE, FORMAT JSON) SELECT * FROM quorum.keys ' || rest INTO plan;
	returned := (plan -> 0 -> 'Plan' -> 'Actual Rows')::int;
	read := jsonb_path_query_first(plan, '$.**."Keys Read"');
END $$;
SELECT returned, read, rest FROM unnest(ARRAY[
	$$WHERE key = 'many/00007'$$,
	$$WHERE key IN ('many/00007', 'many/01007', 'none')$$,
	$$WHERE key < 'many/00007'$$,
	$$WHERE key > 'many/00003' AND key < 'many/00006'$$,
	$$WHERE key_bytes BETWEEN 'many/00003' AND 'many/00005'$$,
	$$WHERE key LIKE 'many/0001%'$$,
	$$WHERE key LIKE '\many\/0001%'$$,
	$$WHERE key LIKE '\_a/%'$$,
	$$WHERE key ^@ 'many/0001'$$,
	$$WHERE starts_with(key, 'many/0001')$$,
	$$JOIN app ON key = name AND id < 4$$,
	$$ORDER BY key LIMIT 3$$]) rest, reads_of(rest);
BEGIN;
SET LOCAL pg_quorum.commit_mode = on_commit;
DO $$ BEGIN PERFORM quorum.put('a', 'pending'); END $$;
SELECT * FROM reads_of('ORDER BY key LIMIT 3');
ROLLBACK;
DROP FUNCTION reads_of;
-- a cursor sees the revision at which it began
BEGIN;
DECLARE c CURSOR FOR SELECT key, length(value) FROM quorum.keys WHERE key LIKE 'many/%';
FETCH 1 FROM c;
SELECT quorum.delete('many/01', prefix => true);
MOVE 1998 FROM c;
FETCH ALL FROM c;
COMMIT;
-- another table of the server could have other columns
CREATE FOREIGN TABLE other_keys (a int, b text) SERVER pg_quorum;
SELECT a FROM other_keys LIMIT 1;
DROP FOREIGN TABLE other_keys;
DROP TABLE app;
DROP FUNCTION plan_of;
SELECT quorum.delete('', prefix => true) > 0 AS deleted, quorum.count('many/', prefix => true);
