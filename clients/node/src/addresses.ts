// A server is an address, so a host name can be several. This file looks names up, and makes the
// driver dial one address.

import { lookup } from 'node:dns/promises';
import { isIP, Socket } from 'node:net';
import { Client, type ClientConfig } from 'pg';

/** Returns the host and the port of these settings, or undefined if the driver rejects them. */
export function endpointOf(config: ClientConfig): { host: string; port: number } | undefined {
    try {
        // Only the driver knows all forms of a URL, and the defaults. This does not connect.
        const { host, port } = new Client(config);
        return { host, port };
    } catch {
        return undefined;
    }
}

/** Returns the host of these settings if it is a name, and the application does not dial itself. */
export function hostNameOf(config: ClientConfig): string | undefined {
    const host = config.stream ? undefined : endpointOf(config)?.host;
    return host && !host.startsWith('/') && !isIP(host) ? host : undefined;
}

/** Returns the addresses of a host name. Throws as dns.lookup() does. */
export async function lookUp(name: string): Promise<string[]> {
    const entries = await lookup(name, { all: true });
    return [...new Set(entries.map((entry) => entry.address))];
}

/** Returns the settings for one address of their host. TLS and the password still go by the name. */
export function withIp<T extends ClientConfig>(config: T, ip?: string): T {
    if (ip === undefined) return config;
    const stream = () => {
        const socket = new Socket();
        const connect = socket.connect.bind(socket);
        return Object.assign(socket, { connect: (port: number) => connect(port, ip) });
    };
    return { ...config, stream };
}
