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
import { refuseUnknown, warnOfUnknown } from './options';
import { SharedPool } from './pool';
import { encode } from './protocol';
import { register, type RegisterOptions, type Registration, servicePrefix } from './register';
import type { Source } from './source';
import {
    type Compare,
    ifModRevision,
    type KeyValue,
    type Op,
    opDelete,
    opGet,
    opPut,
    type RangeOptions,
    txn,
    type TxnResult,
} from './txn';
import { type CallOptions, duration, type Closing } from './waiting';
import { Watch, type WatchOptions } from './watch';

export { HistoryLost, LockLost, LockTimeout, QuorumError, reasonOf } from './errors';
export {
    ifAbsent,
    ifCreateRevision,
    ifExists,
    ifModRevision,
    ifValue,
    ifVersion,
    opDelete,
    opGet,
    opPut,
} from './txn';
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
    if (typeof database !== 'string' && 'idleCount' in database) return new SharedPool(database);
    const members = [database].flat();
    if (members.length === 0 || members.some((member) => typeof member !== 'string'))
        throw new TypeError('expected a member, a list of members, or a Pool');
    return new OwnConnections(members);
}

export class Quorum {
    private readonly caller: Caller;
    private readonly loop: Loop;

    /** @param database a member, a list of members, or a Pool; by default, PGHOST and so on */
    constructor(database: string | readonly string[] | Pool = '', options: QuorumOptions = {}) {
        warnOfUnknown('Quorum', options, 'name', 'timeoutMs', 'onError');
        const {
            name = `${hostname()}:${process.pid}`,
            timeoutMs = 30_000,
            onError = warn,
        } = options;
        this.caller = new Caller(
            sourceOf(database),
            name,
            duration('timeoutMs', timeoutMs),
            onError,
        );
        this.loop = new Loop(this.caller);
    }

    /** A linearizable read */
    async get(key: string, options?: CallOptions): Promise<KeyValue | undefined> {
        refuseUnknown('get', options, 'signal');
        return (await this.txn([], [opGet(key)], [], options)).responses[0].kvs[0];
    }

    /** Returns the revision. */
    async put(key: string, value: string, options?: CallOptions): Promise<bigint> {
        refuseUnknown('put', options, 'signal');
        return (await this.txn([], [opPut(key, value)], [], options)).revision;
    }

    /** Returns the number of keys. */
    async delete(key: string, options: RangeOptions & CallOptions = {}): Promise<number> {
        refuseUnknown('delete', options, 'prefix', 'signal');
        const { prefix, signal } = options;
        return (await this.txn([], [opDelete(key, { prefix })], [], { signal })).responses[0]
            .deleted;
    }

    /** Write if the key was last changed at that revision, which is 0 for a missing key. */
    async cas(
        key: string,
        modRevision: bigint | number,
        value: string,
        options?: CallOptions,
    ): Promise<boolean> {
        refuseUnknown('cas', options, 'signal');
        return (
            await this.txn([ifModRevision(key, '=', modRevision)], [opPut(key, value)], [], options)
        ).succeeded;
    }

    /** Execute `success` if all conditions hold, and `failure` otherwise. Like every write, it runs at most once. */
    async txn(
        compare: readonly Compare[],
        success: readonly Op[],
        failure: readonly Op[] = [],
        options: CallOptions = {},
    ): Promise<TxnResult> {
        refuseUnknown('txn', options, 'signal');
        return await txn(this.caller, compare, success, failure, options.signal);
    }

    /** Yield each change that is committed after the call has returned, or after `since`, once and in order. */
    async watch(key: string, options: WatchOptions = {}): Promise<Watch> {
        refuseUnknown('watch', options, 'prefix', 'since', 'signal');
        return await Watch.start(this.loop, key, options);
    }

    /** Wait for a lock, renew it while the work runs, and release it. Throws LockLost if it was lost. */
    lock<T>(name: string, work: Work<T>, options: LockOptions = {}): Promise<T> {
        return this.semaphore(name, 1, work, options);
    }

    /** A lock that up to `capacity` holders have at the same time */
    async semaphore<T>(
        name: string,
        capacity: number,
        work: Work<T>,
        options: LockOptions = {},
    ): Promise<T> {
        warnOfUnknown(
            capacity === 1 ? 'lock' : 'semaphore',
            options,
            'ttlMs',
            'timeoutMs',
            'address',
            'signal',
        );
        return await new Hold(this.loop, name, capacity, options).run(work, options.signal);
    }

    /** Call `work` whenever this process is elected, until it ends without having lost the leadership. */
    async leader<T>(name: string, work: Work<T>, options: LeaderOptions = {}): Promise<T> {
        warnOfUnknown('leader', options, 'ttlMs', 'address', 'signal');
        const { ttlMs, signal, address } = options;
        for (;;) {
            try {
                return await this.lock(name, work, { ttlMs, signal, address });
            } catch (error) {
                if (!(error instanceof LockLost) || error.lock !== name) throw error;
                this.caller.closing.signal.throwIfAborted();
                this.caller.warn(error);
            }
        }
    }

    /** Follow who leads. */
    async observe(name: string, options: CallOptions = {}): Promise<Observer> {
        refuseUnknown('observe', options, 'signal');
        return await Observer.start(this.loop, name, options.signal);
    }

    /** Return true to one caller, and false to all others until `keepMs` (seven days) is over. */
    async once(key: string, options: { keepMs?: number } & CallOptions = {}): Promise<boolean> {
        warnOfUnknown('once', options, 'keepMs', 'signal');
        const { keepMs = KEEP, signal } = options;
        const holder = encode('name', this.caller.uniqueName());
        const once = { key: encode('key', key), holder, ttl_ms: duration('keepMs', keepMs) };
        return (await this.caller.call({ once }, 'repeatable', signal)).first ?? false;
    }

    /** Read the keys below a prefix, and follow them. */
    config(prefix: string, options: ConfigOptions = {}): Promise<Config> {
        warnOfUnknown('config', options, 'confirm', 'signal');
        return Config.start(this.loop, prefix, options);
    }

    /** List an instance whenever it is healthy, until the registration is closed. */
    register(
        service: string,
        address: string,
        options: RegisterOptions = {},
    ): Promise<Registration> {
        warnOfUnknown('register', options, 'healthy', 'ttlMs', 'signal');
        return register(this.loop, service, address, options);
    }

    /** Follow the instances of a service. The values are their addresses. */
    async discover(service: string, options: CallOptions = {}): Promise<Config> {
        warnOfUnknown('discover', options, 'signal');
        return await this.config(servicePrefix(service), { signal: options.signal });
    }

    /**
     * End all background work, and remove the client's keys. A lock that is held counts as lost, and is released when
     * its work ends. The promise is never rejected.
     */
    close(): Closing {
        return this.loop.close() as Closing;
    }
}
