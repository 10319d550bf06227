// Where a statement gets its connection, and for how long it waits.

import type { Socket } from 'node:net';
import type { Client, ClientBase } from 'pg';
import { isOtherPrefix, QuorumError, Silence } from './errors';
import type { Reply } from './protocol';
import { at, ignore, onAbort } from './waiting';

/** Milliseconds of silence after which a machine counts as dead, and those that a login or a write may take */
export const PROMPT = 2000;
export const REPLY = 5000;
/** Milliseconds after which an unused connection is closed */
export const IDLE = 10_000;

/** A connection, for one statement */
export interface Loan {
    client: ClientBase;
    /** The fields by which the server knows a direct connection. In a poll of items, they replace its subscription. */
    direct?: { pid?: number; members: boolean };
    /** The cluster that is expected at an address that was learned */
    cluster?: string;
    end(outcome: Reply | Error): void;
}

export interface Source {
    /** The number of servers to try */
    readonly servers: number;
    /** How many statements may run beside the loop's */
    readonly spare: number;
    onNotice?: (notice: Reply) => void;
    /** Called when all given servers are in another cluster, and no learned one serves */
    onReplaced?: () => void;
    /** Until this call, servers are tried in the given order, so that all clients get the same keyspace. */
    spread?(): void;
    /** Time limits are multiplied by the slowness. */
    borrow(signal: AbortSignal, slowness: number, urgent: boolean): Promise<Loan>;
    /** Give up the members that are in use. */
    moveOn?(): void;
    closeIdle(): void;
}

/** A native client has none. */
export function socketOf(client?: ClientBase): Socket | undefined {
    return (client as Partial<Client> | undefined)?.connection?.stream as Socket | undefined;
}

/** Wait for a promise. The limit begins anew whenever the client gets data, so a slow link is not taken for a dead one. */
export function within<T>(
    ms: number,
    signal: AbortSignal,
    promise: PromiseLike<T>,
    client?: ClientBase,
): Promise<T> {
    let stop = ignore;
    let timer: NodeJS.Timeout, verdict: NodeJS.Immediate;
    const heard = () => {
        clearImmediate(verdict);
        timer.refresh();
    };
    const socket = socketOf(client)?.on('data', heard);
    return new Promise<T>((resolve, reject) => {
        // After the process has stood still, timers run before the reply is read.
        timer = at(performance.now() + ms, () => (verdict = setImmediate(reject, new Silence(ms))));
        stop = onAbort(signal, reject);
        promise.then(resolve, reject);
    }).finally(() => {
        clearTimeout(timer);
        stop();
        socket?.off('data', heard);
    });
}

export function isBroken(outcome: Reply | Error): outcome is QuorumError {
    return (
        outcome instanceof QuorumError &&
        (outcome.transient || outcome.maybeExecuted || isOtherPrefix(outcome))
    );
}
