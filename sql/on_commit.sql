-- Writes that are sent when the SQL transaction commits.  Failures of members are
-- tested in t/transactions/on_commit.pl.
SET client_min_messages = warning;
DROP EXTENSION IF EXISTS pg_quorum;
CREATE EXTENSION pg_quorum;
RESET client_min_messages;
\pset null '-'
CREATE FUNCTION error_of(statement text, OUT state text, OUT message text, OUT hint text)
LANGUAGE plpgsql AS $$
BEGIN
	EXECUTE statement;
EXCEPTION WHEN OTHERS THEN
	GET STACKED DIAGNOSTICS state = RETURNED_SQLSTATE, message = MESSAGE_TEXT, hint = PG_EXCEPTION_HINT;
END $$;

-- what the cluster has, whatever this transaction has written
CREATE FUNCTION sent(k text) RETURNS text LANGUAGE sql AS $$
	SELECT value FROM quorum.range(k, revision => quorum.revision()) $$;

SELECT quorum.put('a', '1') > 0 AS put;
SELECT quorum.put('b', '1') > 0 AS put;
SELECT quorum.revision() AS before \gset

-- one revision for all, at the commit; the transaction sees its own writes
BEGIN;
SELECT quorum.put('a', '2'), quorum.put('c', '1'), quorum.delete('b');
SELECT quorum.get('a'), quorum.get('b'), quorum.get('c'), sent('a') AS sent_a, sent('b') AS sent_b, sent('c') AS sent_c;
SELECT * FROM quorum.range('', prefix => true);
SELECT quorum.count('', prefix => true);
SELECT key, value FROM quorum.keys;
SELECT key, value FROM quorum.keys WHERE key IN ('b', 'c');
SELECT quorum.put('a', '3'), quorum.get('a');
COMMIT;
SELECT key, value, mod_revision - :before AS revision, version FROM quorum.range('', prefix => true);

-- ROLLBACK, savepoints, exceptions
BEGIN;
SELECT quorum.put('a', 'lost');
ROLLBACK;
SELECT quorum.get('a');
BEGIN;
SELECT quorum.put('a', '4');
SAVEPOINT s1;
SELECT quorum.put('a', '5'), quorum.put('d', '1');
SAVEPOINT s2;
SELECT quorum.delete('', prefix => true), quorum.count('', prefix => true);
ROLLBACK TO s2;
SELECT quorum.get('a'), quorum.get('d');
RELEASE s2;
SELECT quorum.put('e', '1');
ROLLBACK TO s1;
SELECT quorum.get('a'), quorum.get('d'), quorum.get('e');
SELECT quorum.put('f', '1');
COMMIT;
SELECT key, value FROM quorum.range('', prefix => true);
DO $$
BEGIN
	PERFORM quorum.put('a', 'outer');
	BEGIN
		PERFORM quorum.put('a', 'inner'), quorum.put('g', 'inner');
		RAISE EXCEPTION 'no';
	EXCEPTION WHEN OTHERS THEN
		PERFORM quorum.put('h', 'handler');
	END;
	BEGIN
		PERFORM quorum.put('i', 'second');
	EXCEPTION WHEN OTHERS THEN
		NULL;
	END;
END $$;
SELECT key, value FROM quorum.range('', prefix => true);
DO $$
BEGIN
	FOR i IN 1 .. 3 LOOP
		PERFORM quorum.put('loop', i::text);
		IF i = 2 THEN
			ROLLBACK;
		ELSE
			COMMIT;
		END IF;
	END LOOP;
END $$;
SELECT value, version FROM quorum.range('loop');

-- conditions: results are those of the state machine
SELECT quorum.delete('', prefix => true);
BEGIN;
SELECT quorum.put_if_absent('a', '1'), quorum.put_if_absent('a', '2'), quorum.increment('n'), quorum.increment('n', 5);
SELECT * FROM quorum.swap('a', '3');
SELECT * FROM quorum.swap('new', '1');
SELECT quorum.cas('a', 1, 'x'), quorum.cas('z', 0, 'x');
SELECT succeeded, responses FROM quorum.txn(
	ARRAY[quorum.if_value('a', '=', '3'), quorum.if_absent('y')],
	ARRAY[quorum.op_put('y', '1'), quorum.op_range('a'), quorum.op_delete('new', prev_kv => true)], ARRAY[]::quorum.op[]);
