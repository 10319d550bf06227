/*-------------------------------------------------------------------------
 *
 * pg_quorum_peer--2.0.sql
 *	  What the command on another machine may ask, as quorum_peer.
 *
 * control/README.md has the rules for this script.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  control/pg_quorum_peer--2.0.sql
 *
 *-------------------------------------------------------------------------
 */

-- complain if script is sourced in psql, rather than via CREATE EXTENSION
\echo The command pg_quorum loads this file. \quit

CREATE FUNCTION quorum_move.require_extension() RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
	IF NOT EXISTS (SELECT FROM pg_extension WHERE extname = 'pg_quorum') THEN
		RAISE 'extension "pg_quorum" does not exist' USING CONSTRAINT = 'no_extension';
	END IF;
	-- fails, and names the remedy, if the library does not serve the extension's version
	PERFORM quorum.as_text('');
END
$$;

-- The diagnosis, or NULL if the store is too damaged for one
CREATE FUNCTION quorum_move.diagnosis() RETURNS jsonb
LANGUAGE plpgsql AS $$
BEGIN
	RETURN quorum.diagnose();
EXCEPTION WHEN data_corrupted THEN
	RETURN NULL;
END
$$;

-- The row of quorum.status, with the members and a mark for the end of the log
CREATE FUNCTION quorum_move.report() RETURNS jsonb
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
	PERFORM quorum_move.require_extension();
	RETURN (SELECT to_jsonb(s) || jsonb_build_object(
		'mark', concat_ws('/', cluster_id, last_log_term, last_log_index),
		'diagnosis', quorum_move.diagnosis(),
		'is_current', true,
		'members', (SELECT coalesce(jsonb_agg(m ORDER BY name), '[]') FROM
			(SELECT id, name, conninfo, is_learner, state FROM quorum.members) m))
		FROM quorum.status s);
END
$$;

-- What was decided about a log is carried out only while it is the same.
CREATE FUNCTION quorum_move.require_mark(seen text) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
	IF seen IS DISTINCT FROM quorum_move.report() ->> 'mark' THEN
		RAISE 'its log has changed since it was asked' USING CONSTRAINT = 'log_changed';
	END IF;
END
$$;

CREATE FUNCTION quorum_move.has_pending_change() RETURNS boolean
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
	PERFORM quorum_move.require_extension();
	RETURN EXISTS (SELECT FROM quorum.raft_log
		WHERE type = 'configuration' AND index > (SELECT applied_index FROM quorum.status));
END
$$;

-- A member has another address.  If it is still heard, a copy of its machine asks.
CREATE FUNCTION quorum_move.announce(member text, address text) RETURNS void
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
	PERFORM quorum_move.require_extension();
	IF EXISTS (SELECT FROM quorum.members WHERE id = member AND conninfo = address) THEN
		RETURN;
	ELSIF quorum.assess('move', member) ->> 'standing' NOT IN ('silent', 'lost', 'refuses') THEN
		RAISE 'the member still answers at its old address' USING CONSTRAINT = 'member_running';
	END IF;
	PERFORM quorum.member_update(member, address);
END
$$;

CREATE FUNCTION quorum_move.readmit(member text, address text, learner boolean) RETURNS void
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
	PERFORM quorum_move.require_extension();
	IF NOT EXISTS (SELECT FROM quorum.members WHERE name = member) THEN
		PERFORM quorum.member_add(member, address, learner);
	END IF;
END
$$;

CREATE FUNCTION quorum_move.found(seen text, skip bigint) RETURNS void
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
	PERFORM quorum_move.require_extension();
	PERFORM quorum_move.require_mark(seen);
	-- Only this form refuses whenever others answer.
	PERFORM quorum.new_cluster(skip, force => false);
END
$$;

CREATE FUNCTION quorum_move.follow(seen text) RETURNS void
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
	PERFORM quorum_move.require_extension();
	PERFORM quorum_move.require_mark(seen);
	PERFORM quorum.rejoin(any_cluster => true);
END
$$;

CREATE FUNCTION quorum_move.found_by_force(seen text, skip bigint) RETURNS void
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
	PERFORM quorum_move.require_extension();
	PERFORM quorum_move.require_mark(seen);
	PERFORM quorum.new_cluster(skip, force => true);
END
$$;

