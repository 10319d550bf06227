// A key that lasts while it is renewed: a registration or a confirmation.

import { Item, stepOf } from './item';
import type { Loop } from './loop';
import { type Answer, encode } from './protocol';

export class LeasedKey extends Item {
    override due = Infinity;
    private value?: string;
    private putAt = 0;

    constructor(
        private readonly loop: Loop,
        private readonly key: string,
        private readonly ttl: number,
        private readonly renewal: 'on demand' | 'automatic',
    ) {
        super();
        this.step = stepOf(ttl);
        loop.add(this);
    }

    /** Write the key, or renew it if it has that value. */
    put(value: string): void {
        this.value = encode('value', value);
        this.putAt = performance.now();
        this.due = Math.min(this.due, this.putAt);
        this.loop.wake();
    }

    /** Wait for the first write. Errors that nobody waits for are warnings. */
    async written(signal?: AbortSignal): Promise<void> {
        this.until = performance.now() + this.loop.caller.patience;
        await this.waitFor(() => this.share === 'hold', signal);
        this.until = Infinity;
    }

    async close(): Promise<void> {
        this.error ??= this.loop.caller.closing.signal.reason as Error | undefined;
        await this.loop.leave(this, `key "${this.key}"`);
    }

    request(): object {
        return { key: encode('key', this.key), value: this.value, ttl_ms: this.ttl };
    }

    receive(_: Answer, sent = 0): void {
        this.share = 'hold';
        if (sent >= this.putAt) this.rest(sent);
    }

    override fail(error: Error): void {
        if (this.until < Infinity) return super.fail(error);
        this.loop.caller.warn(error);
        this.rest(performance.now());
    }

    private rest(since: number): void {
        this.due = this.renewal === 'automatic' ? since + this.step : Infinity;
    }
}
