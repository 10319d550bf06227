// Locks, leaders, configuration and service discovery with pg_quorum.

import { hostname } from 'node:os';
import type { Pool } from 'pg';
import { Caller, duration, interval, LockLost, memberPool, QuorumError } from './calls';
import { Config } from './config';
import { Hold, type LeaderOptions, type LockOptions, type Work } from './lock';
import { register, type RegisterOptions, type Registration, servicePrefix } from './register';

export { LockLost, LockTimeout, QuorumError, reasonOf } from './calls';
export type { Config, Snapshot } from './config';
export type { Held, LeaderOptions, LockOptions, Work } from './lock';
export type { RegisterOptions, Registration } from './register';

const ONCE = 'SELECT quorum.once($1::bytea, $2::interval, $3::text)';
const KEEP = 7 * 24 * 3600 * 1000;

export interface QuorumOptions {
    /** Appears in quorum.locks; host:pid by default */
    name?: string;
    /** For how long once, config and register try in an outage; 30 seconds by default */
    timeoutMs?: number;
    /** Gets the errors that the client handles itself; by default they go to console.warn */
    onError?: (error: Error) => void;
}

function warn({ message, cause }: Error): void {
    const more = cause instanceof Error && cause.message !== message ? `: ${cause.message}` : '';
    console.warn(`pg-quorum: ${message}${more}`);
}

export class Quorum {
    private readonly caller: Caller;
    private readonly ownPools: Pool[] = [];

    /** @param database a member, a list of members, or a Pool; by default, PGHOST and so on */
    constructor(database: string | readonly string[] | Pool = '', options: QuorumOptions = {}) {
        const { name = `${hostname()}:${process.pid}`, timeoutMs = 30_000, onError = warn } = options;
        if (typeof database !== 'string' && 'idleCount' in database) {
            this.caller = new Caller([database], name, duration('timeoutMs', timeoutMs), onError);
            return;
        }
        const members = [database].flat();
        if (members.length === 0 || members.some(member => typeof member !== 'string'))
            throw new TypeError('expected a member, a list of members, or a Pool');
        this.ownPools = members.map(memberPool);
        this.caller = new Caller([...this.ownPools], name, duration('timeoutMs', timeoutMs), onError);
    }

    /** Wait for a lock, renew it while the work runs, and release it. Throws LockLost if it was lost. */
    lock<T>(name: string, work: Work<T>, options: LockOptions = {}): Promise<T> {
        return this.semaphore(name, 1, work, options);
    }

    /** A lock that up to `capacity` holders have at the same time */
    async semaphore<T>(name: string, capacity: number, work: Work<T>, options: LockOptions = {}): Promise<T> {
        return await new Hold(this.caller, name, options).run(capacity, work);
    }

    /** Call `work` whenever this process is elected, until it ends without having lost the leadership. */
    async leader<T>(name: string, work: Work<T>, { ttlMs, signal }: LeaderOptions = {}): Promise<T> {
        for (;;) {
            try {
                return await this.lock(name, work, { ttlMs, signal });
            } catch (error) {
                if (!(error instanceof LockLost) || error.lock !== name)
                    throw error;
                this.caller.warn(error);
            }
        }
    }

    /** Return true to one caller, and false to all others until `keepMs` (seven days) is over. */
    async once(key: string, { keepMs = KEEP }: { keepMs?: number } = {}): Promise<boolean> {
        const args = [Buffer.from(key), interval(duration('keepMs', keepMs)), this.caller.uniqueName()];
        const [[first]] = await this.caller.insist(ONCE, args);
        return first === 't';
    }

    /** Read the keys below a prefix, and follow them. `confirm` is a topic for quorum.wait_confirmed. */
    config(prefix: string, { confirm }: { confirm?: string } = {}): Promise<Config> {
        return Config.start(this.caller, prefix, confirm);
    }

    /** List an instance whenever it is healthy, until the registration is closed. */
    register(service: string, address: string, options: RegisterOptions = {}): Promise<Registration> {
        return register(this.caller, service, address, options);
    }

    /** Follow the instances of a service. The values are their addresses. */
    async discover(service: string): Promise<Config> {
        return await this.config(servicePrefix(service));
    }

    /** End all background work. Locks that are still held count as lost, and expire. */
    close(): void {
        this.caller.closing.abort(Object.assign(new QuorumError('the client is closed'), { maybeExecuted: true }));
        for (const pool of this.ownPools.splice(0))
            void pool.end();
    }
}
