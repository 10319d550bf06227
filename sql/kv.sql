-- One key at a time: put, get, swap, put_if_absent, cas, delete
SET client_min_messages = warning;
DROP EXTENSION IF EXISTS pg_quorum;
CREATE EXTENSION pg_quorum;
RESET client_min_messages;
-- each call makes a revision, also where a statement has several
SET pg_quorum.commit_mode = immediate;

-- untyped literals take the text form
SELECT quorum.put('a', '1');
SELECT quorum.get('a'), pg_typeof(quorum.get('a'));
SELECT * FROM quorum.get_kv('a');
SELECT quorum.put('a', '2');
SELECT * FROM quorum.get_kv('a');

-- the forms: text, bytea, jsonb
SELECT quorum.put('a'::text, '3'::text), quorum.put('a'::varchar, '3');
SELECT quorum.put('b'::bytea, 'bytes');
SELECT quorum.put('c', '{"x": 1, "y": [true, null]}'::jsonb);
SELECT quorum.put('d'::bytea, '{"x": 2}'::jsonb);
SELECT quorum.get('b'::bytea), pg_typeof(quorum.get('b'::bytea));
SELECT quorum.get('c'), quorum.get('c')::jsonb -> 'y' -> 0 AS element, quorum.get('d');
SELECT quorum.put('\x00ff'::bytea, '\xfe00'::bytea);
SELECT * FROM quorum.get_kv('\x00ff'::bytea);

-- a text key can have a binary value, as drivers send it that declare all types
PREPARE put_binary(text, bytea) AS SELECT quorum.put($1, $2) > 0 AS put;
EXECUTE put_binary('e', '\xfe00');
SELECT quorum.get('e'::bytea);
SELECT quorum.swap('e'::text, '\x01'::bytea), quorum.put_if_absent('e'::text, '\x02'::bytea),
	quorum.cas('e'::text, 0, '\x03'::bytea), quorum.get('e'::bytea);
SELECT quorum.put_sequential('seq/'::text, '\xff'::bytea) LIKE 'seq/%' AS sequential;
SELECT succeeded FROM quorum.txn(ARRAY[quorum.if_value('e'::text, '=', '\x01'::bytea)],
	ARRAY[quorum.op_put('e'::text, '\xff'::bytea)], NULL);
SELECT quorum.get('e'::bytea);
-- an untyped literal is text beside any typed one
SELECT quorum.put('f', '\xff'::bytea), quorum.put('g'::text, '1'), quorum.put('h', '2'::text);
SELECT quorum.get('f'::bytea), quorum.get('g'), quorum.get('h');

-- a value of any other type is stored as value::text, also if a driver declares the type
SELECT v, quorum.put('any', v) > 0 AS put, quorum.get('any') FROM (VALUES (5), (-6)) AS t (v);
SELECT quorum.put('any', true) > 0 AS put, quorum.get('any')::boolean, quorum.get('any');
SELECT quorum.put('any', 1.50) > 0 AS put, quorum.get('any'), quorum.as_jsonb(quorum.get('any'::bytea));
SELECT quorum.put('any', date '2026-12-24') > 0 AS put, quorum.get('any')::date = date '2026-12-24' AS same;
SELECT quorum.put('any', '{"x":  1}'::json) > 0 AS put, quorum.get('any');
SELECT quorum.put('any', ARRAY[1, 2]) > 0 AS put, quorum.get('any')::int[];
SELECT quorum.put('any', 'padded'::char(10)) > 0 AS put, quorum.get('any');
CREATE DOMAIN port AS int;
SELECT quorum.put('any', 5432::port) > 0 AS put, quorum.get('any');
DROP DOMAIN port;
-- a cast is used only if it takes one argument, and the caller may execute it
CREATE ROLE regress_kv IN ROLE quorum_writer;
CREATE TYPE pair AS (a int, b int);
CREATE FUNCTION pair_text(pair, int, boolean) RETURNS text LANGUAGE sql AS $$ SELECT format('%s %s', $2, $3) $$;
CREATE CAST (pair AS text) WITH FUNCTION pair_text(pair, int, boolean);
SELECT quorum.put('any', (1, 2)::pair) > 0 AS put, quorum.get('any');
DROP CAST (pair AS text);
CREATE FUNCTION pair_text(pair) RETURNS text LANGUAGE sql AS $$ SELECT $1.a || ' and ' || $1.b $$;
CREATE CAST (pair AS text) WITH FUNCTION pair_text(pair);
REVOKE EXECUTE ON FUNCTION pair_text(pair) FROM PUBLIC;
SELECT quorum.put('any', (1, 2)::pair) > 0 AS put, quorum.get('any');
SET ROLE regress_kv;
SELECT quorum.put('any', (1, 2)::pair) > 0 AS put, quorum.get('any');
RESET ROLE;
SET client_min_messages = warning;
DROP TYPE pair CASCADE;
RESET client_min_messages;
DROP ROLE regress_kv;
PREPARE put_number(text, bigint) AS SELECT quorum.put($1, $2, lease => 0) > 0 AS put, quorum.get($1);
EXECUTE put_number('any', 7);
SELECT value FROM quorum.swap('any', 8);
SELECT quorum.put_if_absent('any', 9), quorum.cas('any', 0, 9), quorum.get('any'),
	quorum.put_sequential('any/', 9) LIKE 'any/%' AS sequential;