SELECT succeeded, responses FROM quorum.txn(ARRAY[quorum.if_exists('y')], ARRAY[quorum.op_range('', prefix => true, keys_only => true)], ARRAY[]::quorum.op[]);
SELECT key, value FROM quorum.delete_returning('y');
SELECT key FROM quorum.range('', prefix => true, sort_by => 'value', descending => true, max_rows => 2);
COMMIT;
SELECT key, value, version FROM quorum.range('', prefix => true);

-- a change by somebody else
CREATE EXTENSION dblink;
SELECT dblink_connect('other', format('host=%s port=%s dbname=%s user=%s', split_part(current_setting('unix_socket_directories'), ',', 1), current_setting('port'), current_database(), current_user)) AS connected;
BEGIN;
SELECT quorum.increment('n');
SELECT * FROM dblink('other', $$SELECT quorum.put('n', '100') > 0$$) AS t(put boolean);
COMMIT;
SELECT quorum.get('n');
BEGIN;
SELECT quorum.put('n', '7'), quorum.put_if_absent('free', 'mine');
SELECT * FROM dblink('other', $$SELECT quorum.put('free', 'theirs') > 0$$) AS t(put boolean);
SELECT quorum.get('free');
COMMIT;
SELECT quorum.get('n'), quorum.get('free');
-- without a condition, the last one wins, as with SQL at READ COMMITTED
BEGIN;
SELECT quorum.put('n', '8'), quorum.get('free');
SELECT * FROM dblink('other', $$SELECT quorum.put('n', '101'), quorum.put('free', 'again')$$) AS t(put bigint, put2 bigint);
SELECT quorum.get('n'), quorum.get('free');
COMMIT;
SELECT quorum.get('n');
BEGIN;
SELECT succeeded FROM quorum.txn(ARRAY[quorum.if_value('q/', '=', 'x', prefix => true)], ARRAY[quorum.op_put('r', '1')], ARRAY[]::quorum.op[]);
SELECT quorum.put('r/depends', '1');
SELECT * FROM dblink('other', $$SELECT quorum.put('q/1', 'y') > 0$$) AS t(put boolean);
COMMIT;
SELECT quorum.get('r');
-- a deletion in txn() reports how many keys it finds, so only one transaction takes a job
SELECT quorum.put('job', 'x');
BEGIN;
SELECT responses FROM quorum.txn('{}', ARRAY[quorum.op_delete('job')]);
SELECT * FROM dblink('other', $$SELECT responses FROM quorum.txn('{}', ARRAY[quorum.op_delete('job')])$$) AS t(responses jsonb);
COMMIT;

