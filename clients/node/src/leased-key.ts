// Leased keys: items for a key that lasts while it is renewed. Registrations and confirmations are
// such keys. Each poll that has one renews it, or writes it if it is gone or has another value.

import { Item, renewalIntervalOf } from './item';
import type { Poller } from './poller';
import { type Answer, encode } from './protocol';

/** Who renews the key: the item itself after each renewal interval, or its owner by put() */
type RenewalMode = 'automatic' | 'on demand';

export class LeasedKey extends Item {
    override dueAt = Infinity;
    /** In base64; undefined before the first put() */
    private encodedValue?: string;
    private putAt = 0;
    private changedAt = 0;
    private wasWritten = false;

    /** Adds the item, but sends nothing before put(). Throws if the client is closed. */
    constructor(
        private readonly poller: Poller,
        private readonly key: string,
        private readonly ttl: number,
        private readonly renewalMode: RenewalMode,
    ) {
        super();
        this.renewalInterval = renewalIntervalOf(ttl);
        poller.add(this);
    }

    /** Has the key written, or renewed if it has this value. It does not wait for that. */
    put(value: string): void {
        const encodedValue = encode('value', value);
        this.putAt = performance.now();
        if (encodedValue !== this.encodedValue) {
            // A write is no renewal, and must not delay those.
            this.itemClass = 'new';
            this.encodedValue = encodedValue;
            this.changedAt = this.putAt;
        }
        this.dueAt = Math.min(this.dueAt, this.putAt);
        this.poller.update(this);
    }

    /** Waits for the first write. Throws its error, or the reason of the signal. */
    async waitUntilWritten(signal?: AbortSignal): Promise<void> {
        this.poller.giveUpAfter(this, this.poller.caller.retryTimeout);
        await this.waitFor(() => this.wasWritten, signal);
        this.poller.giveUpAfter(this, Infinity);
    }

    /** Removes the key from the store. It never throws. */
    async close(): Promise<void> {
        // If the client is being closed, that is the error for waitUntilWritten().
        this.error ??= this.poller.caller.closing.signal.reason as Error | undefined;
        await this.poller.leave(this, `key "${this.key}"`);
    }

    request(): object {
        return { key: encode('key', this.key), value: this.encodedValue, ttl_ms: this.ttl };
    }

    receive(_answer: Answer, sentAt = 0): void {
        this.wasWritten = true;
        if (sentAt >= this.changedAt) this.itemClass = 'holding';
        // After a put() during the poll, the item stays due.
        if (sentAt >= this.putAt) this.planRenewal(sentAt);
    }

    /** An error ends the item only during waitUntilWritten(). Later ones are warnings. */
    override fail(error: Error): void {
        const isAwaited = this.giveUpAt < Infinity;
        if (isAwaited) {
            super.fail(error);
            return;
        }
        this.poller.caller.warn(error);
        this.planRenewal(performance.now());
    }

    private planRenewal(lastAttemptAt: number): void {
        const isAutomatic = this.renewalMode === 'automatic';
        this.dueAt = isAutomatic ? lastAttemptAt + this.renewalInterval : Infinity;
    }
}