SELECT quorum.if_value('any', '=', 8), quorum.op_put('any', false);
SELECT quorum.campaign('any-leader', 1) = quorum.proclaim('any-leader', 2) AS leads, (quorum.leader('any-leader')).value;
SELECT quorum.resign('any-leader'), quorum.put('any', NULL::int);

-- a missing key is null, the empty value a value
SELECT quorum.get('missing') IS NULL AS no_value, quorum.get_kv('missing') IS NULL AS no_kv;
SELECT quorum.put('empty', '');
SELECT quorum.get('empty') = '' AS empty;

-- keys are bytes: no collation, no normalization, no padding
SELECT quorum.put('K', 'upper'), quorum.put('k', 'lower'), quorum.put('k ', 'space');
SELECT quorum.get('K'), quorum.get('k'), quorum.get('k ');

-- named arguments; a NULL option is its default
SELECT quorum.put(key => 'n', value => 'v', lease => NULL, ignore_value => NULL, ignore_lease => NULL) > 0 AS put;
SELECT quorum.get(key => 'n', revision => NULL, serializable => NULL);

-- old revisions
SELECT quorum.put('old', 'first') AS first \gset
SELECT quorum.put('old', 'second') AS second \gset
SELECT quorum.get('old'), quorum.get('old', revision => :first), quorum.get('old', revision => :second),
	quorum.get('old', revision => :first - 1) IS NULL AS before;
SELECT version, value FROM quorum.get_kv('old', :first);
SELECT quorum.get('old', serializable => true);

-- swap gives the previous entry
SELECT quorum.swap('s', 'one') IS NULL AS first;
SELECT key, value, version FROM quorum.swap('s', 'two');
SELECT (quorum.swap('s', '{"j": 3}'::jsonb)).value;
SELECT (quorum.swap('s'::bytea, 'four')).value;
SELECT (quorum.swap('s'::bytea, '5'::jsonb)).value;
SELECT quorum.get('s');

-- put_if_absent
SELECT quorum.put_if_absent('p', 'one'), quorum.put_if_absent('p', 'two'), quorum.get('p');
SELECT quorum.put_if_absent('p'::bytea, 'two'), quorum.put_if_absent('p', '2'::jsonb),
	quorum.put_if_absent('p'::bytea, '2'::jsonb);
SELECT quorum.put_if_absent('p2', '2'::jsonb), quorum.put_if_absent('p3'::bytea, 'x'),
	quorum.put_if_absent('p4'::bytea, '4'::jsonb);

