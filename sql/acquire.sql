-- Locks without a session, and confirmations: arguments, results and refusals.
-- Several clients and members are tested in t/locks/acquire.pl.
SET client_min_messages = warning;
DROP EXTENSION IF EXISTS pg_quorum;
CREATE EXTENSION pg_quorum;
RESET client_min_messages;
\pset null '-'
CREATE FUNCTION error_of(statement text, OUT state text, OUT message text, OUT detail text, OUT hint text)
LANGUAGE plpgsql AS $$
BEGIN
	EXECUTE statement;
EXCEPTION WHEN OTHERS THEN
	GET STACKED DIAGNOSTICS state = RETURNED_SQLSTATE, message = MESSAGE_TEXT,
		detail = PG_EXCEPTION_DETAIL, hint = PG_EXCEPTION_HINT;
END $$;

\set id '#a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'

-- A name is only a label, also one that looks like an id
SELECT h AS holder, quorum.acquire('label', h, '1h', capacity => 2) > 0 AS first,
	quorum.acquire('label', h, '1h', capacity => 2) > 0 AS second, quorum.acquire('label', h, '1h', capacity => 2) AS third,
	(SELECT count(quorum.release('label', create_revision)) FROM quorum.range('label/', prefix => h <> '')) AS places
FROM unnest(ARRAY['w1', 'w#1', substr(:'id', 2), 'w' || :'id' || '0', 'w' || replace(:'id', 'a', 'g')]) h;

-- The same attempt gets the same token again, all others get none
SELECT quorum.acquire('report', 'w1' || :'id', '1h') AS t1 \gset
SELECT :t1 > 0 AS acquired, quorum.acquire('report', 'w1' || :'id', '1h') = :t1 AS same;
SELECT quorum.acquire('report', h, '1h') FROM unnest(ARRAY['w1', 'w1#' || gen_random_uuid(), 'w2' || :'id']) h;
SELECT state, message FROM unnest('{0, 0.1s}'::interval[]) t, error_of(format($$SELECT quorum.acquire('report', 'w2', timeout => %L)$$, t));
SELECT name, token = :t1 AS token, waiters, holder_name FROM quorum.locks;
SELECT seconds, extract(epoch FROM left_over) BETWEEN seconds - 1 - extract(epoch FROM clock_timestamp() - statement_timestamp()) AND seconds AS promised
FROM (VALUES (1, 3600, quorum.renew('report', :t1)), (2, 4000, quorum.renew('report', :t1, ttl => '4000s')), (3, 4000, quorum.renew('report', :t1))) r (i, seconds, left_over) ORDER BY i;
SELECT quorum.assert_token('report', :t1) = :t1 AS valid;
SELECT quorum.release('report', :t1), quorum.release('report', :t1), quorum.renew('report', :t1);
SELECT count(*) FROM quorum.locks;
SELECT count(*) FROM quorum.leases;

-- Tokens only grow, whoever comes next
SELECT quorum.acquire('report', 'w1', '1h') AS t2 \gset
SELECT :t2 > :t1 AS greater, quorum.release('report', :t1), quorum.renew('report', :t1);
SELECT quorum.release('report', :t2);

-- One queue with the locks of sessions
SELECT quorum.session_lease('1h') \gset
SELECT quorum.lock('report') AS t3 \gset
SELECT quorum.acquire('report', 'w1', '1h');
SELECT state, message, hint FROM error_of(format($$SELECT quorum.release('report', %s)$$, :t3));
SELECT state, message, hint FROM error_of(format($$SELECT quorum.renew('report', %s)$$, :t3));
SELECT quorum.unlock('report');
SELECT quorum.acquire('report', 'w1', '1h') > 0 AS acquired, quorum.try_lock('report');
SELECT quorum.release('report', token) FROM quorum.locks;

-- A capacity.  A name of digits is no number of permits.
SELECT quorum.acquire('pool', h || :'id', '1h', capacity => 2) > 0 AS acquired FROM unnest(ARRAY['5', 'b', 'c']) h;
-- The manual's query for all holders
SELECT holder_name, token = quorum.acquire('pool', holder_name || :'id', '1h', capacity => 2) AS its_token
FROM (SELECT value_json ->> 'holder' AS holder_name, create_revision AS token, lease
	FROM quorum.keys WHERE key ^@ 'pool/' ORDER BY token) AS places;
