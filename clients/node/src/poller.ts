// The poller sends one poll at a time for all items of a client, and hands out the answers.
//
// An item joins a poll for one of two reasons. Either it is due: it is new, needs a renewal, or is
// leaving. Or it is a subscribed item, one that others can change at any time: a watcher, or the
// client's first waiter for a lock. A poll with the subscribed items is called a refresh. On a
// direct connection the server then sends notifications about them. On any connection, the next
// refresh follows after the delay that the server asks for.
//
// Two side polls can run beside that one, so that nothing large delays a renewal. The loader
// fetches large pages for watchers that are behind. The renewer renews the holders while a large
// poll is in flight.

import assert from 'node:assert';
import { backoff, type Caller } from './calls';
import {
    closedError,
    driverError,
    HistoryLost,
    QuorumError,
    SQLSTATE,
    withMaybeExecuted,
} from './errors';
import { type Item, type ItemClass, LeaveItem, RENEWALS_PER_TTL } from './item';
import { type Answer, decode, type ItemError, type PollResponse } from './protocol';
import { type BorrowedConnection, RESPONSE_TIMEOUT } from './source';
import { abortable, Condition, ignore, sleep, timerAt } from './waiting';

/** The most due items of each class in one poll. The others stay due for the next. */
const QUOTAS: Record<ItemClass, number> = {
    new: 200,
    waiting: 2000,
    holding: 2000,
    leaving: 200,
    loading: 200,
};
const MAX_SUBSCRIBED_PER_POLL = 15_000;
/** A client, poll or subscription with more items than this counts as large. */
const MAX_SMALL_COUNT = 100;
/** A large subscription does not join every poll. It is refreshed at this rate at most. */
const MAX_REFRESHED_PER_MS = 10;
const MAX_ITEM_ID = 0xffffffff;
/** A short TTL lowers the response timeout, but not below this. */
const MIN_POLL_TIMEOUT = RESPONSE_TIMEOUT / 2;
/** Milliseconds for which close() waits until the client's keys are removed */
const CLOSE_TIMEOUT = 5000;
/** After a failure, a side poll waits as if it had failed so many times in a row. */
const SIDE_POLL_BACKOFF_LEVEL = 5;

/** The class of items in a side poll: 'loading' for the loader, and 'holding' for the renewer */
type SideClass = 'loading' | 'holding';

/** The content of one poll */
interface Batch {
    items: Set<Item>;
    /** Those of the items that are due. The others are only subscribed. */
    due: Set<Item>;
    /** Further fields of the request */
    fields?: object;
}

/** What schedule() needs to know of the items */
interface Summary {
    /** The earliest time at which an item is due, except for those of the loader */
    nextDueAt: number;
    nextRenewalAt: number;
    hasLoad: boolean;
    responseTimeout: number;
    keepsProcessAlive: boolean;
}

/** Returns whether an item can go into this side poll, or without one into the poller's own. */
function belongsTo(item: Item, side?: SideClass): boolean {
    return side ? item.itemClass === side : item.itemClass !== 'loading';
}

/** Returns the library's error for an item error. Its cause looks like one of the driver. */
function errorOf({ code, message, reason }: ItemError): QuorumError {
    const cause = driverError(code, decode(message).toString(), reason);
    const ErrorClass = code === SQLSTATE.snapshotTooOld ? HistoryLost : QuorumError;
    const error = new ErrorClass(cause.message, { cause });
    error.sqlstate = code;
    return error;
}

export class Poller {
    private readonly items = new Map<number, Item>();
    private lastItemId = 0;
    /** The revision of the last response that had one */
    private seenRevision?: string;

    /** The subscribed items of the last refresh; empty after a failure */
    private refreshedItems = new Set<Item>();
    private refreshedAt = -Infinity;
    /** As the server has asked; 0 for at once */
    private nextRefreshAt = 0;
    /** No poll is sent before this time: after a failure, or while the member has no leader. */
    private notBefore = 0;
    /** The polls that have failed since the last response */
    private failures = 0;

    private pollInFlight = false;
    /** Whether that poll has so many other items that the holders must not depend on it */
    private largePollInFlight = false;
    private readonly sidePollsInFlight = new Set<SideClass>();
    /** These have arrived during the poll in flight, and are applied after its answers. */
    private deferredNotifications: PollResponse[] = [];

    private timer?: NodeJS.Timeout;
    private pendingWake?: NodeJS.Immediate;
    /** Is woken when a closed client has nothing left to wait for */
    private readonly drained = new Condition();

    constructor(readonly caller: Caller) {
        caller.source.onNotification = (notification) => this.onNotification(notification);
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
        this.wake();
    }

