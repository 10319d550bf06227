/*-------------------------------------------------------------------------
 *
 * steps.sql
 *	  Lists the settings, grants and objects that need a change for release 2.0.
 *
 * "pg_quorum doctor" runs this in the databases of a member.  On a proxy, or a
 * member that the command has not made, run it with psql as a superuser, in each
 * database that has version 1.2 of the extension.  It changes nothing.
 *
 * A row is a "warning" if something will fail, and "advice" if that depends on
 * how a role or a database is used.  Its "remedy" is a statement for the same
 * database, if there is one.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  cli/PgQuorum/Migration/steps.sql
 *
 *-------------------------------------------------------------------------
 */
SET search_path = pg_catalog;
SET jit = off;

WITH here AS (
	SELECT current_setting('pg_quorum.proxy_for') <> '' AS is_proxy,
		current_setting('pg_quorum.database') = current_database() AS is_main
),

-- The lines of the configuration that count at the next start
configured AS (
	SELECT DISTINCT ON (lower(name)) lower(name) AS name, setting, sourcefile, sourceline
	FROM pg_file_settings
	ORDER BY lower(name), seqno DESC
),

role_setting AS (
	SELECT setrole, setdatabase, lower(option_name) AS name, option_value AS setting
	FROM pg_db_role_setting, pg_options_to_table(setconfig)
),

-- The prefixes that a session of this database can get
prefix AS (
	SELECT setrole, setdatabase, setting FROM role_setting
	WHERE name = 'quorum.prefix'
		AND setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_database()))
	UNION ALL
	SELECT 0, 0, setting FROM configured WHERE name = 'quorum.prefix'
),

routine AS (
	SELECT oid, proname::text AS name, proowner, proacl, proargtypes, pronargs
	FROM pg_proc WHERE pronamespace = 'quorum'::regnamespace
),

-- What an administrator has granted by name: a function, or such as "UPDATE keys"
single_grant AS (
	SELECT rolname AS role, array_agg(what) AS granted
	FROM (SELECT grantee, name FROM routine, aclexplode(proacl)
			UNION
			SELECT grantee, privilege_type || ' ' || relname FROM pg_class, aclexplode(relacl)
			WHERE relnamespace = 'quorum'::regnamespace) AS g (grantee, what)
		JOIN pg_roles r ON r.oid = grantee
	WHERE NOT rolsuper AND rolname !~ '^(pg_|quorum_(reader|writer|admin|peer|join)$)'
	GROUP BY rolname
),

-- A role that is granted one of "has" now needs all of "needs", unless it may call "instead".
new_need (has, needs, instead, is_for_members, use) AS (
	VALUES
	('{acquire, once, range}'::text[], '{poll}'::text[], NULL, false, 'uses a client library'),
	('{release}', '{acquire}', NULL, false, 'uses a client library'),
	('{put}', '{delete}', 'lease_grant', false, 'uses a client library'),
	('{delete}', '{put}', 'confirm', false, 'uses a client library'),
	('{recode}', '{as_text}', NULL, false, 'calls recode()'),
	('{SELECT keys, SELECT locks, SELECT leases, SELECT users, SELECT roles, auth_status}',
		'{read_barrier}', NULL, true, 'is the login of a proxy, or uses other databases of a member'),
	('{UPDATE keys}', '{lock_row, unlock_rows}', NULL, true,
		'is the login of a proxy, or uses other databases of a member'),
	('{session_lease, lock, try_lock, campaign, semaphore_acquire, wait_lock, wait_leadership, wait_semaphore}',
		'{session_lease, end_session_lease, lease_keepalive_many, lease_revoke, read_barrier}',
		NULL, true, 'is the login of a proxy')
),

lacking AS (
	SELECT role, use, string_agg(DISTINCT f.name, ', ') AS names,
		string_agg(DISTINCT f.oid::regprocedure::text, ', ') AS signatures
	FROM here, single_grant JOIN new_need ON has && granted JOIN routine f ON f.name = ANY (needs)
	WHERE (NOT is_for_members OR is_main AND NOT is_proxy)
		AND NOT EXISTS (SELECT FROM routine g
			WHERE g.name IN (f.name, instead) AND has_function_privilege(role, g.oid, 'EXECUTE'))
	GROUP BY role, use
),

