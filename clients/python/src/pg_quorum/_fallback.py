"""The SQL script that stands in for quorum.poll where the server lacks that function, or the role may not call it.

It answers a request by the SQL functions of version 1.1, and so serves only the calls of that release.  The response
has the field `fallback`.  Once quorum.poll can be called, the script passes the request on, and the field is absent.

Statement.fallback_script() replaces $REQUEST and $PREFIX.  A test checks that all libraries have the same script.
"""

SCRIPT = """
SELECT pg_catalog.set_config('pg_quorum_client.poll', $REQUEST, true) IS NULL FROM $PREFIX;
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
    item jsonb; answer jsonb; events jsonb; name bytea; holder text; ttl interval; kv record;
    capacity bigint; token bigint; admitted boolean; head bigint; since bigint; era text;
    own_cluster text; content bytea; parts text[]; changed boolean; denied text;
BEGIN
    BEGIN
        PERFORM set_config('pg_quorum_client.poll', quorum.poll(request::text), true);
        RETURN;
    EXCEPTION
        WHEN undefined_function THEN
        WHEN insufficient_privilege THEN
            IF strpos(sqlerrm, 'poll') = 0 THEN
                RAISE;
            END IF;
            denied := sqlerrm;
    END;
    IF request ? 'learned' THEN
        RAISE cannot_connect_now USING message = 'a learned member needs version 1.2 of the extension pg_quorum';
    END IF;
    -- The role may have only the privileges that its calls have needed in release 1.1.
    BEGIN
        head := quorum.revision();
        -- A restored cluster can have the same id, so all keys are read again after each election too.
        SELECT cluster_id, concat(cluster_id, term) INTO own_cluster, era FROM quorum.status;
    EXCEPTION WHEN insufficient_privilege THEN
        era := pg_postmaster_start_time();
    END;
    IF request->>'cluster_id' <> own_cluster THEN
        RAISE cannot_connect_now USING constraint = 'wrong_state',
            message = 'this server is not a member of the cluster that the request names';
    END IF;
    era := left(md5(era), 15);
    response := response || jsonb_build_object('revision', coalesce(head, 1)::text, 'cluster_id', own_cluster);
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
                        -- A role that cannot see its turn in the queue stays outside, and tries again.
                        BEGIN
                            PERFORM quorum.range(name || '/'::bytea, serializable => true);
                            token := quorum.acquire(name, holder, ttl, most);
                        EXCEPTION WHEN insufficient_privilege THEN
                        END;
                        IF token IS NULL THEN
                            response := response - 'revision'; -- so that the client pauses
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
                content := decode(coalesce(item->>'value', ''), 'base64');
                BEGIN
                    SELECT * INTO kv FROM quorum.range(name)
                    WHERE CASE WHEN lease > 0 THEN quorum.lease_keepalive(lease) IS NOT NULL END;
                    IF kv.value IS DISTINCT FROM content THEN
                        token := quorum.put(name, content, coalesce(kv.lease, quorum.lease_grant(ttl)));
                    END IF;
                EXCEPTION
                    WHEN undefined_object THEN
                        response := response - 'revision'; -- the lease has expired, and the key is about to go
                        CONTINUE;
                    WHEN insufficient_privilege THEN
                        IF encode(content, 'escape') !~ '^[0-9]+$' THEN
                            RAISE;
                        END IF;
                        parts := regexp_match(convert_from(name, 'UTF8'), '(.+)/(.+)');
                        PERFORM quorum.confirm(parts[1], parts[2], encode(content, 'escape')::bigint, ttl);
                        SELECT * INTO kv FROM quorum.range(name);
                END;
                answer := jsonb_build_object('token', coalesce(kv.create_revision, token)::text,
                    'ttl_ms', item->>'ttl_ms');
            ELSIF item->'watch' ? 'latest' THEN
                head := coalesce(head, quorum.revision()); -- reports the missing privilege
                since := substring(item->>'position', era || '[.]([0-9]+)$');
                since := CASE WHEN since <= head THEN since END;
                BEGIN
                    PERFORM FROM quorum.history(name, prefix => true, since => since, until => head, max_rows => 1)
                    WHERE since < head;
                    changed := found;
                EXCEPTION WHEN invalid_parameter_value THEN
                    since := NULL; -- compacted
                END;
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
                ELSIF since IS NULL OR changed THEN
                    answer := jsonb_build_object('position', item->'position', 'more', true);
                END IF;
            ELSIF denied IS NOT NULL THEN
                RAISE insufficient_privilege USING message = denied;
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
SELECT current_setting('pg_quorum_client.poll'), prefix FROM $PREFIX
"""
