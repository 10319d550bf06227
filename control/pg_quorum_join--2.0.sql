/*-------------------------------------------------------------------------
 *
 * pg_quorum_join--2.0.sql
 *	  What a machine with a token may ask, as quorum_join.
 *
 * control/README.md has the rules for this script.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  control/pg_quorum_join--2.0.sql
 *
 *-------------------------------------------------------------------------
 */

-- complain if script is sourced in psql, rather than via CREATE EXTENSION
\echo The command pg_quorum loads this file. \quit

-- The records of certificates; see src/sql/admin/registry.c
DO $do$
BEGIN
	CREATE FUNCTION quorum_join.registry(serializable boolean,
		OUT kind text, OUT name text, OUT index bigint, OUT has_ended boolean) RETURNS SETOF record
	AS '$libdir/pg_quorum', 'quorum_registry' LANGUAGE C STRICT;

	CREATE FUNCTION quorum_join.put_on_record(kind text, name text, digest text) RETURNS boolean
	AS '$libdir/pg_quorum', 'quorum_registry_record' LANGUAGE C STRICT;

	CREATE FUNCTION quorum_join.vouch(digest text) RETURNS text
	AS '$libdir/pg_quorum', 'quorum_registry_vouch' LANGUAGE C STRICT;
EXCEPTION WHEN undefined_function THEN
	-- until its restart, the server runs the library of the last release
	NULL;
END
$do$;

CREATE FUNCTION quorum_join.last_removal(serializable boolean) RETURNS bigint
LANGUAGE plpgsql AS $$
BEGIN
	IF to_regproc('quorum_join.registry') IS NULL THEN
		RETURN 0;
	END IF;
	RETURN (SELECT coalesce(max(index), 0) FROM quorum_join.registry(serializable) WHERE kind = 'removal');
END
$$;

/*
 * The command makes the role quorum_join, whose password is in the token, and
 * then gives the SHA-256 of its verifier, and the file of the authority's key.
 *
 * A session of an earlier token can change the role's password until it has
 * been ended, and a login with the earlier password can still be under way.
 * So the password must be this one, and have been so before the session began.
 */
CREATE FUNCTION quorum_join.accept_token(digest text, key_file text) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
	-- no table, which pg_write_all_data or a default privilege would let others change
	EXECUTE format('CREATE VIEW quorum_join.token (digest, key_file, since, last_removal) AS VALUES (%L, %L, to_timestamp(%s), %s::bigint)',
		digest, key_file, extract(epoch FROM clock_timestamp()), quorum_join.last_removal(serializable => true));
END
$$;

CREATE FUNCTION quorum_join.require_token() RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
	-- the login was checked when the session began
	IF (SELECT rolvaliduntil < clock_timestamp() FROM pg_roles WHERE rolname = 'quorum_join') THEN
		RAISE 'the token has expired' USING CONSTRAINT = 'token_expired';
	END IF;
	IF NOT EXISTS (SELECT FROM pg_stat_activity JOIN pg_authid ON oid = usesysid, quorum_join.token
		WHERE pid = pg_backend_pid() AND backend_start > since
			AND encode(sha256(convert_to(rolpassword, 'UTF8')), 'hex') = digest) THEN
		RAISE 'the token is not valid any more' USING CONSTRAINT = 'token_withdrawn',
			HINT = 'Make a new one with "pg_quorum token".';
	END IF;
	-- the machine of a removed member may know it
	IF quorum_join.last_removal(serializable => false) > (SELECT last_removal FROM quorum_join.token) THEN
		RAISE 'the token has ended with the removal of a member' USING CONSTRAINT = 'token_withdrawn',
			HINT = 'Make a new one with "pg_quorum token".';
	END IF;
END
$$;

-- The cluster takes in one member after the other.  Waiting here keeps errors out of the log.
CREATE FUNCTION quorum_join.add_in_turn(member text, address text, learner boolean) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
	reason text;
BEGIN
	FOR attempt IN REVERSE 80..0 LOOP
		BEGIN
			PERFORM quorum.member_add(member, address, learner);
			RETURN;
		EXCEPTION WHEN object_not_in_prerequisite_state THEN
			GET STACKED DIAGNOSTICS reason = CONSTRAINT_NAME;
			IF attempt = 0 OR reason <> 'unhealthy' THEN
				RAISE;
			END IF;
		END;
		PERFORM pg_sleep(0.25);
	END LOOP;
END
$$;

/*
 * Puts the digest of the new member's key on record.  Returns the other members,
 * the key of the authority, the registry, and the vouchers for its certificate.
 * Can be repeated.
 */
CREATE FUNCTION quorum_join.admit(member text, address text, learner boolean DEFAULT false,
	key_digest text DEFAULT NULL) RETURNS jsonb
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
	known record;
	kind text := 'member';
	vouchers text := '';
BEGIN
	IF NOT EXISTS (SELECT FROM pg_extension WHERE extname = 'pg_quorum') THEN
		RAISE 'extension "pg_quorum" does not exist' USING CONSTRAINT = 'no_extension';
	END IF;
	PERFORM quorum_join.require_token();
	SELECT conninfo, state INTO known FROM quorum.members WHERE name = member;
	IF NOT FOUND THEN
		PERFORM quorum_join.add_in_turn(member, address, learner);
		kind := 'successor';
	ELSIF known.state <> 'awaited' THEN
		RAISE 'another instance is member "%" already', member USING CONSTRAINT = 'member_exists',
			HINT = 'Choose another name, or run "pg_quorum replace ' || member || '" on a member if that one is dead.';
	ELSIF known.conninfo <> address THEN
		PERFORM quorum.member_update(member, address);
	END IF;
	-- no removal would end a key that has a voucher, but no record
	IF to_regproc('quorum_join.registry') IS NOT NULL THEN
		IF quorum_join.put_on_record(kind, member, key_digest) THEN
			vouchers := quorum_join.vouch(key_digest);
		END IF;
	END IF;
	RETURN jsonb_build_object(
		'vouchers', vouchers,
		'registry', encode(pg_read_binary_file('pg_quorum.certificates', 0, 1000000000, true), 'hex'),
		'members', (SELECT string_agg(name || '=' || conninfo, ';') FROM quorum.members WHERE name <> member AND state <> 'awaited'),
		'ca_key', (SELECT pg_read_file(key_file) FROM quorum_join.token));
END
$$;

REVOKE ALL ON ALL FUNCTIONS IN SCHEMA quorum_join FROM PUBLIC;
GRANT USAGE ON SCHEMA quorum_join TO quorum_join;
GRANT EXECUTE ON FUNCTION quorum_join.admit TO quorum_join;
