// A map that follows the keys below a prefix.

import { isUtf8 } from 'node:buffer';
import { EventEmitter, once } from 'node:events';
import { type Caller, follow, interval, QuorumError, REPLY, sleep } from './calls';

const CONFIG_WAIT = 5000;

const COLUMNS = `SELECT r, pg_catalog.encode(key, 'hex'), pg_catalog.encode(value, 'hex') FROM quorum.revision() r`;
const LOAD = `${COLUMNS} LEFT JOIN quorum.range($1::bytea, prefix => true, revision => r) ON true`;
const CHANGES = `${COLUMNS} LEFT JOIN quorum.history($1::bytea, prefix => true, since => $2::bigint, until => r) ON true
    ORDER BY mod_revision`;
const WAIT = 'SELECT 1 FROM quorum.wait($1::bytea, prefix => true, since => $2::bigint, timeout => $3::interval) LIMIT 1';
const CONFIRM = 'SELECT quorum.confirm($1::text, $2::text, $3::bigint)';

/** The keys below a prefix, without the prefix, at one revision */
export interface Snapshot extends ReadonlyMap<string, string> {
    readonly revision: bigint;
}

function text(hex: string | null): string | undefined {
    const bytes = Buffer.from(hex ?? '', 'hex');
    return hex !== null && isUtf8(bytes) ? bytes.toString() : undefined;
}

export class Config {
    private current: Snapshot = Object.assign(new Map<string, string>(), { revision: 0n });
    /** The revision up to which all changes are known; null: read all keys */
    private since: string | null = null;
    private verified = -Infinity;
    private readonly events = new EventEmitter().setMaxListeners(0);
    private readonly closing: AbortController;

    private constructor(private readonly caller: Caller, private readonly prefix: Buffer, private readonly topic?: string) {
        this.closing = follow(caller.closing.signal);
    }

    /** @internal */
    static async start(caller: Caller, prefix: string, topic?: string): Promise<Config> {
        const config = new Config(caller, Buffer.from(prefix), topic);
        try {
            await caller.retry(config.closing.signal, performance.now() + caller.patience, () => config.read());
        } catch (error) {
            config.close();
            throw error;
        }
        void config.follow();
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
        return performance.now() - this.verified;
    }

    /** Wait until the keys or values differ from those of a snapshot, and return the new one. */
    async changed(seen: Snapshot): Promise<Snapshot> {
        const { signal } = this.closing;
        while (seen.size === this.current.size && [...seen].every(([key, value]) => this.get(key) === value))
            await once(this.events, 'change', { signal }).catch(() => signal.throwIfAborted());
        return this.current;
    }

    /** Stop following. The keys stay, and their age grows. */
    close(): void {
        this.closing.abort(new QuorumError('the configuration is closed'));
    }

    private async read(): Promise<void> {
        const { signal } = this.closing;
        const { since } = this;
        const sent = performance.now();
        this.since = null;
        const rows = await this.caller.call(signal, since ? CHANGES : LOAD, since ? [this.prefix, since] : [this.prefix]);
        const [revision, firstKey] = rows[0];
        if (firstKey !== null || !since) {
            const values = new Map(since ? this.current : []);
            for (const row of rows) {
                const key = text(row[1]?.slice(2 * this.prefix.length) ?? null);
                const value = text(row[2]);
                if (key !== undefined && value !== undefined)
                    values.set(key, value);
                else if (key !== undefined)
                    values.delete(key);
            }
            this.current = Object.assign(values, { revision: BigInt(revision!) });
            this.events.emit('change');
        }
        this.verified = sent;
        if (this.topic)
            await this.caller.call(signal, CONFIRM, [this.topic, this.caller.name, String(this.current.revision)]);
        this.since = revision;
    }

    private async follow(): Promise<void> {
        const { signal } = this.closing;
        while (!signal.aborted) {
            try {
                if (this.since)
                    await this.caller.call(signal, WAIT, [this.prefix, this.since, interval(CONFIG_WAIT)], CONFIG_WAIT + REPLY);
                await this.caller.retry(signal, Infinity, () => this.read());
            } catch (error) {
                if (!signal.aborted)
                    this.caller.warn(error as Error);
                this.since = null;
                await sleep(500, signal).catch(() => {});
            }
        }
    }
}
