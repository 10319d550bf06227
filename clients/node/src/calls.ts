// Sends requests. A poll, which has items, is tried once, and poller.ts decides what follows a
// failure. A call, that is a transaction or once(), is repeated here as far as that is safe.

import assert from 'node:assert';
import { randomBytes } from 'node:crypto';
import type { ClientBase } from 'pg';
import {
    classifyFailure,
    closedError,
    isPollUnavailable,
    QuorumError,
    ResponseTimeout,
    withMaybeExecuted,
} from './errors';
import { Keyspace } from './keyspace';
import type { PollResponse } from './protocol';
import {
    type BorrowedConnection,
    type Outcome,
    RESPONSE_TIMEOUT,
    type Source,
    withTimeout,
} from './source';
import { checkPrefix, type ResultRow, runFallback, runPoll } from './statement';
import { abortable, Condition, linkedController, sleep } from './waiting';

/** The response timeout of a call that writes, in milliseconds */
const WRITE_TIMEOUT = 5000;
/** No data arrives while a request is uploaded, so each so many bytes get one more timeout. */
const UPLOAD_BYTES_PER_TIMEOUT = 250_000;
const MAX_TIMEOUT_FACTOR = 4;
/** A response lowers the timeouts to no less than this multiple of the time that it took. */
const TIMEOUT_MARGIN = 4;
const BACKOFF_PER_FAILURE = 50;
const MAX_BACKOFF = 500;

/** A 'poll' is the poller's own, and urgent. A 'side poll' is the loader's or the renewer's. */
export type RequestKind = 'poll' | 'side poll' | 'call';

/** Returns the fields of a request once there is a connection, or undefined to send nothing. */
type RequestBuilder = (connection: BorrowedConnection) => object | undefined;

/** What a call does to the store. An idempotent write can be repeated with the same result. */
export type Effect = 'read only' | 'idempotent write' | 'at most once write';

/** A call, across its attempts */
interface Call {
    /** Returns the fields for an attempt, or throws to end the call */
    readonly fields: () => object;
    readonly effect: Effect;
    readonly giveUpAt: number;
    /** Is aborted when the call is cancelled or the client is closed */
    readonly signal: AbortSignal;
    /** The attempts that were sent, less those that are known not to have been executed */
    possibleExecutions: number;
}

/** Returns a random delay for the attempt after so many failures in a row; 0 after the first. */
export function backoff(failures: number): number {
    const delay = Math.min(BACKOFF_PER_FAILURE * (failures - 1), MAX_BACKOFF);
    return delay * (1 + Math.random());
}

/** Sends the requests of one client, and has the state that all parts of the client share. */
export class Caller {
    /** Is aborted when close() begins, with the error for all that it ends */
    readonly closing = linkedController();
    /** Ends the statements in flight; is replaced after use */
    private statements = linkedController();

    private readonly keyspace = new Keyspace((error) => this.warn(error));
    private handshakeInFlight?: Promise<void>;
    /** Whether the last response came from the fallback script */
    private needsFallback = false;
    /** Multiplies all timeouts. It doubles whenever each server has timed out once. */
    private timeoutFactor = 1;
    /** The last call that has given up in an outage, until there is a response again */
    private outage?: { error: QuorumError; gaveUpAt: number };

    private usedSlots = 0;
    private readonly slotWaiters = { high: new Condition(), low: new Condition() };

    /** @param retryTimeout for how many milliseconds calls try in an outage */
    constructor(
        readonly source: Source,
        readonly name: string,
        readonly retryTimeout: number,
        private readonly onError: (error: Error) => void,
    ) {
        source.onClusterReplaced = () => this.keyspace.forgetCluster();
    }

    /** Returns the client's name with a random suffix, for one acquisition or registration. */
    uniqueName(): string {
        return `${this.name}#${randomBytes(8).toString('hex')}`;
    }

    /** Passes an error to the application's handler; later, so that its throw ends no renewal. */
    warn(error: Error): void {
        queueMicrotask(() => this.onError(error));
    }

