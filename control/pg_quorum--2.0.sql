/*-------------------------------------------------------------------------
 *
 * pg_quorum--2.0.sql
 *	  The objects of the extension: in the schema quorum, but for two for pg_dump.
 *
 * Functions that take a key exist for text and for bytea, and those that write a
 * value also for jsonb.  With a text key, the value can have any type.  The form
 * for jsonb is then there because PostgreSQL would prefer (bytea, jsonb) to (text,
 * anyelement) for an untyped key.
 *
 * Except as_text() and as_jsonb(), the functions that users call are not
 * STRICT: NULL as a key raises an error, and NULL as an optional argument
 * selects its default.
 *
 * A function without a GRANT is for superusers; the last section takes all from
 * PUBLIC.  PostgreSQL checks the functions in a view against the role that
 * queries the view, so they have the view's grants.
 *
 * The search path is pg_catalog, the schema that the control file names.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  control/pg_quorum--2.0.sql
 *
 *-------------------------------------------------------------------------
 */

-- complain if script is sourced in psql, rather than via CREATE EXTENSION
\echo Use "CREATE EXTENSION pg_quorum" to load this file. \quit

/* ----------------------------------------------------------------
 *	Roles and schema
 * ----------------------------------------------------------------
 *
 * quorum_reader can read and watch keys.  quorum_writer can also write them.
 * quorum_admin can also operate the cluster.  quorum_peer is for connections
 * from other members only.  Roles belong to the whole instance: they can exist
 * before the extension is created, and DROP EXTENSION keeps them.
 *
 * CREATE SCHEMA fails if the schema exists, so that the extension does not add
 * objects to a schema of another owner.  An empty one, as Rails makes it before
 * the extension, is dropped first, with its owner and privileges.
 */

DO $$
DECLARE
	role_name name;
BEGIN
	FOREACH role_name IN ARRAY '{quorum_reader,quorum_writer,quorum_admin,quorum_peer}'::name[]
	LOOP
		IF NOT EXISTS (SELECT FROM pg_roles WHERE rolname = role_name) THEN
			EXECUTE format('CREATE ROLE %I NOLOGIN', role_name);
		END IF;
	END LOOP;
END
$$;

DO $$
BEGIN
	DROP SCHEMA IF EXISTS quorum RESTRICT;
EXCEPTION WHEN dependent_objects_still_exist THEN
	NULL;
END
$$;

CREATE SCHEMA quorum;
COMMENT ON SCHEMA quorum IS 'pg_quorum: a replicated key-value store';
GRANT USAGE ON SCHEMA quorum
TO quorum_reader, quorum_writer, quorum_admin, quorum_peer, pg_monitor;

/* vacuumdb names each table of a database, which its owner may vacuum */
GRANT USAGE ON SCHEMA quorum TO pg_database_owner;

/* ----------------------------------------------------------------
 *	The log and the store
 * ----------------------------------------------------------------
 *
 * A publication FOR ALL TABLES includes the extension's tables.  Each instance
 * has contents of its own in them, so a trigger makes subscribers skip the rows.
 */

CREATE FUNCTION quorum.skip_replicated_row()
RETURNS trigger
AS 'MODULE_PATHNAME', 'quorum_skip_replicated_row'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION quorum.skip_replicated_row
IS 'trigger that skips rows that arrive by logical replication';

CREATE FUNCTION quorum.log_handler(internal)
RETURNS table_am_handler
AS 'MODULE_PATHNAME', 'quorum_log_handler'
LANGUAGE C VOLATILE STRICT PARALLEL UNSAFE;
COMMENT ON FUNCTION quorum.log_handler
IS 'table access method of the relation quorum.raft_log';

CREATE ACCESS METHOD quorum_log TYPE TABLE HANDLER quorum.log_handler;
COMMENT ON ACCESS METHOD quorum_log IS 'the Raft log of pg_quorum';

CREATE TABLE quorum.raft_log (
	index bigint,
	term bigint,
	type text,
	size integer,
	request jsonb
) USING quorum_log;
COMMENT ON TABLE quorum.raft_log IS 'Raft log of this member';
COMMENT ON COLUMN quorum.raft_log.index IS 'index of the log entry';
COMMENT ON COLUMN quorum.raft_log.term IS 'term of the leader that created the entry';
COMMENT ON COLUMN quorum.raft_log.type IS 'normal, empty (first entry of a new leader) or configuration';
COMMENT ON COLUMN quorum.raft_log.size IS 'size of the request in bytes';
COMMENT ON COLUMN quorum.raft_log.request IS 'the request, without passwords; null if there is none';
GRANT SELECT ON quorum.raft_log TO quorum_admin;

CREATE TRIGGER skip_replicated_row BEFORE INSERT ON quorum.raft_log
	FOR EACH ROW EXECUTE FUNCTION quorum.skip_replicated_row();
ALTER TABLE quorum.raft_log ENABLE REPLICA TRIGGER skip_replicated_row;

CREATE FUNCTION quorum.tree_handler(internal)
RETURNS table_am_handler
AS 'MODULE_PATHNAME', 'quorum_tree_handler'
LANGUAGE C VOLATILE STRICT PARALLEL UNSAFE;
COMMENT ON FUNCTION quorum.tree_handler
IS 'table access method of the relation quorum.mvcc';

CREATE ACCESS METHOD quorum_tree TYPE TABLE HANDLER quorum.tree_handler;
COMMENT ON ACCESS METHOD quorum_tree IS 'the store of pg_quorum';

CREATE TABLE quorum.mvcc (
	key bytea,
	mod_revision bigint,
	sub bigint,
	create_revision bigint,
	version bigint,
	lease bigint,
	deleted boolean,
	value bytea
) USING quorum_tree;
COMMENT ON TABLE quorum.mvcc IS 'every revision of every key in the store of this member';
COMMENT ON COLUMN quorum.mvcc.key IS 'the key';
COMMENT ON COLUMN quorum.mvcc.mod_revision IS 'revision that created this version';
COMMENT ON COLUMN quorum.mvcc.sub IS 'number of the change within its revision, starting with 0';
COMMENT ON COLUMN quorum.mvcc.create_revision IS 'revision that created the key';
COMMENT ON COLUMN quorum.mvcc.version IS 'number of writes since the key was created';
COMMENT ON COLUMN quorum.mvcc.lease IS 'lease to which the key is attached, or 0';
COMMENT ON COLUMN quorum.mvcc.deleted IS 'whether the key was deleted in this revision';
COMMENT ON COLUMN quorum.mvcc.value IS 'the value';
GRANT SELECT ON quorum.mvcc TO quorum_reader, quorum_writer, quorum_admin;

CREATE TRIGGER skip_replicated_row BEFORE INSERT ON quorum.mvcc
	FOR EACH ROW EXECUTE FUNCTION quorum.skip_replicated_row();
ALTER TABLE quorum.mvcc ENABLE REPLICA TRIGGER skip_replicated_row;

/* ----------------------------------------------------------------
 *	Keys, events and their bytes
 * ----------------------------------------------------------------
 */

CREATE TYPE quorum.kv AS (
	key text,
	value text,
	create_revision bigint,
	mod_revision bigint,
	version bigint,
	lease bigint
);
COMMENT ON TYPE quorum.kv IS 'a key with its value and revisions, as text';
REVOKE ALL ON TYPE quorum.kv FROM PUBLIC;
GRANT USAGE ON TYPE quorum.kv TO quorum_reader, quorum_writer, quorum_admin;

CREATE TYPE quorum.kv_bytes AS (
	key bytea,
	value bytea,
	create_revision bigint,
	mod_revision bigint,
	version bigint,
	lease bigint
);
COMMENT ON TYPE quorum.kv_bytes IS 'a key with its value and revisions, as bytea';
REVOKE ALL ON TYPE quorum.kv_bytes FROM PUBLIC;
GRANT USAGE ON TYPE quorum.kv_bytes
TO quorum_reader, quorum_writer, quorum_admin;

CREATE TYPE quorum.event AS (
	type text,
	key text,
	value text,
	create_revision bigint,
	mod_revision bigint,
	version bigint,
	lease bigint,
	prev_value text
);
COMMENT ON TYPE quorum.event IS 'a change of a key: PUT or DELETE, as text';
REVOKE ALL ON TYPE quorum.event FROM PUBLIC;
GRANT USAGE ON TYPE quorum.event TO quorum_reader, quorum_writer, quorum_admin;

CREATE TYPE quorum.event_bytes AS (
	type text,
	key bytea,
	value bytea,
	create_revision bigint,
	mod_revision bigint,
	version bigint,
	lease bigint,
	prev_value bytea
);
COMMENT ON TYPE quorum.event_bytes IS 'a change of a key: PUT or DELETE, as bytea';
REVOKE ALL ON TYPE quorum.event_bytes FROM PUBLIC;
GRANT USAGE ON TYPE quorum.event_bytes
TO quorum_reader, quorum_writer, quorum_admin;

CREATE FUNCTION quorum.as_text(value bytea)
RETURNS text
AS 'MODULE_PATHNAME', 'quorum_as_text'
LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE COST 1;
COMMENT ON FUNCTION quorum.as_text
IS 'convert to text, null if the bytes are not valid in the database encoding';
GRANT EXECUTE ON FUNCTION quorum.as_text
TO quorum_reader, quorum_writer, quorum_admin, pg_monitor;

CREATE FUNCTION quorum.as_jsonb(value bytea)
RETURNS jsonb
AS 'MODULE_PATHNAME', 'quorum_as_jsonb'
LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE COST 10;
COMMENT ON FUNCTION quorum.as_jsonb
IS 'convert to jsonb, null if the bytes are not valid JSON';
GRANT EXECUTE ON FUNCTION quorum.as_jsonb
TO quorum_reader, quorum_writer, quorum_admin;

/* It asks for the privilege of as_text(); see the last section. */
CREATE FUNCTION quorum.recode(bytes bytea)
RETURNS bytea
AS 'MODULE_PATHNAME', 'quorum_recode'
LANGUAGE C STABLE STRICT PARALLEL UNSAFE COST 1;
COMMENT ON FUNCTION quorum.recode
IS 'internal: text of the store in the encoding of this database, null if it has no such form';
GRANT EXECUTE ON FUNCTION quorum.recode
TO quorum_reader, quorum_writer, quorum_admin, pg_monitor;

/* ----------------------------------------------------------------
 *	Writes
 * ----------------------------------------------------------------
 *
 * Each function sends one request to the cluster.  When it returns, a majority
 * has stored the write, and a rollback of the surrounding transaction does not
 * undo it.
 */

