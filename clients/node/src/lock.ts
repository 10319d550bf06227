// Locks and semaphores. clients/README.md gives the reasons for the times and for the order of the calls.

import type { ClientBase } from 'pg';
import {
    type Caller, duration, follow, interval, LockLost, LockTimeout, LONGEST_TIMER, QuorumError, refusesToken, REPLY,
    sleep, sqlstate,
} from './calls';

export const TTL = 15_000;
const LOCK_WAIT = 20_000;

const ACQUIRE = 'SELECT quorum.acquire($1::bytea, $2::text, $3::interval, $4::bigint, $5::interval)';
const RENEW = 'SELECT extract(epoch FROM quorum.renew($1::bytea, $2::bigint))';
const RELEASE = 'SELECT quorum.release($1::bytea, $2::bigint)';

/**
 * One query, so that a COMMIT cannot get between its statements; such a query has no parameters.
 * SAVEPOINT fails outside of a transaction, where a fence would protect nothing.
 */
function fenceQuery(name: string, token: bigint): string {
    return `SAVEPOINT pg_quorum; RELEASE pg_quorum; SET LOCAL pg_quorum.commit_mode = on_commit;
        SELECT quorum.assert_token(pg_catalog.decode('${Buffer.from(name).toString('hex')}', 'hex'), ${token}::bigint)`;
}

function noTransaction(options?: ErrorOptions): QuorumError {
    const error = new QuorumError('fence() needs a client that is in a transaction', options);
    return Object.assign(error, { sqlstate: '25P01' });
}

/** A lock that is held */
export interface Held {
    /** The fencing token: greater than that of every holder before */
    readonly token: bigint;
    /** Is aborted when the work must stop */
    readonly signal: AbortSignal;
    /** Throw if the work must stop. This reads the clock, and uses no network. */
    readonly check: () => void;
    /** Let the open transaction commit only if the lock is still held. */
    readonly fence: (client: Pick<ClientBase, 'query'>) => Promise<void>;
}

export type Work<T> = (held: Held) => T | PromiseLike<T>;

export interface LeaderOptions {
    /** For how long the lock outlasts a holder that has died; 15 seconds by default */
    ttlMs?: number;
    /** Ends the wait, and tells the work to stop */
    signal?: AbortSignal;
}

export interface LockOptions extends LeaderOptions {
    /** For how long to wait for other holders; without limit by default */
    timeoutMs?: number;
}

/** Time between renewals. The server raises a TTL to two seconds. */
export function stepOf(ttl: number): number {
    return Math.max(ttl, 2000) / 5;
}

export class Hold {
    private readonly lost: AbortController;
    private readonly ttl: number;
    private token = 0n;
    private deadline = -Infinity;
    private timer?: NodeJS.Timeout;

    constructor(private readonly caller: Caller, private readonly name: string, private readonly options: LockOptions) {
        this.ttl = duration('ttlMs', options.ttlMs ?? TTL);
        this.lost = follow(caller.closing.signal);
    }

    async run<T>(capacity: number, work: Work<T>): Promise<T> {
        const stop = follow(this.lost.signal, this.options.signal);
        try {
            await this.acquire(capacity, stop.signal);
            void this.keep();
            const check = () => {
                this.checkDeadline();
                stop.signal.throwIfAborted();
            };
            let result;
            try {
                result = await work({ token: this.token, signal: stop.signal, check, fence: client => this.fence(client) });
            } catch (error) {
                await this.release(error);
                throw error;
            }
            await this.release();
            return result;
        } finally {
            this.lost.abort();
            clearTimeout(this.timer);
        }
    }

    private get args(): unknown[] {
        return [Buffer.from(this.name), String(this.token)];
    }

