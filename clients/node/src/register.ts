// The key of an instance, for as long as it is healthy.

import { type Caller, duration, follow, interval, sleep, unless } from './calls';
import { stepOf, TTL } from './lock';

const KEEP_ALIVE = 'SELECT 1 FROM quorum.range($1::bytea) WHERE quorum.lease_keepalive(lease) IS NOT NULL';
const REGISTER = 'SELECT quorum.put($1::bytea, $2::bytea, lease => quorum.lease_grant($3::interval))';
const WITHDRAW = 'SELECT quorum.delete($1::bytea)';

export interface RegisterOptions {
    /** The instance is listed while this returns true. */
    healthy?: () => boolean | PromiseLike<boolean>;
    /** For how long an instance that has died stays listed; 15 seconds by default */
    ttlMs?: number;
}

export interface Registration {
    /** Remove the instance from the list. */
    close(): Promise<void>;
}

export function servicePrefix(service: string): string {
    if (!service || service.includes('/'))
        throw new RangeError('the name of a service must not be empty or contain a slash');
    return `services/${service}/`;
}

export async function register(
    caller: Caller, service: string, address: string, { healthy = () => true, ttlMs = TTL }: RegisterOptions,
): Promise<Registration> {
    const key = Buffer.from(servicePrefix(service) + caller.uniqueName());
    const step = stepOf(duration('ttlMs', ttlMs));
    const closing = follow(caller.closing.signal);
    const { signal } = closing;

    async function report(): Promise<void> {
        const check = Promise.resolve().then(healthy).catch((cause: unknown) => {
            caller.warn(new Error('health check failed', { cause }));
            return false;
        });
        if (!await unless(signal, check))
            await caller.call(signal, WITHDRAW, [key]);
        else if ((await caller.call(signal, KEEP_ALIVE, [key])).length === 0)
            await caller.call(signal, REGISTER, [key, Buffer.from(address), interval(ttlMs)]);
    }

    async function keep(): Promise<void> {
        while (!signal.aborted) {
            try {
                await sleep(step, signal);
                await caller.retry(signal, Infinity, report);
            } catch (error) {
                if (!signal.aborted)
                    caller.warn(error as Error);
            }
        }
    }

    try {
        await caller.retry(signal, performance.now() + caller.patience, report);
    } catch (error) {
        closing.abort();
        throw error;
    }
    void keep();
    return {
        async close() {
            closing.abort();
            await caller.insist(WITHDRAW, [key], ttlMs).catch((cause: unknown) =>
                caller.warn(new Error(`${address} stays listed until it expires`, { cause })));
        },
    };
}
