// Calls: transactions and once(). The state machine sends a call again after each failure, and this
// file ends it when that is not safe or takes too long.

import { randomBytes } from 'node:crypto';
import { type Connections, machineTime, type Sender } from './connections';
import { noAnswerError, QuorumError, withMaybeExecuted } from './errors';
import type { Send, Verdict } from './machine';
import type { PollResponse } from './protocol';
import { TimeLimit } from './time-limit';
import { linkedController, onAbort } from './waiting';

/** What a call does to the store. An idempotent write can be repeated with the same result. */
export type Effect = 'read only' | 'idempotent write' | 'at most once write';

export interface CallSignals {
    /** Ends the call at once. Its statement runs on, as others need the connection afterwards. */
    cancel?: AbortSignal;
    /** Prevents further attempts, but lets one that is in flight have its outcome */
    lapse?: AbortSignal;
}

/** A call, across its attempts */
interface Call {
    readonly fields: object;
    readonly effect: Effect;
    readonly giveUpAt: number;
    readonly timeLimit: TimeLimit;
    readonly lapse?: AbortSignal;
    readonly resolve: (response: PollResponse) => void;
    readonly reject: (error: unknown) => void;
    readonly stopListening: (() => void)[];
    isInFlight: boolean;
    /** Whether an attempt that has failed may have been executed */
    maybeExecuted: boolean;
    failures: number;
    lastFailure?: Error;
}

/** Makes the calls of one client, and has the state that all parts of the client share. */
export class Caller implements Sender {
    /** Is aborted when close() begins, with the error for all that it ends */
    readonly closing = linkedController();
    /** By number */
    private readonly calls = new Map<number, Call>();
    private lastNumber = 0;

    /** @param retryTimeout for how many milliseconds calls try in an outage */
    constructor(
        readonly connections: Connections,
        private readonly name: string,
        readonly retryTimeout: number,
    ) {
        connections.caller = this;
        onAbort(this.closing.signal, (error) => {
            for (const number of this.calls.keys()) this.fail(number, error);
        });
    }

    get keepsProcessAlive(): boolean {
        return this.calls.size > 0;
    }

    /** Returns the client's name with a random suffix, for one holder, instance or subscriber. */
    uniqueName(): string {
        return `${this.name}#${randomBytes(8).toString('hex')}`;
    }

    /** Passes an error to the application's handler. */
    warn(error: Error): void {
        this.connections.warn(error);
    }

    /**
     * Sends a call until it gets a response, and returns that. Throws the reason of a signal, or a
     * QuorumError when the failure is final or the client is closed.
     */
    call(fields: object, effect: Effect, { cancel, lapse }: CallSignals): Promise<PollResponse> {
        return new Promise((resolve, reject) => {
            cancel?.throwIfAborted();
            lapse?.throwIfAborted();
            this.checkUsable();

            const number = ++this.lastNumber;
            const onCancel = (reason: Error) => this.end(number)?.reject(reason);
            const onLapse = (reason: Error) => call.isInFlight || onCancel(reason);
            const call: Call = {
                fields,
                effect,
                giveUpAt: performance.now() + this.retryTimeout,
                timeLimit: new TimeLimit(),
                lapse,
                resolve,
                reject,
                stopListening: [onAbort(cancel, onCancel), onAbort(lapse, onLapse)],
                isInFlight: false,
                maybeExecuted: false,
                failures: 0,
            };
            this.calls.set(number, call);
            call.timeLimit.set(this.retryTimeout, () => {
                this.fail(number, call.lastFailure ?? noAnswerError());
            });

            const size = JSON.stringify(fields).length;
            this.connections.machine.calls.add(number, effect !== 'read only', size, machineTime());
            this.connections.wake();
        });
    }

    /**
     * Returns whether to give up after so many failures, of which this was the last. Transient
     * errors are borne until `giveUpAt`, and in any case until each server has had an attempt.
     */
    isFinal(error: unknown, giveUpAt: number, failures: number): boolean {
        const isTransient = error instanceof QuorumError && error.transient;
        if (!isTransient) return true;
        const serverCount = this.connections.machine.members.known.length;
        return performance.now() >= giveUpAt && failures > serverCount;
    }

    build(send: Send): object {
        const call = this.calls.get(send.call)!;
        call.isInFlight = true;
        return call.fields;
    }

    onResponse(send: Send, response: PollResponse): void {
        this.end(send.call)?.resolve(response);
    }

    onFailure(error: Error, verdict: Verdict, send?: Send): boolean {
        const numbers = new Set(verdict.waitingCalls);
        if (send) {
            this.endAttempt(send.call, error);
            numbers.add(send.call);
        }

        let someGoOn = false;
        for (const number of numbers) {
            const call = this.calls.get(number);
            if (!call) continue;
            call.failures++;
            call.lastFailure = error;
            if (this.isFinal(error, call.giveUpAt, call.failures)) {
                this.fail(number, error);
            } else {
                someGoOn = true;
            }
        }
        return someGoOn;
    }

    private checkUsable(): void {
        const { signal } = this.closing;
        if (signal.aborted) throw withMaybeExecuted(signal.reason as Error, false);
        // The spare would serve, but only the removal of the client's keys may outlast the pool.
        if (this.connections.members.isPoolEnded) throw new QuorumError('the pool has been ended');
    }

    /** Notes that an attempt has failed, and ends a call that must not have another. */
    private endAttempt(number: number, error: Error): void {
        const call = this.calls.get(number);
        if (!call) return;
        call.isInFlight = false;
        call.maybeExecuted ||= error instanceof QuorumError && error.maybeExecuted;
        if (call.maybeExecuted && call.effect === 'at most once write') {
            this.fail(number, error);
        } else if (call.lapse?.aborted) {
            this.end(number)?.reject(call.lapse.reason);
        }
    }

    /** Ends a call with an error that says whether any of its attempts may have written. */
    private fail(number: number, error: Error): void {
        const { effect, isInFlight, maybeExecuted, reject } = this.end(number)!;
        reject(withMaybeExecuted(error, effect !== 'read only' && (isInFlight || maybeExecuted)));
    }

    /** Sends a call no more, and returns it for its outcome. Returns undefined if it has ended. */
    private end(number: number): Call | undefined {
        const call = this.calls.get(number);
        if (!call) return undefined;
        this.calls.delete(number);
        call.timeLimit.clear();
        for (const stopListening of call.stopListening) stopListening();
        this.connections.machine.calls.remove(number);
        this.connections.wake();
        return call;
    }
}