-- As in pg_quorum--1.2--2.0.sql
count_loser AS (
	SELECT role, string_agg(DISTINCT whole.oid::regprocedure::text, ', ') AS signatures
	FROM (SELECT role FROM single_grant UNION SELECT 'public') AS r,
		routine short JOIN routine whole ON short.proargtypes[0] IN (whole.proargtypes[0], '"any"'::regtype)
	WHERE whole.name = 'count' AND whole.pronargs = 6 AND short.name IN ('count', 'count_keys')
		AND has_function_privilege(role, short.oid, 'EXECUTE')
		AND NOT has_function_privilege(role, whole.oid, 'EXECUTE')
		AND NOT (has_function_privilege(role, 'quorum.count("any", boolean, bigint, boolean, interval)', 'EXECUTE')
			AND EXISTS (SELECT FROM routine
				WHERE name = 'count_keys' AND has_function_privilege(role, oid, 'EXECUTE')))
	GROUP BY role
),

-- What the update of the SQL drops; 0 stands for all columns
dropped (catalog, object, part) AS (
	SELECT 'pg_class'::regclass, to_regclass('quorum.watch_progress')::oid, 0
	UNION ALL
	SELECT 'pg_type', to_regtype('quorum.watch_progress'), 0
	UNION ALL
	SELECT 'pg_class', attrelid, attnum FROM pg_attribute
	WHERE attrelid = 'quorum.named_watch'::regclass AND attname IN ('ended_revision', 'ended_by')
	UNION ALL
	SELECT 'pg_proc', oid, 0 FROM routine WHERE name IN ('import', 'import_from_etcd')
),

-- A view depends on others through its rule.  The constraints of a table go with it.
dependent AS (
	SELECT DISTINCT CASE WHEN ev_class IS NULL THEN classid ELSE 'pg_class'::regclass END AS catalog,
		coalesce(ev_class, objid) AS object, objsubid AS part
	FROM dropped
		JOIN pg_depend ON (refclassid, refobjid, deptype) = (catalog, object, 'n') AND part IN (0, refobjsubid)
		LEFT JOIN pg_rewrite w ON (classid, objid, rulename) = ('pg_rewrite'::regclass, w.oid, '_RETURN')
	WHERE (classid, objid) NOT IN (SELECT own.classid, own.objid FROM pg_depend own
		WHERE (own.refclassid, own.refobjid, own.deptype) = (catalog, object, 'a'))
),

