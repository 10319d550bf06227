// The SQL statement that carries a request.
//
// The setting quorum.prefix decides which key a name means, and can differ between sessions. The
// statement compares it with the client's prefix in plain SQL, so that the check works with servers
// of all releases.

import type { ClientBase } from 'pg';
import { driverError, SQLSTATE } from './errors';
import { FALLBACK_SCRIPT } from './fallback';
import { MAX_TIMER_DELAY } from './waiting';

/** A FROM item with the session's prefix, in hexadecimal so that no encoding changes it */
const PREFIX_SQL = `pg_catalog.encode(pg_catalog.convert_to(pg_catalog.replace(
    coalesce(pg_catalog.current_setting('quorum.prefix', true), ''), '{database}', pg_catalog.current_database()),
    'SQL_ASCII'), 'hex') AS prefix`;
/** The request $1, or an empty one if the session's prefix is not $2. NULL accepts any prefix. */
const REQUEST_SQL = `CASE WHEN prefix <> $2::pg_catalog.text THEN '{}' ELSE $1::pg_catalog.text END`;
const POLL_SQL = `SELECT quorum.poll(${REQUEST_SQL}), prefix FROM ${PREFIX_SQL}`;
/**
 * The same for a client without a prefix, which costs a server less to plan. In a session with a
 * prefix it does nothing, and returns no row.
 */
const UNPREFIXED_POLL_SQL = `SELECT quorum.poll($1::pg_catalog.text), ''
    WHERE pg_catalog.texteq(pg_catalog.current_setting('quorum.prefix', true), '')`;

/**
 * These override the parsers and the timeout that the application has set for its own queries.
 * Both columns are ASCII text, so String() reads them in binary mode too.
 */
const QUERY_OPTIONS = {
    rowMode: 'array' as const,
    types: { getTypeParser: () => String },
    query_timeout: MAX_TIMER_DELAY,
};

/** The only row of the statement or of the fallback script */
export type ResultRow = [responseJson: string, sessionPrefix: string];

/**
 * Sends a request by quorum.poll(). The prefix is the client's, or undefined in the handshake.
 * Throws the driver's errors.
 */
export async function runPoll(
    client: ClientBase,
    requestJson: string,
    prefix?: string,
): Promise<ResultRow> {
    if (prefix === '') {
        const query = { ...QUERY_OPTIONS, text: UNPREFIXED_POLL_SQL, values: [requestJson] };
        const { rows } = await client.query<ResultRow>(query);
        if (rows.length > 0) return rows[0];
    }
    const values = [requestJson, prefix];
    const result = await client.query<ResultRow>({ ...QUERY_OPTIONS, text: POLL_SQL, values });
    return result.rows[0];
}

/** Is like runPoll(), but uses the fallback script, which does not need quorum.poll(). */
export async function runFallback(
    client: ClientBase,
    requestJson: string,
    prefix?: string,
): Promise<ResultRow> {
    // DO takes no parameters, so both go into the text. They need no escaping: a request has the
    // application's text only in base64, and the prefix is in hexadecimal.
    const requestLiteral = `'${requestJson}'`;
    const prefixLiteral = prefix === undefined ? 'NULL' : `'${prefix}'`;
    const request = REQUEST_SQL.replace('$2', prefixLiteral).replace('$1', requestLiteral);
    const text = FALLBACK_SCRIPT.replaceAll('$PREFIX', PREFIX_SQL).replace('$REQUEST', request);

    // For several statements the driver returns an array of results, which its types conceal.
    const results = await client.query<ResultRow>({ ...QUERY_OPTIONS, text });
    const lastResult = [results].flat().at(-1)!;
    return lastResult.rows[0];
}

/**
 * Throws, as the driver would, if the session has another prefix than the client, and so has not
 * executed the request. Both are in hexadecimal.
 */
export function checkPrefix(sessionPrefix: string, clientPrefix?: string): void {
    if (clientPrefix === undefined || sessionPrefix === clientPrefix) return;
    const found = Buffer.from(sessionPrefix, 'hex').toString();
    const expected = Buffer.from(clientPrefix, 'hex').toString();
    throw driverError(
        SQLSTATE.objectNotInPrerequisiteState,
        `quorum.prefix is "${found}" on this server, but the client began with "${expected}"`,
        'prefix_mismatch',
    );
}
