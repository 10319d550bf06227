// Items: the things that a client holds or waits for. The poller (poller.ts) passes their fields on
// to the state machine. The kinds are in lock.ts, leased-key.ts and watcher.ts. An item that may
// have a key in the store ends by a LeaveItem, which removes that key.

import { noAnswerError } from './errors';
import { INTERVALS_PER_TTL, type ItemClass } from './machine';
import type { Answer } from './protocol';
import { TimeLimit } from './time-limit';
import { Condition } from './waiting';

export const DEFAULT_TTL = 15_000;
/** The TTL to which the server raises a shorter one */
const MIN_TTL = 2000;

/** Returns the milliseconds between two renewals of a key with this TTL. */
export function renewalIntervalOf(ttl: number): number {
    return Math.floor(Math.max(ttl, MIN_TTL) / INTERVALS_PER_TTL);
}

/** Times are those of performance.now(), and durations are milliseconds. */
export abstract class Item {
    // The item sets these, and calls Poller.update() unless the poller has called it.

    /** A watcher that is behind is 'loading'. */
    itemClass: ItemClass | 'loading' = 'new';
    /** When it must be sent; 0 for at once */
    dueAt = 0;
    /** 0 for an item without a key of its own in the store */
    renewalInterval = 0;
    /** Whether others can change it at any time, so that it belongs in the subscription */
    subscribes = false;
    /** For a lock item. Of the waiters in one queue, only the first by queueOrder subscribes. */
    queue?: string;
    queueOrder = 0;
    /** Whether the next waiter of that queue can be admitted beside this one */
    admitsSeveral = false;

    // The poller sets these.

    /** After this time, an outage ends it. */
    giveUpAt = Infinity;
    /** Ends it soon after that, also if no attempt fails */
    readonly timeLimit = new TimeLimit();
    id = 0;
    /** From the last answer that had one */
    token?: string;
    /** When it was last sent; undefined if never */
    sentAt?: number;
    /** Whether a failed poll with it may have been executed */
    maybeExecuted = false;
    /** The failed polls since its last answer */
    failures = 0;
    lastFailure?: Error;
    /** Whether the state machine loads pages for it */
    isLoading = false;
    /** Why it has ended. waitFor() throws this. */
    error?: Error;
    /** Is woken after each answer, and at the end */
    readonly updated = new Condition();

    /** The renewal interval for what the last renewal has granted, in whole milliseconds */
    get interval(): number {
        return this.renewalInterval;
    }

    /**
     * Returns the PollItem for the poll that is about to be sent, without its id. `isDue` is false
     * if the item is sent only because it subscribes.
     */
    abstract request(isDue: boolean): object;

    /** Takes an answer. `sentAt` is the time before its poll, or undefined for a notification. */
    abstract receive(answer: Answer, sentAt?: number): void;

    /** Returns the error for the end of its time limit. */
    timeoutError(): Error {
        return this.lastFailure ?? noAnswerError();
    }

    /** Takes an error that ends the item. An override can go on by leaving `error` unset. */
    fail(error: Error): void {
        this.error ??= error;
    }

    /**
     * Waits until `isDone` returns true. Throws the item's error, the reason of the signal, or a
     * TimeoutError at the time `endsAt`.
     */
    async waitFor(isDone: () => boolean, signal?: AbortSignal, endsAt = Infinity): Promise<void> {
        signal?.throwIfAborted();
        while (!isDone()) {
            if (this.error) throw this.error;
            const timeLeft = endsAt - performance.now();
            if (timeLeft <= 0) throw new DOMException('the wait has timed out', 'TimeoutError');
            await this.updated.wait(signal, timeLeft);
        }
    }
}

/** The removal of another item's key and lease */
export class LeaveItem extends Item {
    override itemClass = 'leaving' as const;
    /** Is set when the key is gone */
    answer?: Answer;

    constructor(private readonly item: Item) {
        super();
    }

    request(): object {
        return { ...this.item.request(true), leave: true };
    }

    receive(answer: Answer): void {
        this.answer = answer;
        this.dueAt = Infinity;
    }
}
