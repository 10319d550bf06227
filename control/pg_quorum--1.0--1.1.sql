/*-------------------------------------------------------------------------
 *
 * pg_quorum--1.0--1.1.sql
 *	  Updates the extension from version 1.0.  A new installation runs it too.
 *
 * Two releases call their SQL 1.0.  The first part of this script gives the
 * catalog of the earlier one, commit 0836451, the objects of pg_quorum--1.0.sql.
 * The second part has the changes of version 1.1: add new ones at the end.
 *
 * Grant and revoke only on objects that this script creates.  On any other, it
 * would undo what the administrator did, or hide that from pg_dump.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  control/pg_quorum--1.0--1.1.sql
 *
 *-------------------------------------------------------------------------
 */

-- complain if script is sourced in psql, rather than via ALTER EXTENSION
\echo Use "ALTER EXTENSION pg_quorum UPDATE" to load this file. \quit

/* ----------------------------------------------------------------
 *	The catalog of the first release
 * ----------------------------------------------------------------
 *
 * No command changes the result of a function, or makes a view a foreign table.
 * To drop and create them would take the objects and privileges of users with
 * them.  So they are changed in the system catalogs, and keep their OIDs.
 *
 * The search path is pg_catalog, the schema that the control file names.
 */

DO $first_release$
DECLARE
	keys_oid CONSTANT oid := 'quorum.keys'::regclass;
	kind CONSTANT "char" := relkind FROM pg_class WHERE oid = keys_oid;
	routines oid[];
	obstacles text;
	entry record;
