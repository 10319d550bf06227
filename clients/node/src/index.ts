// Keys, locks, leaders, configuration and service discovery with pg_quorum. This file has the class
// Quorum, with all public calls, and the package's exports.
//
// The client sends everything through the SQL function quorum.poll(). What it holds or waits for is
// an item (item.ts), and the poller (poller.ts) sends many items in one statement. A request
// without items, such as a transaction, is a call (calls.ts). A state machine (machine/) decides what
// is sent when and where, and connections.ts does that.

import { hostname } from 'node:os';
import type { Pool } from 'pg';
import { Caller } from './calls';
import { Config, type ConfigOptions } from './config';
import { Connections } from './connections';
import { LockLost } from './errors';
import { type LeaderOptions, LockItem, type LockOptions, type Work } from './lock';
import { Members } from './members';
import { Observer } from './observer';
import { refuseUnknown } from './options';
import { Poller } from './poller';
import { encode } from './protocol';
import { register, type RegisterOptions, type Registration, servicePrefix } from './register';
import {
    type Compare,
    ifModRevision,
    type KeyValue,
    type Op,
    opDelete,
    opGet,
    opPut,
    type PutOptions,
    type RangeOptions,
    runTxn,
    type TxnResult,
    type WriteOptions,
} from './txn';
import { type CallOptions, checkDuration } from './waiting';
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
export type {
    Compare,
    KeyValue,
    Op,
    Operator,
    PutOptions,
    RangeOptions,
    TxnResult,
    WriteOptions,
} from './txn';
export type { CallOptions, WaitOptions } from './waiting';
export type { Watch, WatchEvent, WatchOptions } from './watch';

const DEFAULT_RETRY_TIMEOUT = 30_000;
/** The longest TTL. The server takes it to mean that the key of once() does not expire. */
const FOR_EVER_MS = 9_000_000_000_000;

export interface QuorumOptions {
    /** Appears in quorum.locks; host:pid by default */
    name?: string;
    /** For how long calls other than those for locks try in an outage; 30 seconds by default */
    timeoutMs?: number;
    /** Gets the errors that the client handles itself; by default they go to console.warn */
    onError?: (error: Error) => void;
    /** With false, the client uses only the members that it is given. */
    learnMembers?: boolean;
}

function logToConsole({ message, cause }: Error): void {
    const causeSaysMore = cause instanceof Error && cause.message !== message;
    const detail = causeSaysMore ? `: ${cause.message}` : '';
    console.warn(`pg-quorum: ${message}${detail}`);
}

/**
 * A client of pg_quorum. It connects at the first call. A call fails with a QuorumError, with the
 * reason of its option `signal`, or with a TypeError or RangeError for a wrong argument.
 */
export class Quorum {
    private readonly caller: Caller;
    private readonly poller: Poller;

    /** @param database a member, a list of members, or a Pool; by default, PGHOST and so on */
    constructor(database: string | readonly string[] | Pool = '', options: QuorumOptions = {}) {
        refuseUnknown('Quorum', options, 'name', 'timeoutMs', 'onError', 'learnMembers');
        const {
            name = `${hostname()}:${process.pid}`,
            timeoutMs = DEFAULT_RETRY_TIMEOUT,
            onError = logToConsole,
            learnMembers = true,
        } = options;
        const connections = new Connections(new Members(database), learnMembers, onError);
        const retryTimeout = checkDuration('timeoutMs', timeoutMs);
        this.caller = new Caller(connections, name, retryTimeout);
        this.poller = new Poller(this.caller);
    }

    /** Return a key, or undefined if there is none. It sees all that was committed before. */
    async get(key: string, options?: CallOptions): Promise<KeyValue | undefined> {
        refuseUnknown('get', options, 'signal');
        const result = await this.txn([], [opGet(key)], [], options);
        return result.responses[0].kvs[0];
    }

    /** Write a key, and return the revision. */
    async put(key: string, value: string, options?: PutOptions): Promise<bigint> {
        refuseUnknown('put', options, 'lock', 'ttlMs', 'signal');
        const result = await this.txn([], [opPut(key, value)], [], options);
        return result.revision;
    }

    /** Delete a key, or all with a prefix, and return how many there were. */
    async delete(key: string, options: RangeOptions & WriteOptions = {}): Promise<number> {
        refuseUnknown('delete', options, 'prefix', 'lock', 'signal');
        const { prefix, lock, signal } = options;
        const result = await this.txn([], [opDelete(key, { prefix })], [], { lock, signal });
        return result.responses[0].deleted;
    }

