// Answers a poll by the functions of SQL 1.1, for the calls of release 1.1. All libraries have the same script.

/** DO takes no parameters. A request has the user's text only in base64, so it needs no quoting. */
export function script(request: string): string {
    return SCRIPT.replace('$1', request);
}

const SCRIPT = `
SELECT pg_catalog.set_config('pg_quorum_client.poll', '$1', true) IS NULL;
SET LOCAL search_path = pg_catalog;
SET LOCAL pg_quorum.commit_mode = immediate;
DO $$
DECLARE
    -- acquire() keeps only a place that is admitted, so a waiter enters with the greatest capacity.
    most CONSTANT bigint := 1000;
    until CONSTANT timestamptz := clock_timestamp() + '0.2 s';
    request CONSTANT jsonb := current_setting('pg_quorum_client.poll');
    response jsonb := '{"fallback": true, "wait_ms": 500}';
    answers jsonb[] := '{}';
    item jsonb; answer jsonb; events jsonb; name bytea; holder text; ttl interval; kv quorum.kv_bytes;
    capacity bigint; token bigint; admitted boolean; head bigint; since bigint; era text;
BEGIN
    BEGIN
        PERFORM set_config('pg_quorum_client.poll', quorum.poll(request::text), true);
        RETURN;
    EXCEPTION WHEN undefined_function THEN
    END;
    IF request ? 'cluster' THEN
        RAISE cannot_connect_now USING message = 'a learned member needs version 1.2 of the extension pg_quorum';
    END IF;
    head := quorum.revision();
    response := response || jsonb_build_object('revision', head::text);
    IF request ? 'once' THEN
        item := request->'once';
        response := response || jsonb_build_object('first', nullif(quorum.once(decode(item->>'key', 'base64'),
            (item->>'ttl_ms' || ' ms')::interval, convert_from(decode(item->>'holder', 'base64'), 'UTF8')), false));
    END IF;
    -- Renewals come first, and reads last.  What gets no answer in time is sent again.
    FOR item IN SELECT i FROM jsonb_array_elements(request->'items') WITH ORDINALITY AS t (i, n)
        ORDER BY NOT i ? 'admitted', NOT i ?| '{key,leave}', i ?| '{peek,watch}', NOT i ? 'token', n
    LOOP
        CONTINUE WHEN clock_timestamp() > until AND answers <> '{}' AND NOT item ?| '{peek,watch}';
        BEGIN
            name := decode(coalesce(item->>'lock', item->>'key', item#>>'{watch,key}'), 'base64');
            holder := convert_from(decode(item->>'holder', 'base64'), 'UTF8');
            ttl := item->>'ttl_ms' || ' ms';
            token := item->>'token';
            answer := '{}';
            IF item ? 'lock' AND item ? 'leave' THEN
                token := coalesce(token, quorum.acquire(name, holder, ttl, most));
                IF token IS NOT NULL AND NOT quorum.release(name, token) THEN
                    answer := '{"lost": true}';
                END IF;
            ELSIF item ? 'lock' AND NOT item ? 'address' THEN
                capacity := coalesce(item->>'capacity', '1');
                admitted := item ? 'admitted';
                IF token IS NULL THEN
                    token := quorum.acquire(name, holder, ttl, capacity);
                    admitted := token IS NOT NULL;
                    IF NOT admitted AND NOT item ? 'try' THEN
                        token := quorum.acquire(name, holder, ttl, most);
                        IF token IS NULL THEN
                            response := response - 'revision'; -- so that the client pauses
                            CONTINUE;
                        END IF;
                    END IF;
                ELSIF NOT admitted AND capacity > (
                    -- the permits of the older places
                    SELECT coalesce(sum(coalesce(substring(encode(value, 'escape'), '^[1-9][0-9]{0,9}$')::int8, 1)), 0)
                    FROM quorum.range(name || '/'::bytea, prefix => true, max_create_revision => token - 1,
                        max_rows => capacity, serializable => true))
                THEN
                    admitted := quorum.acquire(name, holder, ttl, capacity) IS NOT DISTINCT FROM token;
                    item := item - 'peek';
                END IF;
                ttl := CASE WHEN token IS NOT NULL AND NOT item ? 'peek' THEN quorum.renew(name, token) END;
                answer := CASE WHEN ttl IS NULL AND NOT item ? 'peek' THEN '{"lost": true}' ELSE jsonb_build_object(
                    'token', token::text, 'admitted', nullif(admitted, false),
                    'ttl_ms', floor(extract(epoch FROM ttl) * 1000)::text) END;
                IF NOT admitted THEN
                    response := response || '{"wait_ms": 100}';
                END IF;
            ELSIF item ? 'key' AND item ? 'leave' THEN
                PERFORM quorum.delete(name);
            ELSIF item ? 'key' THEN
                SELECT * INTO kv FROM quorum.range(name)
                WHERE CASE WHEN lease > 0 THEN (quorum.lease_keepalive_many(ARRAY[lease]))[1] IS NOT NULL END;
                IF kv.value IS DISTINCT FROM decode(coalesce(item->>'value', ''), 'base64') THEN
                    token := quorum.put(name, decode(coalesce(item->>'value', ''), 'base64'),
                        coalesce(kv.lease, quorum.lease_grant(ttl)));
                END IF;
                answer := jsonb_build_object('token', coalesce(kv.create_revision, token)::text,
                    'ttl_ms', item->>'ttl_ms');
            ELSIF item->'watch' ? 'latest' THEN
                -- A restored cluster can have the same id, so all keys are read again after each election too.
                era := coalesce(era, (SELECT left(md5(concat(cluster_id, term)), 15) FROM quorum.status));
                since := substring(item->>'position', era || '[.]([0-9]+)$');
                since := CASE WHEN since BETWEEN quorum.compacted_revision(true) AND head THEN since END;
                answer := jsonb_build_object('position', era || '.' || head, 'revision', head::text);
                IF request ? 'bulk' THEN
                    SELECT jsonb_agg(jsonb_build_object('type', type, 'kv', jsonb_build_object(
                        'key', encode(key, 'base64'), 'value', encode(value, 'base64'))) ORDER BY mod_revision, key)
                    INTO events FROM (
                        SELECT 'PUT' AS type, key, value, 0 AS mod_revision
                        FROM quorum.range(name, prefix => true, revision => head) WHERE since IS NULL
                        UNION ALL SELECT type, key, value, mod_revision
                        FROM quorum.history(name, prefix => true, since => since, until => head) WHERE since < head) t;
                    answer := answer || jsonb_build_object('events', events, 'reset', nullif(since IS NULL, false));
                ELSIF since IS NULL OR since < head AND EXISTS (
                    SELECT FROM quorum.history(name, prefix => true, since => since, until => head, max_rows => 1))
                THEN
                    answer := jsonb_build_object('position', item->'position', 'more', true);
                END IF;
            ELSE
                RAISE feature_not_supported USING message = 'this call needs version 1.2 of the extension pg_quorum';
            END IF;
        EXCEPTION WHEN OTHERS THEN
            IF sqlstate ~ '^(08|57|XX|40|25006|53300)' THEN
                RAISE;
            END IF;
            answer := jsonb_build_object('error',
                jsonb_build_object('code', sqlstate, 'message', encode(convert_to(sqlerrm, 'UTF8'), 'base64')));
        END;
        answers := answers || (answer || jsonb_build_object('id', item->'id'));
    END LOOP;
    response := jsonb_strip_nulls(response || jsonb_build_object('items', answers));
    PERFORM set_config('pg_quorum_client.poll', response::text, true);
END $$;
SELECT current_setting('pg_quorum_client.poll')
`;
