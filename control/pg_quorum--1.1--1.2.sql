/*-------------------------------------------------------------------------
 *
 * pg_quorum--1.1--1.2.sql
 *	  Updates the extension from version 1.1.  A new installation runs it too.
 *
 * Grant and revoke only on objects that this script creates.  On any other, it
 * would undo what the administrator did, or hide that from pg_dump.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  control/pg_quorum--1.1--1.2.sql
 *
 *-------------------------------------------------------------------------
 */

-- complain if script is sourced in psql, rather than via ALTER EXTENSION
\echo Use "ALTER EXTENSION pg_quorum UPDATE" to load this file. \quit

CREATE FUNCTION quorum.assess(step text, member text DEFAULT NULL)
RETURNS jsonb
AS 'MODULE_PATHNAME', 'quorum_assess'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
REVOKE ALL ON FUNCTION quorum.assess(text, text) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION quorum.assess(text, text) TO quorum_admin;
COMMENT ON FUNCTION quorum.assess(text, text)
IS 'whether the cluster survives a step, and what the step discards';

CREATE FUNCTION quorum.defragment()
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_defragment'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
REVOKE ALL ON FUNCTION quorum.defragment() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION quorum.defragment() TO quorum_admin;
COMMENT ON FUNCTION quorum.defragment()
IS 'give the unused space of this member back to the file system';

/* For each item, it checks the privilege for the function that does the same. */
CREATE FUNCTION quorum.poll(request text)
RETURNS text
AS 'MODULE_PATHNAME', 'quorum_poll'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
REVOKE ALL ON FUNCTION quorum.poll(text) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION quorum.poll(text) TO quorum_reader, quorum_writer, quorum_admin;
COMMENT ON FUNCTION quorum.poll(text)
IS 'renew and look at all that a client holds and waits for, without waiting';

CREATE FUNCTION quorum.lock_row(key bytea, shared boolean, wait boolean)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_lock_row'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
REVOKE ALL ON FUNCTION quorum.lock_row(bytea, boolean, boolean) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION quorum.lock_row(bytea, boolean, boolean) TO quorum_writer, quorum_admin;
COMMENT ON FUNCTION quorum.lock_row(bytea, boolean, boolean)
IS 'internal: lock a row of quorum.keys for a proxy';

/* The session may have another role by then. */
CREATE FUNCTION quorum.unlock_rows(first_claim bigint)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_unlock_rows'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
REVOKE ALL ON FUNCTION quorum.unlock_rows(bigint) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION quorum.unlock_rows(bigint) TO quorum_reader, quorum_writer, quorum_admin;
COMMENT ON FUNCTION quorum.unlock_rows(bigint)
IS 'internal: end the locks of lock_row()';

/* No role gets the forms with "force": it may have been denied the others. */
CREATE FUNCTION quorum.member_remove(name text, force boolean)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_member_remove_text'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
REVOKE ALL ON FUNCTION quorum.member_remove(text, boolean) FROM PUBLIC;
COMMENT ON FUNCTION quorum.member_remove(text, boolean)
IS 'remove a member, with force even if that costs the majority';

CREATE FUNCTION quorum.member_update(name text, conninfo text, force boolean)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_member_update_text'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
REVOKE ALL ON FUNCTION quorum.member_update(text, text, boolean) FROM PUBLIC;
COMMENT ON FUNCTION quorum.member_update(text, text, boolean)
IS 'change the address of a member, with force giving up the old one at once';

CREATE FUNCTION quorum.new_cluster(skip_revisions bigint, force boolean)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_new_cluster'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
REVOKE ALL ON FUNCTION quorum.new_cluster(bigint, boolean) FROM PUBLIC;
COMMENT ON FUNCTION quorum.new_cluster(bigint, boolean)
IS 'found a new cluster from the data of this member, with force even if others answer';