-- a condition holds at the commit also if it is checked before the first write, or nothing is written
CREATE TABLE work (what text);
SELECT quorum.put('owner', 'me');
BEGIN;
SELECT succeeded, revision = quorum.revision() AS known FROM quorum.txn(ARRAY[quorum.if_value('owner', '=', 'me')], '{}');
SELECT quorum.put('first', 'x');
SELECT * FROM dblink('other', $$SELECT quorum.put('owner', 'you') > 0$$) AS t(put boolean);
COMMIT;
SELECT quorum.get('first');
CREATE FUNCTION guarded(check_it text, change text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	result boolean;
BEGIN
	EXECUTE 'SELECT ' || check_it INTO result;
	INSERT INTO work VALUES (check_it);
	PERFORM * FROM dblink('other', 'SELECT ' || change || ' IS NULL') AS t(x boolean);
	RETURN result;
END $$;
SELECT guarded($$(quorum.txn(ARRAY[quorum.if_value('owner', '=', 'you')], '{}')).succeeded$$, $$quorum.put('owner', 'me')$$);
SELECT guarded($$(quorum.txn(ARRAY[quorum.if_value('owner', '=', 'you')], ARRAY[quorum.op_put('a', 'x')])).succeeded$$, $$quorum.put('owner', 'them')$$);
SELECT guarded($$quorum.put_if_absent('owner', 'you')$$, $$quorum.delete('owner')$$);
SELECT guarded($$quorum.cas('owner', 1, 'you')$$, $$quorum.put('owner', 'me')$$);
SELECT * FROM work;
-- without a change it costs no log entry
SELECT applied_index AS applied FROM quorum.status \gset
SELECT guarded($$quorum.put_if_absent('owner', 'you')$$, $$quorum.get('owner')$$);
SELECT count(*) AS entries FROM quorum.raft_log WHERE type = 'normal' AND index > :applied;
SELECT * FROM work;
-- what a savepoint takes back is not required
BEGIN;
SAVEPOINT s;
SELECT quorum.put_if_absent('owner', 'you');
ROLLBACK TO s;
SELECT * FROM dblink('other', $$SELECT quorum.put('owner', 'you') > 0$$) AS t(put boolean);
COMMIT;
DROP FUNCTION guarded;
TRUNCATE work;

-- a fenced-off holder, also if the transaction writes to tables alone
SELECT quorum.acquire('job', 'w1', '1h') AS token \gset
BEGIN;
INSERT INTO work VALUES ('done');
SELECT quorum.assert_token('job', :token) = :token AS held;
COMMIT;
BEGIN;
INSERT INTO work VALUES ('too late');
SELECT quorum.assert_token('job', :token) = :token AS held;
SELECT * FROM dblink('other', format($$SELECT quorum.release('job', %s), quorum.acquire('job', 'w2', '1h') > 0$$, :token)) AS t(released boolean, acquired boolean);
COMMIT;
SELECT * FROM work;
SELECT dblink_disconnect('other');
DROP EXTENSION dblink;

-- what is not possible
BEGIN;
SELECT state, message FROM error_of($$SELECT quorum.put('s', 'v', lease => 4711)$$);
SELECT quorum.put('s', 'v');
PREPARE TRANSACTION 'p';
SELECT quorum.get('s');
BEGIN;
SELECT quorum.put_if_absent('owner', 'me');
PREPARE TRANSACTION 'p';
BEGIN;
SELECT count(quorum.put('big/' || i, repeat('x', 100000))) FROM generate_series(1, 20) i;
COMMIT;
SELECT quorum.count('big/', prefix => true);
-- more operations than a client's transaction may have
BEGIN;
SELECT count(*) FROM generate_series(1, 300) i, LATERAL (SELECT quorum.put('many/' || i, '')) p;
COMMIT;
SELECT quorum.count('many/', prefix => true);

-- deferred triggers write too
CREATE FUNCTION tell() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	PERFORM quorum.put('told', NEW.what);
	RETURN NULL;
END $$;
CREATE CONSTRAINT TRIGGER tell AFTER INSERT ON work DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION tell();
INSERT INTO work VALUES ('deferred');
SELECT quorum.get('told');

-- permissions are those of whoever writes
CREATE ROLE regress_writer LOGIN IN ROLE quorum_writer;
SELECT quorum.user_add('root', 'pw'), quorum.user_grant_role('root', 'root');
SELECT quorum.user_add('regress_writer'), quorum.role_add('app'), quorum.user_grant_role('regress_writer', 'app');
SELECT quorum.role_grant_permission('app', 'readwrite', 'app/', prefix => true);
SELECT quorum.role_grant_permission('app', 'write', 'drop/', prefix => true);
SELECT quorum.auth_enable();
GRANT EXECUTE ON FUNCTION error_of(text) TO regress_writer;
SET SESSION AUTHORIZATION regress_writer;
BEGIN;
SELECT quorum.put('app/1', 'x'), quorum.put('drop/1', 'y');
SELECT state, message FROM error_of($$SELECT quorum.put('told', 'x')$$);
SELECT state, message FROM error_of($$SELECT quorum.get('drop/1')$$);
SELECT state, message FROM error_of($$SELECT quorum.swap('drop/1', 'z')$$);
SELECT state, message FROM error_of($$SELECT quorum.delete('', prefix => true)$$);
SELECT state, message FROM error_of($$SELECT quorum.count('', prefix => true)$$);
SELECT key, value FROM quorum.keys;
COMMIT;
RESET SESSION AUTHORIZATION;
SELECT quorum.auth_disable();
SELECT quorum.get('app/1'), quorum.get('drop/1'), quorum.get('told');
SELECT quorum.user_delete('regress_writer'), quorum.user_delete('root'), quorum.role_delete('app');
REVOKE ALL ON FUNCTION error_of(text) FROM regress_writer;
DROP ROLE regress_writer;
DROP TABLE work;
DROP FUNCTION tell, sent, error_of;
SELECT quorum.delete('', prefix => true) > 0 AS deleted;
