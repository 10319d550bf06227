/*-------------------------------------------------------------------------
 *
 * pg_quorum--1.2--2.0.sql
 *	  Updates the extension from version 1.2.
 *
 * In version 1.2, the short forms of count(), count_keys() and recode() have
 * privileges of their own, which the library copied at each GRANT and REVOKE.
 * From version 2.0 on they are open to PUBLIC, and ask for the privilege of the
 * function that they stand for.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  control/pg_quorum--1.2--2.0.sql
 *
 *-------------------------------------------------------------------------
 */

-- complain if script is sourced in psql, rather than via ALTER EXTENSION
\echo Use "ALTER EXTENSION pg_quorum UPDATE" to load this file. \quit

DO $$
DECLARE
	count_text CONSTANT regprocedure := 'quorum.count(text, text, boolean, bigint, boolean, interval)';
	count_bytea CONSTANT regprocedure := 'quorum.count(bytea, bytea, boolean, bigint, boolean, interval)';
	count_any CONSTANT regprocedure := 'quorum.count("any", boolean, bigint, boolean, interval)';
	keys_text CONSTANT regprocedure := 'quorum.count_keys(text, text, boolean, bigint, boolean, interval)';
	keys_bytea CONSTANT regprocedure := 'quorum.count_keys(bytea, bytea, boolean, bigint, boolean, interval)';
	recode CONSTANT regprocedure := 'quorum.recode(bytea)';
	forms CONSTANT regprocedure[] := ARRAY[count_any, keys_text, keys_bytea,
		'quorum.count(text, boolean, bigint, boolean, interval)',
		'quorum.count(text, bigint, boolean, interval)',
		'quorum.count(text, boolean, interval)',
		'quorum.count(text, interval)'];
	losers text;
	form regprocedure;
	grantees text;
BEGIN
	/*
	 * A library that does not ask for the privilege of the full form must not
	 * run the open forms.  It lacks this symbol.
	 */
	BEGIN
		FOREACH form IN ARRAY forms
		LOOP
			EXECUTE regexp_replace(pg_get_functiondef(form), '\$quorum_count\w*\$', '$quorum_count_form$');
		END LOOP;
	EXCEPTION WHEN undefined_function THEN
		RAISE object_not_in_prerequisite_state USING CONSTRAINT = 'update_refused',
			MESSAGE = 'the server has loaded a library of pg_quorum that is older than this update',
			HINT = 'Restart the server, and update again.';
	END;

	/*
	 * A role that was granted only some forms would lose them, and count() with
	 * six arguments would give it more.  So the administrator must choose.  The
	 * copies of a revoked grant do not count: see src/migration/catalog.c.
	 */
	SELECT string_agg(DISTINCT quote_ident(role), ', ') INTO losers
	FROM (SELECT rolname FROM pg_roles UNION SELECT 'public') AS r (role),
		pg_proc p,
		LATERAL (VALUES ('text'::regtype, count_text), ('bytea', count_bytea)) AS k (key, full_form)
	WHERE p.oid = ANY (forms) AND p.proargtypes[0] IN (key, '"any"'::regtype)
		AND has_function_privilege(role, p.oid, 'EXECUTE')
		AND NOT has_function_privilege(role, full_form, 'EXECUTE')
		AND NOT (has_function_privilege(role, count_any, 'EXECUTE')
			AND (has_function_privilege(role, keys_text, 'EXECUTE')
				OR has_function_privilege(role, keys_bytea, 'EXECUTE')));
	IF losers IS NOT NULL THEN
		RAISE object_not_in_prerequisite_state USING CONSTRAINT = 'update_refused',
			MESSAGE = format('the update of pg_quorum would take calls of quorum.count() from these roles: %s', losers),
			DETAIL = 'They may call a short form or count_keys(), but not the form with six arguments, whose privilege will count for all.',
			HINT = format('Grant them EXECUTE on %s or %s, for their type of key, or revoke the other forms, and update again.', count_text, count_bytea);
	END IF;

	/* The copies go, or they would keep their roles from being dropped. */
	FOREACH form IN ARRAY forms || recode
	LOOP
		SELECT string_agg(grantee::regrole::text, ', ') INTO grantees
		FROM pg_proc p, aclexplode(proacl)
		WHERE p.oid = form AND grantee NOT IN (0, proowner);
		EXECUTE format('REVOKE ALL ON FUNCTION %s FROM %s CASCADE', form, concat_ws(', ', 'PUBLIC', grantees));
		EXECUTE format('GRANT EXECUTE ON FUNCTION %s TO quorum_reader, quorum_writer, quorum_admin, %s PUBLIC',
			form, CASE form WHEN recode THEN 'pg_monitor,' END);
	END LOOP;
END
$$;

