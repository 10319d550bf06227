// Service discovery. An instance is listed by a leased key below services/SERVICE/, with its
// address as the value. Only a successful health check renews the key, so it expires if one hangs.

import { DEFAULT_TTL, renewalIntervalOf } from './item';
import { LeasedKey } from './leased-key';
import type { Poller } from './poller';
import { requireText } from './protocol';
import {
    abortable,
    type CallOptions,
    checkDuration,
    linkedController,
    onAbort,
    sleep,
} from './waiting';

export interface RegisterOptions extends CallOptions {
    /** The instance is listed while this returns true. */
    healthy?: () => boolean | PromiseLike<boolean>;
    /** For how long an instance that has died stays listed; 15 seconds by default */
    ttlMs?: number;
}

/** An instance that is listed whenever it is healthy */
export interface Registration {
    /** Remove the instance from the list. */
    close(): Promise<void>;
}

/** Returns the prefix of a service's keys. Throws a TypeError or RangeError for a wrong name. */
export function servicePrefix(service: string): string {
    requireText('service', service);
    if (!service || service.includes('/')) {
        throw new RangeError('the name of a service must not be empty or contain a slash');
    }
    return `services/${service}/`;
}

/**
 * Runs the first health check, waits for the first write if the instance is healthy, and returns
 * while the checks go on. Throws the error of that write, or the reason of the option `signal`.
 */
export async function register(
    poller: Poller,
    service: string,
    address: string,
    { healthy = () => true, ttlMs = DEFAULT_TTL, signal: cancel }: RegisterOptions,
): Promise<Registration> {
    const { caller } = poller;
    const keyName = servicePrefix(service) + caller.uniqueName();
    requireText('address', address);
    const ttl = checkDuration('ttlMs', ttlMs);

    // This is aborted when the registration or the client is closed.
    const closing = linkedController(caller.closing.signal);
    // The key is undefined while the instance is not listed.
    let key: LeasedKey | undefined;
    let lastRemoval: Promise<void> | undefined;

    function removeKey(): void {
        if (key) lastRemoval = key.close();
        key = undefined;
    }

    function warnOfFailedCheck(cause: unknown): boolean {
        caller.warn(new Error('health check failed', { cause }));
        return false;
    }

    /** Runs one health check, and has the key written, renewed or removed. Throws when closed. */
    async function checkHealth(): Promise<void> {
        // In a promise chain, a check that throws is the same as one that rejects.
        const check = Promise.resolve().then(healthy).catch(warnOfFailedCheck);
        const isHealthy = await abortable(check, closing.signal);
        closing.signal.throwIfAborted();
        if (isHealthy) {
            key ??= new LeasedKey(poller, keyName, ttl, 'on demand');
            key.put(address);
        } else {
            removeKey();
        }
    }

    async function checkHealthUntilClosed(): Promise<void> {
        try {
            for (;;) {
                await sleep(renewalIntervalOf(ttl), closing.signal);
                await checkHealth();
            }
        } catch (error) {
            if (!closing.signal.aborted) caller.warn(error as Error);
        }
    }

    onAbort(closing.signal, removeKey);
    try {
        await abortable(checkHealth(), cancel);
        await key?.waitUntilWritten(cancel);
    } catch (error) {
        closing.abort();
        throw error;
    }
    void checkHealthUntilClosed();

    return {
        async close() {
            closing.abort(); // calls removeKey()
            await lastRemoval;
        },
    };
}
