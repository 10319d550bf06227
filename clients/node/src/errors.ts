// The library's errors, and what those of the driver mean.

import type { DatabaseError } from 'pg';

/** A call has failed. Unless `maybeExecuted` is true, it had no effect and will have none. */
export class QuorumError extends Error {
    override name = 'QuorumError';
    maybeExecuted = false;
    sqlstate?: string;
    /** @internal */
    transient = false;
    /** @internal This member will not serve the client, but another one may. */
    refusal = false;

    get reason(): string | undefined {
        return reasonOf(this.cause);
    }
}

/** Another holder may have the lock. */
export class LockLost extends QuorumError {
    override name = 'LockLost';

    constructor(
        readonly lock: string,
        reason: string,
        options?: ErrorOptions,
    ) {
        super(`lock "${lock}" is no longer held: ${reason}`, options);
    }
}

/** Others have held the lock until the timeout. */
export class LockTimeout extends QuorumError {
    override name = 'LockTimeout';
}

/** A watch cannot go on without a gap: the history was compacted, or the cluster replaced. */
export class HistoryLost extends QuorumError {
    override name = 'HistoryLost';
}

/** The server has not answered in time. */
export class Silence extends Error {
    constructor(ms: number) {
        super(`timeout: no reply in ${Math.round(ms)} ms`);
    }
}

/** Errors of the system have a code too, but no severity. */
export function sqlstate(error: unknown): string | undefined {
    return error instanceof Error && 'severity' in error && 'code' in error
        ? String(error.code)
        : undefined;
}

/** The stable word for an error of pg_quorum, in an error of this library or of the driver */
export function reasonOf(error: unknown): string | undefined {
    if (!sqlstate(error)) return error instanceof Error ? reasonOf(error.cause) : undefined;
    // A real constraint has a schema.
    const { constraint, schema } = error as DatabaseError;
    return schema ? undefined : constraint;
}

/** Before 1.2.0, servers gave no reasons. */
export function refusesToken(error: unknown): boolean {
    const reason = reasonOf(error);
    return reason ? reason === 'stale_token' : sqlstate(error) === '40001';
}

export function isOtherCluster(error: unknown): boolean {
    return (
        error instanceof QuorumError && error.sqlstate === '57P03' && error.reason === 'wrong_state'
    );
}

export function isOtherPrefix(error: unknown): boolean {
    return (
        error instanceof QuorumError &&
        error.sqlstate === '55000' &&
        error.reason === 'prefix_mismatch'
    );
}

/** The meaning of a failure. Items have errors of their own, so that of a whole poll is the member's. */
export function classify(cause: unknown, during: 'login' | 'call' | 'poll'): Error {
    if (cause instanceof TypeError || cause instanceof QuorumError) return cause;
    const { message, code } = Object(cause) as NodeJS.ErrnoException;
    // Without a password, the driver gives up before the server can refuse.
    const state = sqlstate(cause) ?? (/client password must be/.test(message) ? '28P01' : '');
    const old = /^(42883|3F000)/.test(state) || reasonOf(cause) === 'old_extension';
    const error = new QuorumError(
        old
            ? `the database needs version 1.2 of the extension pg_quorum: ${message}`
            : message || code,
        { cause },
    );
    error.sqlstate = state || undefined;
    const outage = !state || /^(08|57|25006|40001|40P01|53300)/.test(state);
    error.refusal = old || isOtherPrefix(error) || (!outage && during !== 'call');
    error.transient = outage || error.refusal;
    error.maybeExecuted = during !== 'login' && (!state || /^(08|XX|57(?!P03|P05))/.test(state));
    return error;
}

/** One failure can end many calls, of which only some may have been executed. */
export function withOutcome(error: unknown, maybeExecuted: boolean): unknown {
    if (!(error instanceof QuorumError) || error.constructor !== QuorumError) return error;
    return Object.assign(new QuorumError(error.message, { cause: error.cause }), error, {
        maybeExecuted,
    });
}