CREATE FUNCTION quorum.last_commit_revision()
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_last_commit_revision'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION quorum.last_commit_revision
IS 'revision of the last change of keys that this session has committed';
REVOKE ALL ON FUNCTION quorum.last_commit_revision FROM PUBLIC;
GRANT EXECUTE ON FUNCTION quorum.last_commit_revision
TO quorum_writer, quorum_admin;

COMMENT ON FUNCTION quorum.scan_keys
IS 'all live keys; quorum.keys reads only those that a query needs';
COMMENT ON FOREIGN TABLE quorum.keys IS 'all live keys';
COMMENT ON FUNCTION quorum.scan_leases IS 'all leases';
COMMENT ON VIEW quorum.leases IS 'all leases';
COMMENT ON VIEW quorum.locks IS 'locks, elections and semaphores';

-- once() keeps its key for ever by default.
CREATE OR REPLACE FUNCTION quorum.once(
	key text,
	keep interval DEFAULT NULL,
	caller text DEFAULT NULL
)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_once'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.once(text, interval, text)
IS 'return true to exactly one caller, for ever or until the time is over';

CREATE OR REPLACE FUNCTION quorum.once(
	key bytea,
	keep interval DEFAULT NULL,
	caller text DEFAULT NULL
)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_once'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.once(bytea, interval, text)
IS 'return true to exactly one caller, for ever or until the time is over';

-- Without a lease, cas() keeps that of the key.
DO $$
DECLARE
	form oid;
BEGIN
	FOR form IN SELECT oid FROM pg_proc WHERE pronamespace = 'quorum'::regnamespace AND proname = 'cas'
	LOOP
		EXECUTE replace(pg_get_functiondef(form), 'lease bigint DEFAULT 0', 'lease bigint DEFAULT NULL');
	END LOOP;
END
$$;

-- A named watch has no position, and never ends.
DROP TABLE quorum.watch_progress;
ALTER TABLE quorum.named_watch DROP COLUMN ended_revision, DROP COLUMN ended_by;
COMMENT ON TABLE quorum.named_watch IS 'named watches of this database alone; use the view quorum.watches, quorum.create_watch() and quorum.drop_watch()';
COMMENT ON VIEW quorum.watches IS 'named watches, and the watches of this server''s sessions';
COMMENT ON COLUMN quorum.watches.state IS 'pending (its transaction is open), catching up, or active';
COMMENT ON COLUMN quorum.watches.told_revision IS 'all changes up to this revision have been reported; for a named watch, the present revision';

/*
 * An import gives out no revision or fencing token again, and leaves access and
 * locks as they are, unless it is told otherwise.  The new argument needs a new
 * function, which gets the owner, privileges and comment of the old one.
 */
DO $$
DECLARE
	old record;
	granted record;
BEGIN
	FOR old IN
		SELECT proname, proowner::regrole AS owner, oid::regprocedure::text AS signature,
			coalesce(proacl, acldefault('f', proowner)) AS acl,
			pg_get_functiondef(oid) AS definition, obj_description(oid, 'pg_proc') AS comment
		FROM pg_proc WHERE pronamespace = 'quorum'::regnamespace AND proname IN ('import', 'import_from_etcd')
	LOOP
		EXECUTE format('DROP FUNCTION %s', old.signature);
		EXECUTE regexp_replace(replace(old.definition, 'DEFAULT ''keep''', 'DEFAULT ''bump'''),
			'\)\s+RETURNS', ', everything boolean DEFAULT false) RETURNS');
		EXECUTE format('ALTER FUNCTION quorum.%I OWNER TO %s', old.proname, old.owner);
		EXECUTE format('COMMENT ON FUNCTION quorum.%I IS %L', old.proname, old.comment);
		EXECUTE format('REVOKE ALL ON FUNCTION quorum.%I FROM PUBLIC', old.proname);
		FOR granted IN SELECT * FROM aclexplode(old.acl)
		LOOP
			EXECUTE format('GRANT EXECUTE ON FUNCTION quorum.%I TO %s %s', old.proname,
				CASE granted.grantee WHEN 0 THEN 'PUBLIC' ELSE granted.grantee::regrole::text END,
				CASE WHEN granted.is_grantable THEN 'WITH GRANT OPTION' END);
		END LOOP;
	END LOOP;
END
$$;

-- A database knows that it is a proxy.
CREATE TABLE quorum.proxy (since timestamptz NOT NULL);
COMMENT ON TABLE quorum.proxy IS 'has a row if this database is a proxy, so that it never founds a cluster';
COMMENT ON COLUMN quorum.proxy.since IS 'when the row was made';
ALTER TABLE quorum.proxy ENABLE ROW LEVEL SECURITY, REPLICA IDENTITY FULL;
REVOKE ALL ON quorum.proxy FROM PUBLIC;

CREATE TRIGGER skip_replicated_row BEFORE INSERT OR UPDATE OR DELETE ON quorum.proxy
	FOR EACH ROW EXECUTE FUNCTION quorum.skip_replicated_row();