    private async acquire(capacity: number, signal: AbortSignal): Promise<void> {
        const { timeoutMs } = this.options;
        const until = timeoutMs === undefined ? Infinity : performance.now() + duration('timeoutMs', timeoutMs);
        const args = [Buffer.from(this.name), this.caller.uniqueName(), interval(this.ttl), capacity];
        const attempt = async () => {
            const wait = Math.max(0, Math.min(LOCK_WAIT, until - performance.now()));
            const [[token]] = await this.caller.call(signal, ACQUIRE, [...args, interval(wait)], wait + REPLY);
            if (token === null)
                return false;
            this.token = BigInt(token);
            try {
                this.deadline = await this.renew(this.lost.signal, REPLY);
            } catch (error) {
                if (error instanceof QuorumError)
                    error.maybeExecuted = true;
                throw error;
            }
            return performance.now() < this.deadline;
        };
        while (!await this.caller.retry(signal, until, attempt)) {
            if (performance.now() >= until)
                throw new LockTimeout(`lock "${this.name}" is held by others`);
        }
    }

    /** Returns the new deadline. */
    private async renew(signal: AbortSignal, limit: number): Promise<number> {
        const sent = performance.now();
        const [[left]] = await this.caller.call(signal, RENEW, this.args, limit);
        return left === null ? -Infinity : sent + Number(left) * 1000 * 4 / 5;
    }

    private async keep(): Promise<void> {
        const { signal } = this.lost;
        const step = stepOf(this.ttl);
        const limit = Math.min(Math.max(step, 1000), REPLY);
        try {
            this.checkDeadline();
            for (;;) {
                await sleep(Math.min(step, (this.deadline - performance.now()) / 4), signal);
                const deadline = await this.caller.retry(signal, Infinity, () => this.renew(signal, limit));
                this.checkDeadline();       // a late reply revives nothing
                if (deadline === -Infinity)
                    this.end('it has expired or was revoked');
                this.deadline = Math.max(this.deadline, deadline);
            }
        } catch (error) {
            this.end((error as Error).message);
        }
    }

    /** End the hold if the deadline has passed, or else look again then. */
    private checkDeadline(): void {
        const left = this.deadline - performance.now();
        clearTimeout(this.timer);
        if (left <= 0)
            this.end('it could not be renewed in time');
        else if (!this.lost.signal.aborted)
            this.timer = setTimeout(() => this.checkDeadline(), Math.min(left, LONGEST_TIMER));
    }

    private end(reason: string): void {
        this.lost.abort(new LockLost(this.name, reason));
    }

    /** Not async: a wrong argument must also stop a caller who does not await the result. */
    private fence(client: Pick<ClientBase, 'query'>): Promise<void> {
        if (typeof client?.query !== 'function')
            throw new TypeError('fence() needs a client of node-postgres');
        // A pool may give each query to another connection.
        if ('idleCount' in client)
            throw noTransaction();
        const reply = client.query(fenceQuery(this.name, this.token));
        if (typeof reply?.then !== 'function')
            throw new TypeError('fence() needs a client whose query() returns a promise');
        return this.awaitFence(reply);
    }

    private async awaitFence(reply: Promise<unknown>): Promise<void> {
        try {
            await reply;
        } catch (cause) {
            if (sqlstate(cause) === '25P01')
                throw noTransaction({ cause });
            if (!refusesToken(cause))
                throw cause;
            this.end('its token was refused');
            throw new LockLost(this.name, 'its token was refused', { cause });
        }
    }

    /** Throws if the lock was lost before. */
    private async release(cause?: unknown): Promise<void> {
        this.checkDeadline();
        let lost = this.lost.signal.reason as Error | undefined;
        this.end('it was released');
        try {
            const [[held]] = await this.caller.insist(RELEASE, this.args, this.deadline - performance.now());
            if (held === 'f')
                lost ??= new LockLost(this.name, 'it has expired or was revoked');
        } catch (error) {
            this.caller.warn(new Error(`lock "${this.name}" stays until it expires`, { cause: error }));
        }
        if (lost instanceof LockLost && cause !== lost)
            lost.cause = cause;
        if (lost)
            throw lost;
    }
}
