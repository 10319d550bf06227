-- quorum.poll(): the forms of requests and answers, privileges, and refusals.
-- Several clients and members are tested in t/locks/random_polls.pl.
SET client_min_messages = warning;
DROP EXTENSION IF EXISTS pg_quorum;
CREATE EXTENSION pg_quorum;
CREATE SCHEMA polls;
GRANT USAGE ON SCHEMA polls TO PUBLIC;
SET search_path = polls;
\pset format unaligned
\pset tuples_only on

-- Requests and answers are shown with <text> in place of base64
CREATE FUNCTION send(request text) RETURNS jsonb LANGUAGE plpgsql AS $$
DECLARE
	m text[];
BEGIN
	FOR m IN SELECT regexp_matches(request, '(<([^>]*)>)', 'g') LOOP
		request := replace(request, m[1], '"' || translate(encode(m[2]::bytea, 'base64'), E'\n', '') || '"');
	END LOOP;
	RETURN quorum.poll(request);
END $$;
CREATE FUNCTION shown(answer jsonb) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	result text := answer - 'position' - 'id';
	m text[];
BEGIN
	FOR m IN SELECT regexp_matches(result, '("(key|value|message|holder|address)": "([^"]*)")', 'g') LOOP
		result := replace(result, m[1], format('"%s": <%s>', m[2], encode(decode(m[3], 'base64'), 'escape')));
	END LOOP;
	RETURN result;
END $$;
-- A busy machine may need several polls to answer all items
CREATE FUNCTION answers(items text[], bulk boolean = false) RETURNS jsonb LANGUAGE plpgsql AS $$
DECLARE
	result jsonb;
BEGIN
	FOR i IN 1..100 LOOP
		result := send(format('{"seen": %s, "bulk": %s, "items": [{%s}]}', quorum.revision(), bulk::text,
			array_to_string(items, '}, {'))) -> 'items';
		EXIT WHEN jsonb_array_length(result) = cardinality(items);
		PERFORM pg_sleep(0.1);
	END LOOP;
	RETURN result;
END $$;
CREATE FUNCTION ask(VARIADIC items text[]) RETURNS SETOF text LANGUAGE sql
AS $$ SELECT shown(jsonb_array_elements(answers(items))) $$;

-- Places enter in order, share the queue of acquire(), and are found again
SELECT ask('"lock": <l>, "holder": <a>, "ttl_ms": 3600000, "address": <h:"1">',
    '"lock": <l>, "holder": <b>, "ttl_ms": 3599001', '"leader": <l>', '"leader": <none>');
SELECT quorum.acquire('l', 'c'), quorum.assert_token('l', 2), holder_name, waiters FROM quorum.locks;
SELECT ask('"lock": <l>, "holder": <b>', '"lock": <l>, "holder": <a>, "token": 2, "peek": true',
    '"lock": <l>, "holder": <c>, "try": true', '"lock": <l>, "holder": <c>, "token": 2');
SELECT quorum.revision();
-- One poll releases and admits; a release can be repeated, unlike a loss
SELECT ask('"lock": <l>, "holder": <b>, "token": 3', '"lock": <l>, "holder": <a>, "token": 2, "leave": true');
SELECT quorum.lease_revoke(holder) FROM quorum.locks;
SELECT ask('"lock": <l>, "holder": <a>, "token": 2, "leave": true', '"lock": <l>, "holder": <b>, "token": 3',
    '"lock": <l>, "holder": <b>, "token": 3, "leave": true');

-- A late poll brings nothing back, even if the leave has overtaken the entry
SELECT ask('"lock": <l>, "holder": <d>, "leave": true', '"key": <late>, "leave": true');
SELECT send('{"seen": 1, "items": [{"lock": <l>, "holder": <a>}, {"lock": <l>, "holder": <d>}, {"key": <late>}]}') -> 'items';

-- A key is written only if it differs, and leaves with its lease
SELECT quorum.revision() AS before \gset
SELECT ask(format('"key": <topic/me>, "value": <%s>, "ttl_ms": 3600000', v)) ~ '3600000' FROM unnest('{7, 7, 8}'::int[]) AS v;
SELECT quorum.revision() - :before, quorum.wait_confirmed('topic', 9, '0s');
SELECT ask('"key": <topic/me>, "leave": true');
SELECT (SELECT count(*) FROM quorum.keys), (SELECT count(*) FROM quorum.leases);

-- A place that is refused or named twice does not keep the others out
SELECT ask('"lock": <m>, "holder": <a>', '"lock": <m>, "holder": <a>', '"lock": <m>, "holder": <b>') ~ 'admitted';
SELECT ask('"lock": <n>, "holder": <a>, "ttl_ms": 1e15', '"lock": <n>, "holder": <b>') ~ 'admitted';

-- A transaction has no conflict with the places that it knows to be its own
DO $$
BEGIN
	FOR i IN 1..100 LOOP
		COMMIT;
		SET TRANSACTION ISOLATION LEVEL REPEATABLE READ;
		PERFORM quorum.count(i || '/', prefix => true);
		EXIT WHEN send(format('{"items": [{"lock": <%s>, "holder": <a>}, {"lock": <%1$s>, "holder": <b>}]}', i)) ? 'revision';
	END LOOP;
	PERFORM quorum.put('after', 'x');
END $$;

-- More deletions than a session applies to its copy of a queue
SELECT count(quorum.txn('{}', array(SELECT quorum.op_put(format('long/gone/%s/%s', i, k), 'first')
    FROM generate_series(1, 100) AS k))) FROM generate_series(1, 3) AS i;
