// Watches, which buffer the changes of a key or a prefix until the application reads them.

import type { Poller } from './poller';
import { type Answer, decode, encode, encodeInt64, type WireEvent } from './protocol';
import type { RangeOptions } from './txn';
import { endOfWait, type WaitOptions } from './waiting';
import { Watcher } from './watcher';

/** While so much is unread, a watch is paused, and further events wait in the store. */
const MAX_UNREAD_EVENTS = 1000;
const MAX_UNREAD_BYTES = 4 * 1024 * 1024;

export interface WatchOptions extends RangeOptions {
    /** Begin after this revision. */
    since?: bigint | number;
    /** Ends the call, or later the iteration, with the signal's reason */
    signal?: AbortSignal;
}

/** A change of a key. A deletion has no value. The events of a transaction have one revision. */
export interface WatchEvent {
    readonly type: 'PUT' | 'DELETE';
    readonly key: string;
    readonly value?: string;
    readonly keyBytes: Buffer;
    readonly valueBytes?: Buffer;
    readonly revision: bigint;
}

/** Returns the size of the key and the value as they are buffered, in base64. */
function sizeOf({ kv }: WireEvent): number {
    return kv.key.length + (kv.value?.length ?? 0);
}

function decodeEvent({ type = 'PUT', kv }: WireEvent): WatchEvent {
    const keyBytes = decode(kv.key);
    const valueBytes = type === 'PUT' ? decode(kv.value) : undefined;
    return {
        type,
        key: keyBytes.toString(),
        value: valueBytes?.toString(),
        keyBytes,
        valueBytes,
        revision: BigInt(kv.mod_revision),
    };
}

/** Yields each change once and in order. */
export class Watch implements AsyncIterableIterator<WatchEvent> {
    private readonly watcher: Watcher;
    private readonly unread: WireEvent[] = [];
    private unreadBytes = 0;
    /** All events up to this revision have arrived. */
    private receivedRevision = 0n;
    private isClosed = false;

    private constructor(
        poller: Poller,
        key: string,
        private readonly options: WatchOptions,
    ) {
        const since = options.since === undefined ? undefined : encodeInt64('since', options.since);
        const watch = { key: encode('key', key), prefix: Boolean(options.prefix), since };
        this.watcher = new Watcher(poller, 'events', { watch }, this);
    }

    /** @internal Returns a watch whose first event is fixed. Throws as Watcher.start() does. */
    static async start(poller: Poller, key: string, options: WatchOptions): Promise<Watch> {
        const watch = new Watch(poller, key, options);
        await watch.watcher.start(options.signal);
        watch.watcher.closeOn(options.signal);
        return watch;
    }

    /** All events up to this revision have been read. Another watch can go on from it. */
    get revision(): bigint {
        if (this.unread.length === 0) return this.receivedRevision;
        return BigInt(this.unread[0].kv.mod_revision) - 1n;
    }

    /**
     * Wait for the next event, or for close(). A read that its options end loses no event. After
     * the last event that has arrived, it throws the watch's error, such as HistoryLost.
     */
    async next(options: WaitOptions = {}): Promise<IteratorResult<WatchEvent, undefined>> {
        const endsAt = endOfWait(options);
        const isReady = () =>
            this.isClosed || this.unread.length > 0 || Boolean(this.options.signal?.aborted);
        // Another reader can take the event before this one goes on after the await.
        do {
            await this.watcher.waitFor(isReady, options.signal, endsAt);
        } while (!isReady());
        this.options.signal?.throwIfAborted();
        if (this.isClosed) return { done: true, value: undefined };

        const event = this.unread.shift()!;
        this.unreadBytes -= sizeOf(event);
        this.pauseIfFull();
        return { done: false, value: decodeEvent(event) };
    }

    /** Leaving a `for await` closes the watch. */
    return(): Promise<IteratorResult<WatchEvent, undefined>> {
        this.close();
        return Promise.resolve({ done: true, value: undefined });
    }

    [Symbol.asyncIterator](): this {
        return this;
    }

    /** End the iteration, also if events are unread. */
    close(): void {
        this.isClosed = true;
        this.watcher.close('watch');
    }

    /** @internal Appends the events of an answer. */
    consume({ events = [], revision = '0' }: Answer): void {
        for (const event of events) {
            this.unread.push(event);
            this.unreadBytes += sizeOf(event);
        }
        this.receivedRevision = BigInt(revision);
        this.pauseIfFull();
    }

    /** Also ends the pause when there is room again. */
    private pauseIfFull(): void {
        const isFull =
            this.unread.length >= MAX_UNREAD_EVENTS || this.unreadBytes >= MAX_UNREAD_BYTES;
        this.watcher.setPaused(isFull);
    }
}
