// A map that follows the keys below a prefix.

import { isUtf8 } from 'node:buffer';
import { Follower } from './follower';
import { LeasedKey } from './key';
import type { Loop } from './loop';
import { type Answer, decode, encode } from './protocol';
import { type CallOptions, type Closing, ignore, onAbort } from './waiting';

const CONFIRMATION_TTL = 30_000;

/** The keys below a prefix, without the prefix, at one revision */
export interface Snapshot extends ReadonlyMap<string, string> {
    readonly revision: bigint;
}

export interface ConfigOptions extends CallOptions {
    /** A topic for quorum.wait_confirmed */
    confirm?: string;
}

function text(bytes: Buffer): string | undefined {
    return isUtf8(bytes) ? bytes.toString() : undefined;
}

function isSame(a: Snapshot, b: Snapshot): boolean {
    return a === b || (a.size === b.size && [...a].every(([key, value]) => b.get(key) === value));
}

export class Config {
    /** Is changed in place, so that the cost of a change does not depend on the number of keys */
    private readonly current = Object.assign(new Map<string, string>(), { revision: 0n });
    private copy?: Snapshot;
    /** The changes up to the next state, while its pages arrive */
    private pending?: { reset?: boolean; changes: Map<string, string | undefined> };
    private readonly follower: Follower;
    private confirmation?: LeasedKey;
    private detach = ignore;
    private closed?: Promise<void>;

    private constructor(
        loop: Loop,
        private readonly prefix: string,
    ) {
        const watch = { key: encode('prefix', prefix), prefix: true, latest: true };
        this.follower = new Follower(loop, 'state', { watch }, (answer) => this.apply(answer));
    }

    /** @internal */
    static async start(
        loop: Loop,
        prefix: string,
        { confirm, signal }: ConfigOptions,
    ): Promise<Config> {
        const config = new Config(loop, prefix);
        try {
            await config.follower.start(signal);
            if (confirm) {
                config.confirmation = new LeasedKey(
                    loop,
                    `${confirm}/${loop.caller.name}`,
                    CONFIRMATION_TTL,
                    'automatic',
                );
                config.detach = onAbort(loop.caller.closing.signal, () => void config.close());
                config.confirmation.put(String(config.current.revision));
                await config.confirmation.written(signal);
            }
        } catch (error) {
            void config.close();
            throw error;
        }
        return config;
    }

    get(key: string): string | undefined {
        return this.current.get(key);
    }

    values(): string[] {
        return [...this.current.values()];
    }

    /** All keys at one revision, for a decision that depends on several. The first call after a change copies them. */
    snapshot(): Snapshot {
        return (this.copy ??= Object.assign(new Map(this.current), { revision: this.revision }));
    }

    /** That of the current snapshot */
    get revision(): bigint {
        return this.current.revision;
    }

    /** The map has every change that was committed longer ago than this. */
    get ageMs(): number {
        return performance.now() - this.follower.verified;
    }

    /** Wait until the keys or values differ from those of a snapshot, and return the new one. */
    async changed(seen: Snapshot, { signal }: CallOptions = {}): Promise<Snapshot> {
        while (isSame(seen, this.snapshot())) {
            const same = this.copy;
            await this.follower.waitFor(() => this.copy !== same, signal);
        }
        return this.snapshot();
    }

    /** Wait until the revision differs from this one, and return it. Unlike changed(), this copies no keys. */
    async changedSince(seen: bigint, { signal }: CallOptions = {}): Promise<bigint> {
        await this.follower.waitFor(() => this.revision !== BigInt(seen), signal);
        return this.revision;
    }

    /** Stop following, and remove the confirmation. The keys stay, and their age grows. */
    close(): Closing {
        this.detach();
        this.follower.close('configuration');
        return Promise.resolve((this.closed ??= this.confirmation?.close())) as Closing;
    }

    private apply({ reset, more, revision, events = [] }: Answer): void {
        if (reset) this.pending = { reset, changes: new Map() };
        for (const { type, kv } of events) {
            this.pending ??= { changes: new Map() };
            const key = text(decode(kv.key).subarray(Buffer.byteLength(this.prefix)));
            if (key !== undefined)
                this.pending.changes.set(
                    key,
                    type === 'DELETE' ? undefined : text(decode(kv.value)),
                );
        }
        if (more || !this.pending) return;
        if (this.pending.reset) this.current.clear();
        for (const [key, value] of this.pending.changes) {
            if (value === undefined) this.current.delete(key);
            else this.current.set(key, value);
        }
        this.current.revision = BigInt(revision!);
        this.pending = this.copy = undefined;
        this.confirmation?.put(revision!);
    }
}
