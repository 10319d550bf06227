// Transactions, with builders that are named as in SQL.

import type { Caller } from './calls';
import { refuseUnknown } from './options';
import { decode, encode, int64, type WireKeyValue } from './protocol';

const RESULTS = { '=': 'EQUAL', '!=': 'NOT_EQUAL', '<': 'LESS', '>': 'GREATER' };

export type Operator = keyof typeof RESULTS;

export interface Compare {
    readonly key: string;
    readonly target: string;
    readonly result: string;
}

export type Op =
    { request_range: object } | { request_put: object } | { request_delete_range: object };

export interface RangeOptions {
    /** All keys that begin with the given one */
    prefix?: boolean;
}

/** In the strings, bytes that are not UTF-8 appear as U+FFFD. */
export interface KeyValue {
    readonly key: string;
    readonly value: string;
    readonly keyBytes: Buffer;
    readonly valueBytes: Buffer;
    readonly createRevision: bigint;
    readonly modRevision: bigint;
    readonly version: bigint;
    readonly lease: bigint;
}

export interface TxnResult {
    readonly succeeded: boolean;
    readonly revision: bigint;
    /** For each operation that was executed: the keys of a get, or the count of a delete */
    readonly responses: { readonly kvs: KeyValue[]; readonly deleted: number }[];
}

function condition(key: string, target: string, operator: Operator, operand: object): Compare {
    if (!Object.hasOwn(RESULTS, operator))
        throw new RangeError('the operator must be =, !=, < or >');
    return { key: encode('key', key), target, result: RESULTS[operator], ...operand };
}

/** Is false for a missing key */
export function ifValue(key: string, operator: Operator, value: string): Compare {
    return condition(key, 'VALUE', operator, { value: encode('value', value) });
}

export function ifVersion(key: string, operator: Operator, version: bigint | number): Compare {
    return condition(key, 'VERSION', operator, { version: int64('version', version) });
}

export function ifCreateRevision(
    key: string,
    operator: Operator,
    revision: bigint | number,
): Compare {
    return condition(key, 'CREATE', operator, { create_revision: int64('revision', revision) });
}

export function ifModRevision(key: string, operator: Operator, revision: bigint | number): Compare {
    return condition(key, 'MOD', operator, { mod_revision: int64('revision', revision) });
}

export function ifExists(key: string): Compare {
    return ifVersion(key, '>', 0);
}

export function ifAbsent(key: string): Compare {
    return ifVersion(key, '=', 0);
}

function range(key: string, { prefix }: RangeOptions = {}): object {
    if (!prefix) return { key: encode('key', key) };
    if (key === '') return { key: encode('key', '\0'), range_end: encode('key', '\0') };
    // UTF-8 has no byte 255. Other bytes could wrap around to the end that means all later keys.
    if (typeof key !== 'string') throw new TypeError('a prefix must be a string');
    const end = Buffer.from(key);
    end[end.length - 1]++;
    return { key: encode('key', key), range_end: end.toString('base64') };
}

export function opGet(key: string, options?: RangeOptions): Op {
    refuseUnknown('opGet', options, 'prefix');
    return { request_range: range(key, options) };
}

export function opPut(key: string, value: string): Op {
    return { request_put: { key: encode('key', key), value: encode('value', value) } };
}

export function opDelete(key: string, options?: RangeOptions): Op {
    refuseUnknown('opDelete', options, 'prefix');
    return { request_delete_range: range(key, options) };
}

function keyValueOf(kv: WireKeyValue): KeyValue {
    const keyBytes = decode(kv.key),
        valueBytes = decode(kv.value);
    return {
        key: keyBytes.toString(),
        value: valueBytes.toString(),
        keyBytes,
        valueBytes,
        createRevision: BigInt(kv.create_revision ?? 0),
        modRevision: BigInt(kv.mod_revision),
        version: BigInt(kv.version ?? 0),
        lease: BigInt(kv.lease ?? 0),
    };
}

/** A copy, since the caller may reuse its arrays before the request leaves */
function listOf<T extends object>(
    name: string,
    parts: readonly T[],
    field: RegExp,
    maker: string,
): T[] {
    if (
        !Array.isArray(parts) ||
        !parts.every((part?: T) => Object.keys(part ?? {}).some((key) => field.test(key)))
    )
        throw new TypeError(`${name} must be an array of results of ${maker} and the like`);
    return Array.from<T>(parts);
}

export async function txn(
    caller: Caller,
    compare: readonly Compare[],
    success: readonly Op[],
    failure: readonly Op[],
    signal?: AbortSignal,
): Promise<TxnResult> {
    const request = {
        compare: listOf('compare', compare, /^target$/, 'ifValue'),
        success: listOf('success', success, /^request_/, 'opPut'),
        failure: listOf('failure', failure, /^request_/, 'opPut'),
    };
    const reads = [...success, ...failure].every((op) => 'request_range' in op);
    const reply = await caller.call({ txn: request }, reads ? 'none' : 'write', signal);
    return {
        succeeded: reply.txn?.succeeded ?? false,
        revision: BigInt(reply.revision!),
        responses: (reply.txn?.responses ?? []).map((response) => ({
            kvs: response.response_range?.kvs?.map(keyValueOf) ?? [],
            deleted: Number(response.response_delete_range?.deleted ?? 0),
        })),
    };
}
