// What the loop needs to know of the things that a client waits for or keeps alive.

import type { Answer } from './protocol';
import { Condition } from './waiting';

export const TTL = 15_000;

/** Time between renewals. The server raises a TTL to two seconds. */
export function stepOf(ttl: number): number {
    return Math.max(ttl, 2000) / 5;
}

/** Times are those of performance.now(). */
export abstract class Item {
    id = 0;
    token?: string;
    /** Which share of a poll it takes when it is due. A watch in the share "load" is with the loader. */
    share: 'leave' | 'hold' | 'wait' | 'enter' | 'load' = 'enter';
    /** When it must be sent */
    due = 0;
    /** The time between its renewals, if it has any */
    step = 0;
    /** Whether every poll asks for its news. Of the waiters in one queue, only the first is asked about. */
    follows = false;
    queue?: string;
    rank = 0;
    /** After this time, an outage ends it. */
    until = Infinity;
    keepsProcess = true;
    sentAt?: number;
    maybeExecuted = false;
    failures = 0;
    error?: Error;
    /** Is woken after each answer and failure */
    readonly news = new Condition();

    abstract request(due: boolean): object;

    /** The answer to a poll that was sent at that time, or else a notification */
    abstract receive(answer: Answer, sent?: number): void;

    /** An item that gets an error is no longer sent, unless it overrides this. */
    fail(error: Error): void {
        this.error ??= error;
    }

    async waitFor(done: () => unknown, signal?: AbortSignal): Promise<void> {
        signal?.throwIfAborted();
        while (!done()) {
            if (this.error) throw this.error;
            await this.news.wait(signal);
        }
    }
}

/** The removal of an item's key and lease */
export class Leave extends Item {
    override share = 'leave' as const;
    answer?: Answer;

    constructor(private readonly item: Item) {
        super();
    }

    request(): object {
        return { ...this.item.request(true), leave: true };
    }

    receive(answer: Answer): void {
        this.answer = answer;
        this.due = Infinity;
    }
}