    /**
     * Write a key if it was last changed at that revision, which is 0 for a missing key. Returns
     * whether it has written.
     */
    async cas(
        key: string,
        modRevision: bigint | number,
        value: string,
        options?: PutOptions,
    ): Promise<boolean> {
        refuseUnknown('cas', options, 'lock', 'ttlMs', 'signal');
        const unchanged = ifModRevision(key, '=', modRevision);
        const result = await this.txn([unchanged], [opPut(key, value)], [], options);
        return result.succeeded;
    }

    /**
     * Execute `success` if all conditions hold, and `failure` otherwise. Like every write, it runs
     * at most once. After a QuorumError, `maybeExecuted` tells whether it may have run.
     */
    async txn(
        compare: readonly Compare[],
        success: readonly Op[],
        failure: readonly Op[] = [],
        options: PutOptions = {},
    ): Promise<TxnResult> {
        refuseUnknown('txn', options, 'lock', 'ttlMs', 'signal');
        return await runTxn(this.caller, compare, success, failure, options);
    }

    /**
     * Yield each change that is committed after the call has returned, or after `since`, once and
     * in order. Throws HistoryLost if `since` was compacted.
     */
    async watch(key: string, options: WatchOptions = {}): Promise<Watch> {
        refuseUnknown('watch', options, 'prefix', 'since', 'signal');
        return await Watch.start(this.poller, key, options);
    }

    /**
     * Wait for a lock, renew it while the work runs, and release it. Passes on the work's result or
     * error. Throws LockLost if the lock was lost, and LockTimeout if it was not free in time.
     */
    lock<T>(name: string, work: Work<T>, options: LockOptions = {}): Promise<T> {
        return this.semaphore(name, 1, work, options);
    }

    /** Is like lock(), but up to `capacity` holders have it at the same time. */
    async semaphore<T>(
        name: string,
        capacity: number,
        work: Work<T>,
        options: LockOptions = {},
    ): Promise<T> {
        const call = capacity === 1 ? 'lock' : 'semaphore';
        refuseUnknown(call, options, 'ttlMs', 'timeoutMs', 'address', 'signal');
        const item = new LockItem(this.poller, name, capacity, options);
        return await item.run(work, options.signal);
    }

    /**
     * Call `work` whenever this process is elected, until it ends without having lost the
     * leadership. Passes on the result or error of that last call.
     */
    async leader<T>(name: string, work: Work<T>, options: LeaderOptions = {}): Promise<T> {
        refuseUnknown('leader', options, 'ttlMs', 'address', 'signal');
        const { ttlMs, signal, address } = options;
        for (;;) {
            try {
                return await this.lock(name, work, { ttlMs, signal, address });
            } catch (error) {
                // The work can also throw the LockLost of another lock.
                const lostLeadership = error instanceof LockLost && error.lock === name;
                if (!lostLeadership) throw error;
                this.caller.closing.signal.throwIfAborted();
                this.caller.warn(error);
            }
        }
    }

    /** Read who leads, and follow that until the observer is closed. */
    async observe(name: string, options: CallOptions = {}): Promise<Observer> {
        refuseUnknown('observe', options, 'signal');
        return await Observer.start(this.poller, name, options.signal);
    }

    /** Return true to one caller, and false to all others: for ever, or until `keepMs` is over. */
    async once(key: string, options: { keepMs?: number } & CallOptions = {}): Promise<boolean> {
        refuseUnknown('once', options, 'keepMs', 'signal');
        const { keepMs = FOR_EVER_MS, signal } = options;
        // By the unique holder, the server recognizes a repetition, and gives it the same result.
        const holder = encode('name', this.caller.uniqueName());
        const once = { key: encode('key', key), holder, ttl_ms: checkDuration('keepMs', keepMs) };
        const response = await this.caller.call({ once }, 'idempotent write', { cancel: signal });
        return response.first ?? false;
    }

    /** Read the keys below a prefix, and follow them until the configuration is closed. */
    async config(prefix: string, options: ConfigOptions = {}): Promise<Config> {
        refuseUnknown('config', options, 'confirm', 'signal');
        return await Config.start(this.poller, prefix, options);
    }

    /** List an instance whenever it is healthy, until the registration is closed. */
    async register(
        service: string,
        address: string,
        options: RegisterOptions = {},
    ): Promise<Registration> {
        refuseUnknown('register', options, 'healthy', 'ttlMs', 'signal');
        return await register(this.poller, service, address, options);
    }

    /** Follow the instances of a service. The values are their addresses. */
    async discover(service: string, options: CallOptions = {}): Promise<Config> {
        refuseUnknown('discover', options, 'signal');
        return await this.config(servicePrefix(service), { signal: options.signal });
    }

    /**
     * End all background work, and remove the client's keys. A lock that is held counts as lost,
     * and is released when its work ends. The promise is never rejected.
     */
    close(): Promise<void> {
        return this.poller.close();
    }
}