-- assert_token() knows the capacity, unless it is given another one
SELECT quorum.assert_token('pool', quorum.acquire('pool', h || :'id', '1h', capacity => 2)) > 0 AS valid FROM unnest(ARRAY['5', 'b']) h;
SELECT state FROM error_of(format($$SELECT quorum.assert_token('pool', %s, capacity => 1)$$, quorum.acquire('pool', 'b' || :'id', '1h', capacity => 2)));
-- It ignores the capacity of a lock below this one
SELECT quorum.acquire('above', 'x', '1h', capacity => 5) AS above, quorum.acquire('above/below', 'x', '1h', capacity => 5) AS below \gset
SELECT state FROM error_of(format($$SELECT quorum.assert_token('above', %s)$$, :below));
SELECT quorum.release('above/below', :below), quorum.release('above', :above);
-- A holder cannot change its capacity
SELECT * FROM error_of(format($$SELECT quorum.acquire('pool', %L, '1h', capacity => 4)$$, 'b' || :'id'));
SELECT value FROM quorum.keys WHERE key ^@ 'pool/' ORDER BY create_revision;
SELECT quorum.release('pool', quorum.acquire('pool', '5' || :'id', '1h', capacity => 2));
SELECT quorum.acquire('pool', 'c' || :'id', '1h', capacity => 2) > 0 AS acquired, quorum.acquire('pool', 'd', '1h', capacity => 2);
SELECT quorum.release('pool', quorum.acquire('pool', h || :'id', '1h', capacity => 2)) FROM unnest(ARRAY['b', 'c']) h;

-- If its key is deleted, the hold is lost, and its lease is no obstacle
SELECT quorum.acquire('gone', 'w1' || :'id', '1h') AS t4 \gset
SELECT quorum.delete('gone/', prefix => true);
SELECT quorum.renew('gone', :t4), quorum.release('gone', :t4), quorum.acquire('gone', 'w1' || :'id', '1h') > :t4 AS greater;
SELECT quorum.release('gone', quorum.acquire('gone', 'w1' || :'id', '1h'));

-- An administrator takes a lock away, as in the manual: the holder sees the loss
SELECT quorum.acquire('stuck', 'w1', '1h') AS t5 \gset
SELECT quorum.lease_revoke(holder) AS revoked FROM quorum.locks WHERE name = 'stuck';
SELECT quorum.release('stuck', :t5);

-- Once
SELECT quorum.once('nightly/2026-01-01'), quorum.once('nightly/2026-01-01');
-- Nobody waits for its key
SELECT state, message FROM unnest(ARRAY[$$acquire('nightly', 'w1')$$, $$try_lock('nightly')$$, $$lock('nightly', '5s')$$]) call, error_of('SELECT quorum.' || call);
SELECT quorum.once('nightly/2026-01-02', caller => 'w1'), quorum.once('nightly/2026-01-02', caller => 'w1'),
	quorum.once('nightly/2026-01-02', caller => 'w2'), quorum.once('nightly/2026-01-02');
SELECT key, lease FROM quorum.keys WHERE key ^@ 'nightly/' ORDER BY key;
SELECT quorum.delete('nightly/', prefix => true);
SELECT quorum.once('nightly/2026-01-01', '1 hour');
SELECT state, message FROM error_of($$SELECT quorum.acquire('nightly', 'w1')$$);
SELECT quorum.delete('nightly/', prefix => true);

-- Confirmations
SELECT * FROM error_of($$SELECT * FROM quorum.wait_confirmed('config', 10)$$);
SELECT quorum.confirm('config', 'app1', 10, '1h'), quorum.confirm('config', 'app2', 7, '1h'), quorum.confirm('config', 'app3', 12, '1h');
SELECT * FROM quorum.wait_confirmed('config', 10, timeout => '0') ORDER BY 1;
SELECT quorum.wait_confirmed('config', 13, timeout => '0.05s') AS late ORDER BY 1;
SELECT quorum.revision() AS before \gset
SELECT quorum.confirm('config', 'app2', 10, '1h');
SELECT * FROM quorum.wait_confirmed('config', 10);
SELECT quorum.confirm('config', 'app2', 10, '1h'), quorum.revision() - :before AS writes;
SELECT key, value FROM quorum.range('config/', prefix => true);
SELECT count(quorum.lease_revoke(id)) > 0 AS revoked FROM quorum.leases;

