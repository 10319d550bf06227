// Statements with a time limit, their errors, and their repetition on other members.

import { randomBytes } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import { Pool, type DatabaseError, type PoolClient } from 'pg';

/** Milliseconds for the reply to a statement that does not wait */
export const REPLY = 5000;

type Rows = (string | null)[][];

/** A call has failed. Unless `maybeExecuted` is true, it had no effect and will have none. */
export class QuorumError extends Error {
    override name = 'QuorumError';
    maybeExecuted = false;
    sqlstate?: string;
    /** @internal */
    transient = false;
    /** @internal The member that has refused the login */
    refusedBy?: number;

    get reason(): string | undefined {
        return reasonOf(this.cause);
    }
}

/** Another holder may have the lock. */
export class LockLost extends QuorumError {
    override name = 'LockLost';

    constructor(readonly lock: string, reason: string, options?: ErrorOptions) {
        super(`lock "${lock}" is no longer held: ${reason}`, options);
    }
}

/** Others have held the lock until the timeout. */
export class LockTimeout extends QuorumError {
    override name = 'LockTimeout';
}

/** Errors of the system have a code too, but no severity. */
export function sqlstate(error: unknown): string | undefined {
    return error instanceof Error && 'severity' in error && 'code' in error ? String(error.code) : undefined;
}

/** The stable word for an error of pg_quorum, in an error of this library or of the driver */
export function reasonOf(error: unknown): string | undefined {
    if (!sqlstate(error))
        return error instanceof Error ? reasonOf(error.cause) : undefined;
    // A real constraint has a schema.
    const { constraint, schema } = error as DatabaseError;
    return schema ? undefined : constraint;
}

/** Before 1.2.0, servers gave no reasons. */
export function refusesToken(error: unknown): boolean {
    const reason = reasonOf(error);
    return reason ? reason === 'stale_token' : sqlstate(error) === '40001';
}

export function duration(name: string, ms: number): number {
    if (!Number.isFinite(ms) || ms < 0)
        throw new RangeError(`${name} must be a number of milliseconds`);
    return ms;
}

export function interval(ms: number): string {
    return `${Math.ceil(ms)} milliseconds`;
}

/** A controller that follows other signals until it is aborted. AbortSignal.any would leak in Node 20. */
export function follow(...signals: (AbortSignal | undefined)[]): AbortController {
    const controller = new AbortController();
    setMaxListeners(0, controller.signal);
    for (const signal of signals) {
        const abort = () => controller.abort(signal?.reason);
        if (signal?.aborted)
            abort();
        if (controller.signal.aborted)
            break;
        signal?.addEventListener('abort', abort);
        controller.signal.addEventListener('abort', () => signal?.removeEventListener('abort', abort));
    }
    return controller;
}

/** Wait for a promise, or throw the reason of the signal. */
export function unless<T>(signal: AbortSignal, promise: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
        const abort = () => reject(signal.reason as Error);
        signal.addEventListener('abort', abort);
        void promise.then(resolve, reject).finally(() => signal.removeEventListener('abort', abort));
        if (signal.aborted)
            abort();
    });
}

/** A longer delay would make a timer fire at once. */
export const LONGEST_TIMER = 2 ** 31 - 1;

export async function sleep(ms: number, signal: AbortSignal): Promise<void> {
    let timer;
    try {
        await unless(signal, new Promise(resolve => timer = setTimeout(resolve, Math.min(ms, LONGEST_TIMER))));
    } finally {
        clearTimeout(timer);
    }
}

function ignore(): void {}

export function memberPool(member: string): Pool {
    const url = member.includes('://') ? member : `postgresql://${member}`;
    const pool = new Pool({
        connectionString: member ? url : undefined,
        max: Infinity,
        connectionTimeoutMillis: REPLY,
        allowExitOnIdle: true,
    });
    return pool.on('error', ignore);
}

export class Caller {
    readonly closing = follow();
    private current = 0;

    constructor(
        readonly pools: Pool[],
        readonly name: string,
        readonly patience: number,
        readonly warn: (error: Error) => void,
    ) {}

    uniqueName(): string {
        return `${this.name}#${randomBytes(8).toString('hex')}`;
    }

    /** Try once. After a failure, the next call goes to the next member. */
    async call(signal: AbortSignal, text: string, values: unknown[], limit = REPLY): Promise<Rows> {
        signal.throwIfAborted();
        const index = this.current;
        const attempt = follow(signal);
        const timer = setTimeout(() => attempt.abort(new Error(`timeout: no reply in ${limit} ms`)), limit);
        let connecting: Promise<PoolClient> | undefined;
        let client: PoolClient | undefined;
        let failed = false;
        try {
            connecting = this.pools[index].connect();
            client = await unless(attempt.signal, connecting);
            client.on('error', ignore);
            // The application may have changed the parsers of its pool.
            const types = { getTypeParser: () => String };
            return (await unless(attempt.signal, client.query<Rows[0]>({ text, values, types, rowMode: 'array' }))).rows;
        } catch (cause) {
            failed = true;
            if (!client)
                connecting?.then(late => late.release(), ignore);
            signal.throwIfAborted();
            if (cause instanceof TypeError)
                throw cause;
            const { message, code } = cause as NodeJS.ErrnoException;
            const error = new QuorumError(message || code, { cause });
            // Without a password, the driver gives up before the server can refuse.
            const state = error.sqlstate = sqlstate(cause) ?? (/client password must be/.test(message) ? '28P01' : undefined);
            const refused = !client && /^(28|3D000|42501)/.test(state ?? '');
            error.refusedBy = refused ? index : undefined;
            error.transient = !state || refused || /^(08|57|25006|40001|40P01|53300)/.test(state);
            error.maybeExecuted = !!client && (!state || /^(08|XX|57(?!P03))/.test(state));
            if (error.transient && index === this.current)
                this.current = (index + 1) % this.pools.length;
            throw error;
        } finally {
            clearTimeout(timer);
            attempt.abort();
            client?.release(failed);
            client?.off('error', ignore);
        }
    }

    /**
     * Repeat after transient errors until that time, and until each member has had its turn.
     * One member may lack a role for a while, so a refused login is final only when all have refused it.
     */
    async retry<T>(signal: AbortSignal, until: number, attempt: () => Promise<T>): Promise<T> {
        const refusers = new Set<number>();
        let maybeExecuted = false;
        for (let failures = 1; ; failures++) {
            try {
                return await attempt();
            } catch (error) {
                if (!(error instanceof QuorumError) || signal.aborted)
                    throw error;
                maybeExecuted = error.maybeExecuted ||= maybeExecuted;
                if (error.refusedBy !== undefined)
                    error.transient = refusers.add(error.refusedBy).size < this.pools.length;
                if (!error.transient || (performance.now() >= until && failures > this.pools.length))
                    throw error;
                this.warn(error);
            }
            await sleep(Math.min(50 * failures, 500) * (1 + Math.random()), signal);
        }
    }

    /** A statement that may be repeated, for at most so many milliseconds */
    insist(text: string, values: unknown[], most = Infinity): Promise<Rows> {
        const until = performance.now() + Math.min(most, this.patience);
        const { signal } = this.closing;
        return this.retry(signal, until, () => this.call(signal, text, values));
    }
}
