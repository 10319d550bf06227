// Where connections come from. A source opens them, and the state machine says when. This file has
// the source for a member; those for the application's pool are in pool.ts.

import { Client, type ClientBase, type ClientConfig } from 'pg';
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
    /** Begins a login. It can also throw at once. */
    open(): Session;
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
        try {
            // Only the driver knows all forms of a URL, and the defaults. This does not connect.
            const { host, port } = new Client(this.config);
            return `${host} ${port}`;
        } catch {
            return undefined;
        }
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

    open(): Session {
        const client = new Client({ ...this.config, fallback_application_name: 'pg-quorum-node' });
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