-- Arguments
SELECT state, message, detail FROM error_of($$SELECT quorum.acquire(NULL, 'a')$$);
SELECT state, message, detail FROM error_of($$SELECT quorum.acquire('a', NULL)$$);
SELECT state, message, detail FROM error_of($$SELECT quorum.acquire('a', '')$$);
SELECT state, message, detail FROM error_of($$SELECT quorum.acquire('a', repeat('x', 1001))$$);
SELECT quorum.release('a', quorum.acquire('a', repeat('x', 1000) || :'id'));
SELECT state, message, detail FROM error_of($$SELECT quorum.acquire('a', 'b', ttl => '0')$$);
SELECT state, message, detail FROM error_of($$SELECT quorum.acquire('a', 'b', capacity => 0)$$);
SELECT state, message, hint FROM error_of($$SELECT quorum.acquire('a', 'b', timeout => '31s')$$);
SELECT state, message, detail FROM error_of($$SELECT quorum.acquire('a', 'b', capacity => 1001)$$);
SELECT state, message, detail FROM error_of($$SELECT quorum.renew('a', NULL)$$);
SELECT state, message, detail FROM error_of($$SELECT quorum.once('')$$);
SELECT state, message, detail FROM error_of($$SELECT quorum.once('a', '500 years')$$);
SELECT state, message, detail FROM error_of($$SELECT quorum.confirm('a', 'b', -1)$$);
SELECT state, message, detail FROM error_of($$SELECT * FROM quorum.wait_confirmed('a', NULL)$$);
SELECT quorum.put('plain/key', '') > 0 AS put;
SELECT state, message, detail FROM error_of($$SELECT quorum.acquire('plain', 'b')$$);
SELECT quorum.delete('plain/key');
SELECT state, message FROM error_of($$SET TRANSACTION READ ONLY; SELECT quorum.acquire('a', 'b')$$);

-- Users of the store need the permission to read and write the queue
CREATE ROLE regress_acquire LOGIN IN ROLE quorum_writer;
SELECT quorum.user_add('root', 'pw'), quorum.user_grant_role('root', 'root');
SELECT quorum.user_add('regress_acquire'), quorum.role_add('jobs'), quorum.user_grant_role('regress_acquire', 'jobs');
SELECT quorum.role_grant_permission('jobs', 'readwrite', 'jobs/', prefix => true);
SELECT quorum.role_grant_permission('jobs', 'read', 'look/', prefix => true);
SELECT quorum.auth_enable();
SET SESSION AUTHORIZATION regress_acquire;
SELECT quorum.acquire('jobs', 'w1', '1h') AS jobs \gset
SELECT quorum.renew('jobs', :jobs) > '3599s' - (clock_timestamp() - statement_timestamp()) AS renewed, quorum.release('jobs', :jobs);
SELECT state, message FROM error_of($$SELECT quorum.acquire('admin', 'w1', '1h')$$);
SELECT state, message FROM error_of($$SELECT quorum.acquire('look', 'w1', '1h')$$);
SELECT state, message FROM error_of($$SELECT quorum.confirm('look', 'w1', 1)$$);
SELECT state, message FROM error_of($$SELECT quorum.once('look/x')$$);
SELECT quorum.once('jobs/x');
RESET SESSION AUTHORIZATION;
SELECT quorum.auth_disable();
SELECT key FROM quorum.range('', prefix => true);
SELECT quorum.delete('jobs/x');
SELECT quorum.user_delete('regress_acquire'), quorum.user_delete('root'), quorum.role_delete('jobs');
DROP ROLE regress_acquire;
DROP FUNCTION error_of;

-- A new store gives out the same tokens, and they were not released
DROP EXTENSION pg_quorum;
CREATE EXTENSION pg_quorum;
SELECT quorum.release('again', quorum.acquire('again', 'w1', '1h')), quorum.revision();
DROP EXTENSION pg_quorum;
CREATE EXTENSION pg_quorum;
SELECT quorum.acquire('again', 'w1', '1h'), quorum.delete('again/', prefix => true);
SELECT quorum.release('again', 2);

-- The default TTLs.  The leases may have expired by the time of the query.
SELECT max(index) AS before FROM quorum.raft_log \gset
SELECT quorum.acquire('default', 'w1'), quorum.confirm('seen', 'w1', 1) \gset
SELECT request #>> '{leased_put,ttl}' AS ttl FROM quorum.raft_log WHERE index > :before AND request ? 'leased_put' ORDER BY index;