    /**
     * Tries a request once, after the handshake. Returns its response, or an empty one if the
     * builder has chosen to send nothing. Throws what classifyFailure() returns.
     */
    async send(timeout: number, kind: RequestKind, build: RequestBuilder): Promise<PollResponse> {
        if (this.keyspace.prefix === undefined) {
            // All requests wait for one handshake, and share its failure.
            this.handshakeInFlight ??= this.handshake();
            await this.handshakeInFlight;
        }
        return await this.exchange(timeout, kind, build);
    }

    /**
     * Sends a call until it gets a response, and returns that. Throws the reason of `cancel`, or a
     * QuorumError when the failure is final or the client is closed. The statement of a cancelled
     * call runs on, because others need its connection afterwards.
     */
    async call(fields: () => object, effect: Effect, cancel?: AbortSignal): Promise<PollResponse> {
        const giveUpAt = performance.now() + this.retryTimeout;
        const controller = linkedController(this.closing.signal, cancel);
        const { signal } = controller;
        const call: Call = { fields, effect, giveUpAt, signal, possibleExecutions: 0 };
        try {
            signal.throwIfAborted();
            const response = this.withStatementSlot(signal, 'low', () => this.repeatCall(call));
            return await abortable(response, signal);
        } catch (error) {
            cancel?.throwIfAborted();
            const maybeExecuted = effect !== 'read only' && call.possibleExecutions > 0;
            throw withMaybeExecuted(error, maybeExecuted);
        } finally {
            controller.abort(null); // null saves the cost of making an error
        }
    }

    /**
     * Runs an action when a statement slot is free. All statements but the poller's own need one,
     * so that a connection is always left for renewals. Throws the reason of the signal if that
     * ends the wait, or the error of the action.
     */
    async withStatementSlot<T>(
        signal: AbortSignal | undefined,
        priority: 'high' | 'low',
        action: () => Promise<T>,
    ): Promise<T> {
        if (this.usedSlots < this.source.statementSlots) {
            this.usedSlots++;
        } else {
            await this.slotWaiters[priority].wait(signal);
        }
        try {
            return await action();
        } finally {
            this.releaseStatementSlot();
        }
    }

    /**
     * Returns whether to give up after so many failures, of which this was the last. Transient
     * errors are borne until `giveUpAt`, and in any case until each server has had an attempt.
     */
    isFinal(error: unknown, giveUpAt: number, failures: number): boolean {
        const isTransient = error instanceof QuorumError && error.transient;
        if (!isTransient) return true;
        return performance.now() >= giveUpAt && failures > this.source.serverCount;
    }

    /** Ends all statements, and closes all connections. Later statements open new ones. */
    disconnect(): void {
        this.statements.abort(closedError());
        this.statements = linkedController();
        this.source.closeIdle();
    }

    /** Hands the slot to the next waiter, if there is one. It then stays counted as used. */
    private releaseStatementSlot(): void {
        assert(this.usedSlots > 0, 'only a slot that is in use is released');
        for (const waiters of [this.slotWaiters.high, this.slotWaiters.low]) {
            const handedOver = waiters.wakeOne();
            if (handedOver) return;
        }
        this.usedSlots--;
    }

    /** Makes the attempts of a call, which has a statement slot. */
    private async repeatCall(call: Call): Promise<PollResponse> {
        const { effect, giveUpAt, signal } = call;
        // If the calls ahead of this one have failed for all of its time, it need not try itself.
        if (this.outage && this.outage.gaveUpAt > giveUpAt) throw this.outage.error;

        const timeout = effect === 'read only' ? RESPONSE_TIMEOUT : WRITE_TIMEOUT;
        const build: RequestBuilder = ({ directFields }) => {
            if (signal.aborted) return undefined;
            const fields = call.fields();
            call.possibleExecutions++;
            return { ...fields, ...directFields };
        };
        for (let failures = 1; ; failures++) {
            const executionsBefore = call.possibleExecutions;
            try {
                return await this.send(timeout, 'call', build);
            } catch (error) {
                if (!(error instanceof QuorumError) || signal.aborted) throw error;
                if (error.maybeExecuted && effect === 'at most once write') throw error;
                if (!error.maybeExecuted) call.possibleExecutions = executionsBefore;

                if (this.isFinal(error, giveUpAt, failures)) {
                    const gaveUpAt = performance.now();
                    this.outage = error.transient ? { error, gaveUpAt } : undefined;
                    throw error;
                }
                this.warn(error);
            }
            await sleep(backoff(failures), signal);
        }
    }

