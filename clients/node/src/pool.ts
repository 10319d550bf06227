// The source of a client that uses the application's pool. While the application has all of its
// connections, the poller gets an overflow connection, so that renewals go on.

import { Pool, type PoolClient } from 'pg';
import { socketOf } from './driver';
import { classifyFailure, isOtherCluster, QuorumError } from './errors';
import {
    type BorrowedConnection,
    breaksConnection,
    IDLE_TIMEOUT,
    LOGIN_TIMEOUT,
    type Outcome,
    type Source,
    withTimeout,
} from './source';
import { ignore } from './waiting';

/** Milliseconds for which a poll waits for an exhausted pool before it tries the overflow too */
const OVERFLOW_DELAY = 500;

/** With a pool there is no other member to ask, so a refusal is not transient. */
function makeRefusalFinal(outcome: Outcome): void {
    if (outcome instanceof QuorumError && outcome.refusal) outcome.transient = false;
}

/** Source describes the public members. */
export class PoolSource implements Source {
    readonly serverCount = 1;
    readonly statementSlots: number;
    onClusterReplaced?: () => void;
    /** Has the overflow connection; is made when that is first needed */
    private overflowPool?: Pool;

    constructor(private readonly pool: Pool) {
        this.statementSlots = pool.options?.max <= 2 ? 1 : 2;
    }

    async borrow(
        signal: AbortSignal,
        timeoutFactor: number,
        urgent: boolean,
    ): Promise<BorrowedConnection> {
        const client = await this.takeConnection(signal, timeoutFactor, urgent);
        // The statement gets the error too. Without a listener, the event would end the process.
        client.on('error', ignore);
        return { client, release: (outcome) => this.release(client, outcome) };
    }

    closeIdle(): void {
        void this.overflowPool?.end();
        this.overflowPool = undefined;
    }

    private get isExhausted(): boolean {
        return this.pool.idleCount === 0 && this.pool.totalCount >= this.pool.options?.max;
    }

    /** Returns the first connection that the pool or the overflow offers. */
    private async takeConnection(
        signal: AbortSignal,
        timeoutFactor: number,
        urgent: boolean,
    ): Promise<PoolClient> {
        if (this.pool.ending && !urgent) throw new QuorumError('the pool has been ended');
        // A program may end its pool without waiting for close(), which still has keys to remove.
        const overflowIsReady = Boolean(this.overflowPool?.idleCount);
        const skipsPool = urgent && (this.pool.ending || (this.isExhausted && overflowIsReady));
        const firstPool = skipsPool ? this.ensureOverflowPool() : this.pool;
        const firstOffer = firstPool.connect();

        const offers = [firstOffer];
        let taken: PoolClient | undefined;
        try {
            if (urgent && !skipsPool) {
                const prompt = await withTimeout(firstOffer, OVERFLOW_DELAY, signal).catch(ignore);
                if (!prompt && this.isExhausted) {
                    signal.throwIfAborted();
                    offers.push(this.ensureOverflowPool().connect());
                }
            }
            // If all offers fail, the error is that of the first.
            const fastest = Promise.any(offers).catch(() => firstOffer);
            taken = await withTimeout(fastest, LOGIN_TIMEOUT * timeoutFactor, signal);
            return taken;
        } catch (cause) {
            const error = classifyFailure(cause, 'login');
            makeRefusalFinal(error);
            throw error;
        } finally {
            // A request to a pool cannot be withdrawn, so unused offers go back when they arrive.
            const releaseIfUnused = (client: PoolClient) => {
                if (client !== taken) client.release();
            };
            for (const offer of offers) offer.then(releaseIfUnused, ignore);
        }
    }

    private release(client: PoolClient, outcome: Outcome): void {
        if (isOtherCluster(outcome)) this.onClusterReplaced?.();
        makeRefusalFinal(outcome);

        const isBroken = breaksConnection(outcome);
        client.release(isBroken);
        if (isBroken) {
            // The pool would wait for the other side to close.
            socketOf(client)?.destroy();
        } else {
            client.off('error', ignore);
        }
    }

    /** Returns a pool of one connection, with the settings of the application's pool. */
    private ensureOverflowPool(): Pool {
        if (this.overflowPool) return this.overflowPool;
        const { pool } = this;
        const overflowPool = new Pool({
            ...pool.options,
            password: pool.options.password, // is not enumerable
            Client: (pool as Pick<Pool['options'], 'Client'>).Client,
            max: 1,
            min: 0,
            idleTimeoutMillis: IDLE_TIMEOUT,
            connectionTimeoutMillis: LOGIN_TIMEOUT,
            allowExitOnIdle: true,
        });
        overflowPool.on('error', ignore);
        // The application's listeners may set a role or a prefix.
        overflowPool.on('connect', (client) => pool.emit('connect', client));
        this.overflowPool = overflowPool;
        return overflowPool;
    }
}
