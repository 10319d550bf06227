// Signals, timers and promises.

import { setMaxListeners } from 'node:events';

export interface CallOptions {
    /** Ends the call with the signal's reason */
    signal?: AbortSignal;
}

export function ignore(): void {}

export function duration(name: string, ms: number): number {
    if (!Number.isFinite(ms) || ms < 0)
        throw new RangeError(`${name} must be a number of milliseconds`);
    return Math.min(Math.ceil(ms), Number.MAX_SAFE_INTEGER);
}

/** A longer delay would make a timer fire at once. */
export const LONGEST_TIMER = 2 ** 31 - 1;

/** A timer for a time of performance.now(). It can fire early. */
export function at(time: number, action: () => void): NodeJS.Timeout {
    return setTimeout(
        action,
        Math.max(0, Math.min(Math.ceil(time - performance.now()), LONGEST_TIMER)),
    );
}

const listeners = new WeakMap<AbortSignal, Set<(reason: Error) => void>>();

function tellListeners(this: AbortSignal): void {
    listeners.get(this)?.forEach((listener) => listener(this.reason as Error));
}

/** Returns a function that ends the listening. Node's own list takes linear time, and warns at the eleventh entry. */
export function onAbort(
    signal: AbortSignal | undefined,
    listener: (reason: Error) => void,
): () => void {
    if (signal?.aborted) listener(signal.reason as Error);
    if (!signal || signal.aborted) return ignore;
    const all = listeners.get(signal) ?? new Set();
    listeners.set(signal, all.add(listener));
    if (all.size === 1) signal.addEventListener('abort', tellListeners);
    return () => {
        if (all.delete(listener) && all.size === 0)
            signal.removeEventListener('abort', tellListeners);
    };
}

/** A controller that follows other signals until it is aborted. AbortSignal.any would leak in Node 20. */
export function follow(...signals: (AbortSignal | undefined)[]): AbortController {
    const controller = new AbortController();
    setMaxListeners(0, controller.signal);
    for (const signal of signals)
        onAbort(
            controller.signal,
            onAbort(signal, (reason) => controller.abort(reason)),
        );
    return controller;
}

/** Wait for a promise, or throw the reason of the signal. */
export function unless<T>(signal: AbortSignal | undefined, promise: PromiseLike<T>): Promise<T> {
    return new Promise((resolve, reject) => {
        const stop = onAbort(signal, reject);
        promise.then(resolve, reject).then(stop, stop);
    });
}

export async function sleep(ms: number, signal: AbortSignal): Promise<void> {
    await new Condition().wait(signal, ms);
}

/** A condition variable. Waiters are woken in order, and an ended wait leaves nothing behind. */
export class Condition {
    private readonly waiters = new Set<() => void>();

    /** Returns false if the time is over. */
    wait(signal?: AbortSignal, ms = Infinity): Promise<boolean> {
        return new Promise((resolve, reject) => {
            signal?.throwIfAborted();
            const end = (woken = true) => {
                this.waiters.delete(end);
                clearTimeout(timer);
                stop();
                resolve(woken);
            };
            const timer = ms < Infinity ? at(performance.now() + ms, () => end(false)) : undefined;
            const stop = onAbort(signal, (reason) => {
                reject(reason);
                end();
            });
            this.waiters.add(end);
        });
    }

    /** Returns false if nobody waits. */
    wakeOne(): boolean {
        const [first] = this.waiters;
        first?.();
        return !!first;
    }

    wakeAll(): void {
        this.waiters.forEach((wake) => wake());
    }
}

/** A promise that programs may also take for no result, as release 1.1 has declared it */
export type Closing = Promise<void> & void;