step (severity, problem, remedy) AS (
	SELECT 'warning',
		format('"%s" in line %s of "%s" is no longer a value of pg_quorum.require_leader, and would keep the server from serving.  Remove that line.',
			setting, sourceline, sourcefile),
		NULL
	FROM here, configured
	WHERE (is_main OR is_proxy) AND name = 'pg_quorum.require_leader'
		AND lower(setting) NOT IN ('off', 'on', 'always')

	UNION ALL
	SELECT 'warning',
		format('The %s %s uses a part of the extension that the update of the SQL removes.  Save its definition, and drop it.',
			type, identity),
		CASE WHEN type IN ('view', 'materialized view', 'function', 'procedure')
			THEN format('DROP %s %s', upper(type), identity) END
	FROM dependent d, pg_identify_object(catalog, object, part)
	WHERE NOT EXISTS (SELECT FROM pg_depend JOIN pg_extension e ON e.oid = refobjid
		WHERE (classid, objid, deptype, extname) = (d.catalog, d.object, 'e', 'pg_quorum'))

	UNION ALL
	SELECT 'warning',
		format('Role "%s" may call only short forms of count(), so the update of the SQL would fail.  Grant it the form with six arguments, or revoke the others.', role),
		format('GRANT EXECUTE ON FUNCTION %s TO %I', signatures, role)
	FROM count_loser

	UNION ALL
	SELECT 'warning',
		format('quorum.keys has the constraint "%s", which put() and etcd''s clients do not obey.  Drop it.', conname),
		format('ALTER TABLE quorum.keys DROP CONSTRAINT %I', conname)
	FROM pg_constraint WHERE conrelid = 'quorum.keys'::regclass AND contype = 'c' AND conislocal

	UNION ALL
	SELECT 'warning',
		format('quorum.keys is a partition of %s, whose bounds put() and etcd''s clients do not obey.  Detach it.', inhparent::regclass),
		format('ALTER TABLE %s DETACH PARTITION quorum.keys', inhparent::regclass)
	FROM pg_inherits JOIN pg_class c ON c.oid = inhrelid
	WHERE inhrelid = 'quorum.keys'::regclass AND relispartition

	UNION ALL
	SELECT 'warning',
		'Calls in this database will fail, because it is not that of pg_quorum.database and has no prefix of its own.  '
			|| 'If it is the application''s only database, correct that setting.  Otherwise give it a prefix; the empty one keeps the live keys.',
		format('ALTER DATABASE %I SET quorum.prefix = %L', current_database(), '')
	FROM here
	WHERE is_proxy AND NOT is_main
		AND NOT EXISTS (SELECT FROM prefix WHERE setdatabase <> 0 OR strpos(setting, '{database}') > 0)

	UNION ALL
	SELECT 'advice',
		format('If role "%s" uses keys in this database, it needs a prefix that is set for this database.', rolname),
		format('ALTER ROLE %I IN DATABASE %I SET quorum.prefix = %L', rolname, current_database(), setting)
	FROM here, prefix p JOIN pg_roles r ON r.oid = setrole
	WHERE NOT is_proxy AND NOT is_main AND setdatabase = 0 AND setting <> '' AND strpos(setting, '{database}') = 0
		AND NOT EXISTS (SELECT FROM prefix WHERE setrole = p.setrole AND setdatabase <> 0)

	UNION ALL
	SELECT 'warning', 'This proxy needs room for three workers.  Raise max_worker_processes.',
		format('ALTER SYSTEM SET max_worker_processes = %s', needed)
	FROM here, (SELECT 3 + count(*) FROM pg_stat_activity WHERE backend_type LIKE 'logical replication%') AS w (needed)
	WHERE is_proxy AND needed > coalesce((SELECT setting FROM configured WHERE name = 'max_worker_processes'),
		current_setting('max_worker_processes'))::integer

	UNION ALL
	SELECT 'advice', format('If role "%s" %s, it needs EXECUTE on %s.', role, use, names),
		format('GRANT EXECUTE ON FUNCTION %s TO %I', signatures, role)
	FROM lacking

	UNION ALL
	SELECT 'advice',
		format('If role "%s" is the login of a proxy with transactions above READ COMMITTED, it needs SELECT on quorum.mvcc.', role),
		format('GRANT SELECT ON quorum.mvcc TO %I', role)
	FROM here, single_grant
	WHERE is_main AND NOT is_proxy AND granted && '{txn, write_keys}'
		AND NOT has_table_privilege(role, 'quorum.mvcc', 'SELECT')

	UNION ALL
	SELECT 'advice',
		format('If role "%s" uses quorum.keys or dumps the store, it needs %s, because %s no longer gives access to keys.',
			rolname, ours, theirs),
		format('GRANT %s TO %I', ours, rolname)
	FROM here, pg_roles r,
		(VALUES ('pg_read_all_data', 'SELECT', 'quorum_reader'),
			('pg_write_all_data', 'UPDATE', 'quorum_writer')) AS a (theirs, privilege, ours)
	WHERE (is_main OR is_proxy) AND NOT rolsuper
		AND EXISTS (SELECT FROM pg_auth_members WHERE roleid = theirs::regrole AND member = r.oid)
		AND NOT EXISTS (SELECT FROM pg_class c, aclexplode(relacl)
			WHERE c.oid = 'quorum.keys'::regclass AND privilege_type = privilege
				AND (grantee = 0 OR pg_has_role(r.oid, grantee, 'USAGE')))

	UNION ALL
	SELECT 'advice',
		format('If role "%s" is the login of a proxy whose sessions have prefixes, those would lie below its own.  Reset that then.', rolname),
		format('ALTER ROLE %I RESET quorum.prefix', rolname)
	FROM here, prefix JOIN pg_roles r ON r.oid = setrole
	WHERE is_main AND NOT is_proxy AND setdatabase = 0 AND setting <> ''
		AND EXISTS (SELECT FROM pg_parameter_acl, aclexplode(paracl)
			WHERE parname = 'quorum.prefix' AND (grantee = 0 OR pg_has_role(r.oid, grantee, 'USAGE')))

	UNION ALL
	SELECT 'advice',
		format('The settings of role "%s" will hold on all members: %s.  Reset those that are meant for this member alone.',
			rolname, string_agg(DISTINCT name, ', ')),
		NULL
	FROM here, role_setting JOIN pg_roles r ON r.oid = setrole
	WHERE is_main AND NOT rolsuper AND name <> 'quorum.prefix'
		AND pg_has_role(r.oid, to_regrole('quorum_managed'), 'MEMBER')
	GROUP BY rolname

	UNION ALL
	SELECT 'advice',
		format('Roles that LISTEN to the named watch "%s"%s need the right to read its keys.  Grant them quorum_reader.',
			channel, CASE WHEN is_proxy THEN ', or that dump this database,' END),
		NULL
	FROM here, quorum.named_watch WHERE is_proxy OR payload <> 'revision'

	UNION ALL
	SELECT 'advice',
		format('The publication "%s" will cover new tables of the extension.  Update the SQL on its subscribers first.', pubname),
		NULL
	FROM pg_publication WHERE puballtables
)
SELECT * FROM step ORDER BY severity DESC, problem;
