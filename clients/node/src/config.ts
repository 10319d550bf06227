// Configurations: local copies of the keys below a prefix, which follow the store.
//
// The server sends all keys at first, and then their changes. Either can take several pages, and
// the application sees them only after the last page, so that each snapshot is the state at one
// revision.

import { isUtf8 } from 'node:buffer';
import { QuorumError } from './errors';
import { LeasedKey } from './leased-key';
import type { Poller } from './poller';
import { type Answer, decode, encode, type WireEvent } from './protocol';
import { type CallOptions, endOfWait, ignore, onAbort, type WaitOptions } from './waiting';
import { Watcher } from './watcher';

const CONFIRMATION_TTL = 30_000;

/** The keys below a prefix, without the prefix, at one revision */
export interface Snapshot extends ReadonlyMap<string, string> {
    readonly revision: bigint;
}

export interface ConfigOptions extends CallOptions {
    /** A topic for quorum.wait_confirmed */
    confirm?: string;
}

/** What the pages have brought since the last complete state */
interface PendingChanges {
    /** Whether they have all keys, and so replace the old ones */
    replacesAll: boolean;
    /** The new value of each key, or undefined for one that is gone */
    values: Map<string, string | undefined>;
}

/** Returns undefined for bytes that are not UTF-8. Such a key or value counts as absent. */
function textOf(bytes: Buffer): string | undefined {
    return isUtf8(bytes) ? bytes.toString() : undefined;
}

function haveSameContent(a: Snapshot, b: Snapshot): boolean {
    if (a === b) return true;
    return a.size === b.size && [...a].every(([key, value]) => b.get(key) === value);
}

/** A map that follows the keys below a prefix. Reads of it use no network. */
export class Config {
    /** Is changed in place, so that the cost of a change does not depend on the number of keys */
    private readonly current = new Map<string, string>();
    private currentRevision = 0n;
    /** A copy of the current state, if snapshot() was called since the last change */
    private cachedSnapshot?: Snapshot;
    private pending?: PendingChanges;

    private readonly watcher: Watcher;
    /** A key with the current revision as its value; only with the option `confirm` */
    private confirmation?: LeasedKey;
    private confirmationRemoved?: Promise<void>;
    private stopListeningToClient = ignore;

    private constructor(
        private readonly poller: Poller,
        private readonly prefix: string,
    ) {
        const fields = { watch: { key: encode('prefix', prefix), prefix: true, latest: true } };
        this.watcher = new Watcher(poller, 'state', fields, this);
    }

    /**
     * @internal Returns a configuration that has read all keys, and has confirmed them if asked to.
     * Throws as Watcher.start() does.
     */
    static async start(
        poller: Poller,
        prefix: string,
        { confirm, signal }: ConfigOptions,
    ): Promise<Config> {
        const config = new Config(poller, prefix);
        try {
            await config.watcher.start(signal);
            if (confirm) await config.startConfirmation(confirm, signal);
        } catch (error) {
            void config.close();
            throw error;
        }
        return config;
    }

    /** Return the value of a key, which lacks the prefix, or undefined if there is none. */
    get(key: string): string | undefined {
        return this.current.get(key);
    }

    /** Return all values. */
    values(): string[] {
        return [...this.current.values()];
    }

    /**
     * All keys at one revision, for a decision that depends on several. The first call after a
     * change copies them.
     */
    snapshot(): Snapshot {
        this.cachedSnapshot ??= Object.assign(new Map(this.current), { revision: this.revision });
        return this.cachedSnapshot;
    }

    /** That of the current snapshot */
    get revision(): bigint {
        return this.currentRevision;
    }

    /** The map has every change that was committed longer ago than this. */
    get ageMs(): number {
        return performance.now() - this.watcher.verifiedAt;
    }

    /**
     * Wait until the keys or values differ from those of a snapshot, and return the new one. Throws
     * a QuorumError if the configuration is closed first.
     */
    async changed(seen: Snapshot, options: WaitOptions = {}): Promise<Snapshot> {
        const endsAt = endOfWait(options);
        options.signal?.throwIfAborted();
        while (haveSameContent(seen, this.snapshot())) {
            const compared = this.cachedSnapshot;
            await this.watcher.waitFor(
                () => this.cachedSnapshot !== compared,
                options.signal,
                endsAt,
            );
        }
        return this.snapshot();
    }

    /**
     * Wait until the revision differs from this one, and return it. It throws as changed() does,
     * but copies no keys.
     */
    async changedSince(seen: bigint, options: WaitOptions = {}): Promise<bigint> {
        const hasChanged = () => this.revision !== BigInt(seen);
        await this.watcher.waitFor(hasChanged, options.signal, endOfWait(options));
        return this.revision;
    }

    /** Stop following, and remove the confirmation. The keys stay, and their age grows. */
    close(): Promise<void> {
        this.stopListeningToClient();
        this.watcher.close('configuration');
        this.confirmationRemoved ??= this.confirmation?.close();
        return Promise.resolve(this.confirmationRemoved);
    }

    private async startConfirmation(topic: string, signal?: AbortSignal): Promise<void> {
        const { caller } = this.poller;
        // Under a shared name, one configuration would confirm for another that is behind.
        const key = `${topic}/${caller.uniqueName()}`;
        this.confirmation = new LeasedKey(this.poller, key, CONFIRMATION_TTL, 'automatic');
        // This also keeps the configuration alive, as writers count on its confirmation.
        this.stopListeningToClient = onAbort(caller.closing.signal, () => void this.close());
        this.confirmation.put(String(this.currentRevision));
        await this.confirmation.waitUntilWritten(signal);
    }

    /** @internal Collects a page, and publishes a new state after the last one. */
    consume({ reset, more, revision, events = [] }: Answer): void {
        if (reset) this.pending = { replacesAll: true, values: new Map() };
        for (const event of events) this.collect(event);
        if (this.pending && !more) this.publish(this.pending, revision!);
    }

    private collect({ type, kv }: WireEvent): void {
        this.pending ??= { replacesAll: false, values: new Map() };
        const prefixLength = Buffer.byteLength(this.prefix);
        const key = textOf(decode(kv.key).subarray(prefixLength));
        const value = type === 'DELETE' ? undefined : textOf(decode(kv.value));
        if (type !== 'DELETE' && (key === undefined || value === undefined)) {
            const name = JSON.stringify(decode(kv.key).toString());
            this.poller.caller.warn(
                new QuorumError(`${name} is left out, because its name or value is not UTF-8`),
            );
        }
        if (key !== undefined) this.pending.values.set(key, value);
    }

    /** Makes the collected pages the current state, and confirms its revision. */
    private publish(changes: PendingChanges, revision: string): void {
        if (changes.replacesAll) this.current.clear();
        for (const [key, value] of changes.values) {
            if (value === undefined) {
                this.current.delete(key);
            } else {
                this.current.set(key, value);
            }
        }
        this.currentRevision = BigInt(revision);
        this.pending = undefined;
        this.cachedSnapshot = undefined;
        this.confirmation?.put(revision);
    }
}