CREATE FUNCTION quorum.join_cluster(conninfo text, force boolean DEFAULT false)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_join_cluster'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
REVOKE ALL ON FUNCTION quorum.join_cluster(text, boolean) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION quorum.join_cluster(text, boolean) TO quorum_admin;
COMMENT ON FUNCTION quorum.join_cluster(text, boolean)
IS 'discard the data of this member and join the cluster at an address';

CREATE FUNCTION quorum.leave(force boolean)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_leave'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
REVOKE ALL ON FUNCTION quorum.leave(boolean) FROM PUBLIC;
COMMENT ON FUNCTION quorum.leave(boolean)
IS 'remove this member, with force even if that costs the majority';

CREATE FUNCTION quorum.login_revoke(name name)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_login_revoke'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
REVOKE ALL ON FUNCTION quorum.login_revoke(name) FROM PUBLIC;
COMMENT ON FUNCTION quorum.login_revoke(name)
IS 'refuse all client certificates made so far for this name, and end its sessions';

CREATE FUNCTION quorum.login_revocations(OUT name text, OUT revoked_at timestamptz)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'quorum_login_revocations'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
REVOKE ALL ON FUNCTION quorum.login_revocations() FROM PUBLIC;
COMMENT ON FUNCTION quorum.login_revocations()
IS 'when the client certificates of each name were last revoked';

CREATE FUNCTION quorum.login_problems(OUT name text, OUT problem text)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'quorum_login_problems'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
REVOKE ALL ON FUNCTION quorum.login_problems() FROM PUBLIC;
COMMENT ON FUNCTION quorum.login_problems()
IS 'wait until this member follows the logins, return where it does not';

/*
 * Who may call count() with range_end gets the forms without it.  Version 1.1
 * gave those only to the roles that have count_keys() for text.  GRANT would
 * record the privileges as the extension's own, which pg_dump leaves out.
 *
 * Who gets the form for "any" also gets count_keys(), by which that form knows
 * the type of key that it is good for.
 */
DO $$
DECLARE
	db CONSTANT oid := oid FROM pg_database WHERE datname = current_database();
	served CONSTANT aclitem[] := proacl FROM pg_proc
		WHERE oid = 'quorum.count_keys(text, text, boolean, bigint, boolean, interval)'::regprocedure;
	for_any CONSTANT aclitem[] := proacl FROM pg_proc
		WHERE oid = 'quorum.count("any", boolean, bigint, boolean, interval)'::regprocedure;
	entry record;
BEGIN
	FOR entry IN
		SELECT n.oid AS form, a.grantee, a.grantor, array_agg(p.oid) AS models,
			makeaclitem(a.grantee, a.grantor, 'EXECUTE', bool_or(a.is_grantable)) AS item
		FROM pg_proc p JOIN pg_proc n USING (pronamespace), aclexplode(p.proacl) AS a
		WHERE pronamespace = 'quorum'::regnamespace AND p.proname = 'count' AND p.prosrc = 'quorum_count'
			AND (n.prosrc = 'quorum_count_short' OR n.proname = 'count_keys'
				AND a.grantee NOT IN (SELECT grantee FROM aclexplode(for_any)))
			AND n.proargtypes[0] IN (p.proargtypes[0], '"any"'::regtype)
			AND a.grantee NOT IN (SELECT grantee FROM aclexplode(n.proacl || served))
		GROUP BY n.oid, a.grantee, a.grantor
	LOOP
		UPDATE pg_proc SET proacl = proacl || entry.item WHERE oid = entry.form;
		INSERT INTO pg_shdepend
		SELECT dbid, classid, entry.form, objsubid, refclassid, refobjid, deptype FROM pg_shdepend
		WHERE (dbid, classid) = (db, 'pg_proc'::regclass::oid) AND objid = ANY (entry.models)
			AND deptype = 'a' AND refobjid IN (entry.grantee, entry.grantor)
		EXCEPT TABLE pg_shdepend;
	END LOOP;
END
$$;
