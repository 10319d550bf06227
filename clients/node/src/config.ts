// A map that follows the keys below a prefix.

import { isUtf8 } from 'node:buffer';
import { Follower } from './follower';
import { LeasedKey } from './key';
import type { Loop } from './loop';
import { type Answer, decode, encode } from './protocol';
import { LogSnapshot, type Snapshot } from './snapshot';
import { type CallOptions, ignore, onAbort } from './waiting';

const CONFIRMATION_TTL = 30_000;

export interface ConfigOptions extends CallOptions {
    /** A topic for quorum.wait_confirmed */
    confirm?: string;
}

function text(bytes: Buffer): string | undefined {
    return isUtf8(bytes) ? bytes.toString() : undefined;
}

export class Config {
    private current = new LogSnapshot();
    /** The next snapshot, while its pages arrive */
    private pending?: { base: LogSnapshot; changes: Map<string, string | undefined> };
    private readonly follower: Follower;
    private confirmation?: LeasedKey;
    private detach = ignore;
    private closed?: Promise<void>;

    private constructor(loop: Loop, private readonly prefix: string) {
        const watch = { key: encode(prefix), prefix: true, latest: true };
        this.follower = new Follower(loop, 'state', { watch }, answer => this.apply(answer));
    }

    /** @internal */
    static async start(loop: Loop, prefix: string, { confirm, signal }: ConfigOptions): Promise<Config> {
        const config = new Config(loop, prefix);
        try {
            await config.follower.start(signal);
            if (confirm) {
                config.confirmation = new LeasedKey(loop, `${confirm}/${loop.caller.name}`, CONFIRMATION_TTL, 'automatic');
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

    /** All keys at one revision, for a decision that depends on several */
    snapshot(): Snapshot {
        return this.current;
    }

    /** The map has every change that was committed longer ago than this. */
    get ageMs(): number {
        return performance.now() - this.follower.verified;
    }

    /** Wait until the keys or values differ from those of a snapshot, and return the new one. */
    async changed(seen: Snapshot, { signal }: CallOptions = {}): Promise<Snapshot> {
        let same = seen;
        while (this.current.equals(same)) {
            same = this.current;
            await this.follower.waitFor(() => this.current !== same, signal);
        }
        return this.current;
    }

    /** Stop following, and remove the confirmation. The keys stay, and their age grows. */
    async close(): Promise<void> {
        this.detach();
        this.follower.close('configuration');
        await (this.closed ??= this.confirmation?.close());
    }

    private apply({ reset, more, revision, events = [] }: Answer): void {
        if (reset)
            this.pending = { base: new LogSnapshot(), changes: new Map() };
        for (const { type, kv } of events) {
            this.pending ??= { base: this.current, changes: new Map() };
            const key = text(decode(kv.key).subarray(Buffer.byteLength(this.prefix)));
            if (key !== undefined)
                this.pending.changes.set(key, type === 'DELETE' ? undefined : text(decode(kv.value)));
        }
        if (more || !this.pending)
            return;
        this.current = this.pending.base.next(BigInt(revision!), this.pending.changes);
        this.pending = undefined;
        this.confirmation?.put(revision!);
    }
}
