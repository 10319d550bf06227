// The client's waiters in the queue of each lock. Only the first of a queue is subscribed, because
// no other can be admitted next.

import type { Item } from './item';
import type { Machine } from './machine';
import { bisect } from './machine/sequences';

interface Waiter {
    readonly id: number;
    readonly order: number;
}

export class Queues {
    /** By Item.queue; each is sorted, and none is empty */
    private readonly queues = new Map<string, Waiter[]>();
    private readonly waiters = new Map<Item, Waiter>();

    constructor(private readonly machine: Machine) {}

    /** Lists a waiter, or moves it if its order has changed. */
    enter(item: Item): void {
        if (this.waiters.get(item)?.order === item.queueOrder) return;
        this.leave(item);
        const waiter = { id: item.id, order: item.queueOrder };
        const queue = this.queues.get(item.queue!) ?? [];
        this.queues.set(item.queue!, queue);
        this.waiters.set(item, waiter);

        const index = bisect(queue, ({ order }) => order > waiter.order);
        queue.splice(index, 0, waiter);
        if (index > 0) return;
        if (queue.length > 1) this.machine.items.unsubscribe(queue[1].id);
        this.machine.items.subscribe(waiter.id);
    }

    /** Undoes enter(), if that was called, and subscribes the waiter that is first now. */
    leave(item: Item): void {
        const waiter = this.waiters.get(item);
        if (!waiter) return;
        this.waiters.delete(item);
        const queue = this.queues.get(item.queue!)!;
        const index = queue.indexOf(waiter);
        queue.splice(index, 1);
        this.machine.items.unsubscribe(waiter.id);

        if (queue.length === 0) {
            this.queues.delete(item.queue!);
        } else if (index === 0) {
            this.machine.items.subscribe(queue[0].id);
            // For a lock, the poll with which this one leaves the store is soon enough.
            if (item.admitsSeveral) this.machine.items.refresh();
        }
    }
}
