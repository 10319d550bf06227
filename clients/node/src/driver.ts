// All that the library uses of node-postgres beyond its manual. package.json bounds the version of
// the driver, and the tests check each member. Where one is missing, as in pg-native, the library
// does without it.

import type { Socket } from 'node:net';
import type { Client, ClientBase, Pool, PoolConfig } from 'pg';

/** Returns the socket of a connection. Without it, only a whole response is a sign of life. */
export function socketOf(client?: ClientBase): Socket | undefined {
    return (client as Partial<Client> | undefined)?.connection?.stream as Socket | undefined;
}

/** Returns the backend's pid as the login has told it. Without it, no notifications come. */
export function backendPidOf(client: ClientBase): number | undefined {
    return (client as { processID?: number | null }).processID ?? undefined;
}

/** Returns whether the application has called end() of its pool. */
export function isEnding(pool: Pool): boolean {
    return Boolean(pool.ending);
}

/** Returns the settings of a pool, with its hooks. Without them, it has no spares. */
export function settingsOf(pool: Pool): PoolConfig | undefined {
    const { options, Client } = pool as Partial<Pool> & Pick<PoolConfig, 'Client'>;
    // The password is not enumerable.
    return options && { ...options, password: options.password, Client };
}
