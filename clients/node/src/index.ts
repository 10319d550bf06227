// Keys, locks, leaders, configuration and service discovery with pg_quorum.

import { hostname } from 'node:os';
import type { Pool } from 'pg';
import { Caller } from './calls';
import { Config, type ConfigOptions } from './config';
import { OwnConnections } from './connections';
import { LockLost } from './errors';
import { Hold, type LeaderOptions, type LockOptions, type Work } from './lock';
import { Loop } from './loop';
import { Observer } from './observer';
import { SharedPool } from './pool';
import { encode } from './protocol';
import { register, type RegisterOptions, type Registration, servicePrefix } from './register';
import type { Source } from './source';
import {
    type Compare, ifModRevision, type KeyValue, type Op, opDelete, opGet, opPut, type RangeOptions, txn, type TxnResult,
} from './txn';
import { type CallOptions, duration } from './waiting';
import { Watch, type WatchOptions } from './watch';

export { HistoryLost, LockLost, LockTimeout, QuorumError, reasonOf } from './errors';
export { ifAbsent, ifCreateRevision, ifExists, ifModRevision, ifValue, ifVersion, opDelete, opGet, opPut } from './txn';
export type { Config, ConfigOptions, Snapshot } from './config';
export type { Held, LeaderOptions, LockOptions, Work } from './lock';
export type { Leader, Observer } from './observer';
export type { RegisterOptions, Registration } from './register';
export type { Compare, KeyValue, Op, Operator, RangeOptions, TxnResult } from './txn';
export type { CallOptions } from './waiting';
export type { Watch, WatchEvent, WatchOptions } from './watch';

const KEEP = 7 * 24 * 3600 * 1000;

export interface QuorumOptions {
    /** Appears in quorum.locks; host:pid by default */
    name?: string;
    /** For how long calls other than those for locks try in an outage; 30 seconds by default */
    timeoutMs?: number;
    /** Gets the errors that the client handles itself; by default they go to console.warn */
    onError?: (error: Error) => void;
}

function warn({ message, cause }: Error): void {
    const more = cause instanceof Error && cause.message !== message ? `: ${cause.message}` : '';
    console.warn(`pg-quorum: ${message}${more}`);
}

function sourceOf(database: string | readonly string[] | Pool): Source {
    if (typeof database !== 'string' && 'idleCount' in database)
        return new SharedPool(database);
    const members = [database].flat();
    if (members.length === 0 || members.some(member => typeof member !== 'string'))
        throw new TypeError('expected a member, a list of members, or a Pool');
    return new OwnConnections(members);
}

export class Quorum {
    private readonly caller: Caller;
    private readonly loop: Loop;

    /** @param database a member, a list of members, or a Pool; by default, PGHOST and so on */
    constructor(database: string | readonly string[] | Pool = '', options: QuorumOptions = {}) {
        const { name = `${hostname()}:${process.pid}`, timeoutMs = 30_000, onError = warn } = options;
        this.caller = new Caller(sourceOf(database), name, duration('timeoutMs', timeoutMs), onError);
        this.loop = new Loop(this.caller);
    }

    /** A linearizable read */
    async get(key: string, options?: CallOptions): Promise<KeyValue | undefined> {
        return (await this.txn([], [opGet(key)], [], options)).responses[0].kvs[0];
    }

    /** Returns the revision. */
    async put(key: string, value: string, options?: CallOptions): Promise<bigint> {
        return (await this.txn([], [opPut(key, value)], [], options)).revision;
    }

    /** Returns the number of keys. */
    async delete(key: string, options?: RangeOptions & CallOptions): Promise<number> {
        return (await this.txn([], [opDelete(key, options)], [], options)).responses[0].deleted;
    }

    /** Write if the key was last changed at that revision, which is 0 for a missing key. */
    async cas(key: string, modRevision: bigint | number, value: string, options?: CallOptions): Promise<boolean> {
        return (await this.txn([ifModRevision(key, '=', modRevision)], [opPut(key, value)], [], options)).succeeded;
    }

    /** Execute `success` if all conditions hold, and `failure` otherwise. Like every write, it runs at most once. */
    txn(
        compare: readonly Compare[], success: readonly Op[], failure: readonly Op[] = [], { signal }: CallOptions = {},
    ): Promise<TxnResult> {
        return txn(this.caller, compare, success, failure, signal);
    }

    /** Yield each change that is committed after the call has returned, or after `since`, once and in order. */
    watch(key: string, options: WatchOptions = {}): Promise<Watch> {
        return Watch.start(this.loop, key, options);
    }

    /** Wait for a lock, renew it while the work runs, and release it. Throws LockLost if it was lost. */
    lock<T>(name: string, work: Work<T>, options: LockOptions = {}): Promise<T> {
        return this.semaphore(name, 1, work, options);
    }

    /** A lock that up to `capacity` holders have at the same time */
    async semaphore<T>(name: string, capacity: number, work: Work<T>, options: LockOptions = {}): Promise<T> {
        return await new Hold(this.loop, name, capacity, options).run(work, options.signal);
    }

    /** Call `work` whenever this process is elected, until it ends without having lost the leadership. */
    async leader<T>(name: string, work: Work<T>, { ttlMs, signal, address }: LeaderOptions = {}): Promise<T> {
        for (;;) {
            try {
                return await this.lock(name, work, { ttlMs, signal, address });
            } catch (error) {
                if (!(error instanceof LockLost) || error.lock !== name)
                    throw error;
                this.caller.closing.signal.throwIfAborted();
                this.caller.warn(error);
            }
        }
    }

    /** Follow who leads. */
    observe(name: string, { signal }: CallOptions = {}): Promise<Observer> {
        return Observer.start(this.loop, name, signal);
    }

    /** Return true to one caller, and false to all others until `keepMs` (seven days) is over. */
    async once(key: string, { keepMs = KEEP, signal }: { keepMs?: number } & CallOptions = {}): Promise<boolean> {
        const once = { key: encode(key), holder: encode(this.caller.uniqueName()), ttl_ms: duration('keepMs', keepMs) };
        return (await this.caller.call({ once }, 'repeatable', signal)).first ?? false;
    }

    /** Read the keys below a prefix, and follow them. */
    config(prefix: string, options: ConfigOptions = {}): Promise<Config> {
        return Config.start(this.loop, prefix, options);
    }

    /** List an instance whenever it is healthy, until the registration is closed. */
    register(service: string, address: string, options: RegisterOptions = {}): Promise<Registration> {
        return register(this.loop, service, address, options);
    }

    /** Follow the instances of a service. The values are their addresses. */
    async discover(service: string, { signal }: CallOptions = {}): Promise<Config> {
        return await this.config(servicePrefix(service), { signal });
    }

    /**
     * End all background work, and remove the client's keys. A lock that is held counts as lost, and is released when
     * its work ends. The promise is never rejected.
     */
    close(): Promise<void> {
        return this.loop.close();
    }
}
