// Turns the ways to name members into URLs with one host, the only form that node-postgres knows.

import { existsSync } from 'node:fs';

/** The options for the files of TLS, for which node-postgres reads no variables */
const TLS_FILES = ['sslrootcert', 'sslcert', 'sslkey'];
/** The values of PGSSLMODE with which node-postgres uses TLS */
const TLS_MODES = ['prefer', 'require', 'verify-ca', 'verify-full', 'no-verify'];

/** A text that begins with `keyword =` is a connection string of libpq. */
const CONNECTION_STRING = /^\s*\w+\s*=/;
/**
 * One option of a connection string, right after the one before. The groups are the keyword, and
 * the value if it is in quotes or else if it is not. In both, a backslash escapes a character.
 */
const OPTION = /\s*(\w+)\s*=\s*(?:'((?:[^'\\]|\\.)*)'|(?!['\s])((?:[^\s\\]|\\.)*))/gsy;
/** The groups are the scheme with the user, the list of hosts with their ports, and the rest. */
const URL_PARTS = /^(.*?:\/\/(?:[^/?#]*@)?)([^/?#]*)(.*)$/s;

/**
 * Returns a URL for each host in a host list, URL or connection string. Throws a TypeError for a
 * connection string that it cannot parse, and a RangeError for one that the driver cannot obey.
 */
export function urlsOf(text: string): string[] {
    if (CONNECTION_STRING.test(text)) return urlsOfOptions(parseConnectionString(text));

    const url = text.includes('://') ? text : `postgresql://${text}`;
    const [, beforeHosts, hosts, afterHosts] = URL_PARTS.exec(url)!;
    const takesVariables = !hosts && !/[?&]host=/.test(afterHosts);
    if (takesVariables && process.env.PGHOST?.includes(',')) {
        const [base, query] = splitAtQuery(url);
        const port = new URLSearchParams(query).get('port') ?? '';
        return endpointsOf('', port).map((endpoint) => {
            const added = new URLSearchParams(endpoint).toString();
            return `${base}?${[query, added].filter(Boolean).join('&')}`;
        });
    }
    return hosts.split(',').map((host) => beforeHosts + host + afterHosts);
}

/**
 * Returns a URL for each host if PGHOST is a list, which the driver would take for one name.
 * Otherwise the only URL is undefined, and the driver reads the variables. Throws as urlsOf() does.
 */
export function urlsOfEnvironment(): (string | undefined)[] {
    return process.env.PGHOST?.includes(',') ? urlsOfOptions(new Map()) : [undefined];
}

/**
 * Returns a URL that also has the files of PGSSLROOTCERT, PGSSLCERT and PGSSLKEY, as far as they
 * exist. With a file the driver would begin to use TLS, so they count only if it does so anyway.
 */
export function withTlsFiles(url: string | undefined): string | undefined {
    const [base, query] = splitAtQuery(url ?? 'postgresql:///');
    const given = new URLSearchParams(query);
    const mode = given.get('sslmode');
    const variableMode = given.has('ssl') ? '' : (process.env.PGSSLMODE ?? '');
    const usesTls = mode === null ? TLS_MODES.includes(variableMode) : mode !== 'disable';
    if (!usesTls) return url;

    const added = [];
    for (const name of TLS_FILES) {
        const path = process.env[`PG${name.toUpperCase()}`];
        if (path && !given.has(name) && existsSync(path)) {
            added.push(`${name}=${encodeURIComponent(path).replaceAll('%2F', '/')}`);
        }
    }
    if (added.length === 0) return url;
    // A URL with a file overrides PGSSLMODE, and verifies the server.
    if (mode === null && variableMode === 'no-verify') added.push('sslmode=no-verify');
    return `${base}?${[query, ...added].filter(Boolean).join('&')}`;
}

function splitAtQuery(url: string): [string, string] {
    const [, base, query = ''] = /^([^?#]*)(?:\?([^#]*))?/s.exec(url)!;
    return [base, query];
}

function parseConnectionString(text: string): Map<string, string> {
    const options = new Map<string, string>();
    let parsedLength = 0;
    for (const [whole, keyword, quoted, unquoted] of text.matchAll(OPTION)) {
        const escaped = quoted ?? unquoted;
        options.set(keyword, escaped.replace(/\\(.)/gs, '$1'));
        parsedLength += whole.length;
    }

    const rest = text.slice(parsedLength);
    if (rest.trim()) {
        // The text may have a password, so the message does not show it.
        throw new TypeError('a member must be a host, host:port, a URL or a connection string');
    }
    return options;
}

/** Pairs the lists of hosts and ports. In place of an empty one, its variable counts. */
function endpointsOf(hostList: string, portList: string): { host: string; port: string }[] {
    const hosts = (hostList || (process.env.PGHOST ?? '')).split(',');
    const ports = (portList || (process.env.PGPORT ?? '')).split(',');
    if (ports.length > 1 && ports.length !== hosts.length) {
        // The driver takes the first port of a variable that was meant for other hosts.
        if (!portList && hostList) return hosts.map((host) => ({ host, port: '' }));
        throw new RangeError('a connection string must have one port, or one for each host');
    }
    return hosts.map((host, index) => ({ host, port: ports[index] ?? ports[0] }));
}

function urlsOfOptions(options: Map<string, string>): string[] {
    const { host = '', port = '', dbname = '', ...others } = Object.fromEntries(options);
    const endpoints = endpointsOf(host, port);
    // The driver would ignore these, and connect elsewhere.
    if (others.hostaddr || others.service) {
        throw new RangeError('node-postgres supports neither hostaddr nor service; use host');
    }

    return endpoints.map((endpoint) => {
        const query = new URLSearchParams({ ...others, ...endpoint });
        return `postgresql:///${encodeURI(dbname)}?${query.toString()}`;
    });
}
