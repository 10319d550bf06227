// Connections from the application's pool.

import { Pool, type PoolClient } from 'pg';
import { classify, isOtherCluster, QuorumError } from './errors';
import type { Reply } from './protocol';
import { IDLE, isBroken, type Loan, REPLY, socketOf, type Source, within } from './source';
import { ignore } from './waiting';

/** After so many milliseconds, a poll no longer waits only for a pool that is exhausted. */
const EXHAUSTED = 500;

export class SharedPool implements Source {
    readonly servers = 1;
    readonly spare: number;
    onReplaced?: () => void;
    /** One more connection, for renewals while the application uses all of its own */
    private reserve?: Pool;

    constructor(private readonly pool: Pool) {
        this.spare = pool.options?.max <= 2 ? 1 : 2;
    }

    async borrow(signal: AbortSignal, slowness: number, urgent: boolean): Promise<Loan> {
        const client = await this.take(signal, slowness, urgent);
        client.on('error', ignore);
        const end = (outcome: Reply | Error) => {
            if (isOtherCluster(outcome)) this.onReplaced?.();
            const broken = isBroken(SharedPool.judge(outcome));
            client.release(broken);
            // The pool would wait for the other side to close.
            if (broken) socketOf(client)?.destroy();
            else client.off('error', ignore);
        };
        return { client, end };
    }

    closeIdle(): void {
        void this.reserve?.end();
        this.reserve = undefined;
    }

    private get exhausted(): boolean {
        return this.pool.idleCount === 0 && this.pool.totalCount >= this.pool.options?.max;
    }

    private async take(
        signal: AbortSignal,
        slowness: number,
        urgent: boolean,
    ): Promise<PoolClient> {
        if (this.pool.ending && !urgent) throw new QuorumError('the pool has been ended');
        // A program may end its pool without waiting for close().
        const unfit = urgent && (this.pool.ending || (this.exhausted && !!this.reserve?.idleCount));
        const offers = [(unfit ? this.reservePool() : this.pool).connect()];
        let client: PoolClient | undefined;
        try {
            if (
                urgent &&
                !unfit &&
                !(await within(EXHAUSTED, signal, offers[0]).catch(ignore)) &&
                this.exhausted
            ) {
                signal.throwIfAborted();
                offers.push(this.reservePool().connect());
            }
            return (client = await within(
                REPLY * slowness,
                signal,
                Promise.any(offers).catch(() => offers[0]),
            ));
        } catch (cause) {
            throw SharedPool.judge(classify(cause, 'login'));
        } finally {
            for (const offer of offers)
                offer.then((late) => late === client || late.release(), ignore);
        }
    }

    /** The application's listeners may set a role or a prefix. */
    private reservePool(): Pool {
        const { pool } = this;
        return (this.reserve ??= new Pool({
            ...pool.options,
            password: pool.options.password,
            Client: (pool as Pick<Pool['options'], 'Client'>).Client,
            max: 1,
            min: 0,
            idleTimeoutMillis: IDLE,
            connectionTimeoutMillis: REPLY,
            allowExitOnIdle: true,
        })
            .on('error', ignore)
            .on('connect', (client) => pool.emit('connect', client)));
    }

    /** There is no other member to ask. */
    private static judge<T>(outcome: T): T {
        if (outcome instanceof QuorumError && outcome.refusal) outcome.transient = false;
        return outcome;
    }
}