    /**
     * Stops sending an item, whatever it has in the store. Those who wait for it get the error,
     * unless it has one already. It may be called again.
     */
    remove(item: Item, error?: Error): void {
        item.error ??= error;
        item.updated.wakeAll();
        this.items.delete(item.id);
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
        const ttl = RENEWALS_PER_TTL * item.renewalInterval;
        const leave = new LeaveItem(item);
        leave.giveUpAt = now + ttl;
        this.add(leave);
        const hasLeft = leave
            .waitFor(() => leave.answer !== undefined)
            .finally(() => this.remove(leave));

        const waiting = new AbortController();
        const timer = timerAt(now + this.leaveTimeout(wantedWait ?? ttl), () => {
            waiting.abort(new Error('the cluster does not answer'));
            leave.keepsProcessAlive = false;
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

    /**
     * Makes the poller look at its items again; call it after changing one. That happens only after
     * this turn of the event loop, so that all changes of the turn share a poll.
     */
    wake(): void {
        this.pendingWake ??= setImmediate(() => {
            this.pendingWake = undefined;
            this.schedule();
        });
    }

    private get isClosed(): boolean {
        return this.caller.closing.signal.aborted;
    }

    private leaveTimeout(wantedWait: number): number {
        if (this.isClosed) return CLOSE_TIMEOUT;
        return Math.max(CLOSE_TIMEOUT, Math.min(wantedWait, this.caller.retryTimeout));
    }

    /** Starts the polls that are due, and sets the timer for the next. */
    private schedule(): void {
        clearTimeout(this.timer);
        const summary = this.summarizeItems();
        if (this.isClosed && !summary.keepsProcessAlive) {
            this.items.clear();
            this.caller.disconnect();
            this.drained.wakeAll();
            return;
        }

        if (summary.hasLoad) void this.sidePoll('loading');
        if (this.largePollInFlight && summary.nextRenewalAt < Infinity) {
            this.timer = timerAt(summary.nextRenewalAt, () => void this.sidePoll('holding'));
            this.timer.unref();
        }
        if (this.pollInFlight) return; // its end wakes the poller

        let pollAt = summary.nextDueAt;
        if (pollAt > performance.now()) {
            pollAt = Math.min(pollAt, this.refreshTime(this.subscribedItems()));
        }
        pollAt = Math.max(pollAt, this.notBefore);

        if (pollAt <= performance.now()) {
            void this.poll(summary.responseTimeout);
        } else if (pollAt < Infinity) {
            this.timer = timerAt(pollAt, () => this.schedule());
            if (!summary.keepsProcessAlive) this.timer.unref();
        }
    }

    private summarizeItems(): Summary {
        const summary: Summary = {
            nextDueAt: Infinity,
            nextRenewalAt: Infinity,
            hasLoad: false,
            responseTimeout: RESPONSE_TIMEOUT,
            keepsProcessAlive: false,
        };
        for (const item of this.items.values()) {
            if (item.keepsProcessAlive) summary.keepsProcessAlive = true;
            if (item.itemClass === 'loading') {
                const isPaused = item.dueAt === Infinity;
                if (!isPaused) summary.hasLoad = true;
                continue;
            }
            summary.nextDueAt = Math.min(summary.nextDueAt, item.dueAt);
            if (item.itemClass === 'holding') {
                summary.nextRenewalAt = Math.min(summary.nextRenewalAt, item.dueAt);
                // A holder with a short TTL needs time to try another member before its deadline.
                const timeout = Math.max(item.renewalInterval, MIN_POLL_TIMEOUT);
                summary.responseTimeout = Math.min(summary.responseTimeout, timeout);
            }
        }
        return summary;
    }

    /** Returns the watchers that are up to date, and the first waiter of each queue. */
    private subscribedItems(): Item[] {
        const firstOfQueue = new Map<string | Item, Item>();
        for (const item of this.items.values()) {
            if (!item.subscribes) continue;
            const queue = item.queue ?? item; // a watcher is alone in a queue of its own
            const leastOrder = firstOfQueue.get(queue)?.queueOrder ?? Infinity;
            if (item.queueOrder < leastOrder) firstOfQueue.set(queue, item);
        }
        return [...firstOfQueue.values()];
    }

    /** Returns when the next refresh is due. */
    private refreshTime(subscribed: Item[]): number {
        // After the last subscribed item has gone, one more refresh ends the subscription.
        if (subscribed.length === 0 && this.refreshedItems.size === 0) return Infinity;

        const hasNewItem = subscribed.some((item) => !this.refreshedItems.has(item));
        const wantedAt = hasNewItem ? 0 : this.nextRefreshAt;
        if (subscribed.length <= MAX_SMALL_COUNT) return wantedAt;
        const allowedAt = this.refreshedAt + subscribed.length / MAX_REFRESHED_PER_MS;
        return Math.max(wantedAt, allowedAt);
    }

    /** Returns the due items for a poll. Of a class that exceeds its quota, the most overdue. */
    private dueItems(side?: SideClass): Set<Item> {
        const now = performance.now();
        let candidates: Item[] = [];
        for (const item of this.items.values()) {
            const earlyMargin = item.renewalInterval / 2;
            if (item.dueAt - earlyMargin <= now && belongsTo(item, side)) candidates.push(item);
        }

        // To renew an item early saves a poll. But a large client polls so often for items that are
        // due at once that most renewals would be early. There, they only join one that is timely.
        const hasTimelyItem = candidates.some((item) => item.dueAt > 0 && item.dueAt <= now);
        if (this.items.size > MAX_SMALL_COUNT && !hasTimelyItem) {
            candidates = candidates.filter((item) => item.dueAt <= now);
        }
        candidates.sort((a, b) => a.dueAt - b.dueAt);

        const due = new Set<Item>();
        const room = { ...QUOTAS };
        for (const item of candidates) {
            if (room[item.itemClass] > 0) {
                room[item.itemClass]--;
                due.add(item);
            }
        }
        return due;
    }

    /** Returns the subscribed items for a poll, or undefined if that is not to be a refresh. */
    private itemsToRefresh(): Item[] | undefined {
        const subscribed = this.subscribedItems();
        const isLarge = subscribed.length > MAX_SMALL_COUNT;
        if (isLarge && this.refreshTime(subscribed) > performance.now()) return undefined;
        if (subscribed.length <= MAX_SUBSCRIBED_PER_POLL) return subscribed;

        // The items take turns: those that were not sent for the longest time go first.
        subscribed.sort((a, b) => (a.sentAt ?? 0) - (b.sentAt ?? 0));
        return subscribed.slice(0, MAX_SUBSCRIBED_PER_POLL);
    }

    /** Sends the poller's own poll, and plans the next. */
    private async poll(timeout: number): Promise<void> {
        assert(!this.pollInFlight, 'the poller sends one poll at a time');
        this.pollInFlight = true;

        let due = new Set<Item>();
        let itemsOfRefresh: Set<Item> | undefined;
        const response = await this.exchange(timeout, undefined, ({ directFields }) => {
            due = this.dueItems();
            const subscribed = this.itemsToRefresh();
            // Only a refresh has the direct fields, with which its items replace the subscription.
            if (!subscribed) return { items: due, due };
            itemsOfRefresh = new Set([...subscribed, ...due]);
            return { items: itemsOfRefresh, due, fields: directFields };
        });

        if (response) {
            this.planAfterResponse(response, due, itemsOfRefresh);
        } else {
            this.failures++;
            this.notBefore = performance.now() + backoff(this.failures);
            this.refreshedItems.clear();
        }

        const notifications = this.deferredNotifications;
        this.deferredNotifications = [];
        this.pollInFlight = false;
        this.largePollInFlight = false;
        for (const notification of notifications) this.onNotification(notification);
        this.wake();
    }

    /** `itemsOfRefresh` are all items of the poll if that was a refresh. */
    private planAfterResponse(
        response: PollResponse,
        due: Set<Item>,
        itemsOfRefresh?: Set<Item>,
    ): void {
        const now = performance.now();
        const nextPollAt = now + (response.wait_ms ?? 0);
        this.failures = 0;

        if (!response.revision) {
            // The member does not hear from a leader. The client stays with it, or else all clients
            // would move at each election. But the member may be cut off, which it reports too late
            // for a short TTL. So the client does switch when a holder has missed a renewal.
            this.notBefore = nextPollAt;
            const holderIsOverdue = [...due].some(
                (item) => item.itemClass === 'holding' && now > item.dueAt + item.renewalInterval,
            );
            if (holderIsOverdue) this.caller.source.switchMember?.();
        }
        if (itemsOfRefresh) {
            this.refreshedItems = new Set([...itemsOfRefresh].filter((item) => item.subscribes));
            this.refreshedAt = now;
            this.nextRefreshAt = nextPollAt;
        }
    }

    /** Sends one poll of the loader or the renewer, unless that has one in flight. */
    private async sidePoll(side: SideClass): Promise<void> {
        if (this.sidePollsInFlight.has(side)) return;
        this.sidePollsInFlight.add(side);

        const { signal: closing } = this.caller.closing;
        const chooseBatch = (): Batch => {
            const due = this.dueItems(side);
            return { items: due, due, fields: { bulk: side === 'loading' } };
        };
        const response = await this.caller.withStatementSlot(undefined, 'high', async () => {
            if (closing.aborted) return undefined;
            return await this.exchange(RESPONSE_TIMEOUT, side, chooseBatch);
        });
        if (!response?.revision) {
            const delay = response?.wait_ms ?? backoff(SIDE_POLL_BACKOFF_LEVEL);
            await sleep(delay, closing).catch(ignore);
        }

        this.sidePollsInFlight.delete(side);
        this.wake();
    }

    /**
     * Sends a poll, and hands out its answers or its failure. Returns the response, or undefined
     * after a failure. The batch is chosen only when there is a connection, so that it has no item
     * that was removed during the wait.
     */
    private async exchange(
        timeout: number,
        side: SideClass | undefined,
        chooseBatch: (connection: BorrowedConnection) => Batch,
    ): Promise<PollResponse | undefined> {
        const lastIdBefore = this.lastItemId;
        const sentItems = new Map<number, Item>();
        let sentAt = 0;
        const buildRequest = (connection: BorrowedConnection) => {
            const batch = chooseBatch(connection);
            sentAt = performance.now();
            const itemRequests: object[] = [];
            let nonHolders = 0;
            for (const item of batch.items) {
                sentItems.set(item.id, item);
                item.sentAt = sentAt;
                const itemRequest = item.request(batch.due.has(item));
                itemRequests.push(Object.assign(itemRequest, { id: item.id }));
                if (item.itemClass !== 'holding') nonHolders++;
            }
            if (!side && nonHolders > MAX_SMALL_COUNT) {
                this.largePollInFlight = true;
                this.wake(); // to set the timer of the renewer
            }
            return { items: itemRequests, seen: this.seenRevision, ...batch.fields };
        };

        let response: PollResponse;
        try {
            response = await this.caller.send(timeout, side ? 'side poll' : 'poll', buildRequest);
        } catch (error) {
            // An item that was added during the attempt, and not sent, has not failed yet.
            const affected = [...this.items.values()].filter((item) => {
                const hasWaited = sentItems.has(item.id) || item.id <= lastIdBefore;
                return hasWaited && belongsTo(item, side);
            });
            this.handleFailure(error as QuorumError, sentItems, affected);
            return undefined;
        }

        this.seenRevision = response.revision ?? this.seenRevision;
        for (const answer of response.items ?? []) {
            // deliver() skips an item that was removed meanwhile, which needs its token to leave.
            const item = sentItems.get(answer.id)!;
            item.token = answer.token ?? item.token;
            this.deliver(answer, sentAt);
        }
        return response;
    }

    /** Counts a failed poll for the items that needed it, and fails those that give up. */
    private handleFailure(
        error: QuorumError,
        sentItems: Map<number, Item>,
        affected: Item[],
    ): void {
        // The error is a warning if some item goes on, since then no call may report it.
        const someGoOn = affected.some((item) => error.transient || item.itemClass === 'holding');
        if (someGoOn) this.caller.warn(error);
        if (error.maybeExecuted) {
            for (const item of sentItems.values()) item.maybeExecuted = true;
        }

        const now = performance.now();
        for (const item of affected) {
            // A holder tries until its deadline, and a leased key until it is closed.
            if (item.itemClass === 'holding') continue;
            const neededPoll = item.subscribes || item.dueAt <= now || sentItems.has(item.id);
            if (!neededPoll) continue;

            item.failures++;
            if (this.caller.isFinal(error, item.giveUpAt, item.failures)) {
                const mayHaveWritten = item.renewalInterval > 0 && item.maybeExecuted;
                this.fail(item, withMaybeExecuted(error, mayHaveWritten));
            }
        }
    }

    /** Gives an item an error, and removes it unless it has chosen to go on. */
    private fail(item: Item, error: Error): void {
        item.fail(error);
        if (item.error) this.remove(item);
    }

    private onNotification(notification: PollResponse): void {
        if (this.pollInFlight) {
            this.deferredNotifications.push(notification);
            return;
        }
        if (notification.poll) this.nextRefreshAt = 0;
        for (const answer of notification.items ?? []) this.deliver(answer);
        this.wake();
    }

    /** Hands an answer to its item, if that is still there. A notification has no `sentAt`. */
    private deliver(answer: Answer, sentAt?: number): void {
        const item = this.items.get(answer.id);
        if (!item) return;
        item.failures = 0;
        if (answer.error) {
            this.fail(item, errorOf(answer.error));
        } else {
            item.receive(answer, sentAt);
        }
        item.updated.wakeAll();
    }
}