-- cas: 0 stands for an absent key
SELECT quorum.cas('cas', 0, 'one'), quorum.cas('cas', 0, 'two'), quorum.get('cas');
SELECT mod_revision AS mod FROM quorum.get_kv('cas') \gset
SELECT quorum.cas('cas', :mod - 1, 'two'), quorum.cas('cas', :mod, 'two'), quorum.get('cas');
SELECT mod_revision AS mod FROM quorum.get_kv('cas') \gset
SELECT quorum.cas('cas'::bytea, :mod, 'three'::bytea), quorum.cas('cas', :mod, '4'::jsonb),
	quorum.cas('cas'::bytea, :mod, '4'::jsonb), quorum.get('cas');

-- ignore_value keeps the value
SELECT quorum.put('a', '', ignore_value => true) > 0 AS put;
SELECT value, version FROM quorum.get_kv('a');
SELECT quorum.put('a', 'x', ignore_lease => true) > 0 AS put;
SELECT value, version, lease FROM quorum.get_kv('a');

-- delete: how many
SELECT quorum.delete('a'), quorum.delete('a'), quorum.get('a') IS NULL AS gone;
SELECT quorum.delete('b'::bytea);
SELECT key, value FROM quorum.delete_returning('s');
SELECT * FROM quorum.delete_returning('s');
-- a key that comes back starts again
SELECT quorum.put('a', 'again') AS again \gset
SELECT create_revision = :again AS new, version FROM quorum.get_kv('a');

-- each effective write is one revision; a delete of nothing is none
SELECT quorum.revision() AS r \gset
SELECT quorum.put('r', '1') - :r, quorum.put('r', '1') - :r, quorum.delete('r'), quorum.delete('r'),
	quorum.revision() - :r;

-- writes are in effect at once and survive a rollback
BEGIN;
SELECT quorum.put('tx', 'kept') > 0 AS put;
SELECT quorum.get('tx');
ROLLBACK;
SELECT quorum.get('tx');

-- values of every size up to the limit
SELECT n, length(quorum.get('size/' || n)) = n AS same
FROM (SELECT n, quorum.put('size/' || n, repeat('x', n)) FROM unnest(ARRAY[1, 100, 2000, 8000, 9000, 100000, 1000000]) AS n OFFSET 0) AS s;
SELECT md5(quorum.get('size/1000000')) = md5(repeat('x', 1000000)) AS same;
SELECT quorum.delete('size/', prefix => true);

-- prepared statements and plpgsql
PREPARE p (text, text) AS SELECT quorum.put($1, $2) > 0 AS put;
EXECUTE p('prepared', '1');
EXECUTE p('prepared', '2');
SELECT value FROM quorum.get_kv('prepared');
DO $$
BEGIN
	FOR i IN 1..100 LOOP
		PERFORM quorum.put('loop', i::text);
		IF quorum.get('loop') <> i::text THEN
			RAISE EXCEPTION 'stale read';
		END IF;
	END LOOP;
END
$$;
SELECT value, version FROM quorum.get_kv('loop');
-- composite results row by row
SELECT i, (quorum.get_kv('loop')).version FROM generate_series(1, 3) AS i;

-- a previous value that is not text prevents the write
SELECT quorum.put('t'::bytea, '\xff00'::bytea) > 0 AS put;
\set VERBOSITY default
SELECT quorum.get('t');
SELECT quorum.get('t'::bytea);
DO $$
BEGIN
	PERFORM quorum.swap('t', 'text');
EXCEPTION WHEN character_not_in_repertoire THEN
	RAISE NOTICE '%', SQLERRM;
END
$$;
SELECT quorum.get('t'::bytea);

