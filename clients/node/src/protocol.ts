// The answers of quorum.poll. Bytes are in base64, 64-bit numbers are strings, and what is zero or empty is absent.

import { isUint8Array } from 'node:util/types';

export interface WireKeyValue {
    key: string;
    value?: string;
    create_revision?: string;
    mod_revision: string;
    version?: string;
    lease?: string;
}

export interface WireEvent {
    type?: 'PUT' | 'DELETE';
    kv: WireKeyValue;
}

export interface WireMember {
    host: string;
    port: number;
}

export interface Answer {
    id: number;
    error?: { code: string; message: string; reason?: string };
    token?: string;
    ttl_ms?: string;
    admitted?: boolean;
    lost?: boolean;
    holder?: string;
    address?: string;
    from?: string;
    position?: string;
    revision?: string;
    reset?: boolean;
    more?: boolean;
    events?: WireEvent[];
}

/** The result of a poll, or the payload of a notification */
export interface Reply {
    items?: Answer[];
    revision?: string;
    wait_ms?: number;
    subscribed?: boolean;
    hang_up?: boolean;
    members?: WireMember[];
    cluster?: string;
    cluster_id?: string;
    poll?: boolean;
    fallback?: boolean;
    first?: boolean;
    txn?: {
        succeeded?: boolean;
        responses?: {
            response_range?: { kvs?: WireKeyValue[] };
            response_delete_range?: { deleted?: string };
        }[];
    };
}

/** Buffer.from() would also take an array of anything, and make zeros of it. */
export function requireText(name: string, text: unknown): void {
    if (typeof text !== 'string' && !isUint8Array(text))
        throw new TypeError(
            `${name} must be a string, not ${Array.isArray(text) ? 'an array' : typeof text}`,
        );
}

export function encode(name: string, text: string): string {
    requireText(name, text);
    return Buffer.from(text).toString('base64');
}

export function decode(base64 = ''): Buffer {
    return Buffer.from(base64, 'base64');
}

export function int64(name: string, value: bigint | number): string {
    if (
        (typeof value !== 'bigint' && !Number.isSafeInteger(value)) ||
        value < 0 ||
        value >= 2n ** 63n
    )
        throw new RangeError(`${name} must be an integer from 0 to 2^63 - 1`);
    return String(value);
}
