// Turns the ways to name members into URLs with one host, the only form that node-postgres knows.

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
    return hosts.split(',').map((host) => beforeHosts + host + afterHosts);
}

/**
 * Returns a URL for each host if PGHOST is a list, which the driver would take for one name.
 * Otherwise the only URL is undefined, and the driver reads the variables. Throws as urlsOf() does.
 */
export function urlsOfEnvironment(): (string | undefined)[] {
    const { PGHOST: host = '', PGPORT: port = '' } = process.env;
    if (!host.includes(',')) return [undefined];
    return urlsOfOptions(new Map(Object.entries({ host, port })));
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

function urlsOfOptions(options: Map<string, string>): string[] {
    const { host = '', port = '', dbname = '', ...others } = Object.fromEntries(options);
    const hosts = host.split(',');
    const ports = port.split(',');
    if (ports.length > 1 && ports.length !== hosts.length) {
        throw new RangeError('a connection string must have one port, or one for each host');
    }
    // The driver would ignore these, and connect elsewhere.
    if (others.hostaddr || others.service) {
        throw new RangeError('node-postgres supports neither hostaddr nor service; use host');
    }

    return hosts.map((name, index) => {
        const query = new URLSearchParams({ ...others, host: name, port: ports[index] ?? port });
        return `postgresql:///${encodeURI(dbname)}?${query.toString()}`;
    });
}