CREATE FUNCTION quorum.put(
	key text,
	value text,
	lease bigint DEFAULT 0,
	ignore_value boolean DEFAULT false,
	ignore_lease boolean DEFAULT false
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_put_text'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.put(text, text, bigint, boolean, boolean)
IS 'write a key, return the revision of the write';

CREATE FUNCTION quorum.put(
	key text,
	value jsonb,
	lease bigint DEFAULT 0,
	ignore_value boolean DEFAULT false,
	ignore_lease boolean DEFAULT false
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_put_text_any'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.put(text, jsonb, bigint, boolean, boolean)
IS 'write a key, return the revision of the write';

CREATE FUNCTION quorum.put(
	key text,
	value anyelement,
	lease bigint DEFAULT 0,
	ignore_value boolean DEFAULT false,
	ignore_lease boolean DEFAULT false
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_put_text_any'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.put(text, anyelement, bigint, boolean, boolean)
IS 'write a key, return the revision of the write';

CREATE FUNCTION quorum.put(
	key text,
	value bytea,
	lease bigint DEFAULT 0,
	ignore_value boolean DEFAULT false,
	ignore_lease boolean DEFAULT false
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_put_bytea'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.put(text, bytea, bigint, boolean, boolean)
IS 'write a key, return the revision of the write';

CREATE FUNCTION quorum.put(
	key bytea,
	value bytea,
	lease bigint DEFAULT 0,
	ignore_value boolean DEFAULT false,
	ignore_lease boolean DEFAULT false
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_put_bytea'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.put(bytea, bytea, bigint, boolean, boolean)
IS 'write a key, return the revision of the write';

CREATE FUNCTION quorum.put(
	key bytea,
	value jsonb,
	lease bigint DEFAULT 0,
	ignore_value boolean DEFAULT false,
	ignore_lease boolean DEFAULT false
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_put_bytea_any'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.put(bytea, jsonb, bigint, boolean, boolean)
IS 'write a key, return the revision of the write';

GRANT EXECUTE ON FUNCTION
	quorum.put(text, text, bigint, boolean, boolean),
	quorum.put(text, jsonb, bigint, boolean, boolean),
	quorum.put(text, anyelement, bigint, boolean, boolean),
	quorum.put(text, bytea, bigint, boolean, boolean),
	quorum.put(bytea, bytea, bigint, boolean, boolean),
	quorum.put(bytea, jsonb, bigint, boolean, boolean)
TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.swap(
	key text,
	value text,
	lease bigint DEFAULT 0
)
RETURNS quorum.kv
AS 'MODULE_PATHNAME', 'quorum_swap_text'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.swap(text, text, bigint)
IS 'write a key, return its previous state or null';

CREATE FUNCTION quorum.swap(
	key text,
	value jsonb,
	lease bigint DEFAULT 0
)
RETURNS quorum.kv
AS 'MODULE_PATHNAME', 'quorum_swap_text_any'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.swap(text, jsonb, bigint)
IS 'write a key, return its previous state or null';

CREATE FUNCTION quorum.swap(
	key text,
	value anyelement,
	lease bigint DEFAULT 0
)
RETURNS quorum.kv
AS 'MODULE_PATHNAME', 'quorum_swap_text_any'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.swap(text, anyelement, bigint)
IS 'write a key, return its previous state or null';

CREATE FUNCTION quorum.swap(
	key text,
	value bytea,
	lease bigint DEFAULT 0
)
RETURNS quorum.kv_bytes
AS 'MODULE_PATHNAME', 'quorum_swap_bytea'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.swap(text, bytea, bigint)
IS 'write a key, return its previous state or null';

CREATE FUNCTION quorum.swap(
	key bytea,
	value bytea,
	lease bigint DEFAULT 0
)
RETURNS quorum.kv_bytes
AS 'MODULE_PATHNAME', 'quorum_swap_bytea'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.swap(bytea, bytea, bigint)
IS 'write a key, return its previous state or null';

CREATE FUNCTION quorum.swap(
	key bytea,
	value jsonb,
	lease bigint DEFAULT 0
)
RETURNS quorum.kv_bytes
AS 'MODULE_PATHNAME', 'quorum_swap_bytea_any'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.swap(bytea, jsonb, bigint)
IS 'write a key, return its previous state or null';

GRANT EXECUTE ON FUNCTION
	quorum.swap(text, text, bigint),
	quorum.swap(text, jsonb, bigint),
	quorum.swap(text, anyelement, bigint),
	quorum.swap(text, bytea, bigint),
	quorum.swap(bytea, bytea, bigint),
	quorum.swap(bytea, jsonb, bigint)
TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.put_if_absent(
	key text,
	value text,
	lease bigint DEFAULT 0
)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_put_if_absent_text'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.put_if_absent(text, text, bigint)
IS 'write a key if it does not exist, return whether it was written';

CREATE FUNCTION quorum.put_if_absent(
	key text,
	value jsonb,
	lease bigint DEFAULT 0
)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_put_if_absent_text_any'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.put_if_absent(text, jsonb, bigint)
IS 'write a key if it does not exist, return whether it was written';

CREATE FUNCTION quorum.put_if_absent(
	key text,
	value anyelement,
	lease bigint DEFAULT 0
)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_put_if_absent_text_any'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.put_if_absent(text, anyelement, bigint)
IS 'write a key if it does not exist, return whether it was written';

CREATE FUNCTION quorum.put_if_absent(
	key text,
	value bytea,
	lease bigint DEFAULT 0
)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_put_if_absent_bytea'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.put_if_absent(text, bytea, bigint)
IS 'write a key if it does not exist, return whether it was written';

CREATE FUNCTION quorum.put_if_absent(
	key bytea,
	value bytea,
	lease bigint DEFAULT 0
)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_put_if_absent_bytea'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.put_if_absent(bytea, bytea, bigint)
IS 'write a key if it does not exist, return whether it was written';

CREATE FUNCTION quorum.put_if_absent(
	key bytea,
	value jsonb,
	lease bigint DEFAULT 0
)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_put_if_absent_bytea_any'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.put_if_absent(bytea, jsonb, bigint)
IS 'write a key if it does not exist, return whether it was written';

GRANT EXECUTE ON FUNCTION
	quorum.put_if_absent(text, text, bigint),
	quorum.put_if_absent(text, jsonb, bigint),
	quorum.put_if_absent(text, anyelement, bigint),
	quorum.put_if_absent(text, bytea, bigint),
	quorum.put_if_absent(bytea, bytea, bigint),
	quorum.put_if_absent(bytea, jsonb, bigint)
TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.cas(
	key text,
	mod_revision bigint,
	value text,
	lease bigint DEFAULT NULL
)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_cas_text'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.cas(text, bigint, text, bigint)
IS 'write a key if its mod_revision equals the argument, return whether it was written';

CREATE FUNCTION quorum.cas(
	key text,
	mod_revision bigint,
	value jsonb,
	lease bigint DEFAULT NULL
)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_cas_text_any'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.cas(text, bigint, jsonb, bigint)
IS 'write a key if its mod_revision equals the argument, return whether it was written';

CREATE FUNCTION quorum.cas(
	key text,
	mod_revision bigint,
	value anyelement,
	lease bigint DEFAULT NULL
)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_cas_text_any'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.cas(text, bigint, anyelement, bigint)
IS 'write a key if its mod_revision equals the argument, return whether it was written';

CREATE FUNCTION quorum.cas(
	key text,
	mod_revision bigint,
	value bytea,
	lease bigint DEFAULT NULL
)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_cas_bytea'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.cas(text, bigint, bytea, bigint)
IS 'write a key if its mod_revision equals the argument, return whether it was written';

CREATE FUNCTION quorum.cas(
	key bytea,
	mod_revision bigint,
	value bytea,
	lease bigint DEFAULT NULL
)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_cas_bytea'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.cas(bytea, bigint, bytea, bigint)
IS 'write a key if its mod_revision equals the argument, return whether it was written';

CREATE FUNCTION quorum.cas(
	key bytea,
	mod_revision bigint,
	value jsonb,
	lease bigint DEFAULT NULL
)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_cas_bytea_any'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.cas(bytea, bigint, jsonb, bigint)
IS 'write a key if its mod_revision equals the argument, return whether it was written';

GRANT EXECUTE ON FUNCTION
	quorum.cas(text, bigint, text, bigint),
	quorum.cas(text, bigint, jsonb, bigint),
	quorum.cas(text, bigint, anyelement, bigint),
	quorum.cas(text, bigint, bytea, bigint),
	quorum.cas(bytea, bigint, bytea, bigint),
	quorum.cas(bytea, bigint, jsonb, bigint)
TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.delete(
	key text,
	range_end text DEFAULT NULL,
	prefix boolean DEFAULT false
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_delete'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.delete(text, text, boolean)
IS 'delete keys, return their number';

CREATE FUNCTION quorum.delete(
	key bytea,
	range_end bytea DEFAULT NULL,
	prefix boolean DEFAULT false
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_delete'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.delete(bytea, bytea, boolean)
IS 'delete keys, return their number';

GRANT EXECUTE ON FUNCTION
	quorum.delete(text, text, boolean),
	quorum.delete(bytea, bytea, boolean)
TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.delete_returning(
	key text,
	range_end text DEFAULT NULL,
	prefix boolean DEFAULT false
)
RETURNS SETOF quorum.kv
AS 'MODULE_PATHNAME', 'quorum_delete_returning_text'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000 ROWS 100;
COMMENT ON FUNCTION quorum.delete_returning(text, text, boolean)
IS 'delete keys, return their previous state';

CREATE FUNCTION quorum.delete_returning(
	key bytea,
	range_end bytea DEFAULT NULL,
	prefix boolean DEFAULT false
)
RETURNS SETOF quorum.kv_bytes
AS 'MODULE_PATHNAME', 'quorum_delete_returning_bytea'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000 ROWS 100;
COMMENT ON FUNCTION quorum.delete_returning(bytea, bytea, boolean)
IS 'delete keys, return their previous state';

GRANT EXECUTE ON FUNCTION
	quorum.delete_returning(text, text, boolean),
	quorum.delete_returning(bytea, bytea, boolean)
TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.increment(key text, by bigint DEFAULT 1)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_increment'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.increment(text, bigint)
IS 'add to the integer that a key holds, return the new value';

CREATE FUNCTION quorum.increment(key bytea, by bigint DEFAULT 1)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_increment'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.increment(bytea, bigint)
IS 'add to the integer that a key holds, return the new value';

GRANT EXECUTE ON FUNCTION
	quorum.increment(text, bigint),
	quorum.increment(bytea, bigint)
TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.put_sequential(
	prefix text,
	value text,
	lease bigint DEFAULT 0
)
RETURNS text
AS 'MODULE_PATHNAME', 'quorum_put_sequential_text'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.put_sequential(text, text, bigint)
IS 'create a key from a prefix and an increasing number, return the key';

CREATE FUNCTION quorum.put_sequential(
	prefix text,
	value jsonb,
	lease bigint DEFAULT 0
)
RETURNS text
AS 'MODULE_PATHNAME', 'quorum_put_sequential_text_any'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.put_sequential(text, jsonb, bigint)
IS 'create a key from a prefix and an increasing number, return the key';

CREATE FUNCTION quorum.put_sequential(
	prefix text,
	value anyelement,
	lease bigint DEFAULT 0
)
RETURNS text
AS 'MODULE_PATHNAME', 'quorum_put_sequential_text_any'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.put_sequential(text, anyelement, bigint)
IS 'create a key from a prefix and an increasing number, return the key';

CREATE FUNCTION quorum.put_sequential(
	prefix text,
	value bytea,
	lease bigint DEFAULT 0
)
RETURNS text
AS 'MODULE_PATHNAME', 'quorum_put_sequential_text'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.put_sequential(text, bytea, bigint)
IS 'create a key from a prefix and an increasing number, return the key';

CREATE FUNCTION quorum.put_sequential(
	prefix bytea,
	value bytea,
	lease bigint DEFAULT 0
)
RETURNS bytea
AS 'MODULE_PATHNAME', 'quorum_put_sequential_bytea'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.put_sequential(bytea, bytea, bigint)
IS 'create a key from a prefix and an increasing number, return the key';

CREATE FUNCTION quorum.put_sequential(
	prefix bytea,
	value jsonb,
	lease bigint DEFAULT 0
)
RETURNS bytea
AS 'MODULE_PATHNAME', 'quorum_put_sequential_bytea_any'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.put_sequential(bytea, jsonb, bigint)
IS 'create a key from a prefix and an increasing number, return the key';

GRANT EXECUTE ON FUNCTION
	quorum.put_sequential(text, text, bigint),
	quorum.put_sequential(text, jsonb, bigint),
	quorum.put_sequential(text, anyelement, bigint),
	quorum.put_sequential(text, bytea, bigint),
	quorum.put_sequential(bytea, bytea, bigint),
	quorum.put_sequential(bytea, jsonb, bigint)
TO quorum_writer, quorum_admin;

/* ----------------------------------------------------------------
 *	Reads
 * ----------------------------------------------------------------
 *
 * Reads are linearizable by default.  With serializable => true they return the
 * state that this member has applied.
 */

CREATE FUNCTION quorum.get(
	key text,
	revision bigint DEFAULT 0,
	serializable boolean DEFAULT false,
	max_staleness interval DEFAULT NULL
)
RETURNS text
AS 'MODULE_PATHNAME', 'quorum_get_text'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 500;
COMMENT ON FUNCTION quorum.get(text, bigint, boolean, interval)
IS 'value of a key, or null';

CREATE FUNCTION quorum.get(
	key bytea,
	revision bigint DEFAULT 0,
	serializable boolean DEFAULT false,
	max_staleness interval DEFAULT NULL
)
RETURNS bytea
AS 'MODULE_PATHNAME', 'quorum_get_bytea'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 500;
COMMENT ON FUNCTION quorum.get(bytea, bigint, boolean, interval)
IS 'value of a key, or null';

GRANT EXECUTE ON FUNCTION
	quorum.get(text, bigint, boolean, interval),
	quorum.get(bytea, bigint, boolean, interval)
TO quorum_reader, quorum_writer, quorum_admin;

CREATE FUNCTION quorum.get_kv(
	key text,
	revision bigint DEFAULT 0,
	serializable boolean DEFAULT false,
	max_staleness interval DEFAULT NULL
)
RETURNS quorum.kv
AS 'MODULE_PATHNAME', 'quorum_get_kv_text'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 500;
COMMENT ON FUNCTION quorum.get_kv(text, bigint, boolean, interval)
IS 'key with its value and revisions, or null';

CREATE FUNCTION quorum.get_kv(
	key bytea,
	revision bigint DEFAULT 0,
	serializable boolean DEFAULT false,
	max_staleness interval DEFAULT NULL
)
RETURNS quorum.kv_bytes
AS 'MODULE_PATHNAME', 'quorum_get_kv_bytea'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 500;
COMMENT ON FUNCTION quorum.get_kv(bytea, bigint, boolean, interval)
IS 'key with its value and revisions, or null';

GRANT EXECUTE ON FUNCTION
	quorum.get_kv(text, bigint, boolean, interval),
	quorum.get_kv(bytea, bigint, boolean, interval)
TO quorum_reader, quorum_writer, quorum_admin;

CREATE FUNCTION quorum.range(
	key text,
	range_end text DEFAULT NULL,
	prefix boolean DEFAULT false,
	revision bigint DEFAULT 0,
	max_rows bigint DEFAULT 0,
	sort_by text DEFAULT 'key',
	descending boolean DEFAULT false,
	keys_only boolean DEFAULT false,
	min_mod_revision bigint DEFAULT 0,
	max_mod_revision bigint DEFAULT 0,
	min_create_revision bigint DEFAULT 0,
	max_create_revision bigint DEFAULT 0,
	serializable boolean DEFAULT false,
	max_staleness interval DEFAULT NULL
)
RETURNS SETOF quorum.kv
AS 'MODULE_PATHNAME', 'quorum_range_text'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000 ROWS 1000;
COMMENT ON FUNCTION quorum.range(text, text, boolean, bigint, bigint, text, boolean, boolean, bigint, bigint, bigint, bigint, boolean, interval)
IS 'keys of a range with their values and revisions';

CREATE FUNCTION quorum.range(
	key bytea,
	range_end bytea DEFAULT NULL,
	prefix boolean DEFAULT false,
	revision bigint DEFAULT 0,
	max_rows bigint DEFAULT 0,
	sort_by text DEFAULT 'key',
	descending boolean DEFAULT false,
	keys_only boolean DEFAULT false,
	min_mod_revision bigint DEFAULT 0,
	max_mod_revision bigint DEFAULT 0,
	min_create_revision bigint DEFAULT 0,
	max_create_revision bigint DEFAULT 0,
	serializable boolean DEFAULT false,
	max_staleness interval DEFAULT NULL
)
RETURNS SETOF quorum.kv_bytes
AS 'MODULE_PATHNAME', 'quorum_range_bytea'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000 ROWS 1000;
COMMENT ON FUNCTION quorum.range(bytea, bytea, boolean, bigint, bigint, text, boolean, boolean, bigint, bigint, bigint, bigint, boolean, interval)
IS 'keys of a range with their values and revisions';

GRANT EXECUTE ON FUNCTION
	quorum.range(text, text, boolean, bigint, bigint, text, boolean, boolean, bigint, bigint, bigint, bigint, boolean, interval),
	quorum.range(bytea, bytea, boolean, bigint, bigint, text, boolean, boolean, bigint, bigint, bigint, bigint, boolean, interval)
TO quorum_reader, quorum_writer, quorum_admin;

/*
 * Of the forms of count(), only one that takes "any" may be callable with one
 * argument; src/sql/kv/count_forms.c says why.  The first two carry the privilege for
 * all; see the last section.
 */
CREATE FUNCTION quorum.count(
	key text,
	range_end text,
	prefix boolean DEFAULT false,
	revision bigint DEFAULT 0,
	serializable boolean DEFAULT false,
	max_staleness interval DEFAULT NULL
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_count'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.count(text, text, boolean, bigint, boolean, interval)
IS 'number of keys in a range';

CREATE FUNCTION quorum.count(
	key bytea,
	range_end bytea,
	prefix boolean DEFAULT false,
	revision bigint DEFAULT 0,
	serializable boolean DEFAULT false,
	max_staleness interval DEFAULT NULL
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_count'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.count(bytea, bytea, boolean, bigint, boolean, interval)
IS 'number of keys in a range';

CREATE FUNCTION quorum.count(
	key "any",
	prefix boolean DEFAULT false,
	revision bigint DEFAULT 0,
	serializable boolean DEFAULT false,
	max_staleness interval DEFAULT NULL
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_count_form'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.count("any", boolean, bigint, boolean, interval)
IS 'number of keys in a range';

CREATE FUNCTION quorum.count(
	key text,
	prefix boolean,
	revision bigint DEFAULT 0,
	serializable boolean DEFAULT false,
	max_staleness interval DEFAULT NULL
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_count_form'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.count(text, boolean, bigint, boolean, interval)
IS 'number of keys in a range';

CREATE FUNCTION quorum.count(
	key text,
	revision bigint,
	serializable boolean DEFAULT false,
	max_staleness interval DEFAULT NULL
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_count_form'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.count(text, bigint, boolean, interval)
IS 'number of keys in a range';

CREATE FUNCTION quorum.count(
	key text,
	serializable boolean,
	max_staleness interval DEFAULT NULL
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_count_form'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.count(text, boolean, interval)
IS 'number of keys in a range';

CREATE FUNCTION quorum.count(key text, max_staleness interval)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_count_form'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.count(text, interval) IS 'number of keys in a range';

GRANT EXECUTE ON FUNCTION
	quorum.count(text, text, boolean, bigint, boolean, interval),
	quorum.count(bytea, bytea, boolean, bigint, boolean, interval),
	quorum.count("any", boolean, bigint, boolean, interval),
	quorum.count(text, boolean, bigint, boolean, interval),
	quorum.count(text, bigint, boolean, interval),
	quorum.count(text, boolean, interval),
	quorum.count(text, interval)
TO quorum_reader, quorum_writer, quorum_admin;

/* Users' stored views call count() by this name, and rely on these defaults. */
CREATE FUNCTION quorum.count_keys(
	key text,
	range_end text DEFAULT NULL,
	prefix boolean DEFAULT false,
	revision bigint DEFAULT 0,
	serializable boolean DEFAULT false,
	max_staleness interval DEFAULT NULL
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_count_form'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.count_keys(text, text, boolean, bigint, boolean, interval)
IS 'number of keys in a range';

CREATE FUNCTION quorum.count_keys(
	key bytea,
	range_end bytea DEFAULT NULL,
	prefix boolean DEFAULT false,
	revision bigint DEFAULT 0,
	serializable boolean DEFAULT false,
	max_staleness interval DEFAULT NULL
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_count_form'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.count_keys(bytea, bytea, boolean, bigint, boolean, interval)
IS 'number of keys in a range';

GRANT EXECUTE ON FUNCTION
	quorum.count_keys(text, text, boolean, bigint, boolean, interval),
	quorum.count_keys(bytea, bytea, boolean, bigint, boolean, interval)
TO quorum_reader, quorum_writer, quorum_admin;

CREATE FUNCTION quorum.history(
	key text,
	range_end text DEFAULT NULL,
	prefix boolean DEFAULT false,
	since bigint DEFAULT 0,
	until bigint DEFAULT 0,
	max_rows bigint DEFAULT 0,
	serializable boolean DEFAULT false
)
RETURNS SETOF quorum.event
AS 'MODULE_PATHNAME', 'quorum_history_text'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000 ROWS 1000;
COMMENT ON FUNCTION quorum.history(text, text, boolean, bigint, bigint, bigint, boolean)
IS 'changes of keys after one revision and up to another, oldest first';

CREATE FUNCTION quorum.history(
	key bytea,
	range_end bytea DEFAULT NULL,
	prefix boolean DEFAULT false,
	since bigint DEFAULT 0,
	until bigint DEFAULT 0,
	max_rows bigint DEFAULT 0,
	serializable boolean DEFAULT false
)
RETURNS SETOF quorum.event_bytes
AS 'MODULE_PATHNAME', 'quorum_history_bytea'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000 ROWS 1000;
COMMENT ON FUNCTION quorum.history(bytea, bytea, boolean, bigint, bigint, bigint, boolean)
IS 'changes of keys after one revision and up to another, oldest first';

GRANT EXECUTE ON FUNCTION
	quorum.history(text, text, boolean, bigint, bigint, bigint, boolean),
	quorum.history(bytea, bytea, boolean, bigint, bigint, bigint, boolean)
TO quorum_reader, quorum_writer, quorum_admin;

CREATE FUNCTION quorum.revision(serializable boolean DEFAULT false)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_revision'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 500;
COMMENT ON FUNCTION quorum.revision IS 'current revision of the store';
GRANT EXECUTE ON FUNCTION quorum.revision
TO quorum_reader, quorum_writer, quorum_admin;

CREATE FUNCTION quorum.revision_at(
	at timestamptz,
	serializable boolean DEFAULT false
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_revision_at'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 500;
COMMENT ON FUNCTION quorum.revision_at(timestamptz, boolean)
IS 'revision that the store had at a time';
GRANT EXECUTE ON FUNCTION quorum.revision_at(timestamptz, boolean)
TO quorum_reader, quorum_writer, quorum_admin;

CREATE TYPE quorum.audited_event AS (
	changed_at timestamptz,
	author text,
	type text,
	key text,
	value text,
	create_revision bigint,
	mod_revision bigint,
	version bigint,
	lease bigint,
	prev_value text
);
COMMENT ON TYPE quorum.audited_event IS 'a change of a key with its time and author, as text';
REVOKE ALL ON TYPE quorum.audited_event FROM PUBLIC;
GRANT USAGE ON TYPE quorum.audited_event
TO quorum_reader, quorum_writer, quorum_admin;

CREATE TYPE quorum.audited_kv AS (
	changed_at timestamptz,
	author text,
	key text,
	value text,
	create_revision bigint,
	mod_revision bigint,
	version bigint,
	lease bigint
);
COMMENT ON TYPE quorum.audited_kv IS 'a key with the time and author of its last change, as text';
REVOKE ALL ON TYPE quorum.audited_kv FROM PUBLIC;
GRANT USAGE ON TYPE quorum.audited_kv
TO quorum_reader, quorum_writer, quorum_admin;

CREATE FUNCTION quorum.audit(
	key text,
	range_end text DEFAULT NULL,
	prefix boolean DEFAULT false,
	since bigint DEFAULT 0,
	until bigint DEFAULT 0,
	max_rows bigint DEFAULT 0,
	serializable boolean DEFAULT false
)
RETURNS SETOF quorum.audited_event
AS 'MODULE_PATHNAME', 'quorum_audit_text'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000 ROWS 1000;
COMMENT ON FUNCTION quorum.audit(text, text, boolean, bigint, bigint, bigint, boolean)
IS 'the history of keys, with times and authors';
GRANT EXECUTE ON FUNCTION quorum.audit(text, text, boolean, bigint, bigint, bigint, boolean)
TO quorum_reader, quorum_writer, quorum_admin;

CREATE FUNCTION quorum.blame(
	key text,
	range_end text DEFAULT NULL,
	prefix boolean DEFAULT false,
	revision bigint DEFAULT 0,
	max_rows bigint DEFAULT 0,
	serializable boolean DEFAULT false
)
RETURNS SETOF quorum.audited_kv
AS 'MODULE_PATHNAME', 'quorum_blame_text'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000 ROWS 1000;
COMMENT ON FUNCTION quorum.blame(text, text, boolean, bigint, bigint, boolean)
IS 'keys, and when and by whom each was last changed';
GRANT EXECUTE ON FUNCTION quorum.blame(text, text, boolean, bigint, bigint, boolean)
TO quorum_reader, quorum_writer, quorum_admin;

CREATE TYPE quorum.difference AS (
	type text,
	key text,
	value text,
	prev_value text
);
COMMENT ON TYPE quorum.difference IS 'a change that is yet to be made, as text';
REVOKE ALL ON TYPE quorum.difference FROM PUBLIC;
GRANT USAGE ON TYPE quorum.difference
TO quorum_reader, quorum_writer, quorum_admin;

CREATE FUNCTION quorum.diff(
	prefix text,
	revision bigint DEFAULT NULL,
	source refcursor DEFAULT NULL,
	as_of bigint DEFAULT 0
)
RETURNS SETOF quorum.difference
AS 'MODULE_PATHNAME', 'quorum_diff_text'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000 ROWS 1000;
COMMENT ON FUNCTION quorum.diff(text, bigint, refcursor, bigint)
IS 'the changes that revert() would make';
GRANT EXECUTE ON FUNCTION quorum.diff(text, bigint, refcursor, bigint)
TO quorum_reader, quorum_writer, quorum_admin;

CREATE FUNCTION quorum.revert(
	prefix text,
	revision bigint DEFAULT NULL,
	source refcursor DEFAULT NULL,
	as_of bigint DEFAULT 0
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_revert'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.revert(text, bigint, refcursor, bigint)
IS 'take the keys of a prefix back to an earlier state, in one revision';
GRANT EXECUTE ON FUNCTION quorum.revert(text, bigint, refcursor, bigint)
TO quorum_writer, quorum_admin;

CREATE TYPE quorum.audited_event_bytes AS (
	changed_at timestamptz,
	author text,
	type text,
	key bytea,
	value bytea,
	create_revision bigint,
	mod_revision bigint,
	version bigint,
	lease bigint,
	prev_value bytea
);
COMMENT ON TYPE quorum.audited_event_bytes IS 'a change of a key with its time and author, as bytea';
REVOKE ALL ON TYPE quorum.audited_event_bytes FROM PUBLIC;
GRANT USAGE ON TYPE quorum.audited_event_bytes
TO quorum_reader, quorum_writer, quorum_admin;

CREATE TYPE quorum.audited_kv_bytes AS (
	changed_at timestamptz,
	author text,
	key bytea,
	value bytea,
	create_revision bigint,
	mod_revision bigint,
	version bigint,
	lease bigint
);
COMMENT ON TYPE quorum.audited_kv_bytes IS 'a key with the time and author of its last change, as bytea';
REVOKE ALL ON TYPE quorum.audited_kv_bytes FROM PUBLIC;
GRANT USAGE ON TYPE quorum.audited_kv_bytes
TO quorum_reader, quorum_writer, quorum_admin;

CREATE FUNCTION quorum.audit(
	key bytea,
	range_end bytea DEFAULT NULL,
	prefix boolean DEFAULT false,
	since bigint DEFAULT 0,
	until bigint DEFAULT 0,
	max_rows bigint DEFAULT 0,
	serializable boolean DEFAULT false
)
RETURNS SETOF quorum.audited_event_bytes
AS 'MODULE_PATHNAME', 'quorum_audit_bytea'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000 ROWS 1000;
COMMENT ON FUNCTION quorum.audit(bytea, bytea, boolean, bigint, bigint, bigint, boolean)
IS 'the history of keys, with times and authors';
GRANT EXECUTE ON FUNCTION quorum.audit(bytea, bytea, boolean, bigint, bigint, bigint, boolean)
TO quorum_reader, quorum_writer, quorum_admin;

CREATE FUNCTION quorum.blame(
	key bytea,
	range_end bytea DEFAULT NULL,
	prefix boolean DEFAULT false,
	revision bigint DEFAULT 0,
	max_rows bigint DEFAULT 0,
	serializable boolean DEFAULT false
)
RETURNS SETOF quorum.audited_kv_bytes
AS 'MODULE_PATHNAME', 'quorum_blame_bytea'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000 ROWS 1000;
COMMENT ON FUNCTION quorum.blame(bytea, bytea, boolean, bigint, bigint, boolean)
IS 'keys, and when and by whom each was last changed';
GRANT EXECUTE ON FUNCTION quorum.blame(bytea, bytea, boolean, bigint, bigint, boolean)
TO quorum_reader, quorum_writer, quorum_admin;

CREATE TYPE quorum.difference_bytes AS (
	type text,
	key bytea,
	value bytea,
	prev_value bytea
);
COMMENT ON TYPE quorum.difference_bytes IS 'a change that is yet to be made, as bytea';
REVOKE ALL ON TYPE quorum.difference_bytes FROM PUBLIC;
GRANT USAGE ON TYPE quorum.difference_bytes
TO quorum_reader, quorum_writer, quorum_admin;

CREATE FUNCTION quorum.diff(
	prefix bytea,
	revision bigint DEFAULT NULL,
	source refcursor DEFAULT NULL,
	as_of bigint DEFAULT 0
)
RETURNS SETOF quorum.difference_bytes
AS 'MODULE_PATHNAME', 'quorum_diff_bytea'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000 ROWS 1000;
COMMENT ON FUNCTION quorum.diff(bytea, bigint, refcursor, bigint)
IS 'the changes that revert() would make';
GRANT EXECUTE ON FUNCTION quorum.diff(bytea, bigint, refcursor, bigint)
TO quorum_reader, quorum_writer, quorum_admin;

CREATE FUNCTION quorum.revert(
	prefix bytea,
	revision bigint DEFAULT NULL,
	source refcursor DEFAULT NULL,
	as_of bigint DEFAULT 0
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_revert'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.revert(bytea, bigint, refcursor, bigint)
IS 'take the keys of a prefix back to an earlier state, in one revision';
GRANT EXECUTE ON FUNCTION quorum.revert(bytea, bigint, refcursor, bigint)
TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.last_commit_revision()
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_last_commit_revision'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION quorum.last_commit_revision
IS 'revision of the last change of keys that this session has committed';
GRANT EXECUTE ON FUNCTION quorum.last_commit_revision
TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.compacted_revision(serializable boolean DEFAULT false)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_compacted_revision'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 500;
COMMENT ON FUNCTION quorum.compacted_revision
IS 'revision of the last compaction, or -1';
GRANT EXECUTE ON FUNCTION quorum.compacted_revision
TO quorum_reader, quorum_writer, quorum_admin;

CREATE FUNCTION quorum.read_barrier(timeout interval DEFAULT NULL)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_read_barrier'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 500;
COMMENT ON FUNCTION quorum.read_barrier
IS 'wait until this member has applied everything that was committed before the call';
GRANT EXECUTE ON FUNCTION quorum.read_barrier
TO quorum_reader, quorum_writer, quorum_admin;

CREATE FUNCTION quorum.scan_keys()
RETURNS SETOF quorum.kv_bytes
AS 'MODULE_PATHNAME', 'quorum_scan_keys'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000 ROWS 10000;
COMMENT ON FUNCTION quorum.scan_keys
IS 'all live keys; quorum.keys reads only those that a query needs';
GRANT EXECUTE ON FUNCTION quorum.scan_keys
TO quorum_reader, quorum_writer, quorum_admin;

/* ----------------------------------------------------------------
 *	Transactions
 * ----------------------------------------------------------------
 */

CREATE TYPE quorum.compare;

CREATE FUNCTION quorum.compare_in(cstring)
RETURNS quorum.compare
AS 'MODULE_PATHNAME', 'quorum_compare_in'
LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;
COMMENT ON FUNCTION quorum.compare_in
IS 'I/O function of the type quorum.compare';
GRANT EXECUTE ON FUNCTION quorum.compare_in
TO quorum_reader, quorum_writer, quorum_admin;

CREATE FUNCTION quorum.compare_out(quorum.compare)
RETURNS cstring
AS 'MODULE_PATHNAME', 'quorum_compare_out'
LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;
COMMENT ON FUNCTION quorum.compare_out
IS 'I/O function of the type quorum.compare';
GRANT EXECUTE ON FUNCTION quorum.compare_out
TO quorum_reader, quorum_writer, quorum_admin;

CREATE FUNCTION quorum.compare_recv(internal)
RETURNS quorum.compare
AS 'MODULE_PATHNAME', 'quorum_compare_recv'
LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;
COMMENT ON FUNCTION quorum.compare_recv
IS 'I/O function of the type quorum.compare';
GRANT EXECUTE ON FUNCTION quorum.compare_recv
TO quorum_reader, quorum_writer, quorum_admin;

CREATE FUNCTION quorum.compare_send(quorum.compare)
RETURNS bytea
AS 'MODULE_PATHNAME', 'quorum_compare_send'
LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;
COMMENT ON FUNCTION quorum.compare_send
IS 'I/O function of the type quorum.compare';
GRANT EXECUTE ON FUNCTION quorum.compare_send
TO quorum_reader, quorum_writer, quorum_admin;

CREATE TYPE quorum.compare (
	INPUT = quorum.compare_in,
	OUTPUT = quorum.compare_out,
	RECEIVE = quorum.compare_recv,
	SEND = quorum.compare_send,
	INTERNALLENGTH = VARIABLE,
	ALIGNMENT = int4,
	STORAGE = extended
);
COMMENT ON TYPE quorum.compare IS 'a condition of a transaction';
REVOKE ALL ON TYPE quorum.compare FROM PUBLIC;
GRANT USAGE ON TYPE quorum.compare
TO quorum_reader, quorum_writer, quorum_admin;

CREATE TYPE quorum.op;

CREATE FUNCTION quorum.op_in(cstring)
RETURNS quorum.op
AS 'MODULE_PATHNAME', 'quorum_op_in'
LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;
COMMENT ON FUNCTION quorum.op_in IS 'I/O function of the type quorum.op';
GRANT EXECUTE ON FUNCTION quorum.op_in
TO quorum_reader, quorum_writer, quorum_admin;

CREATE FUNCTION quorum.op_out(quorum.op)
RETURNS cstring
AS 'MODULE_PATHNAME', 'quorum_op_out'
LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;
COMMENT ON FUNCTION quorum.op_out IS 'I/O function of the type quorum.op';
GRANT EXECUTE ON FUNCTION quorum.op_out
TO quorum_reader, quorum_writer, quorum_admin;

CREATE FUNCTION quorum.op_recv(internal)
RETURNS quorum.op
AS 'MODULE_PATHNAME', 'quorum_op_recv'
LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;
COMMENT ON FUNCTION quorum.op_recv IS 'I/O function of the type quorum.op';
GRANT EXECUTE ON FUNCTION quorum.op_recv
TO quorum_reader, quorum_writer, quorum_admin;

CREATE FUNCTION quorum.op_send(quorum.op)
RETURNS bytea
AS 'MODULE_PATHNAME', 'quorum_op_send'
LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;
COMMENT ON FUNCTION quorum.op_send IS 'I/O function of the type quorum.op';
GRANT EXECUTE ON FUNCTION quorum.op_send
TO quorum_reader, quorum_writer, quorum_admin;

CREATE TYPE quorum.op (
	INPUT = quorum.op_in,
	OUTPUT = quorum.op_out,
	RECEIVE = quorum.op_recv,
	SEND = quorum.op_send,
	INTERNALLENGTH = VARIABLE,
	ALIGNMENT = int4,
	STORAGE = extended
);
COMMENT ON TYPE quorum.op IS 'an operation of a transaction';
REVOKE ALL ON TYPE quorum.op FROM PUBLIC;
GRANT USAGE ON TYPE quorum.op TO quorum_reader, quorum_writer, quorum_admin;

CREATE FUNCTION quorum.if_value(
	key text,
	operator text,
	value text,
	range_end text DEFAULT NULL,
	prefix boolean DEFAULT false
)
RETURNS quorum.compare
AS 'MODULE_PATHNAME', 'quorum_if_value'
LANGUAGE C IMMUTABLE PARALLEL SAFE COST 1;
COMMENT ON FUNCTION quorum.if_value(text, text, text, text, boolean)
IS 'condition on the value of a key, or of all keys in a range';

CREATE FUNCTION quorum.if_value(
	key text,
	operator text,
	value jsonb,
	range_end text DEFAULT NULL,
	prefix boolean DEFAULT false
)
RETURNS quorum.compare
AS 'MODULE_PATHNAME', 'quorum_if_value_any'
LANGUAGE C IMMUTABLE PARALLEL SAFE COST 1;
COMMENT ON FUNCTION quorum.if_value(text, text, jsonb, text, boolean)
IS 'condition on the value of a key, or of all keys in a range';

CREATE FUNCTION quorum.if_value(
	key text,
	operator text,
	value anyelement,
	range_end text DEFAULT NULL,
	prefix boolean DEFAULT false
)
RETURNS quorum.compare
AS 'MODULE_PATHNAME', 'quorum_if_value_any'
LANGUAGE C STABLE PARALLEL SAFE COST 1;
COMMENT ON FUNCTION quorum.if_value(text, text, anyelement, text, boolean)
IS 'condition on the value of a key, or of all keys in a range';

CREATE FUNCTION quorum.if_value(
	key text,
	operator text,
	value bytea,
	range_end text DEFAULT NULL,
	prefix boolean DEFAULT false
)
RETURNS quorum.compare
AS 'MODULE_PATHNAME', 'quorum_if_value'
LANGUAGE C IMMUTABLE PARALLEL SAFE COST 1;
COMMENT ON FUNCTION quorum.if_value(text, text, bytea, text, boolean)
IS 'condition on the value of a key, or of all keys in a range';

CREATE FUNCTION quorum.if_value(
	key bytea,
	operator text,
	value bytea,
	range_end bytea DEFAULT NULL,
	prefix boolean DEFAULT false
)
RETURNS quorum.compare
AS 'MODULE_PATHNAME', 'quorum_if_value'
LANGUAGE C IMMUTABLE PARALLEL SAFE COST 1;
COMMENT ON FUNCTION quorum.if_value(bytea, text, bytea, bytea, boolean)
IS 'condition on the value of a key, or of all keys in a range';

CREATE FUNCTION quorum.if_value(
	key bytea,
	operator text,
	value jsonb,
	range_end bytea DEFAULT NULL,
	prefix boolean DEFAULT false
)
RETURNS quorum.compare
AS 'MODULE_PATHNAME', 'quorum_if_value_any'
LANGUAGE C IMMUTABLE PARALLEL SAFE COST 1;
COMMENT ON FUNCTION quorum.if_value(bytea, text, jsonb, bytea, boolean)
IS 'condition on the value of a key, or of all keys in a range';

GRANT EXECUTE ON FUNCTION
	quorum.if_value(text, text, text, text, boolean),
	quorum.if_value(text, text, jsonb, text, boolean),
	quorum.if_value(text, text, anyelement, text, boolean),
	quorum.if_value(text, text, bytea, text, boolean),
	quorum.if_value(bytea, text, bytea, bytea, boolean),
	quorum.if_value(bytea, text, jsonb, bytea, boolean)
TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.if_version(
	key text,
	operator text,
	version bigint,
	range_end text DEFAULT NULL,
	prefix boolean DEFAULT false
)
RETURNS quorum.compare
AS 'MODULE_PATHNAME', 'quorum_if_version'
LANGUAGE C IMMUTABLE PARALLEL SAFE COST 1;
COMMENT ON FUNCTION quorum.if_version(text, text, bigint, text, boolean)
IS 'condition on the version of a key, or of all keys in a range';

CREATE FUNCTION quorum.if_version(
	key bytea,
	operator text,
	version bigint,
	range_end bytea DEFAULT NULL,
	prefix boolean DEFAULT false
)
RETURNS quorum.compare
AS 'MODULE_PATHNAME', 'quorum_if_version'
LANGUAGE C IMMUTABLE PARALLEL SAFE COST 1;
COMMENT ON FUNCTION quorum.if_version(bytea, text, bigint, bytea, boolean)
IS 'condition on the version of a key, or of all keys in a range';

GRANT EXECUTE ON FUNCTION
	quorum.if_version(text, text, bigint, text, boolean),
	quorum.if_version(bytea, text, bigint, bytea, boolean)
TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.if_create_revision(
	key text,
	operator text,
	create_revision bigint,
	range_end text DEFAULT NULL,
	prefix boolean DEFAULT false
)
RETURNS quorum.compare
AS 'MODULE_PATHNAME', 'quorum_if_create_revision'
LANGUAGE C IMMUTABLE PARALLEL SAFE COST 1;
COMMENT ON FUNCTION quorum.if_create_revision(text, text, bigint, text, boolean)
IS 'condition on the create_revision of a key, or of all keys in a range';

CREATE FUNCTION quorum.if_create_revision(
	key bytea,
	operator text,
	create_revision bigint,
	range_end bytea DEFAULT NULL,
	prefix boolean DEFAULT false
)
RETURNS quorum.compare
AS 'MODULE_PATHNAME', 'quorum_if_create_revision'
LANGUAGE C IMMUTABLE PARALLEL SAFE COST 1;
COMMENT ON FUNCTION quorum.if_create_revision(bytea, text, bigint, bytea, boolean)
IS 'condition on the create_revision of a key, or of all keys in a range';

GRANT EXECUTE ON FUNCTION
	quorum.if_create_revision(text, text, bigint, text, boolean),
	quorum.if_create_revision(bytea, text, bigint, bytea, boolean)
TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.if_mod_revision(
	key text,
	operator text,
	mod_revision bigint,
	range_end text DEFAULT NULL,
	prefix boolean DEFAULT false
)
RETURNS quorum.compare
AS 'MODULE_PATHNAME', 'quorum_if_mod_revision'
LANGUAGE C IMMUTABLE PARALLEL SAFE COST 1;
COMMENT ON FUNCTION quorum.if_mod_revision(text, text, bigint, text, boolean)
IS 'condition on the mod_revision of a key, or of all keys in a range';

CREATE FUNCTION quorum.if_mod_revision(
	key bytea,
	operator text,
	mod_revision bigint,
	range_end bytea DEFAULT NULL,
	prefix boolean DEFAULT false
)
RETURNS quorum.compare
AS 'MODULE_PATHNAME', 'quorum_if_mod_revision'
LANGUAGE C IMMUTABLE PARALLEL SAFE COST 1;
COMMENT ON FUNCTION quorum.if_mod_revision(bytea, text, bigint, bytea, boolean)
IS 'condition on the mod_revision of a key, or of all keys in a range';

GRANT EXECUTE ON FUNCTION
	quorum.if_mod_revision(text, text, bigint, text, boolean),
	quorum.if_mod_revision(bytea, text, bigint, bytea, boolean)
TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.if_lease(
	key text,
	operator text,
	lease bigint,
	range_end text DEFAULT NULL,
	prefix boolean DEFAULT false
)
RETURNS quorum.compare
AS 'MODULE_PATHNAME', 'quorum_if_lease'
LANGUAGE C IMMUTABLE PARALLEL SAFE COST 1;
COMMENT ON FUNCTION quorum.if_lease(text, text, bigint, text, boolean)
IS 'condition on the lease of a key, or of all keys in a range';

CREATE FUNCTION quorum.if_lease(
	key bytea,
	operator text,
	lease bigint,
	range_end bytea DEFAULT NULL,
	prefix boolean DEFAULT false
)
RETURNS quorum.compare
AS 'MODULE_PATHNAME', 'quorum_if_lease'
LANGUAGE C IMMUTABLE PARALLEL SAFE COST 1;
COMMENT ON FUNCTION quorum.if_lease(bytea, text, bigint, bytea, boolean)
IS 'condition on the lease of a key, or of all keys in a range';

GRANT EXECUTE ON FUNCTION
	quorum.if_lease(text, text, bigint, text, boolean),
	quorum.if_lease(bytea, text, bigint, bytea, boolean)
TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.if_exists(key text)
RETURNS quorum.compare
AS 'MODULE_PATHNAME', 'quorum_if_exists'
LANGUAGE C IMMUTABLE PARALLEL SAFE COST 1;
COMMENT ON FUNCTION quorum.if_exists(text) IS 'condition that a key exists';

CREATE FUNCTION quorum.if_exists(key bytea)
RETURNS quorum.compare
AS 'MODULE_PATHNAME', 'quorum_if_exists'
LANGUAGE C IMMUTABLE PARALLEL SAFE COST 1;
COMMENT ON FUNCTION quorum.if_exists(bytea) IS 'condition that a key exists';

GRANT EXECUTE ON FUNCTION
	quorum.if_exists(text),
	quorum.if_exists(bytea)
TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.if_absent(key text)
RETURNS quorum.compare
AS 'MODULE_PATHNAME', 'quorum_if_absent'
LANGUAGE C IMMUTABLE PARALLEL SAFE COST 1;
COMMENT ON FUNCTION quorum.if_absent(text)
IS 'condition that a key does not exist';

CREATE FUNCTION quorum.if_absent(key bytea)
RETURNS quorum.compare
AS 'MODULE_PATHNAME', 'quorum_if_absent'
LANGUAGE C IMMUTABLE PARALLEL SAFE COST 1;
COMMENT ON FUNCTION quorum.if_absent(bytea)
IS 'condition that a key does not exist';

GRANT EXECUTE ON FUNCTION
	quorum.if_absent(text),
	quorum.if_absent(bytea)
TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.op_put(
	key text,
	value text,
	lease bigint DEFAULT 0,
	ignore_value boolean DEFAULT false,
	ignore_lease boolean DEFAULT false,
	prev_kv boolean DEFAULT false
)
RETURNS quorum.op
AS 'MODULE_PATHNAME', 'quorum_op_put'
LANGUAGE C IMMUTABLE PARALLEL SAFE COST 1;
COMMENT ON FUNCTION quorum.op_put(text, text, bigint, boolean, boolean, boolean)
IS 'operation: write a key';

CREATE FUNCTION quorum.op_put(
	key text,
	value jsonb,
	lease bigint DEFAULT 0,
	ignore_value boolean DEFAULT false,
	ignore_lease boolean DEFAULT false,
	prev_kv boolean DEFAULT false
)
RETURNS quorum.op
AS 'MODULE_PATHNAME', 'quorum_op_put_any'
LANGUAGE C IMMUTABLE PARALLEL SAFE COST 1;
COMMENT ON FUNCTION quorum.op_put(text, jsonb, bigint, boolean, boolean, boolean)
IS 'operation: write a key';

CREATE FUNCTION quorum.op_put(
	key text,
	value anyelement,
	lease bigint DEFAULT 0,
	ignore_value boolean DEFAULT false,
	ignore_lease boolean DEFAULT false,
	prev_kv boolean DEFAULT false
)
RETURNS quorum.op
AS 'MODULE_PATHNAME', 'quorum_op_put_any'
LANGUAGE C STABLE PARALLEL SAFE COST 1;
COMMENT ON FUNCTION quorum.op_put(text, anyelement, bigint, boolean, boolean, boolean)
IS 'operation: write a key';

CREATE FUNCTION quorum.op_put(
	key text,
	value bytea,
	lease bigint DEFAULT 0,
	ignore_value boolean DEFAULT false,
	ignore_lease boolean DEFAULT false,
	prev_kv boolean DEFAULT false
)
RETURNS quorum.op
AS 'MODULE_PATHNAME', 'quorum_op_put'
LANGUAGE C IMMUTABLE PARALLEL SAFE COST 1;
COMMENT ON FUNCTION quorum.op_put(text, bytea, bigint, boolean, boolean, boolean)
IS 'operation: write a key';

CREATE FUNCTION quorum.op_put(
	key bytea,
	value bytea,
	lease bigint DEFAULT 0,
	ignore_value boolean DEFAULT false,
	ignore_lease boolean DEFAULT false,
	prev_kv boolean DEFAULT false
)
RETURNS quorum.op
AS 'MODULE_PATHNAME', 'quorum_op_put'
LANGUAGE C IMMUTABLE PARALLEL SAFE COST 1;
COMMENT ON FUNCTION quorum.op_put(bytea, bytea, bigint, boolean, boolean, boolean)
IS 'operation: write a key';

CREATE FUNCTION quorum.op_put(
	key bytea,
	value jsonb,
	lease bigint DEFAULT 0,
	ignore_value boolean DEFAULT false,
	ignore_lease boolean DEFAULT false,
	prev_kv boolean DEFAULT false
)
RETURNS quorum.op
AS 'MODULE_PATHNAME', 'quorum_op_put_any'
LANGUAGE C IMMUTABLE PARALLEL SAFE COST 1;
COMMENT ON FUNCTION quorum.op_put(bytea, jsonb, bigint, boolean, boolean, boolean)
IS 'operation: write a key';

GRANT EXECUTE ON FUNCTION
	quorum.op_put(text, text, bigint, boolean, boolean, boolean),
	quorum.op_put(text, jsonb, bigint, boolean, boolean, boolean),
	quorum.op_put(text, anyelement, bigint, boolean, boolean, boolean),
	quorum.op_put(text, bytea, bigint, boolean, boolean, boolean),
	quorum.op_put(bytea, bytea, bigint, boolean, boolean, boolean),
	quorum.op_put(bytea, jsonb, bigint, boolean, boolean, boolean)
TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.op_delete(
	key text,
	range_end text DEFAULT NULL,
	prefix boolean DEFAULT false,
	prev_kv boolean DEFAULT false
)
RETURNS quorum.op
AS 'MODULE_PATHNAME', 'quorum_op_delete'
LANGUAGE C IMMUTABLE PARALLEL SAFE COST 1;
COMMENT ON FUNCTION quorum.op_delete(text, text, boolean, boolean)
IS 'operation: delete keys';

CREATE FUNCTION quorum.op_delete(
	key bytea,
	range_end bytea DEFAULT NULL,
	prefix boolean DEFAULT false,
	prev_kv boolean DEFAULT false
)
RETURNS quorum.op
AS 'MODULE_PATHNAME', 'quorum_op_delete'
LANGUAGE C IMMUTABLE PARALLEL SAFE COST 1;
COMMENT ON FUNCTION quorum.op_delete(bytea, bytea, boolean, boolean)
IS 'operation: delete keys';

GRANT EXECUTE ON FUNCTION
	quorum.op_delete(text, text, boolean, boolean),
	quorum.op_delete(bytea, bytea, boolean, boolean)
TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.op_range(
	key text,
	range_end text DEFAULT NULL,
	prefix boolean DEFAULT false,
	revision bigint DEFAULT 0,
	max_rows bigint DEFAULT 0,
	sort_by text DEFAULT 'key',
	descending boolean DEFAULT false,
	keys_only boolean DEFAULT false,
	min_mod_revision bigint DEFAULT 0,
	max_mod_revision bigint DEFAULT 0,
	min_create_revision bigint DEFAULT 0,
	max_create_revision bigint DEFAULT 0,
	serializable boolean DEFAULT false,
	count_only boolean DEFAULT false
)
RETURNS quorum.op
AS 'MODULE_PATHNAME', 'quorum_op_range'
LANGUAGE C IMMUTABLE PARALLEL SAFE COST 1;
COMMENT ON FUNCTION quorum.op_range(text, text, boolean, bigint, bigint, text, boolean, boolean, bigint, bigint, bigint, bigint, boolean, boolean)
IS 'operation: read the keys in a range';

CREATE FUNCTION quorum.op_range(
	key bytea,
	range_end bytea DEFAULT NULL,
	prefix boolean DEFAULT false,
	revision bigint DEFAULT 0,
	max_rows bigint DEFAULT 0,
	sort_by text DEFAULT 'key',
	descending boolean DEFAULT false,
	keys_only boolean DEFAULT false,
	min_mod_revision bigint DEFAULT 0,
	max_mod_revision bigint DEFAULT 0,
	min_create_revision bigint DEFAULT 0,
	max_create_revision bigint DEFAULT 0,
	serializable boolean DEFAULT false,
	count_only boolean DEFAULT false
)
RETURNS quorum.op
AS 'MODULE_PATHNAME', 'quorum_op_range'
LANGUAGE C IMMUTABLE PARALLEL SAFE COST 1;
COMMENT ON FUNCTION quorum.op_range(bytea, bytea, boolean, bigint, bigint, text, boolean, boolean, bigint, bigint, bigint, bigint, boolean, boolean)
IS 'operation: read the keys in a range';

GRANT EXECUTE ON FUNCTION
	quorum.op_range(text, text, boolean, bigint, bigint, text, boolean, boolean, bigint, bigint, bigint, bigint, boolean, boolean),
	quorum.op_range(bytea, bytea, boolean, bigint, bigint, text, boolean, boolean, bigint, bigint, bigint, bigint, boolean, boolean)
TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.op_txn(
	compare quorum.compare[],
	success quorum.op[],
	failure quorum.op[] DEFAULT NULL
)
RETURNS quorum.op
AS 'MODULE_PATHNAME', 'quorum_op_txn'
LANGUAGE C IMMUTABLE PARALLEL SAFE COST 1;
COMMENT ON FUNCTION quorum.op_txn IS 'operation: execute a nested transaction';
GRANT EXECUTE ON FUNCTION quorum.op_txn TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.txn(
	compare quorum.compare[],
	success quorum.op[],
	failure quorum.op[] DEFAULT NULL,
	OUT succeeded boolean,
	OUT revision bigint,
	OUT responses jsonb
)
RETURNS record
AS 'MODULE_PATHNAME', 'quorum_txn'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.txn(quorum.compare[], quorum.op[], quorum.op[])
IS 'execute one list of operations if all conditions hold, otherwise the other';

CREATE FUNCTION quorum.txn(request jsonb)
RETURNS jsonb
AS 'MODULE_PATHNAME', 'quorum_txn_json'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.txn(jsonb)
IS 'execute a transaction in etcd''s JSON format';

GRANT EXECUTE ON FUNCTION
	quorum.txn(quorum.compare[], quorum.op[], quorum.op[]),
	quorum.txn(jsonb)
TO quorum_writer, quorum_admin;

/* ----------------------------------------------------------------
 *	The table quorum.keys
 * ----------------------------------------------------------------
 *
 * A foreign table, so that conditions on the key limit what is read.  The code
 * depends on the order of the columns.
 */

CREATE FUNCTION quorum.keys_handler()
RETURNS fdw_handler
AS 'MODULE_PATHNAME', 'quorum_keys_handler'
LANGUAGE C STRICT;
COMMENT ON FUNCTION quorum.keys_handler IS 'reads quorum.keys';

CREATE FOREIGN DATA WRAPPER pg_quorum HANDLER quorum.keys_handler;
COMMENT ON FOREIGN DATA WRAPPER pg_quorum IS 'reads quorum.keys';

CREATE SERVER pg_quorum FOREIGN DATA WRAPPER pg_quorum;
COMMENT ON SERVER pg_quorum IS 'the store of this member';

CREATE FOREIGN TABLE quorum.keys (
	key text COLLATE "C",
	value text,
	value_json jsonb,
	create_revision bigint NOT NULL,
	mod_revision bigint NOT NULL,
	version bigint NOT NULL,
	lease bigint NOT NULL,
	key_bytes bytea NOT NULL,
	value_bytes bytea NOT NULL
) SERVER pg_quorum;
COMMENT ON FOREIGN TABLE quorum.keys IS 'all live keys';
COMMENT ON COLUMN quorum.keys.key IS 'key as text; null if it is not text';
COMMENT ON COLUMN quorum.keys.value IS 'value as text; null if it is not text';
COMMENT ON COLUMN quorum.keys.value_json IS 'value as jsonb; null if it is not JSON';
COMMENT ON COLUMN quorum.keys.create_revision IS 'revision that created the key';
COMMENT ON COLUMN quorum.keys.mod_revision IS 'revision of the last write';
COMMENT ON COLUMN quorum.keys.version IS 'number of writes since the key was created';
COMMENT ON COLUMN quorum.keys.lease IS 'lease to which the key is attached, or 0';
COMMENT ON COLUMN quorum.keys.key_bytes IS 'the key';
COMMENT ON COLUMN quorum.keys.value_bytes IS 'the value';
GRANT SELECT ON quorum.keys TO quorum_reader, quorum_writer, quorum_admin;
GRANT INSERT, UPDATE, DELETE ON quorum.keys TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.write_keys(request bytea, skip_existing boolean)
RETURNS bytea
AS 'MODULE_PATHNAME', 'quorum_write_keys'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.write_keys
IS 'internal: the changes of a statement on quorum.keys';
GRANT EXECUTE ON FUNCTION quorum.write_keys TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.lock_row(
	key bytea,
	shared boolean,
	wait boolean
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_lock_row'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.lock_row
IS 'internal: lock a row of quorum.keys for a proxy';
GRANT EXECUTE ON FUNCTION quorum.lock_row TO quorum_writer, quorum_admin;

/* Readers have it too, since the session may have another role by then. */
CREATE FUNCTION quorum.unlock_rows(first_claim bigint)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_unlock_rows'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.unlock_rows
IS 'internal: end the locks of lock_row()';
GRANT EXECUTE ON FUNCTION quorum.unlock_rows
TO quorum_reader, quorum_writer, quorum_admin;

/* ----------------------------------------------------------------
 *	Leases
 * ----------------------------------------------------------------
 *
 * lease_grant(text) exists for untyped literals, which would otherwise match
 * both interval and bigint.
 */

CREATE FUNCTION quorum.lease_grant(ttl interval, id bigint DEFAULT 0)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_lease_grant_interval'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.lease_grant(interval, bigint)
IS 'grant a lease, return its id';

CREATE FUNCTION quorum.lease_grant(ttl bigint, id bigint DEFAULT 0)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_lease_grant_seconds'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.lease_grant(bigint, bigint)
IS 'grant a lease with a TTL in seconds, return its id';

CREATE FUNCTION quorum.lease_grant(ttl text, id bigint DEFAULT 0)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_lease_grant_text'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.lease_grant(text, bigint)
IS 'grant a lease with an interval given as text, return its id';

GRANT EXECUTE ON FUNCTION
	quorum.lease_grant(interval, bigint),
	quorum.lease_grant(bigint, bigint),
	quorum.lease_grant(text, bigint)
TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.lease_keepalive(id bigint)
RETURNS interval
AS 'MODULE_PATHNAME', 'quorum_lease_keepalive'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.lease_keepalive IS 'renew a lease, return its TTL';
GRANT EXECUTE ON FUNCTION quorum.lease_keepalive TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.lease_keepalive_many(ids bigint[])
RETURNS bigint[]
AS 'MODULE_PATHNAME', 'quorum_lease_keepalive_many'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.lease_keepalive_many
IS 'renew leases, return the TTL of each in seconds, or null if it does not exist';
GRANT EXECUTE ON FUNCTION quorum.lease_keepalive_many
TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.lease_revoke(id bigint)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_lease_revoke'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.lease_revoke IS 'revoke a lease and delete its keys';
GRANT EXECUTE ON FUNCTION quorum.lease_revoke TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.lease_ttl(
	INOUT id bigint,
	OUT remaining interval,
	OUT granted interval,
	OUT keys text[]
)
AS 'MODULE_PATHNAME', 'quorum_lease_ttl'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.lease_ttl
IS 'remaining time, TTL and keys of a lease';
GRANT EXECUTE ON FUNCTION quorum.lease_ttl
TO quorum_reader, quorum_writer, quorum_admin;

CREATE FUNCTION quorum.session_lease(ttl interval DEFAULT '10 seconds')
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_session_lease'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.session_lease
IS 'lease of this session, renewed automatically and revoked when the session ends';
GRANT EXECUTE ON FUNCTION quorum.session_lease TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.end_session_lease()
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_end_session_lease'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 100;
COMMENT ON FUNCTION quorum.end_session_lease
IS 'revoke the lease of this session, return false if it has none';
GRANT EXECUTE ON FUNCTION quorum.end_session_lease
TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.scan_leases(
	OUT id bigint,
	OUT granted interval,
	OUT remaining interval,
	OUT keys bigint
)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'quorum_scan_leases'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000 ROWS 1000;
COMMENT ON FUNCTION quorum.scan_leases
IS 'all leases';
GRANT EXECUTE ON FUNCTION quorum.scan_leases
TO quorum_reader, quorum_writer, quorum_admin, pg_monitor;

CREATE VIEW quorum.leases AS
SELECT
	l.id,
	l.granted,
	l.remaining,
	l.keys
FROM quorum.scan_leases() AS l;
COMMENT ON VIEW quorum.leases IS 'all leases';
COMMENT ON COLUMN quorum.leases.id IS 'the lease';
COMMENT ON COLUMN quorum.leases.granted IS 'TTL of the lease';
COMMENT ON COLUMN quorum.leases.remaining IS 'remaining time, from the leader; null if no leader is known';
COMMENT ON COLUMN quorum.leases.keys IS 'number of keys attached to the lease';
GRANT SELECT ON quorum.leases
TO quorum_reader, quorum_writer, quorum_admin, pg_monitor;

/* ----------------------------------------------------------------
 *	Locks, elections and semaphores
 * ----------------------------------------------------------------
 *
 * As with etcd's clients, the queue for a name consists of the keys "name/"
 * followed by a lease in hexadecimal, in the order of their create_revision.
 * The keys of a session are attached to its session lease.
 */

CREATE FUNCTION quorum.lock(name text, timeout interval DEFAULT NULL)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_lock'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.lock(text, interval)
IS 'wait for a lock, return the fencing token';

CREATE FUNCTION quorum.lock(name bytea, timeout interval DEFAULT NULL)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_lock'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.lock(bytea, interval)
IS 'wait for a lock, return the fencing token';

GRANT EXECUTE ON FUNCTION
	quorum.lock(text, interval),
	quorum.lock(bytea, interval)
TO quorum_writer, quorum_admin;

CREATE PROCEDURE quorum.wait_lock(
	name text,
	timeout interval DEFAULT NULL,
	INOUT token bigint DEFAULT NULL
)
AS 'MODULE_PATHNAME', 'quorum_wait_lock'
LANGUAGE C;
COMMENT ON PROCEDURE quorum.wait_lock(text, interval, bigint)
IS 'wait for a lock without a snapshot, return the fencing token';

CREATE PROCEDURE quorum.wait_lock(
	name bytea,
	timeout interval DEFAULT NULL,
	INOUT token bigint DEFAULT NULL
)
AS 'MODULE_PATHNAME', 'quorum_wait_lock'
LANGUAGE C;
COMMENT ON PROCEDURE quorum.wait_lock(bytea, interval, bigint)
IS 'wait for a lock without a snapshot, return the fencing token';

GRANT EXECUTE ON PROCEDURE
	quorum.wait_lock(text, interval, bigint),
	quorum.wait_lock(bytea, interval, bigint)
TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.try_lock(name text)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_try_lock'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.try_lock(text)
IS 'take a lock if it is free and nobody waits for it, return the fencing token or null';

CREATE FUNCTION quorum.try_lock(name bytea)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_try_lock'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.try_lock(bytea)
IS 'take a lock if it is free and nobody waits for it, return the fencing token or null';

GRANT EXECUTE ON FUNCTION
	quorum.try_lock(text),
	quorum.try_lock(bytea)
TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.unlock(name text)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_unlock'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.unlock(text)
IS 'release a lock, return whether this session held it';

CREATE FUNCTION quorum.unlock(name bytea)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_unlock'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.unlock(bytea)
IS 'release a lock, return whether this session held it';

GRANT EXECUTE ON FUNCTION
	quorum.unlock(text),
	quorum.unlock(bytea)
TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.campaign(
	name text,
	value text,
	timeout interval DEFAULT NULL
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_campaign'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.campaign(text, text, interval)
IS 'wait to be elected leader with a value, return the fencing token';

CREATE FUNCTION quorum.campaign(
	name text,
	value jsonb,
	timeout interval DEFAULT NULL
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_campaign_any'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.campaign(text, jsonb, interval)
IS 'wait to be elected leader with a value, return the fencing token';

CREATE FUNCTION quorum.campaign(
	name text,
	value anyelement,
	timeout interval DEFAULT NULL
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_campaign_any'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.campaign(text, anyelement, interval)
IS 'wait to be elected leader with a value, return the fencing token';

CREATE FUNCTION quorum.campaign(
	name text,
	value bytea,
	timeout interval DEFAULT NULL
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_campaign'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.campaign(text, bytea, interval)
IS 'wait to be elected leader with a value, return the fencing token';

CREATE FUNCTION quorum.campaign(
	name bytea,
	value bytea,
	timeout interval DEFAULT NULL
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_campaign'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.campaign(bytea, bytea, interval)
IS 'wait to be elected leader with a value, return the fencing token';

CREATE FUNCTION quorum.campaign(
	name bytea,
	value jsonb,
	timeout interval DEFAULT NULL
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_campaign_any'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.campaign(bytea, jsonb, interval)
IS 'wait to be elected leader with a value, return the fencing token';

GRANT EXECUTE ON FUNCTION
	quorum.campaign(text, text, interval),
	quorum.campaign(text, jsonb, interval),
	quorum.campaign(text, anyelement, interval),
	quorum.campaign(text, bytea, interval),
	quorum.campaign(bytea, bytea, interval),
	quorum.campaign(bytea, jsonb, interval)
TO quorum_writer, quorum_admin;

CREATE PROCEDURE quorum.wait_leadership(
	name text,
	value text,
	timeout interval DEFAULT NULL,
	INOUT token bigint DEFAULT NULL
)
AS 'MODULE_PATHNAME', 'quorum_wait_leadership'
LANGUAGE C;
COMMENT ON PROCEDURE quorum.wait_leadership(text, text, interval, bigint)
IS 'wait to be elected without a snapshot, return the fencing token';

CREATE PROCEDURE quorum.wait_leadership(
	name text,
	value jsonb,
	timeout interval DEFAULT NULL,
	INOUT token bigint DEFAULT NULL
)
AS 'MODULE_PATHNAME', 'quorum_wait_leadership_any'
LANGUAGE C;
COMMENT ON PROCEDURE quorum.wait_leadership(text, jsonb, interval, bigint)
IS 'wait to be elected without a snapshot, return the fencing token';

CREATE PROCEDURE quorum.wait_leadership(
	name text,
	value anyelement,
	timeout interval DEFAULT NULL,
	INOUT token bigint DEFAULT NULL
)
AS 'MODULE_PATHNAME', 'quorum_wait_leadership_any'
LANGUAGE C;
COMMENT ON PROCEDURE quorum.wait_leadership(text, anyelement, interval, bigint)
IS 'wait to be elected without a snapshot, return the fencing token';

CREATE PROCEDURE quorum.wait_leadership(
	name text,
	value bytea,
	timeout interval DEFAULT NULL,
	INOUT token bigint DEFAULT NULL
)
AS 'MODULE_PATHNAME', 'quorum_wait_leadership'
LANGUAGE C;
COMMENT ON PROCEDURE quorum.wait_leadership(text, bytea, interval, bigint)
IS 'wait to be elected without a snapshot, return the fencing token';

CREATE PROCEDURE quorum.wait_leadership(
	name bytea,
	value bytea,
	timeout interval DEFAULT NULL,
	INOUT token bigint DEFAULT NULL
)
AS 'MODULE_PATHNAME', 'quorum_wait_leadership'
LANGUAGE C;
COMMENT ON PROCEDURE quorum.wait_leadership(bytea, bytea, interval, bigint)
IS 'wait to be elected without a snapshot, return the fencing token';

CREATE PROCEDURE quorum.wait_leadership(
	name bytea,
	value jsonb,
	timeout interval DEFAULT NULL,
	INOUT token bigint DEFAULT NULL
)
AS 'MODULE_PATHNAME', 'quorum_wait_leadership_any'
LANGUAGE C;
COMMENT ON PROCEDURE quorum.wait_leadership(bytea, jsonb, interval, bigint)
IS 'wait to be elected without a snapshot, return the fencing token';

GRANT EXECUTE ON PROCEDURE
	quorum.wait_leadership(text, text, interval, bigint),
	quorum.wait_leadership(text, jsonb, interval, bigint),
	quorum.wait_leadership(text, anyelement, interval, bigint),
	quorum.wait_leadership(text, bytea, interval, bigint),
	quorum.wait_leadership(bytea, bytea, interval, bigint),
	quorum.wait_leadership(bytea, jsonb, interval, bigint)
TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.proclaim(name text, value text)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_proclaim'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.proclaim(text, text)
IS 'replace the value of the leader of an election';

CREATE FUNCTION quorum.proclaim(name text, value jsonb)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_proclaim_any'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.proclaim(text, jsonb)
IS 'replace the value of the leader of an election';

CREATE FUNCTION quorum.proclaim(name text, value anyelement)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_proclaim_any'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.proclaim(text, anyelement)
IS 'replace the value of the leader of an election';

CREATE FUNCTION quorum.proclaim(name text, value bytea)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_proclaim'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.proclaim(text, bytea)
IS 'replace the value of the leader of an election';

CREATE FUNCTION quorum.proclaim(name bytea, value bytea)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_proclaim'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.proclaim(bytea, bytea)
IS 'replace the value of the leader of an election';

CREATE FUNCTION quorum.proclaim(name bytea, value jsonb)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_proclaim_any'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.proclaim(bytea, jsonb)
IS 'replace the value of the leader of an election';

GRANT EXECUTE ON FUNCTION
	quorum.proclaim(text, text),
	quorum.proclaim(text, jsonb),
	quorum.proclaim(text, anyelement),
	quorum.proclaim(text, bytea),
	quorum.proclaim(bytea, bytea),
	quorum.proclaim(bytea, jsonb)
TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.resign(name text)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_unlock'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.resign(text)
IS 'give up the leadership, return whether this session had it';

CREATE FUNCTION quorum.resign(name bytea)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_unlock'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.resign(bytea)
IS 'give up the leadership, return whether this session had it';

GRANT EXECUTE ON FUNCTION
	quorum.resign(text),
	quorum.resign(bytea)
TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.leader(name text)
RETURNS quorum.kv
AS 'MODULE_PATHNAME', 'quorum_leader_text'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.leader(text)
IS 'key and value of the leader of an election, or null';

CREATE FUNCTION quorum.leader(name bytea)
RETURNS quorum.kv_bytes
AS 'MODULE_PATHNAME', 'quorum_leader_bytea'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.leader(bytea)
IS 'key and value of the leader of an election, or null';

GRANT EXECUTE ON FUNCTION
	quorum.leader(text),
	quorum.leader(bytea)
TO quorum_reader, quorum_writer, quorum_admin;

CREATE FUNCTION quorum.semaphore_acquire(
	name text,
	capacity bigint,
	permits bigint DEFAULT 1,
	timeout interval DEFAULT NULL
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_semaphore_acquire'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.semaphore_acquire(text, bigint, bigint, interval)
IS 'wait for permits of a semaphore, return the fencing token';

CREATE FUNCTION quorum.semaphore_acquire(
	name bytea,
	capacity bigint,
	permits bigint DEFAULT 1,
	timeout interval DEFAULT NULL
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_semaphore_acquire'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.semaphore_acquire(bytea, bigint, bigint, interval)
IS 'wait for permits of a semaphore, return the fencing token';

GRANT EXECUTE ON FUNCTION
	quorum.semaphore_acquire(text, bigint, bigint, interval),
	quorum.semaphore_acquire(bytea, bigint, bigint, interval)
TO quorum_writer, quorum_admin;

CREATE PROCEDURE quorum.wait_semaphore(
	name text,
	capacity bigint,
	permits bigint DEFAULT 1,
	timeout interval DEFAULT NULL,
	INOUT token bigint DEFAULT NULL
)
AS 'MODULE_PATHNAME', 'quorum_wait_semaphore'
LANGUAGE C;
COMMENT ON PROCEDURE quorum.wait_semaphore(text, bigint, bigint, interval, bigint)
IS 'wait for permits of a semaphore without a snapshot, return the fencing token';

CREATE PROCEDURE quorum.wait_semaphore(
	name bytea,
	capacity bigint,
	permits bigint DEFAULT 1,
	timeout interval DEFAULT NULL,
	INOUT token bigint DEFAULT NULL
)
AS 'MODULE_PATHNAME', 'quorum_wait_semaphore'
LANGUAGE C;
COMMENT ON PROCEDURE quorum.wait_semaphore(bytea, bigint, bigint, interval, bigint)
IS 'wait for permits of a semaphore without a snapshot, return the fencing token';

GRANT EXECUTE ON PROCEDURE
	quorum.wait_semaphore(text, bigint, bigint, interval, bigint),
	quorum.wait_semaphore(bytea, bigint, bigint, interval, bigint)
TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.semaphore_release(name text)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_unlock'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.semaphore_release(text)
IS 'release the permits of a semaphore, return whether this session had any';

CREATE FUNCTION quorum.semaphore_release(name bytea)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_unlock'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.semaphore_release(bytea)
IS 'release the permits of a semaphore, return whether this session had any';

GRANT EXECUTE ON FUNCTION
	quorum.semaphore_release(text),
	quorum.semaphore_release(bytea)
TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.assert_token(
	name text,
	token bigint,
	capacity bigint DEFAULT NULL
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_assert_token'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.assert_token(text, bigint, bigint)
IS 'raise an error unless the token is that of a current holder';

CREATE FUNCTION quorum.assert_token(
	name bytea,
	token bigint,
	capacity bigint DEFAULT NULL
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_assert_token'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.assert_token(bytea, bigint, bigint)
IS 'raise an error unless the token is that of a current holder';

GRANT EXECUTE ON FUNCTION
	quorum.assert_token(text, bigint, bigint),
	quorum.assert_token(bytea, bigint, bigint)
TO quorum_reader, quorum_writer, quorum_admin;

CREATE FUNCTION quorum.assert_inserted_token()
RETURNS trigger
AS 'MODULE_PATHNAME', 'quorum_assert_inserted_token'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION quorum.assert_inserted_token
IS 'trigger of the view quorum.fence';

CREATE VIEW quorum.fence AS
SELECT NULL::text AS name, NULL::bigint AS token WHERE false;
COMMENT ON VIEW quorum.fence IS 'for postgres_fdw: an INSERT calls quorum.assert_token()';
COMMENT ON COLUMN quorum.fence.name IS 'name of the lock';
COMMENT ON COLUMN quorum.fence.token IS 'fencing token of its holder';
GRANT SELECT, INSERT ON quorum.fence TO quorum_reader, quorum_writer, quorum_admin;

CREATE TRIGGER assert_inserted_token INSTEAD OF INSERT ON quorum.fence
	FOR EACH ROW EXECUTE FUNCTION quorum.assert_inserted_token();

CREATE FUNCTION quorum.acquire(
	name text,
	holder text,
	ttl interval DEFAULT '15s',
	capacity bigint DEFAULT 1,
	timeout interval DEFAULT NULL
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_acquire'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.acquire(text, text, interval, bigint, interval)
IS 'take a lock, or a place of a semaphore, for a named holder, return the fencing token or null';

CREATE FUNCTION quorum.acquire(
	name bytea,
	holder text,
	ttl interval DEFAULT '15s',
	capacity bigint DEFAULT 1,
	timeout interval DEFAULT NULL
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_acquire'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.acquire(bytea, text, interval, bigint, interval)
IS 'take a lock, or a place of a semaphore, for a named holder, return the fencing token or null';

GRANT EXECUTE ON FUNCTION
	quorum.acquire(text, text, interval, bigint, interval),
	quorum.acquire(bytea, text, interval, bigint, interval)
TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.renew(
	name text,
	token bigint,
	ttl interval DEFAULT NULL
)
RETURNS interval
AS 'MODULE_PATHNAME', 'quorum_renew'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.renew(text, bigint, interval)
IS 'renew what acquire() has returned, return the time that is left, or null if it was lost';

CREATE FUNCTION quorum.renew(
	name bytea,
	token bigint,
	ttl interval DEFAULT NULL
)
RETURNS interval
AS 'MODULE_PATHNAME', 'quorum_renew'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.renew(bytea, bigint, interval)
IS 'renew what acquire() has returned, return the time that is left, or null if it was lost';

GRANT EXECUTE ON FUNCTION
	quorum.renew(text, bigint, interval),
	quorum.renew(bytea, bigint, interval)
TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.release(name text, token bigint)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_release'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.release(text, bigint)
IS 'give up what acquire() has returned, return whether it was still held';

CREATE FUNCTION quorum.release(name bytea, token bigint)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_release'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.release(bytea, bigint)
IS 'give up what acquire() has returned, return whether it was still held';

GRANT EXECUTE ON FUNCTION
	quorum.release(text, bigint),
	quorum.release(bytea, bigint)
TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.once(
	key text,
	keep interval DEFAULT NULL,
	caller text DEFAULT NULL
)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_once'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.once(text, interval, text)
IS 'return true to exactly one caller, for ever or until the time is over';

CREATE FUNCTION quorum.once(
	key bytea,
	keep interval DEFAULT NULL,
	caller text DEFAULT NULL
)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_once'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.once(bytea, interval, text)
IS 'return true to exactly one caller, for ever or until the time is over';

GRANT EXECUTE ON FUNCTION
	quorum.once(text, interval, text),
	quorum.once(bytea, interval, text)
TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.confirm(
	topic text,
	subscriber text,
	revision bigint,
	ttl interval DEFAULT '30s'
)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_confirm'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.confirm
IS 'tell that a subscriber has taken in all changes up to a revision';
GRANT EXECUTE ON FUNCTION quorum.confirm TO quorum_writer, quorum_admin;

CREATE FUNCTION quorum.wait_confirmed(
	topic text,
	revision bigint,
	timeout interval DEFAULT '10s'
)
RETURNS SETOF text
AS 'MODULE_PATHNAME', 'quorum_wait_confirmed'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000 ROWS 10;
COMMENT ON FUNCTION quorum.wait_confirmed
IS 'wait until all live subscribers have confirmed a revision, return those that have not';
GRANT EXECUTE ON FUNCTION quorum.wait_confirmed
TO quorum_reader, quorum_writer, quorum_admin;

CREATE FUNCTION quorum.scan_locks(
	OUT name bytea,
	OUT holder bigint,
	OUT token bigint,
	OUT waiters bigint,
	OUT value bytea
)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'quorum_scan_locks'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000 ROWS 100;
COMMENT ON FUNCTION quorum.scan_locks IS 'rows of the view quorum.locks';
GRANT EXECUTE ON FUNCTION quorum.scan_locks
TO quorum_reader, quorum_writer, quorum_admin;

CREATE VIEW quorum.locks AS
SELECT
	quorum.as_text(quorum.recode(l.name)) AS name,
	l.holder,
	l.token,
	l.waiters,
	l.name AS name_bytes,
	quorum.as_jsonb(quorum.recode(l.value)) ->> 'holder' AS holder_name
FROM quorum.scan_locks() AS l;
COMMENT ON VIEW quorum.locks IS 'locks, elections and semaphores';
COMMENT ON COLUMN quorum.locks.name IS 'name as text; null if it is not text';
COMMENT ON COLUMN quorum.locks.holder IS 'lease of the holder';
COMMENT ON COLUMN quorum.locks.token IS 'fencing token of the holder, which is the create_revision of its key';
COMMENT ON COLUMN quorum.locks.waiters IS 'number of keys behind the first; for a semaphore, some of these may also hold permits';
COMMENT ON COLUMN quorum.locks.name_bytes IS 'the name';
COMMENT ON COLUMN quorum.locks.holder_name IS 'name that the holder gave to quorum.acquire()';
GRANT SELECT ON quorum.locks TO quorum_reader, quorum_writer, quorum_admin;

/* ----------------------------------------------------------------
 *	Watches
 * ----------------------------------------------------------------
 *
 * The cluster's named watches are in the store.  The table has those of a proxy,
 * and those that a member has yet to pass on.  The functions below use it as its
 * owner.  Row-level security without a policy keeps all others from seeing,
 * changing or locking a row.
 */

CREATE TABLE quorum.named_watch (
	channel name PRIMARY KEY,
	key bytea NOT NULL,
	range_end bytea NOT NULL,
	puts boolean NOT NULL,
	deletes boolean NOT NULL,
	payload text NOT NULL,
	prev_value boolean NOT NULL,
	start_revision bigint NOT NULL,
	created_by name NOT NULL,
	prefix_length integer NOT NULL DEFAULT 0
);
COMMENT ON TABLE quorum.named_watch IS 'named watches of this database alone; use the view quorum.watches, quorum.create_watch() and quorum.drop_watch()';
COMMENT ON COLUMN quorum.named_watch.channel IS 'notification channel';
COMMENT ON COLUMN quorum.named_watch.key IS 'first key';
COMMENT ON COLUMN quorum.named_watch.range_end IS 'end of the range; empty for a single key, one zero byte for no end';
COMMENT ON COLUMN quorum.named_watch.puts IS 'whether it reports puts';
COMMENT ON COLUMN quorum.named_watch.deletes IS 'whether it reports deletions';
COMMENT ON COLUMN quorum.named_watch.payload IS 'event or revision';
COMMENT ON COLUMN quorum.named_watch.prev_value IS 'whether events contain the previous value';
COMMENT ON COLUMN quorum.named_watch.start_revision IS 'revision after which events are reported';
COMMENT ON COLUMN quorum.named_watch.created_by IS 'role that created it';
COMMENT ON COLUMN quorum.named_watch.prefix_length IS 'how many bytes of key are quorum.prefix, which notifications omit';
ALTER TABLE quorum.named_watch ENABLE ROW LEVEL SECURITY;

CREATE TRIGGER skip_replicated_row BEFORE INSERT OR UPDATE OR DELETE ON quorum.named_watch
	FOR EACH ROW EXECUTE FUNCTION quorum.skip_replicated_row();
ALTER TABLE quorum.named_watch ENABLE REPLICA TRIGGER skip_replicated_row;

CREATE FUNCTION quorum.watch(
	key text,
	range_end text DEFAULT NULL,
	prefix boolean DEFAULT false,
	start_revision bigint DEFAULT 0,
	events text DEFAULT NULL,
	prev_value boolean DEFAULT false,
	OUT channel text,
	OUT revision bigint
)
RETURNS record
AS 'MODULE_PATHNAME', 'quorum_watch'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.watch(text, text, boolean, bigint, text, boolean)
IS 'watch keys in this session, return the channel and the revision after which events are sent';

CREATE FUNCTION quorum.watch(
	key bytea,
	range_end bytea DEFAULT NULL,
	prefix boolean DEFAULT false,
	start_revision bigint DEFAULT 0,
	events text DEFAULT NULL,
	prev_value boolean DEFAULT false,
	OUT channel text,
	OUT revision bigint
)
RETURNS record
AS 'MODULE_PATHNAME', 'quorum_watch'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.watch(bytea, bytea, boolean, bigint, text, boolean)
IS 'watch keys in this session, return the channel and the revision after which events are sent';

GRANT EXECUTE ON FUNCTION
	quorum.watch(text, text, boolean, bigint, text, boolean),
	quorum.watch(bytea, bytea, boolean, bigint, text, boolean)
TO quorum_reader, quorum_writer, quorum_admin;

CREATE FUNCTION quorum.unwatch(channel text)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_unwatch'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION quorum.unwatch IS 'end a watch of this session';
GRANT EXECUTE ON FUNCTION quorum.unwatch
TO quorum_reader, quorum_writer, quorum_admin;

CREATE FUNCTION quorum.create_watch(
	channel name,
	key text,
	range_end text DEFAULT NULL,
	prefix boolean DEFAULT false,
	events text DEFAULT NULL,
	payload text DEFAULT 'event',
	prev_value boolean DEFAULT false
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_create_watch'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.create_watch(name, text, text, boolean, text, text, boolean)
IS 'create a named watch for all listeners of a channel, return the revision after which events are sent';

CREATE FUNCTION quorum.create_watch(
	channel name,
	key bytea,
	range_end bytea DEFAULT NULL,
	prefix boolean DEFAULT false,
	events text DEFAULT NULL,
	payload text DEFAULT 'event',
	prev_value boolean DEFAULT false
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_create_watch'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.create_watch(name, bytea, bytea, boolean, text, text, boolean)
IS 'create a named watch for all listeners of a channel, return the revision after which events are sent';

GRANT EXECUTE ON FUNCTION
	quorum.create_watch(name, text, text, boolean, text, text, boolean),
	quorum.create_watch(name, bytea, bytea, boolean, text, text, boolean)
TO quorum_admin;

CREATE FUNCTION quorum.drop_watch(channel name)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_drop_watch'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION quorum.drop_watch IS 'drop a named watch';
GRANT EXECUTE ON FUNCTION quorum.drop_watch TO quorum_admin;

CREATE FUNCTION quorum.changes(
	since bigint,
	key text,
	range_end text DEFAULT NULL,
	prefix boolean DEFAULT false,
	max_rows bigint DEFAULT 0
)
RETURNS SETOF quorum.event
AS 'MODULE_PATHNAME', 'quorum_changes_text'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000 ROWS 1000;
COMMENT ON FUNCTION quorum.changes(bigint, text, text, boolean, bigint)
IS 'changes of keys after a revision, oldest first';

CREATE FUNCTION quorum.changes(
	since bigint,
	key bytea,
	range_end bytea DEFAULT NULL,
	prefix boolean DEFAULT false,
	max_rows bigint DEFAULT 0
)
RETURNS SETOF quorum.event_bytes
AS 'MODULE_PATHNAME', 'quorum_changes_bytea'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000 ROWS 1000;
COMMENT ON FUNCTION quorum.changes(bigint, bytea, bytea, boolean, bigint)
IS 'changes of keys after a revision, oldest first';

GRANT EXECUTE ON FUNCTION
	quorum.changes(bigint, text, text, boolean, bigint),
	quorum.changes(bigint, bytea, bytea, boolean, bigint)
TO quorum_reader, quorum_writer, quorum_admin;

CREATE FUNCTION quorum.wait(
	key text,
	range_end text DEFAULT NULL,
	prefix boolean DEFAULT false,
	since bigint DEFAULT NULL,
	timeout interval DEFAULT '30s',
	max_rows bigint DEFAULT 0
)
RETURNS SETOF quorum.event
AS 'MODULE_PATHNAME', 'quorum_wait_text'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000 ROWS 10;
COMMENT ON FUNCTION quorum.wait(text, text, boolean, bigint, interval, bigint)
IS 'wait for changes of keys after a revision';

CREATE FUNCTION quorum.wait(
	key bytea,
	range_end bytea DEFAULT NULL,
	prefix boolean DEFAULT false,
	since bigint DEFAULT NULL,
	timeout interval DEFAULT '30s',
	max_rows bigint DEFAULT 0
)
RETURNS SETOF quorum.event_bytes
AS 'MODULE_PATHNAME', 'quorum_wait_bytea'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000 ROWS 10;
COMMENT ON FUNCTION quorum.wait(bytea, bytea, boolean, bigint, interval, bigint)
IS 'wait for changes of keys after a revision';

GRANT EXECUTE ON FUNCTION
	quorum.wait(text, text, boolean, bigint, interval, bigint),
	quorum.wait(bytea, bytea, boolean, bigint, interval, bigint)
TO quorum_reader, quorum_writer, quorum_admin;

CREATE PROCEDURE quorum.watch_stream(
	key text,
	range_end text DEFAULT NULL,
	prefix boolean DEFAULT false,
	start_revision bigint DEFAULT 0,
	events text DEFAULT NULL,
	prev_value boolean DEFAULT false,
	channel text DEFAULT 'quorum'
)
AS 'MODULE_PATHNAME', 'quorum_watch_stream'
LANGUAGE C;
COMMENT ON PROCEDURE quorum.watch_stream(text, text, boolean, bigint, text, boolean, text)
IS 'send changes of keys to this client as notifications, until canceled';

CREATE PROCEDURE quorum.watch_stream(
	key bytea,
	range_end bytea DEFAULT NULL,
	prefix boolean DEFAULT false,
	start_revision bigint DEFAULT 0,
	events text DEFAULT NULL,
	prev_value boolean DEFAULT false,
	channel text DEFAULT 'quorum'
)
AS 'MODULE_PATHNAME', 'quorum_watch_stream'
LANGUAGE C;
COMMENT ON PROCEDURE quorum.watch_stream(bytea, bytea, boolean, bigint, text, boolean, text)
IS 'send changes of keys to this client as notifications, until canceled';

GRANT EXECUTE ON PROCEDURE
	quorum.watch_stream(text, text, boolean, bigint, text, boolean, text),
	quorum.watch_stream(bytea, bytea, boolean, bigint, text, boolean, text)
TO quorum_reader, quorum_writer, quorum_admin;

CREATE FUNCTION quorum.pull(request bytea)
RETURNS bytea
AS 'MODULE_PATHNAME', 'quorum_pull'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.pull
IS 'internal: events for the watches of a proxy';
GRANT EXECUTE ON FUNCTION quorum.pull
TO quorum_reader, quorum_writer, quorum_admin;

CREATE FUNCTION quorum.scan_watches(
	OUT channel text,
	OUT named boolean,
	OUT pid integer,
	OUT role oid,
	OUT key bytea,
	OUT range_end bytea,
	OUT events text,
	OUT prev_value boolean,
	OUT payload text,
	OUT told_revision bigint,
	OUT state text,
	OUT id bigint
)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'quorum_scan_watches'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 100 ROWS 100;
COMMENT ON FUNCTION quorum.scan_watches IS 'watches on this server';
GRANT EXECUTE ON FUNCTION quorum.scan_watches
TO quorum_reader, quorum_writer, quorum_admin, pg_monitor;

CREATE VIEW quorum.watches AS
SELECT
	w.channel,
	w.named,
	w.pid,
	r.rolname AS role,
	quorum.as_text(quorum.recode(w.key)) AS key,
	quorum.as_text(quorum.recode(w.range_end)) AS range_end,
	w.events,
	w.prev_value,
	w.payload,
	w.told_revision,
	w.state,
	w.key AS key_bytes,
	w.range_end AS range_end_bytes
FROM quorum.scan_watches() AS w
	LEFT JOIN pg_roles AS r ON r.oid = w.role
ORDER BY w.id;
COMMENT ON VIEW quorum.watches IS 'named watches, and the watches of this server''s sessions';
COMMENT ON COLUMN quorum.watches.channel IS 'notification channel; null for a watch of another role''s session';
COMMENT ON COLUMN quorum.watches.named IS 'whether it was created with quorum.create_watch()';
COMMENT ON COLUMN quorum.watches.pid IS 'process id of its session; null for a named watch';
COMMENT ON COLUMN quorum.watches.role IS 'role that created it';
COMMENT ON COLUMN quorum.watches.key IS 'key, or start of the range, as text; null if it is not text';
COMMENT ON COLUMN quorum.watches.range_end IS 'end of the range as text; null for a single key, or if it is not text';
COMMENT ON COLUMN quorum.watches.events IS 'PUT or DELETE; null for both';
COMMENT ON COLUMN quorum.watches.prev_value IS 'whether events contain the previous value';
COMMENT ON COLUMN quorum.watches.payload IS 'event or revision';
COMMENT ON COLUMN quorum.watches.told_revision IS 'all changes up to this revision have been reported; for a named watch, the present revision';
COMMENT ON COLUMN quorum.watches.state IS 'pending (its transaction is open), catching up, or active';
COMMENT ON COLUMN quorum.watches.key_bytes IS 'key, or start of the range';
COMMENT ON COLUMN quorum.watches.range_end_bytes IS 'end of the range; one zero byte for no end, null for a single key';
GRANT SELECT ON quorum.watches
TO quorum_reader, quorum_writer, quorum_admin, pg_monitor;

/* ----------------------------------------------------------------
 *	Polls
 * ----------------------------------------------------------------
 *
 * For each item, poll() checks the privilege for the function that does the same.
 */

CREATE FUNCTION quorum.poll(request text)
RETURNS text
AS 'MODULE_PATHNAME', 'quorum_poll'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.poll
IS 'renew and look at all that a client holds and waits for, without waiting';
GRANT EXECUTE ON FUNCTION quorum.poll
TO quorum_reader, quorum_writer, quorum_admin;

/* ----------------------------------------------------------------
 *	Membership
 * ----------------------------------------------------------------
 *
 * The functions with a text argument accept the name of a member or its id in
 * hexadecimal, as the views show it.  Those with a bigint argument accept the
 * id that member_add() returns.  The forms with "force" are for superusers,
 * except that of join_cluster().
 */

CREATE FUNCTION quorum.get_members(
	OUT id text,
	OUT name text,
	OUT conninfo text,
	OUT client_urls text[],
	OUT is_learner boolean,
	OUT is_leader boolean,
	OUT is_self boolean,
	OUT match_index bigint,
	OUT lag bigint,
	OUT state text,
	OUT last_heard timestamptz
)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'quorum_get_members'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 100 ROWS 3;
COMMENT ON FUNCTION quorum.get_members IS 'rows of the view quorum.members';
GRANT EXECUTE ON FUNCTION quorum.get_members
TO quorum_reader, quorum_writer, quorum_admin, pg_monitor;

CREATE VIEW quorum.members AS
SELECT
	m.id,
	m.name,
	m.conninfo,
	m.client_urls,
	m.is_learner,
	m.is_leader,
	m.is_self,
	m.match_index,
	m.lag,
	m.state,
	m.last_heard
FROM quorum.get_members() AS m;
COMMENT ON VIEW quorum.members IS 'members of the cluster, as this member sees them';
COMMENT ON COLUMN quorum.members.id IS 'id of the member, in hexadecimal';
COMMENT ON COLUMN quorum.members.name IS 'name';
COMMENT ON COLUMN quorum.members.conninfo IS 'connection string that other members use, without passwords';
COMMENT ON COLUMN quorum.members.client_urls IS 'URLs for etcd clients';
COMMENT ON COLUMN quorum.members.is_learner IS 'whether the member is a learner';
COMMENT ON COLUMN quorum.members.is_leader IS 'whether the member is the leader, as far as this member knows';
COMMENT ON COLUMN quorum.members.is_self IS 'whether this row is about this member';
COMMENT ON COLUMN quorum.members.match_index IS 'last log entry that the member is known to have; null if unknown';
COMMENT ON COLUMN quorum.members.lag IS 'number of log entries that the member is behind; null unless this member is the leader';
COMMENT ON COLUMN quorum.members.state IS 'role of this member; for other members, state of the replication or of the connection';
COMMENT ON COLUMN quorum.members.last_heard IS 'time of the last message from the member';
GRANT SELECT ON quorum.members
TO quorum_reader, quorum_writer, quorum_admin, pg_monitor;

CREATE FUNCTION quorum.member_add(
	name text,
	conninfo text,
	learner boolean DEFAULT false
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_member_add'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.member_add
IS 'add a member, which becomes a voter when it has caught up, unless learner is true';
GRANT EXECUTE ON FUNCTION quorum.member_add TO quorum_admin;

CREATE FUNCTION quorum.member_remove(name text)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_member_remove_text'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.member_remove(text) IS 'remove a member permanently';

CREATE FUNCTION quorum.member_remove(id bigint)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_member_remove_bigint'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.member_remove(bigint)
IS 'remove a member permanently';

CREATE FUNCTION quorum.member_remove(name text, force boolean)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_member_remove_text'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.member_remove(text, boolean)
IS 'remove a member, with force even if that costs the majority';

GRANT EXECUTE ON FUNCTION
	quorum.member_remove(text),
	quorum.member_remove(bigint)
TO quorum_admin;

CREATE FUNCTION quorum.member_promote(name text)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_member_promote_text'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.member_promote(text) IS 'make a learner a voter';

CREATE FUNCTION quorum.member_promote(id bigint)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_member_promote_bigint'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.member_promote(bigint) IS 'make a learner a voter';

GRANT EXECUTE ON FUNCTION
	quorum.member_promote(text),
	quorum.member_promote(bigint)
TO quorum_admin;

CREATE FUNCTION quorum.member_update(name text, conninfo text)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_member_update_text'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.member_update(text, text)
IS 'change the conninfo with which the other members connect to a member';

CREATE FUNCTION quorum.member_update(id bigint, conninfo text)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_member_update_bigint'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.member_update(bigint, text)
IS 'change the conninfo with which the other members connect to a member';

CREATE FUNCTION quorum.member_update(
	name text,
	conninfo text,
	force boolean
)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_member_update_text'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.member_update(text, text, boolean)
IS 'change the address of a member, with force giving up the old one at once';

GRANT EXECUTE ON FUNCTION
	quorum.member_update(text, text),
	quorum.member_update(bigint, text)
TO quorum_admin;

CREATE FUNCTION quorum.move_leader(name text)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_move_leader_text'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.move_leader(text)
IS 'transfer leadership to a voter and wait until it is the leader';

CREATE FUNCTION quorum.move_leader(id bigint)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_move_leader_bigint'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.move_leader(bigint)
IS 'transfer leadership to a voter and wait until it is the leader';

GRANT EXECUTE ON FUNCTION
	quorum.move_leader(text),
	quorum.move_leader(bigint)
TO quorum_admin;

CREATE FUNCTION quorum.leave()
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_leave'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.leave() IS 'remove this member from the cluster';

CREATE FUNCTION quorum.leave(force boolean)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_leave'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.leave(boolean)
IS 'remove this member, with force even if that costs the majority';

GRANT EXECUTE ON FUNCTION quorum.leave() TO quorum_admin;

CREATE FUNCTION quorum.rejoin()
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_rejoin'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.rejoin()
IS 'discard the data of this quarantined member and join the cluster again under a new id';

CREATE FUNCTION quorum.rejoin(any_cluster boolean)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_rejoin'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.rejoin(boolean)
IS 'discard the data of this member and join the cluster that the other members are in now';

GRANT EXECUTE ON FUNCTION
	quorum.rejoin(),
	quorum.rejoin(boolean)
TO quorum_admin;

CREATE FUNCTION quorum.join_cluster(conninfo text, force boolean DEFAULT false)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_join_cluster'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.join_cluster
IS 'discard the data of this member and join the cluster at an address';
GRANT EXECUTE ON FUNCTION quorum.join_cluster TO quorum_admin;

CREATE FUNCTION quorum.new_cluster()
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_new_cluster'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.new_cluster()
IS 'found a new cluster with one member from the data of this quarantined member';

CREATE FUNCTION quorum.new_cluster(skip_revisions bigint)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_new_cluster'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.new_cluster(bigint)
IS 'found a new cluster from the data of this member, and leave out revisions that lost writes may have had';

CREATE FUNCTION quorum.new_cluster(skip_revisions bigint, force boolean)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_new_cluster'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.new_cluster(bigint, boolean)
IS 'found a new cluster from the data of this member, with force even if others answer';

GRANT EXECUTE ON FUNCTION
	quorum.new_cluster(),
	quorum.new_cluster(bigint)
TO quorum_admin;

CREATE FUNCTION quorum.assess(step text, member text DEFAULT NULL)
RETURNS jsonb
AS 'MODULE_PATHNAME', 'quorum_assess'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.assess
IS 'whether the cluster survives a step, and what the step discards';
GRANT EXECUTE ON FUNCTION quorum.assess TO quorum_admin;

/* ----------------------------------------------------------------
 *	What members call on each other
 * ----------------------------------------------------------------
 */

CREATE PROCEDURE quorum.raft_stream()
AS 'MODULE_PATHNAME', 'quorum_raft_stream'
LANGUAGE C;
COMMENT ON PROCEDURE quorum.raft_stream
IS 'receive messages from another member';
GRANT EXECUTE ON PROCEDURE quorum.raft_stream TO quorum_peer;

CREATE FUNCTION quorum.peer_hash(
	revision bigint,
	member_id bigint DEFAULT NULL,
	cluster_uid bigint DEFAULT NULL,
	OUT error integer,
	OUT hash bigint,
	OUT compacted_revision bigint
)
RETURNS record
AS 'MODULE_PATHNAME', 'quorum_peer_hash'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 10000;
COMMENT ON FUNCTION quorum.peer_hash
IS 'hash of this member''s keys, for the leader';
GRANT EXECUTE ON FUNCTION quorum.peer_hash TO quorum_peer;

/* ----------------------------------------------------------------
 *	State and statistics
 * ----------------------------------------------------------------
 */

CREATE FUNCTION quorum.get_status(
	OUT cluster_id text,
	OUT member_id text,
	OUT name text,
	OUT role text,
	OUT leader text,
	OUT term bigint,
	OUT commit_index bigint,
	OUT applied_index bigint,
	OUT revision bigint,
	OUT compacted_revision bigint,
	OUT keys bigint,
	OUT size bigint,
	OUT size_in_use bigint,
	OUT alarms text[],
	OUT quarantined text,
	OUT version text,
	OUT reason text,
	OUT last_log_term bigint,
	OUT last_log_index bigint
)
RETURNS record
AS 'MODULE_PATHNAME', 'quorum_get_status'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 100;
COMMENT ON FUNCTION quorum.get_status IS 'row of the view quorum.status';
GRANT EXECUTE ON FUNCTION quorum.get_status
TO quorum_reader, quorum_writer, quorum_admin, pg_monitor;

CREATE VIEW quorum.status AS
SELECT
	s.cluster_id,
	s.member_id,
	s.name,
	s.role,
	s.leader,
	s.term,
	s.commit_index,
	s.applied_index,
	s.revision,
	s.compacted_revision,
	s.keys,
	s.size,
	s.size_in_use,
	s.alarms,
	s.quarantined,
	s.version,
	s.reason,
	s.last_log_term,
	s.last_log_index
FROM quorum.get_status() AS s;
COMMENT ON VIEW quorum.status IS 'state of this member, one row';
COMMENT ON COLUMN quorum.status.cluster_id IS 'id of the cluster, in hexadecimal';
COMMENT ON COLUMN quorum.status.member_id IS 'id of this member, in hexadecimal';
COMMENT ON COLUMN quorum.status.name IS 'name of this member';
COMMENT ON COLUMN quorum.status.role IS 'leader, follower, candidate, learner, joining, idle, stopped, quarantined, removed or standby';
COMMENT ON COLUMN quorum.status.leader IS 'name of the leader; null if none is known';
COMMENT ON COLUMN quorum.status.term IS 'current term';
COMMENT ON COLUMN quorum.status.commit_index IS 'last log entry known to be committed';
COMMENT ON COLUMN quorum.status.applied_index IS 'last log entry that this member has applied';
COMMENT ON COLUMN quorum.status.revision IS 'current revision of this member''s store';
COMMENT ON COLUMN quorum.status.compacted_revision IS 'revision of the last compaction, or -1';
COMMENT ON COLUMN quorum.status.keys IS 'number of keys';
COMMENT ON COLUMN quorum.status.size IS 'size of the store''s file in bytes';
COMMENT ON COLUMN quorum.status.size_in_use IS 'bytes in use in the store''s file';
COMMENT ON COLUMN quorum.status.alarms IS 'active alarms';
COMMENT ON COLUMN quorum.status.quarantined IS 'why this member is quarantined; null if it is not';
COMMENT ON COLUMN quorum.status.version IS 'version of the library';
COMMENT ON COLUMN quorum.status.reason IS 'what is wrong with the member; null if nothing is';
COMMENT ON COLUMN quorum.status.last_log_term IS 'term of the last log entry';
COMMENT ON COLUMN quorum.status.last_log_index IS 'index of the last log entry, whether it is committed or not';
GRANT SELECT ON quorum.status
TO quorum_reader, quorum_writer, quorum_admin, pg_monitor;

CREATE FUNCTION quorum.diagnose()
RETURNS jsonb
AS 'MODULE_PATHNAME', 'quorum_diagnose'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.diagnose
IS 'whether the cluster works, what is wrong, and which command mends it';
GRANT EXECUTE ON FUNCTION quorum.diagnose
TO quorum_reader, quorum_writer, quorum_admin, pg_monitor;

CREATE FUNCTION quorum.get_stat(
	OUT proposals bigint,
	OUT proposals_forwarded bigint,
	OUT commits bigint,
	OUT applies bigint,
	OUT apply_time double precision,
	OUT slow_applies bigint,
	OUT reads bigint,
	OUT read_rounds bigint,
	OUT fsyncs bigint,
	OUT fsync_time double precision,
	OUT messages_sent bigint,
	OUT messages_received bigint,
	OUT bytes_sent bigint,
	OUT bytes_received bigint,
	OUT snapshots_sent bigint,
	OUT snapshots_received bigint,
	OUT leader_changes bigint
)
RETURNS record
AS 'MODULE_PATHNAME', 'quorum_get_stat'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 10;
COMMENT ON FUNCTION quorum.get_stat
IS 'counters of the view quorum.pg_stat_quorum';
GRANT EXECUTE ON FUNCTION quorum.get_stat
TO quorum_reader, quorum_writer, quorum_admin, pg_monitor;

CREATE FUNCTION quorum.get_stat_since()
RETURNS timestamptz
AS 'MODULE_PATHNAME', 'quorum_get_stat_since'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 10;
COMMENT ON FUNCTION quorum.get_stat_since
IS 'start of the counting in quorum.pg_stat_quorum';
GRANT EXECUTE ON FUNCTION quorum.get_stat_since
TO quorum_reader, quorum_writer, quorum_admin, pg_monitor;

CREATE VIEW quorum.pg_stat_quorum AS
SELECT s.proposals, s.proposals_forwarded, s.commits, s.applies, s.apply_time, s.slow_applies,
	s.reads, s.read_rounds, s.fsyncs, s.fsync_time,
	s.messages_sent, s.messages_received, s.bytes_sent, s.bytes_received,
	s.snapshots_sent, s.snapshots_received, s.leader_changes,
	(SELECT count(*) FROM quorum.scan_watches()) AS watchers,
	quorum.get_stat_since() AS stats_reset
FROM quorum.get_stat() AS s;
COMMENT ON VIEW quorum.pg_stat_quorum IS 'counters of this member, one row';
COMMENT ON COLUMN quorum.pg_stat_quorum.proposals IS 'commands from clients of this member that were proposed';
COMMENT ON COLUMN quorum.pg_stat_quorum.proposals_forwarded IS 'proposals that were sent to the leader';
COMMENT ON COLUMN quorum.pg_stat_quorum.commits IS 'log entries that this member learned to be committed';
COMMENT ON COLUMN quorum.pg_stat_quorum.applies IS 'log entries that this member applied';
COMMENT ON COLUMN quorum.pg_stat_quorum.apply_time IS 'time spent applying log entries, in milliseconds';
COMMENT ON COLUMN quorum.pg_stat_quorum.slow_applies IS 'batches of log entries that took more than 100 ms to apply';
COMMENT ON COLUMN quorum.pg_stat_quorum.reads IS 'linearizable reads from clients of this member';
COMMENT ON COLUMN quorum.pg_stat_quorum.read_rounds IS 'rounds in which a quorum confirmed linearizable reads';
COMMENT ON COLUMN quorum.pg_stat_quorum.fsyncs IS 'number of WAL flushes for the Raft log';
COMMENT ON COLUMN quorum.pg_stat_quorum.fsync_time IS 'time spent flushing WAL for the Raft log, in milliseconds';
COMMENT ON COLUMN quorum.pg_stat_quorum.messages_sent IS 'Raft messages sent to other members';
COMMENT ON COLUMN quorum.pg_stat_quorum.messages_received IS 'Raft messages received from other members';
COMMENT ON COLUMN quorum.pg_stat_quorum.bytes_sent IS 'bytes sent to other members';
COMMENT ON COLUMN quorum.pg_stat_quorum.bytes_received IS 'bytes received from other members';
COMMENT ON COLUMN quorum.pg_stat_quorum.snapshots_sent IS 'number of times the whole state was sent to another member';
COMMENT ON COLUMN quorum.pg_stat_quorum.snapshots_received IS 'number of times the whole state was received from another member';
COMMENT ON COLUMN quorum.pg_stat_quorum.leader_changes IS 'number of times this member saw a new leader';
COMMENT ON COLUMN quorum.pg_stat_quorum.watchers IS 'number of registered watches';
COMMENT ON COLUMN quorum.pg_stat_quorum.stats_reset IS 'time of the last reset of the counters';
GRANT SELECT ON quorum.pg_stat_quorum
TO quorum_reader, quorum_writer, quorum_admin, pg_monitor;

CREATE FUNCTION quorum.get_applications(
	OUT name text,
	OUT prefix text,
	OUT keys bigint,
	OUT bytes bigint,
	OUT quota bigint,
	OUT calls bigint,
	OUT work_time double precision,
	OUT refusals bigint,
	OUT slow_calls bigint,
	OUT recent_calls bigint,
	OUT recent_work_time double precision,
	OUT recent_refusals bigint,
	OUT busiest_member text
)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'quorum_get_applications'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 100 ROWS 20;
COMMENT ON FUNCTION quorum.get_applications
IS 'rows of the view quorum.applications';
GRANT EXECUTE ON FUNCTION quorum.get_applications
TO quorum_reader, quorum_writer, quorum_admin, pg_monitor;

CREATE VIEW quorum.applications AS
SELECT a.name, a.prefix, a.keys, a.bytes, a.quota,
	a.calls, a.work_time, a.refusals, a.slow_calls,
	a.recent_calls, a.recent_work_time, a.recent_refusals, a.busiest_member
FROM quorum.get_applications() AS a;
COMMENT ON VIEW quorum.applications IS 'what each application stores and does';
COMMENT ON COLUMN quorum.applications.name IS 'role in SQL, or user in etcd''s API; null for callers without a name';
COMMENT ON COLUMN quorum.applications.prefix IS 'prefix of the role; without a name, the beginning of keys that are below no role''s prefix';
COMMENT ON COLUMN quorum.applications.keys IS 'number of keys below that prefix';
COMMENT ON COLUMN quorum.applications.bytes IS 'their size, with their history';
COMMENT ON COLUMN quorum.applications.quota IS 'limit of that size; null for none';
COMMENT ON COLUMN quorum.applications.calls IS 'calls on this member since its server started';
COMMENT ON COLUMN quorum.applications.work_time IS 'time that this member has worked for it, in milliseconds';
COMMENT ON COLUMN quorum.applications.refusals IS 'calls that this member refused for overload or lack of space';
COMMENT ON COLUMN quorum.applications.slow_calls IS 'calls on this member that were slow';
COMMENT ON COLUMN quorum.applications.recent_calls IS 'calls on all members in the last minute';
COMMENT ON COLUMN quorum.applications.recent_work_time IS 'time that all members have worked for it in the last minute, in milliseconds';
COMMENT ON COLUMN quorum.applications.recent_refusals IS 'calls that were refused on all members in the last minute';
COMMENT ON COLUMN quorum.applications.busiest_member IS 'member that has got most of its recent calls';
GRANT SELECT ON quorum.applications
TO quorum_reader, quorum_writer, quorum_admin, pg_monitor;

CREATE FUNCTION quorum.get_stat_peers(
	OUT id text,
	OUT name text,
	OUT messages_sent bigint,
	OUT messages_received bigint,
	OUT bytes_sent bigint,
	OUT bytes_received bigint,
	OUT rtt double precision,
	OUT connects bigint,
	OUT failures bigint
)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'quorum_get_stat_peers'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 100 ROWS 3;
COMMENT ON FUNCTION quorum.get_stat_peers
IS 'rows of the view quorum.pg_stat_quorum_peers';
GRANT EXECUTE ON FUNCTION quorum.get_stat_peers
TO quorum_reader, quorum_writer, quorum_admin, pg_monitor;

CREATE VIEW quorum.pg_stat_quorum_peers AS
SELECT p.id, p.name, p.messages_sent, p.messages_received, p.bytes_sent, p.bytes_received,
	p.rtt, p.connects, p.failures
FROM quorum.get_stat_peers() AS p;
COMMENT ON VIEW quorum.pg_stat_quorum_peers IS 'traffic with each other member';
COMMENT ON COLUMN quorum.pg_stat_quorum_peers.id IS 'id of the other member, in hexadecimal';
COMMENT ON COLUMN quorum.pg_stat_quorum_peers.name IS 'name of the other member';
COMMENT ON COLUMN quorum.pg_stat_quorum_peers.messages_sent IS 'Raft messages sent to the member';
COMMENT ON COLUMN quorum.pg_stat_quorum_peers.messages_received IS 'Raft messages received from the member';
COMMENT ON COLUMN quorum.pg_stat_quorum_peers.bytes_sent IS 'bytes sent to the member';
COMMENT ON COLUMN quorum.pg_stat_quorum_peers.bytes_received IS 'bytes received from the member';
COMMENT ON COLUMN quorum.pg_stat_quorum_peers.rtt IS 'milliseconds from a heartbeat or a probe to its answer, smoothed; null before the first answer';
COMMENT ON COLUMN quorum.pg_stat_quorum_peers.connects IS 'connections that were opened to the member';
COMMENT ON COLUMN quorum.pg_stat_quorum_peers.failures IS 'connections to the member that failed or were lost';
GRANT SELECT ON quorum.pg_stat_quorum_peers
TO quorum_reader, quorum_writer, quorum_admin, pg_monitor;

CREATE FUNCTION quorum.stat_reset()
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_stat_reset'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 10;
COMMENT ON FUNCTION quorum.stat_reset IS 'reset the counters of this member';
GRANT EXECUTE ON FUNCTION quorum.stat_reset TO quorum_admin;

/* ----------------------------------------------------------------
 *	Maintenance
 * ----------------------------------------------------------------
 */

CREATE FUNCTION quorum.compact(revision bigint, physical boolean DEFAULT false)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_compact'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.compact IS 'remove the history before a revision';
GRANT EXECUTE ON FUNCTION quorum.compact TO quorum_admin;

CREATE FUNCTION quorum.set_retention(amount text)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_set_retention'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.set_retention
IS 'choose how much history the cluster keeps';
GRANT EXECUTE ON FUNCTION quorum.set_retention TO quorum_admin;

CREATE FUNCTION quorum.retention()
RETURNS text
AS 'MODULE_PATHNAME', 'quorum_retention'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.retention
IS 'how much history the cluster keeps; null if that was never chosen';
GRANT EXECUTE ON FUNCTION quorum.retention
TO quorum_reader, quorum_writer, quorum_admin;

CREATE FUNCTION quorum.defragment()
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_defragment'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.defragment
IS 'give the unused space of this member back to the file system';
GRANT EXECUTE ON FUNCTION quorum.defragment TO quorum_admin;

CREATE FUNCTION quorum.check(
	OUT relation text,
	OUT block bigint,
	OUT finding text
)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'quorum_check'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 10000 ROWS 1;
COMMENT ON FUNCTION quorum.check
IS 'verify every page of the log and the store, return a row for each problem';
GRANT EXECUTE ON FUNCTION quorum.check TO quorum_admin;

CREATE FUNCTION quorum.hash_kv(
	revision bigint DEFAULT 0,
	OUT hash bigint,
	OUT revision bigint,
	OUT compacted_revision bigint
)
RETURNS record
AS 'MODULE_PATHNAME', 'quorum_hash_kv'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 10000;
COMMENT ON FUNCTION quorum.hash_kv
IS 'hash of the keys, equal on all members that have the same revisions';
GRANT EXECUTE ON FUNCTION quorum.hash_kv TO quorum_admin, pg_monitor;

CREATE FUNCTION quorum.get_alarms(
	OUT member_id text,
	OUT name text,
	OUT alarm text
)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'quorum_get_alarms'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 100 ROWS 1;
COMMENT ON FUNCTION quorum.get_alarms IS 'rows of the view quorum.alarms';
GRANT EXECUTE ON FUNCTION quorum.get_alarms
TO quorum_reader, quorum_writer, quorum_admin, pg_monitor;

CREATE VIEW quorum.alarms AS
SELECT a.member_id, a.name, a.alarm
FROM quorum.get_alarms() AS a;
COMMENT ON VIEW quorum.alarms IS 'active alarms';
COMMENT ON COLUMN quorum.alarms.member_id IS 'id of the member, in hexadecimal; null if the member is unknown';
COMMENT ON COLUMN quorum.alarms.name IS 'name of the member';
COMMENT ON COLUMN quorum.alarms.alarm IS 'NOSPACE or CORRUPT';
GRANT SELECT ON quorum.alarms
TO quorum_reader, quorum_writer, quorum_admin, pg_monitor;

CREATE FUNCTION quorum.alarm_disarm(
	member text DEFAULT NULL,
	alarm text DEFAULT NULL
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_alarm_disarm'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.alarm_disarm
IS 'disarm the alarms of a member, given by name or id, or of all members, return their number';
GRANT EXECUTE ON FUNCTION quorum.alarm_disarm TO quorum_admin;

/* ----------------------------------------------------------------
 *	Export and import
 * ----------------------------------------------------------------
 */

CREATE FUNCTION quorum.export(
	serializable boolean DEFAULT false,
	format text DEFAULT 'copy'
)
RETURNS SETOF bytea
AS 'MODULE_PATHNAME', 'quorum_export'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000 ROWS 1000;
COMMENT ON FUNCTION quorum.export
IS 'copy of the store at one revision, in chunks; with format etcd, a snapshot file of etcd';
GRANT EXECUTE ON FUNCTION quorum.export TO quorum_admin;

CREATE FUNCTION quorum.import(
	query text,
	revision text DEFAULT 'bump',
	replace boolean DEFAULT false,
	everything boolean DEFAULT false
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_import'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.import
IS 'import a copy or a snapshot file of etcd, whose chunks a query returns in order, return the new revision';
GRANT EXECUTE ON FUNCTION quorum.import TO quorum_admin;

/*
 * The store in a dump: see src/sql/copy/dump.c.  Each role that dumps or
 * restores the database touches this table, also one without USAGE on the schema
 * quorum.  And tools for migrations would drop a table in any other schema.
 *
 * The constraint fails a restore that has disabled the trigger, and that would
 * leave the keys in the table for all to read.
 */
CREATE TABLE information_schema.pg_quorum_store (
	chunk bytea,
	CONSTRAINT trigger_must_be_enabled CHECK (false)
);
COMMENT ON TABLE information_schema.pg_quorum_store
IS 'stands for the store of pg_quorum in a dump; always empty';
REVOKE ALL ON information_schema.pg_quorum_store FROM PUBLIC;
GRANT SELECT, INSERT ON information_schema.pg_quorum_store TO PUBLIC;

CREATE FUNCTION pg_catalog.quorum_dump_rows()
RETURNS SETOF bytea
AS 'MODULE_PATHNAME', 'quorum_dump_rows'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000 ROWS 1000;
COMMENT ON FUNCTION pg_catalog.quorum_dump_rows
IS 'for pg_dump: the store of a member, if the role may read it';
GRANT EXECUTE ON FUNCTION pg_catalog.quorum_dump_rows TO PUBLIC;

SELECT pg_extension_config_dump('information_schema.pg_quorum_store',
	'WHERE false UNION ALL SELECT pg_catalog.quorum_dump_rows()');

CREATE FUNCTION quorum.restore_dump_row()
RETURNS trigger
AS 'MODULE_PATHNAME', 'quorum_restore_dump_row'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION quorum.restore_dump_row
IS 'trigger that imports the store of a dump';

CREATE TRIGGER restore_dump_row BEFORE INSERT ON information_schema.pg_quorum_store
	FOR EACH ROW EXECUTE FUNCTION quorum.restore_dump_row();
ALTER TABLE information_schema.pg_quorum_store ENABLE ALWAYS TRIGGER restore_dump_row;

-- See src/member/process/proxy_mark.c.  No policy lets pg_write_all_data in.
CREATE TABLE quorum.proxy (since timestamptz NOT NULL);
COMMENT ON TABLE quorum.proxy IS 'has a row if this database is a proxy, so that it never founds a cluster';
COMMENT ON COLUMN quorum.proxy.since IS 'when the row was made';
ALTER TABLE quorum.proxy ENABLE ROW LEVEL SECURITY, REPLICA IDENTITY FULL;

CREATE TRIGGER skip_replicated_row BEFORE INSERT OR UPDATE OR DELETE ON quorum.proxy
	FOR EACH ROW EXECUTE FUNCTION quorum.skip_replicated_row();
ALTER TABLE quorum.proxy ENABLE REPLICA TRIGGER skip_replicated_row;

INSERT INTO quorum.proxy
SELECT now() WHERE current_setting('pg_quorum.proxy_for') <> '';

CREATE FUNCTION quorum.import_from_etcd(
	endpoint text,
	username text DEFAULT NULL,
	password text DEFAULT NULL,
	revision text DEFAULT 'bump',
	replace boolean DEFAULT false,
	ca_file text DEFAULT NULL,
	cert_file text DEFAULT NULL,
	key_file text DEFAULT NULL,
	everything boolean DEFAULT false
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_import_from_etcd'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.import_from_etcd
IS 'import the keys, leases, users and roles of a running etcd, return the new revision';
GRANT EXECUTE ON FUNCTION quorum.import_from_etcd TO quorum_admin;

CREATE FUNCTION quorum.discard_import()
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_discard_import'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.discard_import
IS 'remove the data of an unfinished import, return whether there was one';
GRANT EXECUTE ON FUNCTION quorum.discard_import TO quorum_admin;

/* ----------------------------------------------------------------
 *	Users and roles
 * ----------------------------------------------------------------
 *
 * These are etcd's users and roles, which the store keeps.  While
 * authentication is enabled, they determine which keys a client can read and
 * write, in addition to PostgreSQL's privileges.
 */

CREATE FUNCTION quorum.user_add(name text, password text DEFAULT NULL)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_user_add'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.user_add
IS 'create a user of the store; password can be a SCRAM-SHA-256 verifier';
GRANT EXECUTE ON FUNCTION quorum.user_add TO quorum_admin;

CREATE FUNCTION quorum.user_delete(name text)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_user_delete'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.user_delete
IS 'delete a user of the store and its entries in the user map';
GRANT EXECUTE ON FUNCTION quorum.user_delete TO quorum_admin;

CREATE FUNCTION quorum.user_change_password(name text, password text)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_user_change_password'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.user_change_password
IS 'change the password of a user of the store; null removes it';
GRANT EXECUTE ON FUNCTION quorum.user_change_password TO quorum_admin;

CREATE FUNCTION quorum.user_check_password(name text, password text)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_user_check_password'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.user_check_password
IS 'check the password of a user of the store';
GRANT EXECUTE ON FUNCTION quorum.user_check_password TO quorum_admin;

CREATE FUNCTION quorum.user_grant_role(name text, role text)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_user_grant_role'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.user_grant_role
IS 'grant a role of the store to a user';
GRANT EXECUTE ON FUNCTION quorum.user_grant_role TO quorum_admin;

CREATE FUNCTION quorum.user_revoke_role(name text, role text)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_user_revoke_role'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.user_revoke_role
IS 'revoke a role of the store from a user';
GRANT EXECUTE ON FUNCTION quorum.user_revoke_role TO quorum_admin;

CREATE FUNCTION quorum.user_map(role_name name, user_name text)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_user_map'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.user_map
IS 'map a PostgreSQL role to a user of the store; null removes the mapping';
GRANT EXECUTE ON FUNCTION quorum.user_map TO quorum_admin;

CREATE FUNCTION quorum.role_add(name text)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_role_add'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.role_add IS 'create a role of the store';
GRANT EXECUTE ON FUNCTION quorum.role_add TO quorum_admin;

CREATE FUNCTION quorum.role_delete(name text)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_role_delete'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.role_delete
IS 'delete a role of the store and revoke it from all users';
GRANT EXECUTE ON FUNCTION quorum.role_delete TO quorum_admin;

CREATE FUNCTION quorum.role_grant_permission(
	role text,
	permission text,
	key text,
	range_end text DEFAULT NULL,
	prefix boolean DEFAULT false
)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_role_grant_permission'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.role_grant_permission(text, text, text, text, boolean)
IS 'grant a role the permission to read, write or readwrite keys';

CREATE FUNCTION quorum.role_grant_permission(
	role text,
	permission text,
	key bytea,
	range_end bytea DEFAULT NULL,
	prefix boolean DEFAULT false
)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_role_grant_permission'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.role_grant_permission(text, text, bytea, bytea, boolean)
IS 'grant a role the permission to read, write or readwrite keys';

GRANT EXECUTE ON FUNCTION
	quorum.role_grant_permission(text, text, text, text, boolean),
	quorum.role_grant_permission(text, text, bytea, bytea, boolean)
TO quorum_admin;

CREATE FUNCTION quorum.role_revoke_permission(
	role text,
	key text,
	range_end text DEFAULT NULL,
	prefix boolean DEFAULT false
)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_role_revoke_permission'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.role_revoke_permission(text, text, text, boolean)
IS 'revoke a permission that was granted for exactly these keys';

CREATE FUNCTION quorum.role_revoke_permission(
	role text,
	key bytea,
	range_end bytea DEFAULT NULL,
	prefix boolean DEFAULT false
)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_role_revoke_permission'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.role_revoke_permission(text, bytea, bytea, boolean)
IS 'revoke a permission that was granted for exactly these keys';

GRANT EXECUTE ON FUNCTION
	quorum.role_revoke_permission(text, text, text, boolean),
	quorum.role_revoke_permission(text, bytea, bytea, boolean)
TO quorum_admin;

CREATE FUNCTION quorum.auth_enable()
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_auth_enable'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.auth_enable
IS 'enable authentication: users then need permissions';
GRANT EXECUTE ON FUNCTION quorum.auth_enable TO quorum_admin;

CREATE FUNCTION quorum.auth_close()
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_auth_close'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.auth_close
IS 'confine applications and refuse strangers in etcd''s API, without a user root';
GRANT EXECUTE ON FUNCTION quorum.auth_close TO quorum_admin;

CREATE FUNCTION quorum.auth_disable()
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_auth_disable'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.auth_disable IS 'disable authentication';
GRANT EXECUTE ON FUNCTION quorum.auth_disable TO quorum_admin;

CREATE FUNCTION quorum.auth_status(
	OUT enabled boolean,
	OUT auth_revision bigint
)
RETURNS record
AS 'MODULE_PATHNAME', 'quorum_auth_status'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 100;
COMMENT ON FUNCTION quorum.auth_status
IS 'whether authentication is enabled, and the auth revision';
GRANT EXECUTE ON FUNCTION quorum.auth_status
TO quorum_reader, quorum_writer, quorum_admin, pg_monitor;

CREATE FUNCTION quorum.get_users(
	OUT name text,
	OUT roles text[],
	OUT has_password boolean,
	OUT mapped_roles text[]
)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'quorum_get_users'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 100 ROWS 10;
COMMENT ON FUNCTION quorum.get_users IS 'rows of the view quorum.users';
GRANT EXECUTE ON FUNCTION quorum.get_users
TO quorum_reader, quorum_writer, quorum_admin;

CREATE VIEW quorum.users AS
SELECT u.name, u.roles, u.has_password, u.mapped_roles
FROM quorum.get_users() AS u;
COMMENT ON VIEW quorum.users IS 'users of the store; only root sees other users';
COMMENT ON COLUMN quorum.users.name IS 'name of the user';
COMMENT ON COLUMN quorum.users.roles IS 'roles of the store that the user has';
COMMENT ON COLUMN quorum.users.has_password IS 'whether the user has a password';
COMMENT ON COLUMN quorum.users.mapped_roles IS 'PostgreSQL roles that quorum.user_map() maps to this user';
GRANT SELECT ON quorum.users TO quorum_reader, quorum_writer, quorum_admin;

CREATE FUNCTION quorum.get_roles(
	OUT name text,
	OUT permission text,
	OUT key bytea,
	OUT range_end bytea,
	OUT users text[]
)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'quorum_get_roles'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 100 ROWS 10;
COMMENT ON FUNCTION quorum.get_roles IS 'rows of the view quorum.roles';
GRANT EXECUTE ON FUNCTION quorum.get_roles
TO quorum_reader, quorum_writer, quorum_admin;

CREATE VIEW quorum.roles AS
SELECT
	r.name,
	r.permission,
	quorum.as_text(quorum.recode(r.key)) AS key,
	quorum.as_text(quorum.recode(r.range_end)) AS range_end,
	r.users,
	r.key AS key_bytes,
	r.range_end AS range_end_bytes
FROM quorum.get_roles() AS r;
COMMENT ON VIEW quorum.roles IS 'permissions of the roles of the store; other users than root see only their own roles';
COMMENT ON COLUMN quorum.roles.name IS 'name of the role';
COMMENT ON COLUMN quorum.roles.permission IS 'read, write or readwrite; null if the role has no permissions';
COMMENT ON COLUMN quorum.roles.key IS 'key, or start of the range, as text; null if it is not text';
COMMENT ON COLUMN quorum.roles.range_end IS 'end of the range as text; null for a single key, or if it is not text';
COMMENT ON COLUMN quorum.roles.users IS 'users that have the role, as far as the current role may see them';
COMMENT ON COLUMN quorum.roles.key_bytes IS 'key, or start of the range';
COMMENT ON COLUMN quorum.roles.range_end_bytes IS 'end of the range; one zero byte for no end, null for a single key';
GRANT SELECT ON quorum.roles TO quorum_reader, quorum_writer, quorum_admin;

/* ----------------------------------------------------------------
 *	Logins
 * ----------------------------------------------------------------
 *
 * These are the roles of PostgreSQL that all members have.
 */

CREATE FUNCTION quorum.login_set(
	name name,
	privileges text DEFAULT NULL,
	verifier text DEFAULT NULL,
	certificate boolean DEFAULT false
)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_login_set'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.login_set
IS 'make or change a PostgreSQL role on all members, return whether it is new';

CREATE FUNCTION quorum.login_set(
	name name,
	privileges text,
	verifier text,
	certificate boolean,
	prefix text
)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_login_set'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.login_set(name, text, text, boolean, text)
IS 'the same, and confine the role to a prefix';

CREATE FUNCTION quorum.login_rotate(
	name name,
	step text,
	verifier text DEFAULT NULL
)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_login_rotate'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.login_rotate
IS 'start or finish a planned change of a role''s password, during which both work';

CREATE FUNCTION quorum.login_set_quota(name name, bytes bigint)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_login_set_quota'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.login_set_quota
IS 'limit the bytes below the prefix of a role, history included; NULL lifts the limit';

CREATE FUNCTION quorum.login_quotas(
	OUT name text,
	OUT bytes bigint,
	OUT has_effect boolean
)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'quorum_login_quotas'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.login_quotas
IS 'the roles that have a quota';

CREATE FUNCTION quorum.login_user_names(
	OUT name text,
	OUT user_name text,
	OUT next_user_name text
)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'quorum_login_user_names'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.login_user_names
IS 'the user names with which the present and the next password of each role log in';

CREATE FUNCTION quorum.login_drop(name name)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_login_drop'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.login_drop
IS 'drop a PostgreSQL role on all members, return false if the cluster has no such login';

CREATE FUNCTION quorum.login_revoke(name name)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_login_revoke'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.login_revoke
IS 'refuse all client certificates made so far for this name, and end its sessions';

CREATE FUNCTION quorum.logins(
	OUT name text,
	OUT privileges text,
	OUT method text
)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'quorum_logins'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.logins
IS 'the PostgreSQL roles that all members have';

CREATE FUNCTION quorum.login_revocations(
	OUT name text,
	OUT revoked_at timestamptz
)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'quorum_login_revocations'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.login_revocations
IS 'when the client certificates of each name were last revoked';

CREATE FUNCTION quorum.login_problems(OUT name text, OUT problem text)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'quorum_login_problems'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.login_problems
IS 'wait until this member follows the logins, return where it does not';

CREATE FUNCTION quorum.apply_logins()
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_apply_logins'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.apply_logins
IS 'make the roles of this member follow the logins now, return whether all do';

/* ----------------------------------------------------------------
 *	PUBLIC
 * ----------------------------------------------------------------
 *
 * PUBLIC can do nothing, whatever the default privileges are.  The functions
 * that it gets only stand for another, and ask for the privilege of that one:
 * recode() for as_text(), and the others for count() with six arguments.  So
 * one GRANT or REVOKE covers all ways to write a call.
 */

REVOKE ALL ON SCHEMA quorum FROM PUBLIC;
REVOKE ALL ON ALL TABLES IN SCHEMA quorum FROM PUBLIC;
REVOKE ALL ON ALL ROUTINES IN SCHEMA quorum FROM PUBLIC;

GRANT EXECUTE ON FUNCTION
	quorum.count("any", boolean, bigint, boolean, interval),
	quorum.count(text, boolean, bigint, boolean, interval),
	quorum.count(text, bigint, boolean, interval),
	quorum.count(text, boolean, interval),
	quorum.count(text, interval),
	quorum.count_keys(text, text, boolean, bigint, boolean, interval),
	quorum.count_keys(bytea, bytea, boolean, bigint, boolean, interval),
	quorum.recode
TO PUBLIC;
