// Where connections come from. A source opens them, and the state machine says when. This file has
// the source for a member; those for the application's pool are in pool.ts.

import { Client, type ClientBase, type ClientConfig } from 'pg';
import { endpointOf, hostNameOf, withIp } from './addresses';
import { socketOf } from './driver';
import type { Origin } from './machine';
import { ignore } from './waiting';

/** The driver's side of a connection, from the beginning of its login */
export interface Session {
    /** Is rejected with the driver's error if the login fails */
    readonly opened: Promise<ClientBase>;
    /** Ends the login or the connection; is called once. A pool gets back one that is reusable. */
    close(isReusable: boolean): void;
}

export interface Source {
    readonly origin: Origin;
    /** The name to look up before each login, if there is one */
    readonly hostName?: string;
    /** Begins a login, at this address of the host name. It can also throw at once. */
    open(ip?: string): Session;
}

/** Keeps a connection from holding the process. The state machine's timer does that if need be. */
export function unref(client?: ClientBase): void {
    socketOf(client)?.unref?.();
}

/** A server that the client connects to itself. A given one can also be a proxy or a pooler. */
export class MemberSource implements Source {
    constructor(
        readonly config: ClientConfig,
        readonly origin: 'given' | 'learned',
    ) {}

    /** The host and the port with a space between, or undefined if the driver rejects the URL */
    get address(): string | undefined {
        const endpoint = endpointOf(this.config);
        return endpoint && `${endpoint.host} ${endpoint.port}`;
    }

    /** A learned member is one server, whatever its addresses are. */
    get hostName(): string | undefined {
        return this.origin === 'given' ? hostNameOf(this.config) : undefined;
    }

    /** Returns a learned member at this address, with the same login and checks of TLS. */
    withAddress(host: string, port: number): MemberSource {
        // For the driver, a URL overrides the other fields, and its query overrides its host.
        let connectionString = this.config.connectionString?.replace(/#.*/s, '');
        if (connectionString) {
            const separator = connectionString.includes('?') ? '&' : '?';
            connectionString += `${separator}host=${host}&port=${port}`;
        }
        return new MemberSource({ connectionString, host, port }, 'learned');
    }

    open(ip?: string): Session {
        const config = { ...this.config, fallback_application_name: 'pg-quorum-node' };
        const client = new Client(withIp(config, ip));
        // Without a listener, an error after close() would end the process.
        client.on('error', ignore);
        const opened = client.connect().then(() => client);
        unref(client);
        return {
            opened,
            close() {
                client.end().catch(ignore);
                // The driver would wait for the other side to close.
                socketOf(client)?.destroy();
            },
        };
    }
}
