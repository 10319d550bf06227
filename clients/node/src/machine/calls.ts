// The calls of a client that wait for a connection, and the limit on those in flight.

import * as c from './constants';
import { Timeout } from './timeout';

/** A request that the application waits for */
export interface Call {
    readonly number: number;
    /** In bytes */
    readonly size: number;
    readonly timeout: Timeout;
    waitsSince: number;
}

/** A call is sent again after each failure, until it has a response or is removed. */
export class Calls {
    readonly wanted = new Set<number>();
    readonly waiting = new Map<number, Call>();
    /**
     * It grows only with responses, so an outage does not make all clients open many connections.
     */
    limit = c.MIN_CALL_LIMIT;
    private backlogSince = c.NEVER;
    /** When the limit has last grown */
    private backlogAt = c.LONG_AGO;

    /** Queues a new call. */
    add(number: number, isWrite: boolean, size: number, now: number): void {
        const minimum = isWrite ? c.WRITE_TIMEOUT : c.RESPONSE_TIMEOUT;
        if (now - this.backlogAt >= c.EXTRA_IDLE_TIMEOUT && this.wanted.size === 0) this.backOff();
        this.wanted.add(number);
        const timeout = new Timeout(minimum, c.MAX_CALL_TIMEOUT, 100);
        this.waiting.set(number, { number, size, timeout, waitsSince: now });
    }

    /** Sends a call no more. An attempt in flight goes on. */
    remove(number: number): void {
        this.wanted.delete(number);
        this.waiting.delete(number);
    }

    /** Queues a call whose attempt has failed, unless it was removed. */
    retry(call: Call, now: number): void {
        if (!this.wanted.has(call.number)) return;
        call.waitsSince = now;
        this.waiting.set(call.number, call);
    }

    /** Ends a call. If there is a lasting backlog, it allows one more in flight. */
    noteResponse(call: Call, now: number): void {
        this.remove(call.number);
        const [first] = this.waiting.values();
        if (!first || now - first.waitsSince < c.BACKLOG_DELAY) {
            this.backlogSince = c.NEVER;
            return;
        }
        this.backlogSince = Math.min(this.backlogSince, now);
        if (this.limit > c.MIN_CALL_LIMIT || now - this.backlogSince >= c.BURST_DURATION) {
            this.backlogAt = now;
            this.limit = Math.min(this.limit + 1, c.MAX_CALL_LIMIT);
        }
    }

    /** Returns how long a call waits for a busy connection before another is worth its login. */
    loginDelay(): number {
        return this.limit > c.MIN_CALL_LIMIT ? c.BACKLOG_DELAY : c.EXTRA_LOGIN_DELAY;
    }

    /** Returns to the lowest limit: the backlog is over, or the member is full or in trouble. */
    backOff(): void {
        this.limit = c.MIN_CALL_LIMIT;
        this.backlogSince = c.NEVER;
    }
}
