// Maps that never change, and share their entries, so that the cost of the next one does not depend on its size.

import { inspect } from 'node:util';

/** The keys below a prefix, without the prefix, at one revision */
export interface Snapshot extends ReadonlyMap<string, string> {
    readonly revision: bigint;
}

/** Without a value, the key is deleted. */
export type Change = readonly [key: string, value: string | undefined];

interface Version {
    value: string | undefined;
    /** The position of the change in the log */
    index: number;
    older: Version | undefined;
}

/** Roughly the bytes that a version takes */
function weight(key: string, value = ''): number {
    return 100 + key.length + value.length;
}

/** All changes so far. A snapshot sees those up to the length that the log had when it was made. */
class Log {
    readonly keys: string[] = [];
    readonly newest = new Map<string, Version>();
    size = 0;
    live = 0;
    total = 0;

    append(changes: Iterable<Change>): this {
        for (const [key, value] of changes) {
            const older = this.newest.get(key);
            if (older?.value === value)
                continue;
            this.newest.set(key, { value, index: this.keys.length, older });
            this.keys.push(key);
            this.total += weight(key, value);
            this.count(key, older?.value, -1);
            this.count(key, value, 1);
        }
        return this;
    }

    private count(key: string, value: string | undefined, sign: number): void {
        if (value !== undefined) {
            this.size += sign;
            this.live += sign * weight(key, value);
        }
    }
}

/** @internal */
export class LogSnapshot implements Snapshot {
    readonly #log: Log;
    readonly #length: number;
    readonly #size: number;

    static {
        // Serializers ask "instanceof Map".
        Object.setPrototypeOf(this.prototype, Map.prototype);
    }

    constructor(readonly revision = 0n, log = new Log()) {
        this.#log = log;
        this.#length = log.keys.length;
        this.#size = log.size;
    }

    /** The successor of the newest snapshot. A log that is half dead stays with the snapshots that use it. */
    next(revision: bigint, changes: Iterable<Change>): LogSnapshot {
        const log = this.#log.append(changes);
        const next = new LogSnapshot(revision, log);
        return log.total > 2 * log.live ? new LogSnapshot(revision, new Log().append(next)) : next;
    }

    /** Whether an earlier snapshot has the same keys and values */
    equals(earlier: Snapshot): boolean {
        const keys = #log in earlier && earlier.#log === this.#log ?
            this.#log.keys.slice(earlier.#length, this.#length) : [...earlier.keys()];
        return this.size === earlier.size && keys.every(key => this.get(key) === earlier.get(key));
    }

    get size(): number {
        return this.#size;
    }

    get(key: string): string | undefined {
        return this.#visible(this.#log.newest.get(key));
    }

    has(key: string): boolean {
        return this.get(key) !== undefined;
    }

    *entries(): MapIterator<[string, string]> {
        for (const [key, version] of this.#log.newest) {
            const value = this.#visible(version);
            if (value !== undefined)
                yield [key, value];
        }
    }

    *keys(): MapIterator<string> {
        for (const [key] of this)
            yield key;
    }

    *values(): MapIterator<string> {
        for (const [, value] of this)
            yield value;
    }

    forEach(visit: (value: string, key: string, map: Snapshot) => void, self?: unknown): void {
        for (const [key, value] of this)
            visit.call(self, value, key, this);
    }

    [Symbol.iterator](): MapIterator<[string, string]> {
        return this.entries();
    }

    [inspect.custom](): Snapshot {
        return Object.assign(new Map(this), { revision: this.revision });
    }

    #visible(version: Version | undefined): string | undefined {
        while (version && version.index >= this.#length)
            version = version.older;
        return version?.value;
    }
}