ALTER TABLE quorum.proxy ENABLE REPLICA TRIGGER skip_replicated_row;

INSERT INTO quorum.proxy
SELECT now() WHERE current_setting('pg_quorum.proxy_for') <> '';

-- The store in a dump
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

CREATE FUNCTION quorum.assert_inserted_token()
RETURNS trigger
AS 'MODULE_PATHNAME', 'quorum_assert_inserted_token'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION quorum.assert_inserted_token
IS 'trigger of the view quorum.fence';
REVOKE ALL ON FUNCTION quorum.assert_inserted_token FROM PUBLIC;

CREATE VIEW quorum.fence AS
SELECT NULL::text AS name, NULL::bigint AS token WHERE false;
COMMENT ON VIEW quorum.fence IS 'for postgres_fdw: an INSERT calls quorum.assert_token()';
COMMENT ON COLUMN quorum.fence.name IS 'name of the lock';
COMMENT ON COLUMN quorum.fence.token IS 'fencing token of its holder';
GRANT SELECT, INSERT ON quorum.fence TO quorum_reader, quorum_writer, quorum_admin;

CREATE TRIGGER assert_inserted_token INSTEAD OF INSERT ON quorum.fence
	FOR EACH ROW EXECUTE FUNCTION quorum.assert_inserted_token();

CREATE FUNCTION quorum.restore_dump_row()
RETURNS trigger
AS 'MODULE_PATHNAME', 'quorum_restore_dump_row'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION quorum.restore_dump_row
IS 'trigger that imports the store of a dump';
REVOKE ALL ON FUNCTION quorum.restore_dump_row FROM PUBLIC;

CREATE TRIGGER restore_dump_row BEFORE INSERT ON information_schema.pg_quorum_store
	FOR EACH ROW EXECUTE FUNCTION quorum.restore_dump_row();
ALTER TABLE information_schema.pg_quorum_store ENABLE ALWAYS TRIGGER restore_dump_row;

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
REVOKE ALL ON FUNCTION quorum.login_rotate FROM PUBLIC;

CREATE FUNCTION quorum.login_set_quota(name name, bytes bigint)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_login_set_quota'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.login_set_quota
IS 'limit the bytes below the prefix of a role, history included; NULL lifts the limit';
REVOKE ALL ON FUNCTION quorum.login_set_quota FROM PUBLIC;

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
REVOKE ALL ON FUNCTION quorum.login_quotas FROM PUBLIC;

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
REVOKE ALL ON FUNCTION quorum.login_user_names FROM PUBLIC;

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
REVOKE ALL ON FUNCTION quorum.get_applications FROM PUBLIC;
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

CREATE FUNCTION quorum.auth_close()
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_auth_close'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
COMMENT ON FUNCTION quorum.auth_close
IS 'confine applications and refuse strangers in etcd''s API, without a user root';
REVOKE ALL ON FUNCTION quorum.auth_close FROM PUBLIC;
GRANT EXECUTE ON FUNCTION quorum.auth_close TO quorum_admin;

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
REVOKE ALL ON FUNCTION quorum.login_set(name, text, text, boolean, text) FROM PUBLIC;

CREATE FUNCTION quorum.revision_at(
	at timestamptz,
	serializable boolean DEFAULT false
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_revision_at'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 500;
COMMENT ON FUNCTION quorum.revision_at(timestamptz, boolean)
IS 'revision that the store had at a time';
REVOKE ALL ON FUNCTION quorum.revision_at(timestamptz, boolean) FROM PUBLIC;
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
REVOKE ALL ON FUNCTION quorum.audit(text, text, boolean, bigint, bigint, bigint, boolean) FROM PUBLIC;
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
REVOKE ALL ON FUNCTION quorum.blame(text, text, boolean, bigint, bigint, boolean) FROM PUBLIC;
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
REVOKE ALL ON FUNCTION quorum.diff(text, bigint, refcursor, bigint) FROM PUBLIC;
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
REVOKE ALL ON FUNCTION quorum.revert(text, bigint, refcursor, bigint) FROM PUBLIC;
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
REVOKE ALL ON FUNCTION quorum.audit(bytea, bytea, boolean, bigint, bigint, bigint, boolean) FROM PUBLIC;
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
REVOKE ALL ON FUNCTION quorum.blame(bytea, bytea, boolean, bigint, bigint, boolean) FROM PUBLIC;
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
REVOKE ALL ON FUNCTION quorum.diff(bytea, bigint, refcursor, bigint) FROM PUBLIC;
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
REVOKE ALL ON FUNCTION quorum.revert(bytea, bigint, refcursor, bigint) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION quorum.revert(bytea, bigint, refcursor, bigint)
TO quorum_writer, quorum_admin;
