// The changes of a key or a prefix, each once and in order.

import { Follower } from './follower';
import type { Loop } from './loop';
import { type Answer, decode, encode, int64, type WireEvent } from './protocol';
import type { RangeOptions } from './txn';
import { type CallOptions, ignore, onAbort } from './waiting';

/** With so much unread, the events wait in the store. */
const MOST_EVENTS = 1000;
const MOST_BYTES = 4 << 20;

export interface WatchOptions extends RangeOptions {
    /** Begin after this revision. */
    since?: bigint | number;
    /** Ends the call, or later the iteration, with the signal's reason */
    signal?: AbortSignal;
}

export interface WatchEvent {
    readonly type: 'PUT' | 'DELETE';
    readonly key: string;
    readonly value?: string;
    readonly keyBytes: Buffer;
    readonly valueBytes?: Buffer;
    readonly revision: bigint;
}

function sizeOf({ kv }: WireEvent): number {
    return kv.key.length + (kv.value?.length ?? 0);
}

function eventOf({ type = 'PUT', kv }: WireEvent): WatchEvent {
    const keyBytes = decode(kv.key);
    const valueBytes = type === 'PUT' ? decode(kv.value) : undefined;
    const revision = BigInt(kv.mod_revision);
    return {
        type,
        key: keyBytes.toString(),
        value: valueBytes?.toString(),
        keyBytes,
        valueBytes,
        revision,
    };
}

export class Watch implements AsyncIterableIterator<WatchEvent> {
    private readonly follower: Follower;
    private readonly unread: WireEvent[] = [];
    private bytes = 0;
    /** All events up to this revision have arrived. */
    private complete = 0n;
    private closed = false;
    private detach = ignore;

    private constructor(
        loop: Loop,
        key: string,
        private readonly options: WatchOptions,
    ) {
        const since = options.since === undefined ? undefined : int64('since', options.since);
        const watch = { key: encode('key', key), prefix: !!options.prefix, since };
        this.follower = new Follower(loop, 'events', { watch }, (answer) => this.append(answer));
    }

    /** @internal */
    static async start(loop: Loop, key: string, options: WatchOptions): Promise<Watch> {
        const watch = new Watch(loop, key, options);
        await watch.follower.start(options.signal);
        watch.detach = onAbort(options.signal, () => watch.close());
        return watch;
    }

    /** All events up to this revision have been read. Another watch can go on from it. */
    get revision(): bigint {
        return this.unread.length > 0 ? BigInt(this.unread[0].kv.mod_revision) - 1n : this.complete;
    }

    /** A read that its signal ends loses no event. */
    async next({ signal }: CallOptions = {}): Promise<IteratorResult<WatchEvent, undefined>> {
        const ready = () => this.closed || this.unread.length > 0;
        do await this.follower.waitFor(ready, signal);
        while (!ready()); // another reader was first
        this.options.signal?.throwIfAborted();
        if (this.closed) return { done: true, value: undefined };
        const event = this.unread.shift()!;
        this.bytes -= sizeOf(event);
        this.throttle();
        return { done: false, value: eventOf(event) };
    }

    /** Leaving a `for await` closes the watch. */
    return(): Promise<IteratorResult<WatchEvent, undefined>> {
        this.close();
        return Promise.resolve({ done: true, value: undefined });
    }

    [Symbol.asyncIterator](): this {
        return this;
    }

    close(): void {
        this.closed = true;
        this.detach();
        this.follower.close('watch');
    }

    private append({ events = [], revision = '0' }: Answer): void {
        for (const event of events) {
            this.unread.push(event);
            this.bytes += sizeOf(event);
        }
        this.complete = BigInt(revision);
        this.throttle();
    }

    private throttle(): void {
        this.follower.pause(this.unread.length >= MOST_EVENTS || this.bytes >= MOST_BYTES);
    }
}