SELECT quorum.put('long/' || id, 'last', id) IS NOT NULL FROM quorum.lease_grant('1h') AS id;
SELECT ask('"leader": <long>') ~ 'lock_blocked';
SELECT quorum.delete('long/gone/', prefix => true);
SELECT ask('"leader": <long>') ~ '<last>';

-- Sessions count with their permits, and lead with their value
SELECT quorum.semaphore_acquire('s', 3, 2) > 0, quorum.campaign('e', 'there') > 0;
SELECT regexp_replace(ask('"lock": <s>, "holder": <a>, "capacity": 3', '"lock": <s>, "holder": <b>, "capacity": 3',
    '"leader": <e>'), '"token": "\d+", ', '');
DROP EXTENSION pg_quorum;
\connect
CREATE EXTENSION pg_quorum;
SET search_path = polls;

-- Plain calls are immediate in any mode
BEGIN;
SELECT shown(send('{"txn": {"success": [{"request_put": {"key": <c/a>, "value": <1>}}]}}'));
ROLLBACK;
-- each call makes a revision, also where a statement has several
SET pg_quorum.commit_mode = immediate;
SELECT send(format('{"once": {"key": <o/x>, "holder": <%s>}}', h)) FROM unnest('{a, b, a}'::text[]) AS h;

-- All events, or only the latest
SELECT answers(ARRAY['"watch": {"key": <c/>, "prefix": true}']) #> '{0, position}' AS at \gset
SELECT quorum.put('c/b', '1'), quorum.put('c/b', '2'), quorum.delete('c/a');
SELECT ask('"watch": {"key": <c/a>, "since": 0, "prev_kv": true}',
    '"watch": {"key": <c/>, "prefix": true, "latest": true}, "position": ' || :'at');
-- A compaction spares an idle watch.  Otherwise it ends or resets one, as another cluster does
SELECT quorum.compact(6) IS NOT NULL;
SELECT ask('"watch": {"key": <o/x>}, "position": ' || :'at', '"watch": {"key": <c/b>}, "position": ' || :'at',
    '"watch": {"key": <c/b>, "latest": true}, "position": ' || :'at',
    '"watch": {"key": <c/b>}, "position": "1.6"', '"watch": {"key": <c/b>}, "position": "0.7"');
-- Only a bulk poll carries a large value
SELECT quorum.put('big/' || i, repeat('x', 600000)) FROM generate_series(1, 2) AS i;
SELECT bulk, a #> '{0, more}', jsonb_array_length(a #> '{0, events}')
FROM unnest('{f, t}'::boolean[]) AS bulk,
    answers(ARRAY['"watch": {"key": <big/>, "prefix": true, "latest": true}'], bulk) AS a;

-- Each item fails alone
SELECT ask('"id": 1', '"lock": <>, "holder": <a>', '"lock": <l>', '"lock": <l>, "holder": <a>, "capacity": 0',
    '"lock": <l>, "holder": <a>, "capacity": 1001', '"lock": <l>, "holder": <a>, "ttl_ms": 0',
    '"lock": <l>, "holder": <a>, "ttl_ms": 9223372036854775807', '"key": <>',
    format('"key": <%s>', repeat('k', 5000)), format('"leader": <%s>', repeat('k', 5000)), '"watch": {}',
    '"watch": {"key": <a>, "prefix": true, "range_end": <b>}', '"watch": {"key": <a>, "since": -1}',
    '"watch": {"key": <a>, "since": 99}', '"watch": {"key": <a>}, "position": "x"',
    '"watch": {"key": <d>, "prefix": true, "latest": true}, "position": "0.6:YQ=="', '"leader": <none>');
SELECT ask('"lock": <c>, "holder": <a>');
SELECT count(*) FROM quorum.locks;
SELECT quorum.poll(NULL);
SELECT quorum.poll('[]');
SELECT quorum.poll('{"items": [{"lock": "?"}]}');
SELECT quorum.poll('{"items": [{}], "txn": {}}');
SELECT quorum.poll('{"items": [' || repeat('{},', 20000) || '{}]}');

-- A poll can do no more than the other functions
\set VERBOSITY terse
SET ROLE quorum_reader;
SELECT ask('"lock": <l>, "holder": <a>', '"key": <k>', '"key": <c/b>, "leave": true', '"watch": {"key": <a>}', '"leader": <l>');
SELECT send('{"txn": {"success": [{"request_range": {"key": <c/b>}}]}}') #> '{txn, responses, 0, response_range, count}';
SELECT send('{"txn": {"failure": [{"request_put": {"key": <c/b>}}]}}');
SELECT send('{"once": {"key": <o>, "holder": <a>}}');
RESET ROLE;
BEGIN READ ONLY;
SELECT ask('"lock": <l>, "holder": <a>', '"leader": <l>');
COMMIT;
DO $$
BEGIN
	PERFORM quorum.user_add('root', 'secret'), quorum.user_grant_role('root', 'root'), quorum.role_add('r'),
		quorum.role_grant_permission('r', 'read', 'l/', prefix => true), quorum.user_add('quorum_writer', 'secret'),
		quorum.user_grant_role('quorum_writer', 'r'), quorum.auth_enable();
END $$;
SET ROLE quorum_writer;
SELECT ask('"lock": <l>, "holder": <a>, "token": 2', '"key": <k>', '"watch": {"key": <c/b>}', '"leader": <c>', '"leader": <l>');
RESET ROLE;

SET client_min_messages = warning;
DROP SCHEMA polls CASCADE;
DROP EXTENSION pg_quorum;
CREATE EXTENSION pg_quorum;
