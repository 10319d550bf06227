// Where a statement gets its connection, and for how long it waits. The two sources are in
// connections.ts and pool.ts.

import type { ClientBase } from 'pg';
import { socketOf } from './driver';
import { isOtherPrefix, QuorumError, ResponseTimeout } from './errors';
import type { PollResponse } from './protocol';
import { ignore, onAbort, timerAt } from './waiting';

/** Milliseconds without any data after which a server's machine counts as dead */
export const RESPONSE_TIMEOUT = 2000;
/** Milliseconds that a login may take */
export const LOGIN_TIMEOUT = 5000;
/** Milliseconds after which an unused connection is closed */
export const IDLE_TIMEOUT = 10_000;

/** How a statement has ended. The response is empty if nothing was sent. */
export type Outcome = PollResponse | Error;

/** A connection, for one statement */
export interface BorrowedConnection {
    client: ClientBase;
    /**
     * Fields of a request by which the server recognizes a direct connection; undefined for a pool.
     * The items of a poll with these fields replace the connection's subscription.
     */
    directFields?: { pid?: number; members: boolean };
    /** For a learned member, the cluster that it must be in; undefined for a given one */
    learnedCluster?: string;
    /** Gives the connection back; must be called once. It can make an error no longer transient. */
    release(outcome: Outcome): void;
}

/** Provides connections: the client's own, or those of the application's pool */
export interface Source {
    /** The number of servers to try */
    readonly serverCount: number;
    /** How many statements may run at a time beside the poller's */
    readonly statementSlots: number;
    /** Gets the server's notifications, and `{ poll: true }` when a subscription is lost */
    onNotification?: (notification: PollResponse) => void;
    /** Is called when all given servers are in another cluster, and no learned one serves */
    onClusterReplaced?: () => void;
    /**
     * Is called after the handshake. Until then, servers are tried in the given order, so that all
     * clients get their keyspace from the same one.
     */
    randomize?(): void;
    /**
     * Returns a connection, or throws a classified error. Timeouts are multiplied by the factor.
     * An urgent statement may have renewals, and so goes before others.
     */
    borrow(
        signal: AbortSignal,
        timeoutFactor: number,
        urgent: boolean,
    ): Promise<BorrowedConnection>;
    /** Avoids the members that are in use, so that the next statement goes to another. */
    switchMember?(): void;
    /** Closes the connections that no statement uses. Later statements open new ones. */
    closeIdle(): void;
}

/**
 * Waits for a promise. Throws a ResponseTimeout after so many milliseconds, or the reason of the
 * signal. The timeout begins anew whenever the client gets data, so that a slow link is not taken
 * for a dead one.
 */
export function withTimeout<T>(
    promise: PromiseLike<T>,
    timeout: number,
    signal: AbortSignal,
    client?: ClientBase,
): Promise<T> {
    let stopListening = ignore;
    let timer: NodeJS.Timeout;
    let pendingRejection: NodeJS.Immediate | undefined;

    const restartTimer = () => {
        clearImmediate(pendingRejection);
        timer.refresh();
    };
    const socket = socketOf(client);
    socket?.on('data', restartTimer);

    const result = new Promise<T>((resolve, reject) => {
        timer = timerAt(performance.now() + timeout, () => {
            // After the process has stood still, timers run before sockets are read. So a response
            // that has arrived meanwhile gets one more turn of the event loop.
            pendingRejection = setImmediate(reject, new ResponseTimeout(timeout));
        });
        stopListening = onAbort(signal, reject);
        promise.then(resolve, reject);
    });
    return result.finally(() => {
        clearTimeout(timer);
        stopListening();
        socket?.off('data', restartTimer);
    });
}

/** Returns whether a connection must be closed after a statement with this outcome. */
export function breaksConnection(outcome: Outcome): outcome is QuorumError {
    if (!(outcome instanceof QuorumError)) return false;
    return outcome.transient || outcome.maybeExecuted || isOtherPrefix(outcome);
}
