// When each item of a client is to be sent, and which items go into the next request of each kind.

import assert from 'node:assert';
import * as c from './constants';
import { bisect, divide, moveToEnd } from './sequences';

/**
 * Why an item is due. Each class has its own quota in a request, so that none can starve another.
 * - holding: a lock that is held, or a leased key, is renewed
 * - leaving: a key is removed from the store
 * - waiting: a waiter renews its place in a queue
 * - new: an item is sent for the first time, begins again, or has a new value
 */
export type ItemClass = 'holding' | 'leaving' | 'waiting' | 'new';

const QUOTAS: Record<ItemClass, number> = {
    holding: c.QUOTA_HOLDING,
    leaving: c.QUOTA_LEAVING,
    waiting: c.QUOTA_WAITING,
    new: c.QUOTA_NEW,
};
export const POLLED_CLASSES = ['leaving', 'waiting', 'new'] as const;

/** An item in a timeline */
export interface Entry {
    readonly at: number;
    readonly item: number;
    /** Between its renewals, or 0 */
    readonly interval: number;
}

/** Items in the order of a time, and then of their numbers */
class Timeline {
    readonly entries: Entry[] = [];
    private readonly byItem = new Map<number, Entry>();

    /** Adds an item that is not in the timeline. */
    add(entry: Entry): void {
        assert(!this.byItem.has(entry.item));
        this.byItem.set(entry.item, entry);
        this.entries.splice(this.placeOf(entry), 0, entry);
    }

    /** Removes an item, if it is there. */
    remove(item: number): void {
        const entry = this.byItem.get(item);
        if (!entry) return;
        this.byItem.delete(item);
        this.entries.splice(this.placeOf(entry), 1);
    }

    has(item: number): boolean {
        return this.byItem.has(item);
    }

    /** Returns the earliest time, or NEVER. */
    firstAt(): number {
        return this.entries.at(0)?.at ?? c.NEVER;
    }

    private placeOf({ at, item }: Entry): number {
        return bisect(this.entries, (each) => (each.at === at ? each.item >= item : each.at > at));
    }
}

/**
 * The items of a client. One stays due until it is scheduled anew, so it is sent until answered.
 */
export class Schedule {
    private readonly due: Record<ItemClass, Timeline> = {
        holding: new Timeline(),
        leaving: new Timeline(),
        waiting: new Timeline(),
        new: new Timeline(),
    };
    /** Of the items that are held */
    private readonly deadlines = new Timeline();
    /** In these two, the item that was sent longest ago is first. */
    readonly subscribed = new Set<number>();
    private readonly loading = new Set<number>();
    refreshAt = 0;

    // For the items

    /**
     * Makes an item due, in place of its earlier time. Half an interval before, it joins other
     * requests.
     */
    schedule(item: number, itemClass: ItemClass, dueAt: number, interval: number): void {
        this.unschedule(item);
        this.due[itemClass].add({ at: dueAt, item, interval });
        if (itemClass === 'holding') {
            assert(interval > 0);
            const deadline = dueAt + (c.INTERVALS_TO_DEADLINE - 1) * interval;
            this.deadlines.add({ at: deadline, item, interval });
        }
    }

    /** Lets an item no longer become due. */
    unschedule(item: number): void {
        for (const timeline of Object.values(this.due)) timeline.remove(item);
        this.deadlines.remove(item);
    }

    /** Sends an item with each refresh. */
    subscribe(item: number): void {
        this.subscribed.add(item);
    }

    /** Undoes subscribe(), if that was called. */
    unsubscribe(item: number): void {
        this.subscribed.delete(item);
    }

    /** Fetches one large page after another for an item. */
    load(item: number): void {
        this.loading.add(item);
    }

    /** Sends an item no more. */
    remove(item: number): void {
        this.unschedule(item);
        this.unsubscribe(item);
        this.loading.delete(item);
    }

    /** Sends the subscribed items as soon as possible. */
    refresh(): void {
        this.refreshAt = 0;
    }

    // For the machine

    /** Returns whether the client holds something. */
    isHolding(): boolean {
        return this.deadlines.entries.length > 0;
    }

    /** Returns whether no item is to be sent, now or later. */
    isEmpty(): boolean {
        const isAnyDue = Object.values(this.due).some((timeline) => timeline.entries.length > 0);
        return !isAnyDue && this.subscribed.size === 0 && this.loading.size === 0;
    }

    /** Returns whether an item is held, and has no new value. */
    holds(item: number): boolean {
        return this.deadlines.has(item);
    }

    /** Returns the next deadline, or nothing if all have passed, as those of leased keys can. */
    mostUrgent(now: number): Entry | undefined {
        const { entries } = this.deadlines;
        const index = bisect(entries, (entry) => entry.at > now);
        return entries.at(index);
    }

    /** Returns when the next renewal is needed. */
    renewalDueAt(): number {
        return this.due.holding.firstAt();
    }

    /** Returns when the next poll is needed. */
    pollDueAt(): number {
        const dueAt = Math.min(...POLLED_CLASSES.map((itemClass) => this.due[itemClass].firstAt()));
        return this.subscribed.size > 0 ? Math.min(dueAt, this.refreshAt) : dueAt;
    }

    /** Returns when the next load is needed. */
    loadDueAt(): number {
        return this.loading.size > 0 ? 0 : c.NEVER;
    }

    /** Returns the items of a class for a request that is sent now, the most overdue first. */
    dueItems(itemClass: ItemClass, now: number): number[] {
        const items: number[] = [];
        for (const { at, item, interval } of this.due[itemClass].entries) {
            if (items.length === QUOTAS[itemClass] || at - divide(interval, 2) > now) break;
            items.push(item);
        }
        return items;
    }

    /** Returns whether a poll that is sent now has the subscribed items. */
    isRefresh(now: number): boolean {
        return this.subscribed.size <= c.MAX_SUBSCRIBED_IN_EVERY_POLL || now >= this.refreshAt;
    }

    /**
     * Returns the items of a refresh. They keep their order, because the same subscription again
     * costs the server nothing. If they are too many for one poll, they take turns.
     */
    takeSubscribed(): number[] {
        const items = this.subscribed.values().take(c.MAX_SUBSCRIBED_PER_POLL).toArray();
        for (const item of items) moveToEnd(this.subscribed, item);
        return items;
    }

    /** Returns the items of a load. The first can fill the whole response, so it goes last next. */
    takeLoading(): number[] {
        const items = this.loading.values().take(c.MAX_ITEMS_PER_LOAD).toArray();
        moveToEnd(this.loading, items[0]);
        return items;
    }
}
