// Locks and semaphores. clients/README.md gives the reasons for the times.

import type { ClientBase } from 'pg';
import { LockLost, LockTimeout, QuorumError, refusesToken, sqlstate } from './errors';
import { Item, stepOf, TTL } from './item';
import type { Loop } from './loop';
import { type Answer, encode } from './protocol';
import { at, duration, follow, onAbort, unless } from './waiting';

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
    /** Where observers find the holder */
    address?: string;
}

export interface LockOptions extends LeaderOptions {
    /** For how long to wait for other holders; without limit by default */
    timeoutMs?: number;
}

/** A place in the queue of a lock, from the wait to the release */
export class Hold extends Item {
    private readonly lost = new AbortController();
    private readonly fields: Record<string, unknown>;
    private deadline = -Infinity;
    /** Whether the last request was sent after the timeout, so that its answer decides */
    private lastTry = false;
    private unanswered = 0;
    private timer?: NodeJS.Timeout;

    constructor(
        private readonly loop: Loop,
        private readonly name: string,
        capacity: number,
        options: LockOptions,
    ) {
        super();
        const ttl = duration('ttlMs', options.ttlMs ?? TTL);
        // Release 1.1 has let the server convert it, as from an environment variable that may be unset.
        capacity = Number(capacity ?? 1);
        // What the server cannot parse would fail the poll of all items.
        if (!/^[1-9]\d{0,8}$/.test(String(capacity)))
            throw Object.assign(new QuorumError('capacity must be a small positive integer'), {
                sqlstate: '22023',
            });
        this.fields = {
            lock: encode('name', name),
            holder: encode('name', loop.caller.uniqueName()),
            ttl_ms: ttl,
            capacity,
            address: options.address ? encode('address', options.address) : undefined,
        };
        this.step = stepOf(ttl);
        this.queue = `${capacity} ${name}`;
        if (options.timeoutMs !== undefined)
            this.until = performance.now() + duration('timeoutMs', options.timeoutMs);
    }

    async run<T>(work: Work<T>, signal?: AbortSignal): Promise<T> {
        if (typeof work !== 'function') throw new TypeError('work must be a function');
        await this.acquire(signal);
        onAbort(
            this.lost.signal,
            onAbort(this.loop.caller.closing.signal, () => this.end('the client is closed')),
        );
        this.checkDeadline();
        const stop = follow(this.lost.signal, signal).signal;
        const check = () => {
            this.checkDeadline();
            stop.throwIfAborted();
        };
        let result;
        try {
            check();
            result = await work({
                token: BigInt(this.token!),
                signal: stop,
                check,
                fence: (client) => this.fence(client),
            });
        } catch (error) {
            await this.release(error);
            throw error;
        }
        await this.release();
        return result;
    }

    request(due: boolean): object {
        // Spreading the fields would be several times slower, and there can be thousands in a poll.
        const {
            token,
            fields: { lock, holder, ttl_ms, capacity, address },
        } = this;
        this.unanswered++;
        this.lastTry = performance.now() >= this.until;
        return {
            lock,
            holder,
            ttl_ms,
            capacity,
            address,
            token,
            admitted: this.share === 'hold' || undefined,
            peek: !due || undefined,
            try: (this.lastTry && !token) || undefined,
        };
    }

    receive(answer: Answer, sent?: number): void {
        if (this.share === 'hold') this.checkDeadline(); // a late reply revives nothing
        if (sent !== undefined) this.unanswered--;
        if (sent !== undefined && answer.ttl_ms) {
            const step = Number(answer.ttl_ms) / 5;
            this.deadline = sent + 4 * step;
            this.due = sent + Math.min(step, this.step);
        }
        if (this.share === 'hold') {
            if (answer.lost) this.end('it has expired or was revoked');
        } else if (sent !== undefined || answer.token === this.token) {
            this.advance(answer);
        }
    }

    override fail(error: Error): void {
        super.fail(error);
        if (this.share === 'hold') this.end(error.message);
    }

    private advance({ admitted, lost }: Answer): void {
        const ready =
            admitted && this.deadline - performance.now() > (this.lastTry ? 0 : 2 * this.step);
        this.share = ready ? 'hold' : lost ? 'enter' : 'wait';
        this.follows = this.share === 'wait';
        this.rank = Number(this.token);
        if (lost) this.token = undefined;
        if (ready) this.until = Infinity;
        else if (lost || admitted) this.due = 0;
        if (this.lastTry && !ready)
            this.loop.remove(this, new LockTimeout(`lock "${this.name}" is held by others`));
        this.due = Math.min(this.due, this.until);
    }

    private async acquire(signal?: AbortSignal): Promise<void> {
        this.loop.add(this);
        try {
            await this.waitFor(() => this.share === 'hold', signal);
        } catch (error) {
            // A try that found no room has written nothing, unless another request is still on its way.
            if (error instanceof LockTimeout && !this.token && this.unanswered === 0) throw error;
            const left = this.loop.leave(this, `a place in the queue of "${this.name}"`);
            // A program that gives up often exits next.
            if (error instanceof LockTimeout) await unless(signal, left);
            throw error;
        }
    }

    /** End the hold if the deadline has passed, or else look again then. */
    private checkDeadline(): void {
        clearTimeout(this.timer);
        if (performance.now() >= this.deadline) this.end('it could not be renewed in time');
        else if (!this.lost.signal.aborted)
            this.timer = at(this.deadline, () => this.checkDeadline());
    }

    private end(reason: string): void {
        if (!this.lost.signal.aborted) this.lost.abort(new LockLost(this.name, reason));
        clearTimeout(this.timer);
        this.loop.remove(this);
    }

    /** The query is sent before the first await, so a COMMIT cannot overtake it. */
    private async fence(client: Pick<ClientBase, 'query'>): Promise<void> {
        if (typeof client?.query !== 'function')
            throw new TypeError('fence() needs a client of node-postgres');
        // A pool may give each query to another connection.
        if ('idleCount' in client) throw noTransaction();
        const reply = client.query(fenceQuery(this.name, BigInt(this.token!)));
        if (typeof reply?.then !== 'function')
            throw new TypeError('fence() needs a client whose query() returns a promise');
        try {
            await reply;
        } catch (cause) {
            if (sqlstate(cause) === '25P01') throw noTransaction({ cause });
            if (!refusesToken(cause)) throw cause;
            this.end('its token was refused');
            throw new LockLost(this.name, 'its token was refused', { cause });
        }
    }

    /** Throws if the lock was lost before. */
    private async release(cause?: unknown): Promise<void> {
        this.checkDeadline();
        let lost = this.lost.signal.reason as LockLost | undefined;
        this.end('it was released');
        const answer = await this.loop.leave(
            this,
            `lock "${this.name}"`,
            this.deadline - performance.now(),
        );
        if (answer?.lost) lost ??= new LockLost(this.name, 'it has expired or was revoked');
        if (lost && cause !== lost) lost.cause = cause;
        if (lost) throw lost;
    }
}
