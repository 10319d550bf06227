// Helpers for abort signals, timers and promises. Times are those of performance.now(), and
// durations are milliseconds.

import { setMaxListeners } from 'node:events';

export interface CallOptions {
    /** Ends the call with the signal's reason */
    signal?: AbortSignal;
}

export interface WaitOptions extends CallOptions {
    /** Ends the wait with an error whose name is TimeoutError, as AbortSignal.timeout() does */
    timeoutMs?: number;
}

/** The longest delay of setTimeout(). With a longer one, the timer would fire at once. */
export const MAX_TIMER_DELAY = 2 ** 31 - 1;

/** Does nothing. It handles errors that do not matter. */
export function ignore(): void {}

/**
 * Returns the application's option `name` in whole milliseconds. Throws a RangeError if it is
 * negative or no finite number.
 */
export function checkDuration(name: string, ms: number): number {
    if (!Number.isFinite(ms) || ms < 0) {
        throw new RangeError(`${name} must be a number of milliseconds`);
    }
    return Math.min(Math.ceil(ms), Number.MAX_SAFE_INTEGER);
}

/** Returns when a wait with these options ends. Throws as checkDuration() does. */
export function endOfWait({ timeoutMs }: WaitOptions): number {
    if (timeoutMs === undefined) return Infinity;
    return performance.now() + checkDuration('timeoutMs', timeoutMs);
}

/** Returns a timer for a time. It can fire early, so an action that cares must read the clock. */
export function timerAt(time: number, action: () => void): NodeJS.Timeout {
    const delay = Math.ceil(time - performance.now());
    return setTimeout(action, Math.max(0, Math.min(delay, MAX_TIMER_DELAY)));
}

type AbortListener = (reason: Error) => void;

/**
 * The library's listeners of each signal. Thousands of calls can share a signal, and Node's own
 * list of listeners takes linear time and warns at the eleventh. So that list gets only
 * callAbortListeners.
 */
const abortListeners = new WeakMap<AbortSignal, Set<AbortListener>>();

function callAbortListeners(this: AbortSignal): void {
    for (const listener of abortListeners.get(this) ?? []) {
        listener(this.reason as Error);
    }
}

/**
 * Calls the listener when the signal is aborted, or at once if it is already. Returns a function
 * that removes the listener.
 */
export function onAbort(signal: AbortSignal | undefined, listener: AbortListener): () => void {
    if (!signal) return ignore;
    if (signal.aborted) {
        listener(signal.reason as Error);
        return ignore;
    }

    const listeners = abortListeners.get(signal) ?? new Set();
    abortListeners.set(signal, listeners);
    listeners.add(listener);
    if (listeners.size === 1) signal.addEventListener('abort', callAbortListeners);

    return () => {
        const wasListening = listeners.delete(listener);
        if (wasListening && listeners.size === 0) {
            signal.removeEventListener('abort', callAbortListeners);
        }
    };
}

/**
 * Returns a controller that is aborted together with any of these signals. Abort it after use, so
 * that it stops listening to them. The result of AbortSignal.any() cannot be aborted by its owner.
 */
export function linkedController(...signals: (AbortSignal | undefined)[]): AbortController {
    const controller = new AbortController();
    setMaxListeners(0, controller.signal);
    for (const signal of signals) {
        const stopListening = onAbort(signal, (reason) => controller.abort(reason));
        onAbort(controller.signal, stopListening);
    }
    return controller;
}

/** Waits for a promise, or throws the reason of the signal. The promise's work goes on. */
export function abortable<T>(promise: PromiseLike<T>, signal: AbortSignal | undefined): Promise<T> {
    return new Promise((resolve, reject) => {
        const stopListening = onAbort(signal, reject);
        promise.then(resolve, reject).then(stopListening, stopListening);
    });
}

/** Waits for so long, or throws the reason of the signal. */
export async function sleep(ms: number, signal: AbortSignal): Promise<void> {
    await new Condition().wait(signal, ms);
}

/** A condition variable. Waiters are woken in order, and an ended wait leaves nothing behind. */
export class Condition {
    private readonly waiters = new Set<() => void>();

    /** Returns true when woken, and false after the timeout. Throws the reason of the signal. */
    wait(signal?: AbortSignal, timeout = Infinity): Promise<boolean> {
        return new Promise((resolve, reject) => {
            signal?.throwIfAborted();
            let timer: NodeJS.Timeout | undefined;
            const cleanUp = () => {
                this.waiters.delete(wake);
                clearTimeout(timer);
                stopListening();
            };
            const wake = () => {
                cleanUp();
                resolve(true);
            };

            if (timeout < Infinity) {
                timer = timerAt(performance.now() + timeout, () => {
                    cleanUp();
                    resolve(false);
                });
            }
            const stopListening = onAbort(signal, (reason) => {
                cleanUp();
                reject(reason);
            });
            this.waiters.add(wake);
        });
    }

    /** Wakes all waiters. None of them goes on during this call. */
    wakeAll(): void {
        for (const wake of this.waiters) wake();
    }
}
