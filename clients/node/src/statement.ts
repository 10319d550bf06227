// The statement of a request. It compares the prefix itself, so that servers of all releases obey.

import { SCRIPT } from './fallback';

/** The session's prefix, in hexadecimal so that no encoding changes it */
const PREFIX = `pg_catalog.encode(pg_catalog.convert_to(pg_catalog.replace(
    coalesce(pg_catalog.current_setting('quorum.prefix', true), ''), '{database}', pg_catalog.current_database()),
    'SQL_ASCII'), 'hex') AS prefix`;
/** Under another prefix than the client's, the request is empty. */
const REQUEST = `CASE WHEN prefix <> $2::pg_catalog.text THEN '{}' ELSE $1::pg_catalog.text END`;
export const STATEMENT = `SELECT quorum.poll(${REQUEST}), prefix FROM ${PREFIX}`;

export type Row = [reply: string, prefix: string];

/** DO takes no parameters. A request has the user's text only in base64, so it needs no quoting. */
export function script(json: string, prefix?: string): string {
    const request = REQUEST.replace('$2', prefix === undefined ? 'NULL' : `'${prefix}'`).replace(
        '$1',
        `'${json}'`,
    );
    return SCRIPT.replaceAll('$PREFIX', PREFIX).replace('$REQUEST', request);
}

function readable(prefix: string): string {
    return Buffer.from(prefix, 'hex').toString();
}

/** Throw, as the driver would, if the session has left the request out. */
export function checkPrefix(found: string, own?: string): void {
    if (own === undefined || found === own) return;
    const message = `quorum.prefix is "${readable(found)}" on this server, but the client began with "${readable(own)}"`;
    throw Object.assign(new Error(message), {
        severity: 'ERROR',
        code: '55000',
        constraint: 'prefix_mismatch',
    });
}
