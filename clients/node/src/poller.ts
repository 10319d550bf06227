// The poller has the items of a client. It tells the state machine when each is due, builds the
// requests that the machine asks for, and hands out their answers.
//
// An item is sent for one of three reasons. It is due: it is new, needs a renewal, or is leaving. Or
// it is subscribed, because others can change it at any time: a watcher, or the client's first
// waiter for a lock. Or it is a watcher that is behind, and loads large pages.

import assert from 'node:assert';
import type { Caller } from './calls';
import type { Connections, ItemSender } from './connections';
import {
    closedError,
    driverError,
    HistoryLost,
    isOutageState,
    QuorumError,
    SQLSTATE,
    withMaybeExecuted,
} from './errors';
import { type Item, LeaveItem } from './item';
import { INTERVALS_PER_TTL, type Send, type Verdict } from './machine';
import { type Answer, decode, type ItemError, type PollResponse } from './protocol';
import { Queues } from './queues';
import { abortable, Condition, timerAt } from './waiting';

const MAX_ITEM_ID = 0xffffffff;
/** Milliseconds for which close() waits until the client's keys are removed */
const CLOSE_TIMEOUT = 5000;

/** The items of a request in flight */
interface Batch {
    /** By id */
    readonly items: Map<number, Item>;
    readonly sentAt: number;
}

/** Returns the library's error for an item error. Its cause looks like one of the driver. */
function errorOf({ code, message, reason }: ItemError): QuorumError {
    const cause = driverError(code, decode(message).toString(), reason);
    const ErrorClass = code === SQLSTATE.snapshotTooOld ? HistoryLost : QuorumError;
    const error = new ErrorClass(cause.message, { cause });
    error.sqlstate = code;
    return error;
}

/** Returns whether an answer is an error that another server may not give, as a read-only one. */
function isOutage({ error }: Answer): boolean {
    return error !== undefined && isOutageState(error.code);
}

/** Returns a time in whole milliseconds. One that has come stays so, and none comes early. */
function wholeTime(time: number): number {
    return time <= performance.now() ? Math.floor(time) : Math.ceil(time);
}

export class Poller implements ItemSender {
    private readonly connections: Connections;
    private readonly items = new Map<number, Item>();
    /** Those of the items that are leaving, and for which nobody waits any more */
    private readonly unawaited = new Set<Item>();
    private readonly queues: Queues;
    private lastItemId = 0;

    private readonly batches = new WeakMap<Send, Batch>();
    /** The revision of the last response that had one */
    private seenRevision?: string;
    /** These have arrived during the poll in flight, and are applied after its answers. */
    private deferredNotifications: PollResponse[] = [];

    private pendingDrainCheck?: NodeJS.Immediate;
    /** Is woken when a closed client has nothing left to wait for */
    private readonly drained = new Condition();

    constructor(readonly caller: Caller) {
        this.connections = caller.connections;
        this.connections.poller = this;
        this.queues = new Queues(this.connections.machine);
    }

    get keepsProcessAlive(): boolean {
        return this.items.size > this.unawaited.size;
    }

    /** Begins to send an item. Throws a QuorumError if the client is closed, except for a leave. */
    add(item: Item): void {
        assert(item.id === 0, 'an item is added only once');
        if (this.isClosed && item.itemClass !== 'leaving') {
            throw withMaybeExecuted(closedError(), false);
        }
        // After the counter has wrapped around, an id can still be in use.
        do {
            this.lastItemId = (this.lastItemId % MAX_ITEM_ID) + 1;
        } while (this.items.has(this.lastItemId));
        item.id = this.lastItemId;
        this.items.set(item.id, item);
        this.update(item);
    }

    /**
     * Gives an item a timeout from now, which can be infinite. A timeout of zero only means not to
     * wait for other holders, so the retry timeout limits that call.
     */
    giveUpAfter(item: Item, timeout: number): void {
        if (!this.items.has(item.id)) return;
        item.giveUpAt = performance.now() + timeout;
        item.timeLimit.set(timeout || this.caller.retryTimeout, () => {
            const mayHaveWritten = item.renewalInterval > 0 && item.sentAt !== undefined;
            this.fail(item, withMaybeExecuted(item.timeoutError(), mayHaveWritten));
        });
    }