-- Leave the cluster with this uid for the one at an address.  One that asks to join has no uid.
CREATE FUNCTION quorum_move.go_over(uid text, address text) RETURNS void
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
	PERFORM quorum_move.require_extension();
	IF coalesce(uid, '') <> quorum_move.diagnosis() #>> '{lineage,uid}' THEN
		RAISE 'its cluster has changed since it was asked' USING CONSTRAINT = 'log_changed';
	END IF;
	PERFORM quorum.join_cluster(address, force => true);
END
$$;

-- The ids of members whose removal is in the log, perhaps acknowledged, but not applied.  A change
-- with two steps is a rejoin.
CREATE FUNCTION quorum_move.pending_removals() RETURNS SETOF text
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
	PERFORM quorum_move.require_extension();
	RETURN QUERY SELECT steps #>> '{0,id}' FROM quorum.raft_log, jsonb_extract_path(request, 'member_change', 'steps') steps
		WHERE type = 'configuration' AND index > (SELECT applied_index FROM quorum.status)
			AND jsonb_array_length(steps) = 1 AND steps #>> '{0,kind}' = 'REMOVE';
END
$$;

-- Has this member carried out all changes of access in the caller's cluster?
CREATE FUNCTION quorum_move.login_problems(cluster text) RETURNS jsonb
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET pg_quorum.request_timeout = '5s' AS $$
BEGIN
	PERFORM quorum_move.require_extension();
	IF cluster IS DISTINCT FROM (SELECT cluster_id FROM quorum.status) THEN
		RETURN jsonb_build_object('silence', 'it is not in this cluster');
	END IF;
	RETURN (SELECT jsonb_build_object('problems', jsonb_agg(p)) FROM quorum.login_problems() p);
END
$$;

-- The records of certificates; see src/sql/admin/registry.c
DO $do$
BEGIN
	CREATE FUNCTION quorum_move.registry(serializable boolean,
		OUT kind text, OUT name text, OUT index bigint, OUT has_ended boolean) RETURNS SETOF record
	AS '$libdir/pg_quorum', 'quorum_registry' LANGUAGE C STRICT;

	CREATE FUNCTION quorum_move.put_on_record(kind text, name text, digest text DEFAULT '') RETURNS boolean
	AS '$libdir/pg_quorum', 'quorum_registry_record' LANGUAGE C STRICT;

	CREATE FUNCTION quorum_move.accepts(certificate text) RETURNS boolean
	AS '$libdir/pg_quorum', 'quorum_registry_accepts' LANGUAGE C STRICT;
EXCEPTION WHEN undefined_function THEN
	-- until its restart, the server runs the library of the last release
	NULL;
END
$do$;

-- For a change of the authority; see src/authority/change.c
CREATE FUNCTION quorum_move.certificates() RETURNS text
AS '$libdir/pg_quorum', 'quorum_certificates' LANGUAGE C;

CREATE FUNCTION quorum_move.install_certificates(seen text, parcel bytea) RETURNS text
AS '$libdir/pg_quorum', 'quorum_install_certificates' LANGUAGE C STRICT;

-- TLS checks a certificate only when a connection begins.  The gateway starts again at once.
CREATE FUNCTION quorum_move.take_certificates(seen text, parcel bytea, end_sessions boolean) RETURNS text
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
	installed text;
BEGIN
	PERFORM quorum_move.require_extension();
	installed := quorum_move.install_certificates(seen, parcel);
	IF installed IS NOT NULL AND end_sessions THEN
		PERFORM pg_terminate_backend(pid) FROM pg_stat_activity LEFT JOIN pg_stat_ssl USING (pid)
		WHERE pid <> pg_backend_pid() AND (client_serial IS NOT NULL
			OR backend_type = 'pg_quorum gateway' AND current_setting('pg_quorum.trusted_ca_file') <> '');
	END IF;
	RETURN installed;
END
$$;

CREATE FUNCTION quorum_move.withdraw_token() RETURNS void
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
	PERFORM quorum_move.require_extension();
	-- first, because a session can hold a lock on its role
	PERFORM pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'quorum_join';
	DROP SCHEMA IF EXISTS quorum_join CASCADE;
	IF to_regrole('quorum_join') IS NOT NULL THEN
		ALTER ROLE quorum_join PASSWORD NULL;
	END IF;
END
$$;

REVOKE ALL ON ALL FUNCTIONS IN SCHEMA quorum_move FROM PUBLIC;
GRANT USAGE ON SCHEMA quorum_move TO quorum_peer;
GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA quorum_move TO quorum_peer;
