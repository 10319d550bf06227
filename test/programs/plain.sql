-- The oracle: quorum.keys as a plain table, and the functions as statements on it.
-- The functions bypass the table's triggers, as ours do.

CREATE SCHEMA quorum;

-- Programs only pass a revision on, so all rows can have the same.
CREATE TABLE quorum.keys (
	key text COLLATE "C" PRIMARY KEY,
	value text NOT NULL,
	mod_revision bigint NOT NULL DEFAULT 2
);

CREATE FUNCTION quorum.get(k text) RETURNS text
RETURN (SELECT value FROM quorum.keys WHERE key = k);

CREATE FUNCTION quorum.count(k text, prefix boolean) RETURNS bigint
RETURN (SELECT count(*) FROM quorum.keys WHERE key = k OR prefix AND key ^@ k);

CREATE FUNCTION quorum.put(k text, v text) RETURNS bigint
SET session_replication_role = replica
BEGIN ATOMIC
	INSERT INTO quorum.keys VALUES (k, v) ON CONFLICT (key) DO UPDATE SET value = v
	RETURNING mod_revision;
END;

CREATE FUNCTION quorum.delete_returning(k text, prefix boolean) RETURNS SETOF quorum.keys
SET session_replication_role = replica
BEGIN ATOMIC
	DELETE FROM quorum.keys WHERE key = k OR prefix AND key ^@ k RETURNING *;
END;

CREATE FUNCTION quorum.delete(k text, prefix boolean DEFAULT false) RETURNS bigint
RETURN (SELECT count(*) FROM quorum.delete_returning(k, prefix));

CREATE FUNCTION quorum.put_if_absent(k text, v text) RETURNS boolean
SET session_replication_role = replica
BEGIN ATOMIC
	WITH made AS (INSERT INTO quorum.keys VALUES (k, v) ON CONFLICT DO NOTHING RETURNING key)
	SELECT EXISTS (TABLE made);
END;

CREATE FUNCTION quorum.once(k text) RETURNS boolean
RETURN quorum.put_if_absent(k, '');

CREATE FUNCTION quorum.cas(k text, revision bigint, v text) RETURNS boolean
SET session_replication_role = replica
BEGIN ATOMIC
	WITH made AS (
		UPDATE quorum.keys SET value = v WHERE key = k AND mod_revision = revision RETURNING key)
	SELECT CASE revision WHEN 0 THEN quorum.put_if_absent(k, v) ELSE EXISTS (TABLE made) END;
END;

CREATE FUNCTION quorum.swap(k text, v text) RETURNS quorum.keys LANGUAGE plpgsql AS $$
DECLARE
	previous quorum.keys := (SELECT keys FROM quorum.keys WHERE key = k);
BEGIN
	PERFORM quorum.put(k, v);
	RETURN previous;
END $$;

CREATE FUNCTION quorum.increment(k text, step bigint DEFAULT 1) RETURNS bigint
SET session_replication_role = replica
BEGIN ATOMIC
	INSERT INTO quorum.keys VALUES (k, step)
	ON CONFLICT (key) DO UPDATE SET value = keys.value::bigint + step
	RETURNING value::bigint;
END;

-- A condition or an operation of txn.  An operation without a value deletes.
CREATE TYPE quorum.pair AS (key text, value text);
CREATE FUNCTION quorum.if_value(k text, operator text, v text) RETURNS quorum.pair
RETURN (k, v)::quorum.pair;
CREATE FUNCTION quorum.if_absent(k text) RETURNS quorum.pair RETURN (k, NULL)::quorum.pair;
CREATE FUNCTION quorum.op_put(k text, v text) RETURNS quorum.pair RETURN (k, v)::quorum.pair;
CREATE FUNCTION quorum.op_delete(k text) RETURNS quorum.pair RETURN (k, NULL)::quorum.pair;

CREATE FUNCTION quorum.txn(compare quorum.pair[], success quorum.pair[], failure quorum.pair[])
RETURNS TABLE (succeeded boolean) LANGUAGE plpgsql AS $$
BEGIN
	succeeded := bool_and(quorum.get(key) IS NOT DISTINCT FROM value) FROM unnest(compare);
	PERFORM CASE WHEN value IS NULL THEN quorum.delete(key) ELSE quorum.put(key, value) END
	FROM unnest(CASE WHEN succeeded THEN success ELSE failure END);
	RETURN NEXT;
END $$;