    /** Tells the state machine what an item's fields say now. It ignores one that was removed. */
    update(item: Item): void {
        if (!this.items.has(item.id)) return;
        const schedule = this.connections.machine.items;
        const { id, itemClass, dueAt, subscribes } = item;

        const isLoading = itemClass === 'loading' && dueAt < Infinity;
        if (item.isLoading !== isLoading) schedule.remove(id);
        item.isLoading = isLoading;
        if (isLoading) {
            schedule.load(id);
        } else if (itemClass === 'loading' || dueAt === Infinity) {
            schedule.unschedule(id);
        } else {
            const isRenewal = itemClass === 'holding' || itemClass === 'waiting';
            schedule.schedule(id, itemClass, wholeTime(dueAt), isRenewal ? item.interval : 0);
        }

        if (item.queue === undefined) {
            if (subscribes) schedule.subscribe(id);
            else schedule.unsubscribe(id);
        } else if (subscribes) {
            this.queues.enter(item);
        } else {
            this.queues.leave(item);
        }
        this.wake();
    }

    /**
     * Stops sending an item, whatever it has in the store. Those who wait for it get the error,
     * unless it has one already. It may be called again.
     */
    remove(item: Item, error?: Error): void {
        item.error ??= error;
        item.timeLimit.clear();
        item.updated.wakeAll();
        if (!this.items.delete(item.id)) return;
        this.unawaited.delete(item);
        this.queues.leave(item);
        this.connections.machine.items.remove(item.id);
        this.wake();
    }

    /**
     * Stops sending an item, and removes its key from the store. Returns the answer to that, or
     * undefined if the item was never sent or the removal has failed. It never throws: a failure
     * is a warning, which names the key as `description`.
     *
     * In an outage the poller tries until the TTL is over. The caller and the process wait only
     * for about `wantedWait` milliseconds, by default the TTL.
     */
    async leave(item: Item, description: string, wantedWait?: number): Promise<Answer | undefined> {
        this.remove(item);
        if (item.sentAt === undefined) return undefined;

        const now = performance.now();
        const ttl = INTERVALS_PER_TTL * item.renewalInterval;
        const leave = new LeaveItem(item);
        leave.giveUpAt = now + ttl;
        this.add(leave);
        const hasLeft = leave
            .waitFor(() => leave.answer !== undefined)
            .finally(() => this.remove(leave));

        const waiting = new AbortController();
        const timer = timerAt(now + this.leaveTimeout(wantedWait ?? ttl), () => {
            waiting.abort(new Error('the cluster does not answer'));
            this.unawaited.add(leave);
            this.wake();
        });
        try {
            await abortable(hasLeft, waiting.signal);
        } catch (cause) {
            const mayHaveKey = item.token || item.maybeExecuted;
            if (mayHaveKey) {
                this.caller.warn(new Error(`${description} may stay until it expires`, { cause }));
            }
        }
        clearTimeout(timer);
        return leave.answer;
    }

    /** Ends all items, and waits a while for their owners to make them leave. It never throws. */
    async close(): Promise<void> {
        const writerError = closedError();
        const readerError = withMaybeExecuted(writerError, false);
        this.caller.closing.abort(writerError);
        for (const item of this.items.values()) {
            if (item.itemClass === 'leaving') continue;
            this.remove(item, item.renewalInterval > 0 ? writerError : readerError);
        }
        this.wake();

        const drainedInTime = await this.drained.wait(undefined, CLOSE_TIMEOUT);
        if (!drainedInTime) {
            for (const item of this.items.values()) this.remove(item, writerError);
        }
    }

    build(send: Send): object {
        const batch: Batch = { items: new Map(), sentAt: performance.now() };
        const due = new Set(send.due);
        const requests: object[] = [];
        for (const id of new Set([...send.subscribed, ...send.due])) {
            const item = this.items.get(id)!;
            batch.items.set(id, item);
            item.sentAt = batch.sentAt;
            requests.push(Object.assign(item.request(due.has(id)), { id }));
        }
        this.batches.set(send, batch);
        return {
            items: requests,
            seen: this.seenRevision,
            bulk: send.kind === 'load' || undefined,
        };
    }

    hasRefusedLock(send: Send, { items: answers = [] }: PollResponse): boolean {
        const { items } = this.batches.get(send)!;
        return answers.some(({ id, error }) => error && items.get(id)!.queue !== undefined);
    }

