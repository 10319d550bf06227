// The key of an instance, for as long as it is healthy.

import { stepOf, TTL } from './item';
import { LeasedKey } from './key';
import type { Loop } from './loop';
import { requireText } from './protocol';
import { type CallOptions, duration, follow, onAbort, sleep, unless } from './waiting';

export interface RegisterOptions extends CallOptions {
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
    requireText('service', service);
    if (!service || service.includes('/'))
        throw new RangeError('the name of a service must not be empty or contain a slash');
    return `services/${service}/`;
}

export async function register(
    loop: Loop,
    service: string,
    address: string,
    { healthy = () => true, ttlMs = TTL, signal: cancel }: RegisterOptions,
): Promise<Registration> {
    const { caller } = loop;
    const name = servicePrefix(service) + caller.uniqueName();
    requireText('address', address);
    const ttl = duration('ttlMs', ttlMs);
    const closing = follow(caller.closing.signal);
    const { signal } = closing;
    let key: LeasedKey | undefined;
    let withdrawn: Promise<unknown> | undefined;

    function withdraw(): void {
        withdrawn = key?.close() ?? withdrawn;
        key = undefined;
    }

    async function report(): Promise<void> {
        const good = await unless(
            signal,
            Promise.resolve()
                .then(healthy)
                .catch((cause: unknown) => {
                    caller.warn(new Error('health check failed', { cause }));
                    return false;
                }),
        );
        signal.throwIfAborted();
        if (good) (key ??= new LeasedKey(loop, name, ttl, 'on demand')).put(address);
        else withdraw();
    }

    async function keep(): Promise<never> {
        for (;;) {
            await sleep(stepOf(ttl), signal);
            await report();
        }
    }

    onAbort(signal, withdraw);
    try {
        await unless(cancel, report());
        await key?.written(cancel);
    } catch (error) {
        closing.abort();
        throw error;
    }
    keep().catch((error: Error) => signal.aborted || caller.warn(error));
    return {
        async close() {
            closing.abort();
            await withdrawn;
        },
    };
}