    /** Sends an empty poll, whose response gives the client its keyspace. */
    private async handshake(): Promise<void> {
        try {
            const build: RequestBuilder = ({ directFields }) => ({ items: [], ...directFields });
            await this.exchange(RESPONSE_TIMEOUT, 'poll', build);
            this.source.randomize?.();
        } catch (error) {
            // The requests that share this failure were not sent.
            throw withMaybeExecuted(error, false);
        } finally {
            this.handshakeInFlight = undefined;
        }
    }

    /** Borrows a connection, sends a request on it, and tells the source the outcome. */
    private async exchange(
        timeout: number,
        kind: RequestKind,
        build: RequestBuilder,
    ): Promise<PollResponse> {
        const { signal } = this.statements;
        let connection: BorrowedConnection | undefined;
        let outcome: Outcome = {};
        try {
            connection = await this.source.borrow(signal, this.timeoutFactor, kind === 'poll');
            const fields = build(connection);
            if (fields) outcome = await this.sendOn(connection, fields, timeout, signal);
            return outcome;
        } catch (cause) {
            outcome = classifyFailure(cause, kind === 'call' ? 'call' : 'poll');
            if (outcome.cause instanceof ResponseTimeout) this.raiseTimeouts();
            throw outcome;
        } finally {
            connection?.release(outcome);
        }
    }

    /** Binds a request to the keyspace, sends it, and learns from its response. */
    private async sendOn(
        { client, learnedCluster }: BorrowedConnection,
        fields: object,
        timeout: number,
        signal: AbortSignal,
    ): Promise<PollResponse> {
        const clusterFields = { cluster: learnedCluster, ...this.keyspace.cluster };
        const requestJson = JSON.stringify({
            ...fields,
            ...clusterFields,
            learned: learnedCluster ? true : undefined, // for the fallback script
            checks_prefix: true,
        });
        const uploadFactor = 1 + requestJson.length / UPLOAD_BYTES_PER_TIMEOUT;
        const fullTimeout = timeout * this.timeoutFactor * uploadFactor;

        const sentAt = performance.now();
        const row = this.runStatement(client, requestJson, 'txn' in fields || 'write' in fields);
        const [responseJson, sessionPrefix] = await withTimeout(row, fullTimeout, signal, client);
        checkPrefix(sessionPrefix, this.keyspace.prefix);
        const response = JSON.parse(responseJson) as PollResponse;

        this.keyspace.recordResponse(clusterFields, response, sessionPrefix);
        this.lowerTimeouts(performance.now() - sentAt);
        this.outage = undefined;
        this.needsFallback = response.fallback ?? false;
        return response;
    }

    /** Uses quorum.poll(), or the fallback script where that function is missing or denied. */
    private async runStatement(
        client: ClientBase,
        requestJson: string,
        isTxn: boolean,
    ): Promise<ResultRow> {
        const { prefix } = this.keyspace;
        // The script would put the values of a transaction into a text that the server may log.
        if (isTxn) return await runPoll(client, requestJson, prefix);

        if (!this.needsFallback) {
            try {
                return await runPoll(client, requestJson, prefix);
            } catch (error) {
                if (!isPollUnavailable(error)) throw error;
            }
        }
        return await runFallback(client, requestJson, prefix);
    }

    /** If no server answers in time, the cause is more likely a slow link than dead servers. */
    private raiseTimeouts(): void {
        const growth = 2 ** (1 / this.source.serverCount);
        this.timeoutFactor = Math.min(this.timeoutFactor * growth, MAX_TIMEOUT_FACTOR);
    }

    private lowerTimeouts(responseTime: number): void {
        const sufficientFactor = (TIMEOUT_MARGIN * responseTime) / RESPONSE_TIMEOUT;
        this.timeoutFactor = Math.max(1, Math.min(this.timeoutFactor, sufficientFactor));
    }
}