    outageIn({ items: answers = [] }: PollResponse): Error | undefined {
        const error = answers.find(isOutage)?.error;
        return error && (errorOf(error).cause as Error);
    }

    onResponse(send: Send, response: PollResponse): void {
        const { items, sentAt } = this.batches.get(send)!;
        this.seenRevision = response.revision ?? this.seenRevision;
        for (const answer of response.items ?? []) {
            // deliver() skips an item that was removed meanwhile, which needs its token to leave.
            const item = items.get(answer.id)!;
            item.token = answer.token ?? item.token;
            this.deliver(answer, sentAt);
        }
        if (send.kind === 'poll') this.applyDeferredNotifications();
    }

    onFailure(error: Error, verdict: Verdict, send?: Send): boolean {
        const sentItems = send && this.batches.get(send)!.items;
        if (error instanceof QuorumError && error.maybeExecuted) {
            for (const item of sentItems?.values() ?? []) item.maybeExecuted = true;
        }
        const someGoOn = verdict.tellsItems && this.countFailure(error, sentItems);
        if (send?.kind === 'poll') this.applyDeferredNotifications();
        return someGoOn;
    }

    onNotification(notification: PollResponse): void {
        const { machine } = this.connections;
        if (machine.inFlight('poll').length > 0) {
            // It can be about a later state than the response, and still arrive first.
            this.deferredNotifications.push(notification);
            return;
        }
        if (notification.poll) machine.items.refresh();
        for (const answer of notification.items ?? []) this.deliver(answer);
        this.wake();
    }

    private get isClosed(): boolean {
        return this.caller.closing.signal.aborted;
    }

    private leaveTimeout(wantedWait: number): number {
        if (this.isClosed) return CLOSE_TIMEOUT;
        return Math.max(CLOSE_TIMEOUT, Math.min(wantedWait, this.caller.retryTimeout));
    }

    private wake(): void {
        this.connections.wake();
        if (!this.isClosed) return;
        // The owners of the items that close() has ended make them leave within this turn.
        this.pendingDrainCheck ??= setImmediate(() => {
            this.pendingDrainCheck = undefined;
            if (!this.keepsProcessAlive) this.disconnect();
        });
    }

    private disconnect(): void {
        for (const item of this.unawaited) this.remove(item);
        this.connections.closeAll();
        this.drained.wakeAll();
    }

    /**
     * Counts a failure for the items that need a request, and fails those that give up. Returns
     * whether any goes on.
     */
    private countFailure(error: Error, sentItems?: Map<number, Item>): boolean {
        const now = performance.now();
        let someGoOn = false;
        for (const item of this.items.values()) {
            const needsRequest = item.subscribes || item.dueAt <= now || sentItems?.has(item.id);
            if (!needsRequest) continue;

            item.failures++;
            item.lastFailure = error;
            // A holder tries until its deadline, and a leased key until it is closed.
            const isHeld = item.itemClass === 'holding';
            if (!isHeld && this.caller.isFinal(error, item.giveUpAt, item.failures)) {
                const mayHaveWritten = item.renewalInterval > 0 && item.maybeExecuted;
                this.fail(item, withMaybeExecuted(error, mayHaveWritten));
            } else {
                someGoOn = true;
            }
        }
        return someGoOn;
    }

    /** Gives an item an error, and removes it unless it has chosen to go on. */
    private fail(item: Item, error: Error): void {
        item.fail(error);
        if (item.error) {
            this.remove(item);
        } else {
            this.update(item);
        }
    }

    private applyDeferredNotifications(): void {
        const notifications = this.deferredNotifications;
        this.deferredNotifications = [];
        for (const notification of notifications) this.onNotification(notification);
    }

    /** Hands an answer to its item, if that is still there. A notification has no `sentAt`. */
    private deliver(answer: Answer, sentAt?: number): void {
        const item = this.items.get(answer.id);
        // After an outage, the item is sent again.
        if (!item || isOutage(answer)) return;
        item.failures = 0;
        item.lastFailure = undefined;
        if (answer.error) {
            this.fail(item, errorOf(answer.error));
        } else {
            item.receive(answer, sentAt);
            this.update(item);
        }
        item.updated.wakeAll();
    }
}