-- A condition reads the store once, and can use an index
CREATE TABLE regress_orders (id int PRIMARY KEY, day date);
INSERT INTO regress_orders SELECT i, date '2020-01-01' + i FROM generate_series(1, 10000) AS i;
ANALYZE regress_orders;
SELECT quorum.put('current/order', '7') > 0 AS put;
CREATE FUNCTION regress_scan(query text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	plan json;
BEGIN
	EXECUTE 'EXPLAIN (FORMAT JSON) ' || query INTO plan;
	RETURN plan -> 0 -> 'Plan' ->> 'Node Type';
END
$$;
SELECT read, regress_scan('SELECT day FROM regress_orders WHERE id = ' || read)
FROM unnest(ARRAY[$$quorum.get('current/order')::int$$, $$(SELECT quorum.get('current/order')::int)$$,
	$$(quorum.get_kv('current/' || current_user, serializable => true)).version$$,
	$$quorum.count('current/', prefix => true)$$, $$quorum.revision()$$, $$quorum.get(quorum.get('name'))::int$$,
	$$quorum.get('current/' || id)::int$$, $$quorum.get('current/' || random())::int$$, $$quorum.increment('n')$$]) AS read;
SELECT day FROM regress_orders WHERE id = quorum.get('current/order')::int;
-- It does so without an index too, and not while the query is planned
CREATE FUNCTION regress_reads(query text) RETURNS bigint LANGUAGE plpgsql SET track_functions = 'all' AS $$
DECLARE
	get oid := 'quorum.get(text, bigint, boolean, interval)'::regprocedure;
	before bigint := coalesce(pg_stat_get_xact_function_calls(get), 0);
BEGIN
	EXECUTE query;
	RETURN coalesce(pg_stat_get_xact_function_calls(get), 0) - before;
END
$$;
CREATE VIEW regress_current AS SELECT * FROM regress_orders WHERE id + 0 = quorum.get('current/order')::int;
SELECT query, regress_reads(query) FROM unnest(ARRAY[
	$$SELECT FROM regress_orders WHERE id = quorum.get('current/order')::int$$,
	$$SELECT FROM regress_current$$,
	$$EXPLAIN SELECT FROM regress_current$$,
	$$UPDATE regress_current SET day = day$$,
	$$UPDATE regress_orders SET day = day WHERE id < 9 AND quorum.get('current/order') <> ''$$,
	$$UPDATE regress_orders SET day = day WHERE current_user IS NOT NULL AND id + 0 = quorum.get('current/order')::int$$,
	$$UPDATE regress_orders SET day = day WHERE id < 9 AND (id < 0 OR quorum.get('current/order') <> '')$$,
	$$MERGE INTO regress_orders USING (VALUES (0)) s (n) ON id + n = quorum.get('current/order')::int WHEN MATCHED THEN UPDATE SET day = day$$,
	$$SELECT FROM regress_orders a LEFT JOIN regress_orders b ON b.id = a.id + quorum.get('current/order')::int WHERE b.day IS NULL$$,
	$$SELECT FROM regress_orders a WHERE EXISTS (SELECT FROM regress_current c WHERE c.id = a.id)$$,
	$$SELECT FROM regress_orders WHERE CASE WHEN id < 0 THEN quorum.get('') = '' END$$,
	$$SELECT FROM generate_series(1, 5) i WHERE quorum.get('current/' || i) IS NULL$$,
	$$SELECT quorum.get('current/order') FROM generate_series(1, 5)$$]) AS query;
-- Each execution of a plan reads again
SET plan_cache_mode = force_generic_plan;
PREPARE regress_order(text) AS SELECT id FROM regress_orders WHERE id = quorum.get($1)::int;
EXECUTE regress_order('current/order');
SELECT quorum.put('current/order', '6') > 0 AS put;
EXECUTE regress_order('current/order');
RESET plan_cache_mode;
-- In PL/pgSQL too
DO $$ BEGIN
	WHILE EXISTS (SELECT FROM regress_current WHERE id < 7) AND quorum.get('current/order') <> '7' LOOP
		PERFORM quorum.increment('current/order');
	END LOOP;
END $$;
DROP VIEW regress_current;
DROP FUNCTION regress_reads;
DROP TABLE regress_orders;
DROP FUNCTION regress_scan;

-- A value that a statement has read stays the same when the statement writes the key
WITH old AS (SELECT quorum.get('current/order') AS value)
SELECT quorum.put('current/order', (value::int + 1)::text) > 0 AS put, value FROM old;
SELECT kv.put, (old).value, (old).version
FROM (SELECT quorum.get_kv('current/order') AS old OFFSET 0) AS o,
	LATERAL (SELECT quorum.put('current/order', ((old).value::int + 1)::text) > 0 AS put) AS kv;
SELECT quorum.get('current/order');