BEGIN
	SELECT array_agg(p.oid) INTO routines
	FROM pg_proc p
		JOIN pg_depend d ON d.classid = 'pg_proc'::regclass AND d.objid = p.oid AND d.deptype = 'e'
	WHERE p.pronamespace = 'quorum'::regnamespace AND p.probin = 'MODULE_PATHNAME';

	IF kind = 'f' AND cardinality(routines) = 213 THEN
		RETURN;
	ELSIF kind <> 'v' OR cardinality(routines) <> 174 THEN
		RAISE object_not_in_prerequisite_state USING
			MESSAGE = 'the objects of pg_quorum in this database are not those of a release',
			DETAIL = format('The extension has %s functions and procedures.', cardinality(routines)),
			HINT = 'Save the store with quorum.export(), drop and create the extension, and load the store with quorum.import().';
	END IF;

	/* wait for running queries now, while that keeps no worker waiting */
	LOCK TABLE quorum.keys, quorum.status, quorum.locks;

	/*
	 * What cannot be kept.  A foreign table has no rules and no INSTEAD OF
	 * triggers.  And the column "key" gets the collation "C": an index on rows
	 * of quorum.keys would be out of order at once, and one on a materialized
	 * view after pg_upgrade, which derives its collations anew.
	 */
	WITH RECURSIVE dependent (classid, objid, objsubid) AS (
		VALUES ('pg_class'::regclass::oid, keys_oid, 0)
		UNION
		SELECT CASE WHEN r.oid IS NULL THEN d.classid ELSE 'pg_class'::regclass::oid END,
			coalesce(r.ev_class, d.objid), d.objsubid
		FROM dependent o
			JOIN pg_depend d ON d.refclassid = o.classid AND d.refobjid = o.objid
				AND o.objsubid IN (0, d.refobjsubid)
			LEFT JOIN pg_rewrite r ON d.classid = 'pg_rewrite'::regclass AND r.oid = d.objid
				AND r.rulename = '_RETURN'
	), obstacle (classid, objid) AS (
		SELECT tableoid, oid FROM pg_rewrite WHERE ev_class = keys_oid AND rulename <> '_RETURN'
		UNION
		SELECT tableoid, oid FROM pg_trigger WHERE tgrelid = keys_oid
		UNION
		SELECT c.tableoid, CASE c.relkind WHEN 'm' THEN c.oid ELSE i.indexrelid END
		FROM dependent o
			JOIN pg_index i ON (o.classid, o.objid) = ('pg_class'::regclass::oid, i.indexrelid)
				OR (o.classid, o.objid) IN (SELECT tableoid, oid FROM pg_constraint
					WHERE conindid = i.indexrelid AND contype IN ('p', 'u', 'x'))
			JOIN pg_class c ON c.oid = i.indrelid
		WHERE c.relkind NOT IN ('m', 't')
			OR '"default"'::regcollation::oid = ANY (i.indcollation::oid[])
	)
	SELECT string_agg(description, ', ' ORDER BY description) INTO obstacles
	FROM obstacle, pg_describe_object(classid, objid, 0) AS description;
	IF obstacles IS NOT NULL THEN
		RAISE dependent_objects_still_exist USING
			MESSAGE = format('cannot update pg_quorum because of %s', obstacles),
			DETAIL = 'The view quorum.keys becomes a foreign table, whose column "key" has the collation "C". Rules and triggers on it cannot be kept, nor indexes that can depend on that collation.',
			HINT = 'Drop these objects and update again. Indexes and materialized views can then be created again.';
	END IF;

	/*
	 * Functions with another C name or result.  A stored call that expects void
	 * ignores the new result.
	 */
	UPDATE pg_proc SET prosrc = regexp_replace(prosrc, '_jsonb$', '_any')
	WHERE oid = ANY (routines) AND 'jsonb'::regtype::oid = ANY (proargtypes::oid[])
		AND prosrc LIKE '%\_jsonb';

	UPDATE pg_proc SET prorettype = 'bigint'::regtype
	WHERE oid = ANY (routines) AND proname IN ('assert_token', 'compact', 'proclaim');

	UPDATE pg_proc SET prorettype = 'boolean'::regtype
	WHERE oid = ANY (routines) AND prorettype = 'void'::regtype AND prokind = 'f';

	/*
	 * Functions with further arguments or columns at the end.  A stored call
	 * gets the defaults of those arguments, and ignores those columns.
	 */
	CREATE FUNCTION quorum.new_get_status(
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
	CREATE FUNCTION quorum.new_scan_locks(
		OUT name bytea,
		OUT holder bigint,
		OUT token bigint,
		OUT waiters bigint,
		OUT value bytea
	)
	RETURNS SETOF record
	AS 'MODULE_PATHNAME', 'quorum_scan_locks'
	LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000 ROWS 100;
	CREATE FUNCTION quorum.new_export(
		serializable boolean DEFAULT false,
		format text DEFAULT 'copy'
	)
	RETURNS SETOF bytea
	AS 'MODULE_PATHNAME', 'quorum_export'
	LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000 ROWS 1000;
	CREATE FUNCTION quorum.new_peer_hash(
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

	FOR entry IN
		UPDATE pg_proc p
		SET pronargs = n.pronargs, pronargdefaults = n.pronargdefaults,
			proargtypes = n.proargtypes, proallargtypes = n.proallargtypes,
			proargmodes = n.proargmodes, proargnames = n.proargnames,
			proargdefaults = n.proargdefaults
		FROM pg_proc n
		WHERE p.oid = ANY (routines) AND n.pronamespace = p.pronamespace
			AND n.proname = 'new_' || p.proname AND n.probin = p.probin
		RETURNING n.oid::regprocedure AS model
	LOOP
		EXECUTE format('DROP FUNCTION %s', entry.model);
	END LOOP;

	CREATE OR REPLACE VIEW quorum.status AS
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

	CREATE OR REPLACE VIEW quorum.locks AS
	SELECT
		quorum.as_text(l.name) AS name,
		l.holder,
		l.token,
		l.waiters,
		l.name AS name_bytes,
		quorum.as_jsonb(l.value) OPERATOR(pg_catalog.->>) 'holder' AS holder_name
	FROM quorum.scan_locks() AS l;

	/* New functions */
	CREATE FUNCTION quorum.put(key text, value anyelement, lease bigint DEFAULT 0, ignore_value boolean DEFAULT false, ignore_lease boolean DEFAULT false)
		RETURNS bigint AS 'MODULE_PATHNAME', 'quorum_put_text_any' LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
	CREATE FUNCTION quorum.put(key text, value bytea, lease bigint DEFAULT 0, ignore_value boolean DEFAULT false, ignore_lease boolean DEFAULT false)
		RETURNS bigint AS 'MODULE_PATHNAME', 'quorum_put_bytea' LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
	CREATE FUNCTION quorum.swap(key text, value anyelement, lease bigint DEFAULT 0)
		RETURNS quorum.kv AS 'MODULE_PATHNAME', 'quorum_swap_text_any' LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
	CREATE FUNCTION quorum.swap(key text, value bytea, lease bigint DEFAULT 0)
		RETURNS quorum.kv_bytes AS 'MODULE_PATHNAME', 'quorum_swap_bytea' LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
	CREATE FUNCTION quorum.put_if_absent(key text, value anyelement, lease bigint DEFAULT 0)
		RETURNS boolean AS 'MODULE_PATHNAME', 'quorum_put_if_absent_text_any' LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
	CREATE FUNCTION quorum.put_if_absent(key text, value bytea, lease bigint DEFAULT 0)
		RETURNS boolean AS 'MODULE_PATHNAME', 'quorum_put_if_absent_bytea' LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
	CREATE FUNCTION quorum.cas(key text, mod_revision bigint, value anyelement, lease bigint DEFAULT 0)
		RETURNS boolean AS 'MODULE_PATHNAME', 'quorum_cas_text_any' LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
	CREATE FUNCTION quorum.cas(key text, mod_revision bigint, value bytea, lease bigint DEFAULT 0)
		RETURNS boolean AS 'MODULE_PATHNAME', 'quorum_cas_bytea' LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
	CREATE FUNCTION quorum.put_sequential(prefix text, value anyelement, lease bigint DEFAULT 0)
		RETURNS text AS 'MODULE_PATHNAME', 'quorum_put_sequential_text_any' LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
	CREATE FUNCTION quorum.put_sequential(prefix text, value bytea, lease bigint DEFAULT 0)
		RETURNS text AS 'MODULE_PATHNAME', 'quorum_put_sequential_text' LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
	CREATE FUNCTION quorum.if_value(key text, operator text, value anyelement, range_end text DEFAULT NULL, prefix boolean DEFAULT false)
		RETURNS quorum.compare AS 'MODULE_PATHNAME', 'quorum_if_value_any' LANGUAGE C STABLE PARALLEL SAFE COST 1;
	CREATE FUNCTION quorum.if_value(key text, operator text, value bytea, range_end text DEFAULT NULL, prefix boolean DEFAULT false)
		RETURNS quorum.compare AS 'MODULE_PATHNAME', 'quorum_if_value' LANGUAGE C IMMUTABLE PARALLEL SAFE COST 1;
	CREATE FUNCTION quorum.op_put(key text, value anyelement, lease bigint DEFAULT 0, ignore_value boolean DEFAULT false, ignore_lease boolean DEFAULT false, prev_kv boolean DEFAULT false)
		RETURNS quorum.op AS 'MODULE_PATHNAME', 'quorum_op_put_any' LANGUAGE C STABLE PARALLEL SAFE COST 1;
	CREATE FUNCTION quorum.op_put(key text, value bytea, lease bigint DEFAULT 0, ignore_value boolean DEFAULT false, ignore_lease boolean DEFAULT false, prev_kv boolean DEFAULT false)
		RETURNS quorum.op AS 'MODULE_PATHNAME', 'quorum_op_put' LANGUAGE C IMMUTABLE PARALLEL SAFE COST 1;
	CREATE FUNCTION quorum.keys_handler()
		RETURNS fdw_handler AS 'MODULE_PATHNAME', 'quorum_keys_handler' LANGUAGE C STRICT;
	CREATE PROCEDURE quorum.wait_lock(name text, timeout interval DEFAULT NULL, INOUT token bigint DEFAULT NULL)
		AS 'MODULE_PATHNAME', 'quorum_wait_lock' LANGUAGE C;
	CREATE PROCEDURE quorum.wait_lock(name bytea, timeout interval DEFAULT NULL, INOUT token bigint DEFAULT NULL)
		AS 'MODULE_PATHNAME', 'quorum_wait_lock' LANGUAGE C;
	CREATE FUNCTION quorum.campaign(name text, value anyelement, timeout interval DEFAULT NULL)
		RETURNS bigint AS 'MODULE_PATHNAME', 'quorum_campaign_any' LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
	CREATE FUNCTION quorum.campaign(name text, value bytea, timeout interval DEFAULT NULL)
		RETURNS bigint AS 'MODULE_PATHNAME', 'quorum_campaign' LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
	CREATE PROCEDURE quorum.wait_leadership(name text, value text, timeout interval DEFAULT NULL, INOUT token bigint DEFAULT NULL)
		AS 'MODULE_PATHNAME', 'quorum_wait_leadership' LANGUAGE C;
	CREATE PROCEDURE quorum.wait_leadership(name text, value jsonb, timeout interval DEFAULT NULL, INOUT token bigint DEFAULT NULL)
		AS 'MODULE_PATHNAME', 'quorum_wait_leadership_any' LANGUAGE C;
	CREATE PROCEDURE quorum.wait_leadership(name text, value anyelement, timeout interval DEFAULT NULL, INOUT token bigint DEFAULT NULL)
		AS 'MODULE_PATHNAME', 'quorum_wait_leadership_any' LANGUAGE C;
	CREATE PROCEDURE quorum.wait_leadership(name text, value bytea, timeout interval DEFAULT NULL, INOUT token bigint DEFAULT NULL)
		AS 'MODULE_PATHNAME', 'quorum_wait_leadership' LANGUAGE C;
	CREATE PROCEDURE quorum.wait_leadership(name bytea, value bytea, timeout interval DEFAULT NULL, INOUT token bigint DEFAULT NULL)
		AS 'MODULE_PATHNAME', 'quorum_wait_leadership' LANGUAGE C;
	CREATE PROCEDURE quorum.wait_leadership(name bytea, value jsonb, timeout interval DEFAULT NULL, INOUT token bigint DEFAULT NULL)
		AS 'MODULE_PATHNAME', 'quorum_wait_leadership_any' LANGUAGE C;
	CREATE FUNCTION quorum.proclaim(name text, value anyelement)
		RETURNS bigint AS 'MODULE_PATHNAME', 'quorum_proclaim_any' LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
	CREATE FUNCTION quorum.proclaim(name text, value bytea)
		RETURNS bigint AS 'MODULE_PATHNAME', 'quorum_proclaim' LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
	CREATE PROCEDURE quorum.wait_semaphore(name text, capacity bigint, permits bigint DEFAULT 1, timeout interval DEFAULT NULL, INOUT token bigint DEFAULT NULL)
		AS 'MODULE_PATHNAME', 'quorum_wait_semaphore' LANGUAGE C;
	CREATE PROCEDURE quorum.wait_semaphore(name bytea, capacity bigint, permits bigint DEFAULT 1, timeout interval DEFAULT NULL, INOUT token bigint DEFAULT NULL)
		AS 'MODULE_PATHNAME', 'quorum_wait_semaphore' LANGUAGE C;
	CREATE FUNCTION quorum.acquire(name text, holder text, ttl interval DEFAULT '15s', capacity bigint DEFAULT 1, timeout interval DEFAULT NULL)
		RETURNS bigint AS 'MODULE_PATHNAME', 'quorum_acquire' LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
	CREATE FUNCTION quorum.acquire(name bytea, holder text, ttl interval DEFAULT '15s', capacity bigint DEFAULT 1, timeout interval DEFAULT NULL)
		RETURNS bigint AS 'MODULE_PATHNAME', 'quorum_acquire' LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
	CREATE FUNCTION quorum.renew(name text, token bigint, ttl interval DEFAULT NULL)
		RETURNS interval AS 'MODULE_PATHNAME', 'quorum_renew' LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
	CREATE FUNCTION quorum.renew(name bytea, token bigint, ttl interval DEFAULT NULL)
		RETURNS interval AS 'MODULE_PATHNAME', 'quorum_renew' LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
	CREATE FUNCTION quorum.release(name text, token bigint)
		RETURNS boolean AS 'MODULE_PATHNAME', 'quorum_release' LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
	CREATE FUNCTION quorum.release(name bytea, token bigint)
		RETURNS boolean AS 'MODULE_PATHNAME', 'quorum_release' LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
	CREATE FUNCTION quorum.once(key text, keep interval DEFAULT '7 days', caller text DEFAULT NULL)
		RETURNS boolean AS 'MODULE_PATHNAME', 'quorum_once' LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
	CREATE FUNCTION quorum.once(key bytea, keep interval DEFAULT '7 days', caller text DEFAULT NULL)
		RETURNS boolean AS 'MODULE_PATHNAME', 'quorum_once' LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
	CREATE FUNCTION quorum.confirm(topic text, subscriber text, revision bigint, ttl interval DEFAULT '30s')
		RETURNS boolean AS 'MODULE_PATHNAME', 'quorum_confirm' LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
	CREATE FUNCTION quorum.wait_confirmed(topic text, revision bigint, timeout interval DEFAULT '10s')
		RETURNS SETOF text AS 'MODULE_PATHNAME', 'quorum_wait_confirmed' LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000 ROWS 10;
	CREATE FUNCTION quorum.skip_replicated_row()
		RETURNS trigger AS 'MODULE_PATHNAME', 'quorum_skip_replicated_row' LANGUAGE C VOLATILE PARALLEL UNSAFE;

	FOR entry IN
		SELECT p.oid::regprocedure AS routine, p.proname
		FROM pg_proc p
			JOIN pg_depend d ON d.classid = 'pg_proc'::regclass AND d.objid = p.oid AND d.deptype = 'e'
		WHERE p.pronamespace = 'quorum'::regnamespace AND p.probin = 'MODULE_PATHNAME'
			AND p.oid <> ALL (routines)
	LOOP
		EXECUTE format('REVOKE ALL ON ROUTINE %s FROM PUBLIC', entry.routine);
		CONTINUE WHEN entry.proname IN ('keys_handler', 'skip_replicated_row');
		EXECUTE format('GRANT EXECUTE ON ROUTINE %s TO %s quorum_writer, quorum_admin', entry.routine,
			CASE entry.proname WHEN 'wait_confirmed' THEN 'quorum_reader,' END);
	END LOOP;

	/*
	 * A new form of a function gets the privileges of the form that stood for
	 * it: (text, bytea) those of (bytea, bytea), and (text, anyelement) those
	 * of (text, text).  GRANT would record them as the extension's own, which
	 * pg_dump leaves out.
	 */
	FOR entry IN
		UPDATE pg_proc n SET proacl = p.proacl, proowner = p.proowner
		FROM pg_proc p
		WHERE p.oid = ANY (routines) AND n.oid <> ALL (routines)
			AND n.pronamespace = p.pronamespace AND n.proname = p.proname AND n.probin = p.probin
			AND p.proargtypes[array_position(p.proargnames, 'value') - 1] =
				CASE n.proargtypes[array_position(n.proargnames, 'value') - 1]
					WHEN 'bytea'::regtype THEN 'bytea'::regtype ELSE 'text'::regtype END
		RETURNING n.oid AS form, p.oid AS model,
			(SELECT oid FROM pg_database WHERE datname = current_database()) AS db
	LOOP
		DELETE FROM pg_shdepend
		WHERE (dbid, classid, objid) = (entry.db, 'pg_proc'::regclass::oid, entry.form)
			AND deptype IN ('a', 'o');
		INSERT INTO pg_shdepend
		SELECT dbid, classid, entry.form, objsubid, refclassid, refobjid, deptype FROM pg_shdepend
		WHERE (dbid, classid, objid) = (entry.db, 'pg_proc'::regclass::oid, entry.model)
			AND deptype IN ('a', 'o');
	END LOOP;

	/*
	 * The view quorum.keys loses its rule, and gets what makes a foreign table:
	 * the system columns and the server.  It takes them from a model, which is
	 * then dropped.  The rewriter looks up the kind of each relation in a stored
	 * query again.
	 */
	CREATE FOREIGN DATA WRAPPER pg_quorum HANDLER quorum.keys_handler;
	CREATE SERVER pg_quorum FOREIGN DATA WRAPPER pg_quorum;
	CREATE FOREIGN TABLE quorum.new_keys () SERVER pg_quorum;

	DELETE FROM pg_depend
	WHERE classid = 'pg_rewrite'::regclass AND deptype = 'i'
		AND refclassid = 'pg_class'::regclass AND refobjid = keys_oid;
	DROP RULE "_RETURN" ON quorum.keys;
	UPDATE pg_class SET relkind = 'f', relhasrules = false, reloptions = NULL WHERE oid = keys_oid;
	UPDATE pg_attribute SET attcollation = '"C"'::regcollation WHERE attrelid = keys_oid AND attname = 'key';
	UPDATE pg_attribute SET attrelid = keys_oid WHERE attrelid = 'quorum.new_keys'::regclass;
	INSERT INTO pg_foreign_table
	SELECT keys_oid, ftserver, ftoptions FROM pg_foreign_table WHERE ftrelid = 'quorum.new_keys'::regclass;
	UPDATE pg_depend SET objid = keys_oid
	WHERE classid = 'pg_class'::regclass AND objid = 'quorum.new_keys'::regclass
		AND refclassid = 'pg_foreign_server'::regclass;
	DROP FOREIGN TABLE quorum.new_keys;

	ALTER FOREIGN TABLE quorum.keys
		ALTER create_revision SET NOT NULL,
		ALTER mod_revision SET NOT NULL,
		ALTER version SET NOT NULL,
		ALTER lease SET NOT NULL,
		ALTER key_bytes SET NOT NULL,
		ALTER value_bytes SET NOT NULL;

	/*
	 * A subscriber can have the row of its publisher too; the earlier revision
	 * loses no event.  DELETE needs a replica identity if the table is published.
	 * The change of type writes the default into the row.
	 */
	ALTER TABLE quorum.named_watch ENABLE ROW LEVEL SECURITY;
	ALTER TABLE quorum.watch_progress ENABLE ROW LEVEL SECURITY, REPLICA IDENTITY FULL;
	DELETE FROM quorum.watch_progress
	WHERE ctid <> (SELECT ctid FROM quorum.watch_progress ORDER BY told_revision LIMIT 1);
	ALTER TABLE quorum.watch_progress REPLICA IDENTITY DEFAULT,
		ADD single boolean PRIMARY KEY DEFAULT true CHECK (single);
	ALTER TABLE quorum.watch_progress ALTER single TYPE boolean USING true;

	/* Comments; those on routines are the same for all their forms */
	FOR entry IN
		SELECT p.oid::regprocedure AS routine, c.comment FROM pg_proc p JOIN (VALUES
		('compare_in', 'I/O function of the type quorum.compare'),
		('compare_out', 'I/O function of the type quorum.compare'),
		('compare_recv', 'I/O function of the type quorum.compare'),
		('compare_send', 'I/O function of the type quorum.compare'),
		('op_in', 'I/O function of the type quorum.op'),
		('op_out', 'I/O function of the type quorum.op'),
		('op_recv', 'I/O function of the type quorum.op'),
		('op_send', 'I/O function of the type quorum.op'),
		('put', 'write a key, return the revision of the write'),
		('swap', 'write a key, return its previous state or null'),
		('put_if_absent', 'write a key if it does not exist, return whether it was written'),
		('cas', 'write a key if its mod_revision equals the argument, return whether it was written'),
		('delete', 'delete keys, return their number'),
		('delete_returning', 'delete keys, return their previous state'),
		('compact', 'remove the history before a revision'),
		('increment', 'add to the integer that a key holds, return the new value'),
		('put_sequential', 'create a key from a prefix and an increasing number, return the key'),
		('get', 'value of a key, or null'),
		('get_kv', 'key with its value and revisions, or null'),
		('range', 'keys of a range with their values and revisions'),
		('count', 'number of keys in a range'),
		('history', 'changes of keys after one revision and up to another, oldest first'),
		('revision', 'current revision of the store'),
		('compacted_revision', 'revision of the last compaction, or -1'),
		('read_barrier', 'wait until this member has applied everything that was committed before the call'),
		('as_text', 'convert to text, null if the bytes are not valid in the database encoding'),
		('as_jsonb', 'convert to jsonb, null if the bytes are not valid JSON'),
		('if_value', 'condition on the value of a key, or of all keys in a range'),
		('if_version', 'condition on the version of a key, or of all keys in a range'),
		('if_create_revision', 'condition on the create_revision of a key, or of all keys in a range'),
		('if_mod_revision', 'condition on the mod_revision of a key, or of all keys in a range'),
		('if_lease', 'condition on the lease of a key, or of all keys in a range'),
		('if_exists', 'condition that a key exists'),
		('if_absent', 'condition that a key does not exist'),
		('op_put', 'operation: write a key'),
		('op_range', 'operation: read the keys in a range'),
		('op_txn', 'operation: execute a nested transaction'),
		('get_status', 'row of the view quorum.status'),
		('get_members', 'rows of the view quorum.members'),
		('hash_kv', 'hash of the keys, equal on all members that have the same revisions'),
		('check', 'verify every page of the log and the store, return a row for each problem'),
		('rejoin', 'discard the data of this quarantined member and join the cluster again under a new id'),
		('new_cluster', 'found a new cluster with one member from the data of this quarantined member'),
		('member_add', 'add a member, which becomes a voter when it has caught up, unless learner is true'),
		('member_remove', 'remove a member permanently'),
		('member_promote', 'make a learner a voter'),
		('member_update', 'change the conninfo with which the other members connect to a member'),
		('move_leader', 'transfer leadership to a voter and wait until it is the leader'),
		('raft_stream', 'receive messages from another member'),
		('lease_keepalive_many', 'renew leases, return the TTL of each in seconds, or null if it does not exist'),
		('session_lease', 'lease of this session, renewed automatically and revoked when the session ends'),
		('end_session_lease', 'revoke the lease of this session, return false if it has none'),
		('export', 'copy of the store at one revision, in chunks; with format etcd, a snapshot file of etcd'),
		('import', 'import a copy or a snapshot file of etcd, whose chunks a query returns in order, return the new revision'),
		('import_from_etcd', 'import the keys, leases, users and roles of a running etcd, return the new revision'),
		('discard_import', 'remove the data of an unfinished import, return whether there was one'),
		('keys_handler', 'reads quorum.keys'),
		('lease_keepalive', 'renew a lease, return its TTL'),
		('lease_revoke', 'revoke a lease and delete its keys'),
		('lease_ttl', 'remaining time, TTL and keys of a lease'),
		('scan_leases', 'all leases, as this member has applied them'),
		('lock', 'wait for a lock, return the fencing token'),
		('wait_lock', 'wait for a lock without a snapshot, return the fencing token'),
		('try_lock', 'take a lock if it is free and nobody waits for it, return the fencing token or null'),
		('unlock', 'release a lock, return whether this session held it'),
		('campaign', 'wait to be elected leader with a value, return the fencing token'),
		('wait_leadership', 'wait to be elected without a snapshot, return the fencing token'),
		('proclaim', 'replace the value of the leader of an election'),
		('resign', 'give up the leadership, return whether this session had it'),
		('leader', 'key and value of the leader of an election, or null'),
		('semaphore_acquire', 'wait for permits of a semaphore, return the fencing token'),
		('wait_semaphore', 'wait for permits of a semaphore without a snapshot, return the fencing token'),
		('semaphore_release', 'release the permits of a semaphore, return whether this session had any'),
		('assert_token', 'raise an error unless the token is that of a current holder'),
		('acquire', 'take a lock, or a place of a semaphore, for a named holder, return the fencing token or null'),
		('renew', 'renew what acquire() has returned, return the time that is left, or null if it was lost'),
		('release', 'give up what acquire() has returned, return whether it was still held'),
		('once', 'return true to exactly one caller until the time is over'),
		('confirm', 'tell that a subscriber has taken in all changes up to a revision'),
		('wait_confirmed', 'wait until all live subscribers have confirmed a revision, return those that have not'),
		('scan_locks', 'rows of the view quorum.locks'),
		('watch', 'watch keys in this session, return the channel and the revision after which events are sent'),
		('unwatch', 'end a watch of this session'),
		('create_watch', 'create a named watch for all listeners of a channel, return the revision after which events are sent'),
		('drop_watch', 'drop a named watch'),
		('changes', 'changes of keys after a revision, oldest first'),
		('wait', 'wait for changes of keys after a revision'),
		('watch_stream', 'send changes of keys to this client as notifications, until canceled'),
		('scan_watches', 'watches on this server'),
		('get_alarms', 'rows of the view quorum.alarms'),
		('alarm_disarm', 'disarm the alarms of a member, given by name or id, or of all members, return their number'),
		('get_stat', 'counters of the view quorum.pg_stat_quorum'),
		('get_stat_since', 'start of the counting in quorum.pg_stat_quorum'),
		('get_stat_peers', 'rows of the view quorum.pg_stat_quorum_peers'),
		('stat_reset', 'reset the counters of this member'),
		('peer_hash', 'hash of this member''s keys, for the leader'),
		('user_add', 'create a user of the store; password can be a SCRAM-SHA-256 verifier'),
		('user_delete', 'delete a user of the store and its entries in the user map'),
		('user_change_password', 'change the password of a user of the store; null removes it'),
		('user_check_password', 'check the password of a user of the store'),
		('user_grant_role', 'grant a role of the store to a user'),
		('user_revoke_role', 'revoke a role of the store from a user'),
		('user_map', 'map a PostgreSQL role to a user of the store; null removes the mapping'),
		('role_add', 'create a role of the store'),
		('role_delete', 'delete a role of the store and revoke it from all users'),
		('role_grant_permission', 'grant a role the permission to read, write or readwrite keys'),
		('role_revoke_permission', 'revoke a permission that was granted for exactly these keys'),
		('auth_enable', 'enable authentication: users then need permissions'),
		('auth_disable', 'disable authentication'),
		('auth_status', 'whether authentication is enabled, and the auth revision'),
		('get_users', 'rows of the view quorum.users'),
		('get_roles', 'rows of the view quorum.roles'),
		('skip_replicated_row', 'trigger that skips rows that arrive by logical replication')
		) AS c (name, comment) ON p.proname = c.name
		WHERE p.pronamespace = 'quorum'::regnamespace AND p.probin = 'MODULE_PATHNAME'
	LOOP
		EXECUTE format('COMMENT ON ROUTINE %s IS %L', entry.routine, entry.comment);
	END LOOP;

	COMMENT ON TABLE quorum.raft_log IS 'Raft log of this member';
	COMMENT ON COLUMN quorum.raft_log.index IS 'index of the log entry';
	COMMENT ON COLUMN quorum.raft_log.term IS 'term of the leader that created the entry';
	COMMENT ON COLUMN quorum.raft_log.type IS 'normal, empty (first entry of a new leader) or configuration';
	COMMENT ON COLUMN quorum.raft_log.size IS 'size of the request in bytes';
	COMMENT ON TABLE quorum.mvcc IS 'every revision of every key in the store of this member';
	COMMENT ON COLUMN quorum.mvcc.mod_revision IS 'revision that created this version';
	COMMENT ON COLUMN quorum.mvcc.sub IS 'number of the change within its revision, starting with 0';
	COMMENT ON COLUMN quorum.mvcc.create_revision IS 'revision that created the key';
	COMMENT ON COLUMN quorum.mvcc.version IS 'number of writes since the key was created';
	COMMENT ON COLUMN quorum.mvcc.lease IS 'lease to which the key is attached, or 0';
	COMMENT ON COLUMN quorum.mvcc.deleted IS 'whether the key was deleted in this revision';
	COMMENT ON VIEW quorum.status IS 'state of this member, one row';
	COMMENT ON COLUMN quorum.status.cluster_id IS 'id of the cluster, in hexadecimal';
	COMMENT ON COLUMN quorum.status.member_id IS 'id of this member, in hexadecimal';
	COMMENT ON COLUMN quorum.status.applied_index IS 'last log entry that this member has applied';
	COMMENT ON COLUMN quorum.status.revision IS 'current revision of this member''s store';
	COMMENT ON COLUMN quorum.status.compacted_revision IS 'revision of the last compaction, or -1';
	COMMENT ON COLUMN quorum.status.size IS 'size of the store''s file in bytes';
	COMMENT ON COLUMN quorum.status.size_in_use IS 'bytes in use in the store''s file';
	COMMENT ON COLUMN quorum.status.alarms IS 'active alarms';
	COMMENT ON COLUMN quorum.status.quarantined IS 'why this member is quarantined; null if it is not';
	COMMENT ON COLUMN quorum.status.reason IS 'what is wrong with the member; null if nothing is';
	COMMENT ON COLUMN quorum.status.last_log_term IS 'term of the last log entry';
	COMMENT ON COLUMN quorum.status.last_log_index IS 'index of the last log entry, whether it is committed or not';
	COMMENT ON VIEW quorum.members IS 'members of the cluster, as this member sees them';
	COMMENT ON COLUMN quorum.members.id IS 'id of the member, in hexadecimal';
	COMMENT ON COLUMN quorum.members.conninfo IS 'connection string that other members use, without passwords';
	COMMENT ON COLUMN quorum.members.client_urls IS 'URLs for etcd clients';
	COMMENT ON COLUMN quorum.members.is_learner IS 'whether the member is a learner';
	COMMENT ON COLUMN quorum.members.is_leader IS 'whether the member is the leader, as far as this member knows';
	COMMENT ON COLUMN quorum.members.is_self IS 'whether this row is about this member';
	COMMENT ON COLUMN quorum.members.match_index IS 'last log entry that the member is known to have; null if unknown';
	COMMENT ON COLUMN quorum.members.lag IS 'number of log entries that the member is behind; null unless this member is the leader';
	COMMENT ON COLUMN quorum.members.state IS 'role of this member; for other members, state of the replication or of the connection';
	COMMENT ON COLUMN quorum.members.last_heard IS 'time of the last message from the member';
	COMMENT ON FOREIGN DATA WRAPPER pg_quorum IS 'reads quorum.keys';
	COMMENT ON SERVER pg_quorum IS 'the store of this member';
	COMMENT ON FOREIGN TABLE quorum.keys IS 'all live keys, as this member has applied them';
	COMMENT ON COLUMN quorum.keys.key IS 'key as text; null if it is not text';
	COMMENT ON COLUMN quorum.keys.value IS 'value as text; null if it is not text';
	COMMENT ON COLUMN quorum.keys.value_json IS 'value as jsonb; null if it is not JSON';
	COMMENT ON COLUMN quorum.keys.create_revision IS 'revision that created the key';
	COMMENT ON COLUMN quorum.keys.version IS 'number of writes since the key was created';
	COMMENT ON COLUMN quorum.keys.lease IS 'lease to which the key is attached, or 0';
	COMMENT ON VIEW quorum.leases IS 'all leases, as this member has applied them';
	COMMENT ON COLUMN quorum.leases.granted IS 'TTL of the lease';
	COMMENT ON COLUMN quorum.leases.remaining IS 'remaining time, from the leader; null if no leader is known';
	COMMENT ON COLUMN quorum.leases.keys IS 'number of keys attached to the lease';
	COMMENT ON VIEW quorum.locks IS 'locks, elections and semaphores, as this member has applied them';
	COMMENT ON COLUMN quorum.locks.name IS 'name as text; null if it is not text';
	COMMENT ON COLUMN quorum.locks.holder IS 'lease of the holder';
	COMMENT ON COLUMN quorum.locks.token IS 'fencing token of the holder, which is the create_revision of its key';
	COMMENT ON COLUMN quorum.locks.waiters IS 'number of keys behind the first; for a semaphore, some of these may also hold permits';
	COMMENT ON COLUMN quorum.locks.holder_name IS 'name that the holder gave to quorum.acquire()';
	COMMENT ON TABLE quorum.named_watch IS 'named watches; use the view quorum.watches, quorum.create_watch() and quorum.drop_watch()';
	COMMENT ON COLUMN quorum.named_watch.channel IS 'notification channel';
	COMMENT ON COLUMN quorum.named_watch.range_end IS 'end of the range; empty for a single key, one zero byte for no end';
	COMMENT ON COLUMN quorum.named_watch.puts IS 'whether it reports puts';
	COMMENT ON COLUMN quorum.named_watch.deletes IS 'whether it reports deletions';
	COMMENT ON COLUMN quorum.named_watch.prev_value IS 'whether events contain the previous value';
	COMMENT ON COLUMN quorum.named_watch.start_revision IS 'revision after which events are reported';
	COMMENT ON COLUMN quorum.named_watch.ended_revision IS 'null, or the revision at which the watch ended: the compacted revision, or the last one reported';
	COMMENT ON COLUMN quorum.named_watch.ended_by IS 'why the watch ended: compaction or permission';
	COMMENT ON TABLE quorum.watch_progress IS 'progress of the named watches';
	COMMENT ON COLUMN quorum.watch_progress.single IS 'true: the table has one row';
	COMMENT ON COLUMN quorum.watch_progress.told_revision IS 'all named watches have reported at least the changes up to this revision';
	COMMENT ON VIEW quorum.watches IS 'watches on this server';
	COMMENT ON COLUMN quorum.watches.channel IS 'notification channel; null for a watch of another role''s session';
	COMMENT ON COLUMN quorum.watches.named IS 'whether it was created with quorum.create_watch()';
	COMMENT ON COLUMN quorum.watches.pid IS 'process id of its session; null for a named watch';
	COMMENT ON COLUMN quorum.watches.role IS 'role that created it';
	COMMENT ON COLUMN quorum.watches.key IS 'key, or start of the range, as text; null if it is not text';
	COMMENT ON COLUMN quorum.watches.range_end IS 'end of the range as text; null for a single key, or if it is not text';
	COMMENT ON COLUMN quorum.watches.prev_value IS 'whether events contain the previous value';
	COMMENT ON COLUMN quorum.watches.told_revision IS 'all changes up to this revision have been reported';
	COMMENT ON COLUMN quorum.watches.state IS 'pending (its transaction is open), catching up, active, or ended: compacted or denied';
	COMMENT ON COLUMN quorum.watches.key_bytes IS 'key, or start of the range';
	COMMENT ON COLUMN quorum.watches.range_end_bytes IS 'end of the range; one zero byte for no end, null for a single key';
	COMMENT ON VIEW quorum.alarms IS 'active alarms';
	COMMENT ON COLUMN quorum.alarms.member_id IS 'id of the member, in hexadecimal; null if the member is unknown';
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
	COMMENT ON COLUMN quorum.pg_stat_quorum.snapshots_sent IS 'number of times the whole state was sent to another member';
	COMMENT ON COLUMN quorum.pg_stat_quorum.snapshots_received IS 'number of times the whole state was received from another member';
	COMMENT ON COLUMN quorum.pg_stat_quorum.leader_changes IS 'number of times this member saw a new leader';
	COMMENT ON COLUMN quorum.pg_stat_quorum.watchers IS 'number of registered watches';
	COMMENT ON COLUMN quorum.pg_stat_quorum.stats_reset IS 'time of the last reset of the counters';
	COMMENT ON VIEW quorum.pg_stat_quorum_peers IS 'traffic with each other member';
	COMMENT ON COLUMN quorum.pg_stat_quorum_peers.id IS 'id of the other member, in hexadecimal';
	COMMENT ON COLUMN quorum.pg_stat_quorum_peers.name IS 'name of the other member';
	COMMENT ON COLUMN quorum.pg_stat_quorum_peers.messages_sent IS 'Raft messages sent to the member';
	COMMENT ON COLUMN quorum.pg_stat_quorum_peers.messages_received IS 'Raft messages received from the member';
	COMMENT ON COLUMN quorum.pg_stat_quorum_peers.bytes_sent IS 'bytes sent to the member';
	COMMENT ON COLUMN quorum.pg_stat_quorum_peers.bytes_received IS 'bytes received from the member';
	COMMENT ON COLUMN quorum.pg_stat_quorum_peers.rtt IS 'milliseconds from a heartbeat to its answer, smoothed; null if this member has never been the leader';
	COMMENT ON COLUMN quorum.pg_stat_quorum_peers.connects IS 'connections that were opened to the member';
	COMMENT ON COLUMN quorum.pg_stat_quorum_peers.failures IS 'connections to the member that failed or were lost';
	COMMENT ON VIEW quorum.users IS 'users of the store; only root sees other users';
	COMMENT ON COLUMN quorum.users.name IS 'name of the user';
	COMMENT ON COLUMN quorum.users.roles IS 'roles of the store that the user has';
	COMMENT ON COLUMN quorum.users.has_password IS 'whether the user has a password';
	COMMENT ON COLUMN quorum.users.mapped_roles IS 'PostgreSQL roles that quorum.user_map() maps to this user';
	COMMENT ON VIEW quorum.roles IS 'permissions of the roles of the store; other users than root see only their own roles';
	COMMENT ON COLUMN quorum.roles.name IS 'name of the role';
	COMMENT ON COLUMN quorum.roles.permission IS 'read, write or readwrite; null if the role has no permissions';
	COMMENT ON COLUMN quorum.roles.key IS 'key, or start of the range, as text; null if it is not text';
	COMMENT ON COLUMN quorum.roles.range_end IS 'end of the range as text; null for a single key, or if it is not text';
	COMMENT ON COLUMN quorum.roles.users IS 'users that have the role, as far as the current role may see them';
	COMMENT ON COLUMN quorum.roles.key_bytes IS 'key, or start of the range';
	COMMENT ON COLUMN quorum.roles.range_end_bytes IS 'end of the range; one zero byte for no end, null for a single key';
	COMMENT ON FUNCTION quorum.txn(quorum.compare[], quorum.op[], quorum.op[], OUT boolean, OUT bigint, OUT jsonb) IS 'execute one list of operations if all conditions hold, otherwise the other';
	COMMENT ON FUNCTION quorum.txn(jsonb) IS 'execute a transaction in etcd''s JSON format';
	COMMENT ON FUNCTION quorum.lease_grant(interval, bigint) IS 'grant a lease, return its id';
	COMMENT ON FUNCTION quorum.lease_grant(bigint, bigint) IS 'grant a lease with a TTL in seconds, return its id';
	COMMENT ON FUNCTION quorum.lease_grant(text, bigint) IS 'grant a lease with an interval given as text, return its id';

	/* Last, because the member waits for these locks until the commit */
	CREATE TRIGGER skip_replicated_row BEFORE INSERT OR UPDATE OR DELETE ON quorum.named_watch
		FOR EACH ROW EXECUTE FUNCTION quorum.skip_replicated_row();
	CREATE TRIGGER skip_replicated_row BEFORE INSERT OR UPDATE OR DELETE ON quorum.watch_progress
		FOR EACH ROW EXECUTE FUNCTION quorum.skip_replicated_row();
	CREATE TRIGGER skip_replicated_row BEFORE INSERT ON quorum.mvcc
		FOR EACH ROW EXECUTE FUNCTION quorum.skip_replicated_row();
	CREATE TRIGGER skip_replicated_row BEFORE INSERT ON quorum.raft_log
		FOR EACH ROW EXECUTE FUNCTION quorum.skip_replicated_row();
	ALTER TABLE quorum.named_watch ENABLE REPLICA TRIGGER skip_replicated_row;
	ALTER TABLE quorum.watch_progress ENABLE REPLICA TRIGGER skip_replicated_row;
	ALTER TABLE quorum.mvcc ENABLE REPLICA TRIGGER skip_replicated_row;
	ALTER TABLE quorum.raft_log ENABLE REPLICA TRIGGER skip_replicated_row;
END
$first_release$;

/* ----------------------------------------------------------------
 *	Changes of version 1.1
 * ----------------------------------------------------------------
 */

/* The first release has this function, and its programs may call it */
DO $$
BEGIN
	IF to_regprocedure('quorum.scan_keys()') IS NULL THEN
		CREATE FUNCTION quorum.scan_keys()
		RETURNS SETOF quorum.kv_bytes
		AS 'MODULE_PATHNAME', 'quorum_scan_keys'
		LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000 ROWS 10000;
		REVOKE ALL ON FUNCTION quorum.scan_keys() FROM PUBLIC;
		GRANT EXECUTE ON FUNCTION quorum.scan_keys()
			TO quorum_reader, quorum_writer, quorum_admin;
	END IF;
END
$$;
COMMENT ON FUNCTION quorum.scan_keys()
IS 'all live keys, as this member has applied them; quorum.keys reads only those that a query needs';

CREATE FUNCTION quorum.pull(request bytea)
RETURNS bytea
AS 'MODULE_PATHNAME', 'quorum_pull'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
REVOKE ALL ON FUNCTION quorum.pull(bytea) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION quorum.pull(bytea)
	TO quorum_reader, quorum_writer, quorum_admin;
COMMENT ON FUNCTION quorum.pull(bytea)
IS 'internal: events for the watches of a proxy';

COMMENT ON COLUMN quorum.pg_stat_quorum_peers.rtt
IS 'milliseconds from a heartbeat or a probe to its answer, smoothed; null before the first answer';

CREATE FUNCTION quorum.diagnose()
RETURNS jsonb
AS 'MODULE_PATHNAME', 'quorum_diagnose'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
REVOKE ALL ON FUNCTION quorum.diagnose() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION quorum.diagnose()
	TO quorum_reader, quorum_writer, quorum_admin, pg_monitor;
COMMENT ON FUNCTION quorum.diagnose()
IS 'whether the cluster works, what is wrong, and which command mends it';

CREATE FUNCTION quorum.new_cluster(skip_revisions bigint)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_new_cluster'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
REVOKE ALL ON FUNCTION quorum.new_cluster(bigint) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION quorum.new_cluster(bigint) TO quorum_admin;
COMMENT ON FUNCTION quorum.new_cluster(bigint)
IS 'found a new cluster from the data of this member, and leave out revisions that lost writes may have had';

CREATE FUNCTION quorum.rejoin(any_cluster boolean)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_rejoin'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
REVOKE ALL ON FUNCTION quorum.rejoin(boolean) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION quorum.rejoin(boolean) TO quorum_admin;
COMMENT ON FUNCTION quorum.rejoin(boolean)
IS 'discard the data of this member and join the cluster that the other members are in now';

ALTER TABLE quorum.named_watch ADD COLUMN prefix_length integer NOT NULL DEFAULT 0;
COMMENT ON COLUMN quorum.named_watch.prefix_length
IS 'how many bytes of key are quorum.prefix, which notifications omit';

CREATE FUNCTION quorum.write_keys(request bytea, skip_existing boolean)
RETURNS bytea
AS 'MODULE_PATHNAME', 'quorum_write_keys'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
REVOKE ALL ON FUNCTION quorum.write_keys(bytea, boolean) FROM PUBLIC;
COMMENT ON FUNCTION quorum.write_keys(bytea, boolean)
IS 'internal: the changes of a statement on quorum.keys';

/*
 * The roles that write get to change quorum.keys, unless the administrator has
 * taken reading or writing from them.  GRANT would record all privileges on
 * the table as the extension's own, so the two lists are changed directly.
 */
DO $$
DECLARE
	writer name;
	owner_name CONSTANT text := relowner::regrole FROM pg_class WHERE oid = 'quorum.keys'::regclass;
	reads aclitem;
	writes aclitem;
BEGIN
	FOREACH writer IN ARRAY '{quorum_writer,quorum_admin}'::name[]
	LOOP
		CONTINUE WHEN EXISTS (
			SELECT FROM pg_proc
			WHERE pronamespace = 'quorum'::regnamespace AND proname IN ('put', 'delete')
				AND NOT has_function_privilege(writer, oid, 'EXECUTE'));
		EXECUTE format('GRANT EXECUTE ON FUNCTION quorum.write_keys(bytea, boolean) TO %I', writer);
		reads := format('%s=r/%s', writer, owner_name);
		writes := format('%s=arwd/%s', writer, owner_name);
		UPDATE pg_class SET relacl = array_replace(relacl, reads, writes)
		WHERE oid = 'quorum.keys'::regclass;
		UPDATE pg_init_privs SET initprivs = array_replace(initprivs, reads, writes)
		WHERE (classoid, objoid, objsubid) = ('pg_class'::regclass::oid, 'quorum.keys'::regclass::oid, 0);
	END LOOP;
END
$$;

CREATE FUNCTION quorum.set_retention(amount text)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_set_retention'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
REVOKE ALL ON FUNCTION quorum.set_retention(text) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION quorum.set_retention(text)
	TO quorum_admin;
COMMENT ON FUNCTION quorum.set_retention(text)
IS 'choose how much history the cluster keeps';

CREATE FUNCTION quorum.retention()
RETURNS text
AS 'MODULE_PATHNAME', 'quorum_retention'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
REVOKE ALL ON FUNCTION quorum.retention() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION quorum.retention()
	TO quorum_reader, quorum_writer, quorum_admin;
COMMENT ON FUNCTION quorum.retention()
IS 'how much history the cluster keeps; null if that was never chosen';

CREATE FUNCTION quorum.login_set(
	name name,
	privileges text DEFAULT NULL,
	verifier text DEFAULT NULL,
	certificate boolean DEFAULT false
)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_login_set'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
REVOKE ALL ON FUNCTION quorum.login_set(name, text, text, boolean) FROM PUBLIC;
COMMENT ON FUNCTION quorum.login_set(name, text, text, boolean)
IS 'make or change a PostgreSQL role on all members, return whether it is new';

CREATE FUNCTION quorum.login_drop(name name)
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_login_drop'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
REVOKE ALL ON FUNCTION quorum.login_drop(name) FROM PUBLIC;
COMMENT ON FUNCTION quorum.login_drop(name)
IS 'drop a PostgreSQL role on all members, return false if the cluster has no such login';

CREATE FUNCTION quorum.logins(OUT name text, OUT privileges text, OUT method text)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'quorum_logins'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
REVOKE ALL ON FUNCTION quorum.logins() FROM PUBLIC;
COMMENT ON FUNCTION quorum.logins()
IS 'the PostgreSQL roles that all members have';

CREATE FUNCTION quorum.apply_logins()
RETURNS boolean
AS 'MODULE_PATHNAME', 'quorum_apply_logins'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;
REVOKE ALL ON FUNCTION quorum.apply_logins() FROM PUBLIC;
COMMENT ON FUNCTION quorum.apply_logins()
IS 'make the roles of this member follow the logins now, return whether all do';

/*
 * Of the forms of count(), only one that takes "any" may be callable with one
 * argument; src/sql/count_forms.c says why.  Stored queries refer to the forms
 * of version 1.0 and to their defaults, so those stay under another name.
 */
ALTER FUNCTION quorum.count(text, text, boolean, bigint, boolean, interval) RENAME TO count_keys;
ALTER FUNCTION quorum.count(bytea, bytea, boolean, bigint, boolean, interval) RENAME TO count_keys;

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

CREATE FUNCTION quorum.count(
	key "any",
	prefix boolean DEFAULT false,
	revision bigint DEFAULT 0,
	serializable boolean DEFAULT false,
	max_staleness interval DEFAULT NULL
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_count_short'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;

CREATE FUNCTION quorum.count(
	key text,
	prefix boolean,
	revision bigint DEFAULT 0,
	serializable boolean DEFAULT false,
	max_staleness interval DEFAULT NULL
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_count_short'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;

CREATE FUNCTION quorum.count(
	key text,
	revision bigint,
	serializable boolean DEFAULT false,
	max_staleness interval DEFAULT NULL
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_count_short'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;

CREATE FUNCTION quorum.count(
	key text,
	serializable boolean,
	max_staleness interval DEFAULT NULL
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_count_short'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;

CREATE FUNCTION quorum.count(
	key text,
	max_staleness interval
)
RETURNS bigint
AS 'MODULE_PATHNAME', 'quorum_count_short'
LANGUAGE C VOLATILE PARALLEL UNSAFE COST 1000;

CREATE FUNCTION quorum.recode(bytes bytea)
RETURNS bytea
AS 'MODULE_PATHNAME', 'quorum_recode'
LANGUAGE C STABLE STRICT PARALLEL UNSAFE COST 1;
COMMENT ON FUNCTION quorum.recode(bytea)
IS 'internal: text of the store in the encoding of this database, null if it has no such form';

CREATE OR REPLACE VIEW quorum.locks AS
SELECT
	quorum.as_text(quorum.recode(l.name)) AS name,
	l.holder,
	l.token,
	l.waiters,
	l.name AS name_bytes,
	quorum.as_jsonb(quorum.recode(l.value)) ->> 'holder' AS holder_name
FROM quorum.scan_locks() AS l;

CREATE OR REPLACE VIEW quorum.roles AS
SELECT
	r.name,
	r.permission,
	quorum.as_text(quorum.recode(r.key)) AS key,
	quorum.as_text(quorum.recode(r.range_end)) AS range_end,
	r.users,
	r.key AS key_bytes,
	r.range_end AS range_end_bytes
FROM quorum.get_roles() AS r;

CREATE OR REPLACE VIEW quorum.watches AS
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
	LEFT JOIN pg_catalog.pg_roles AS r ON r.oid OPERATOR(pg_catalog.=) w.role
ORDER BY w.id;

/* These functions get the owner and the privileges that their models have now */
DO $$
DECLARE
	db CONSTANT oid := oid FROM pg_database WHERE datname = current_database();
	entry record;
BEGIN
	FOR entry IN
		SELECT n.oid::regprocedure AS form, n.proname, p.oid AS model, p.proacl, p.proowner
		FROM pg_proc n
			JOIN pg_proc p ON p.pronamespace = n.pronamespace
				AND (n.proname, p.proname) IN (('count', 'count_keys'), ('recode', 'as_text'))
				AND (p.proargtypes[0] = 'bytea'::regtype) = (n.proargtypes[0] = 'bytea'::regtype)
		WHERE n.pronamespace = 'quorum'::regnamespace
	LOOP
		IF entry.proname = 'count' THEN
			EXECUTE format('COMMENT ON FUNCTION %s IS %L', entry.form, 'number of keys in a range');
		END IF;
		EXECUTE format('REVOKE ALL ON FUNCTION %s FROM PUBLIC', entry.form);
		EXECUTE format('GRANT EXECUTE ON FUNCTION %s TO quorum_reader, quorum_writer, quorum_admin%s',
			entry.form, CASE entry.proname WHEN 'recode' THEN ', pg_monitor' END);
		UPDATE pg_proc SET proacl = entry.proacl, proowner = entry.proowner WHERE oid = entry.form;
		DELETE FROM pg_shdepend
		WHERE (dbid, classid, objid) = (db, 'pg_proc'::regclass::oid, entry.form::oid)
			AND deptype IN ('a', 'o');
		INSERT INTO pg_shdepend
		SELECT dbid, classid, entry.form, objsubid, refclassid, refobjid, deptype FROM pg_shdepend
		WHERE (dbid, classid, objid) = (db, 'pg_proc'::regclass::oid, entry.model)
			AND deptype IN ('a', 'o');
	END LOOP;
END
$$;

/*
 * vacuumdb names each table of a database, which its owner may vacuum.  The two
 * lists are changed directly, as for quorum.keys.
 */
DO $$
DECLARE
	uses CONSTANT aclitem := format('pg_database_owner=U/%s', nspowner::regrole)
		FROM pg_namespace WHERE nspname = 'quorum';
BEGIN
	UPDATE pg_namespace SET nspacl = nspacl || uses
	WHERE nspname = 'quorum'
		AND NOT EXISTS (SELECT FROM aclexplode(nspacl) WHERE grantee = 'pg_database_owner'::regrole);
	UPDATE pg_init_privs SET initprivs = initprivs || uses
	WHERE (classoid, objoid) = ('pg_namespace'::regclass::oid, 'quorum'::regnamespace::oid);
END
$$;

/* Monitoring takes a table without these ids for one that is about to wrap around */
UPDATE pg_class SET
	relfrozenxid = pg_current_xact_id()::xid,
	relminmxid = (SELECT datminmxid FROM pg_database WHERE datname = current_database())
WHERE oid IN ('quorum.mvcc'::regclass, 'quorum.raft_log'::regclass);
