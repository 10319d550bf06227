// The ways to name members. node-postgres itself knows only URLs with one host.

/** The options of a connection string of libpq */
function parse(text: string): Map<string, string> {
    const options = new Map<string, string>();
    const pair = /\s*(\w+)\s*=\s*(?:'((?:[^'\\]|\\.)*)'|(?!['\s])((?:[^\s\\]|\\.)*))/gsy;
    const rest = text.replace(
        pair,
        (_, name: string, quoted: string | undefined, plain: string) => {
            options.set(name, (quoted ?? plain).replace(/\\(.)/gs, '$1'));
            return '';
        },
    );
    // The text may have a password, so it is not shown.
    if (rest.trim())
        throw new TypeError('a member must be a host, host:port, a URL or a connection string');
    return options;
}

function urlsOfOptions(options: Map<string, string>): string[] {
    const { host = '', port = '', dbname = '', ...rest } = Object.fromEntries(options);
    const hosts = host.split(','),
        ports = port.split(',');
    if (ports.length > 1 && ports.length !== hosts.length)
        throw new RangeError('a connection string must have one port, or one for each host');
    // The driver would ignore these, and connect elsewhere.
    if (rest.hostaddr || rest.service)
        throw new RangeError('node-postgres supports neither hostaddr nor service; use host');
    return hosts.map((name, i) => {
        const query = new URLSearchParams({ ...rest, host: name, port: ports[i] ?? port });
        return `postgresql:///${encodeURI(dbname)}?${query.toString()}`;
    });
}

/** A URL for each host that the text names */
export function urlsOf(text: string): string[] {
    if (/^\s*\w+\s*=/.test(text)) return urlsOfOptions(parse(text));
    const url = text.includes('://') ? text : `postgresql://${text}`;
    const [, before, hosts, after] = /^(.*?:\/\/(?:[^/?#]*@)?)([^/?#]*)(.*)$/s.exec(url)!;
    return hosts.split(',').map((host) => before + host + after);
}
