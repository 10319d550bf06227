// The sources of a client that uses the application's pool: the pool itself, and its spare. A pool
// of node-postgres has one host, and so one spare for each address of that.

import {
    Client,
    type ClientBase,
    type ClientConfig,
    Pool,
    type PoolClient,
    type PoolConfig,
} from 'pg';
import { hostNameOf, withIp } from './addresses';
import { settingsOf, socketOf } from './driver';
import { type Session, type Source, unref } from './source';
import { ignore } from './waiting';

/** The application's listeners of these may set a role or a prefix, or count connections. */
const POOL_EVENTS = ['connect', 'acquire', 'release', 'remove'] as const;

function giveBack(client: PoolClient, isReusable: boolean): void {
    if (!isReusable) client.on('error', ignore);
    client.release(!isReusable);
    // The pool would wait for the other side to close.
    if (!isReusable) socketOf(client)?.destroy();
}

/** Lends the connections of the application's pool */
class PoolSource implements Source {
    readonly origin = 'pool';
    /** Requests that nobody waits for. A pool cannot withdraw one, so it goes back on arrival. */
    private readonly abandoned = new Set<Promise<PoolClient>>();

    constructor(private readonly pool: Pool) {}

    open(): Session {
        const opened = this.request();
        let borrowed: PoolClient | undefined;
        opened.then((client) => (borrowed = client), ignore);
        return {
            opened,
            close: (isReusable) => {
                const client = borrowed;
                if (client) {
                    // The pool calls the application, which must not happen in the midst of a step.
                    queueMicrotask(() => giveBack(client, isReusable));
                } else {
                    this.abandon(opened);
                }
            },
        };
    }

    /** Takes up an abandoned request if the pool is exhausted, so that its queue does not grow. */
    private request(): Promise<PoolClient> {
        const [oldest] = this.abandoned;
        if (oldest === undefined || this.pool.waitingCount === 0) return this.pool.connect();
        this.abandoned.delete(oldest);
        return oldest;
    }

    private abandon(request: Promise<PoolClient>): void {
        this.abandoned.add(request);
        request.then(
            (client) => this.abandoned.delete(request) && client.release(),
            () => this.abandoned.delete(request),
        );
    }
}

/** Opens connections with the settings and hooks of the application's pool, but outside of it */
class SpareSource implements Source {
    readonly origin = 'spare';

    constructor(private readonly pool: Pool) {}

    get hostName(): string | undefined {
        return hostNameOf(settingsOf(this.pool)!);
    }

    /** Each connection has a pool of its own, so that the driver runs all of its hooks. */
    open(ip?: string): Session {
        const settings = withIp(settingsOf(this.pool)!, ip);
        const logins: ClientBase[] = [];
        const ownPool = new Pool({ ...settings, Client: recording(settings, logins), max: 1 });
        ownPool.on('error', ignore);
        for (const event of POOL_EVENTS) {
            ownPool.on(event, (...args: unknown[]) => this.pool.emit(event, ...args));
        }

        const opened = ownPool.connect();
        unref(logins.at(0));
        return {
            opened,
            close() {
                opened.then((client) => giveBack(client, false), ignore);
                // This also ends a login that is under way.
                socketOf(logins.at(0))?.destroy();
            },
        };
    }
}

/** Returns a pool's class of clients, extended to list its instances before they log in. */
function recording(settings: PoolConfig, instances: ClientBase[]): PoolConfig['Client'] {
    return class extends ((settings.Client ?? Client) as typeof Client) {
        constructor(config?: ClientConfig) {
            super(config);
            this.on('error', ignore);
            instances.push(this);
        }
    };
}

/** Returns the sources for the application's pool, in the order that the state machine expects. */
export function sourcesOfPool(pool: Pool): Source[] {
    const hasSpare = settingsOf(pool) !== undefined;
    return hasSpare ? [new PoolSource(pool), new SpareSource(pool)] : [new PoolSource(pool)];
}
