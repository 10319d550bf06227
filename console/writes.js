// Every change that the page makes.  Each is a compare-and-swap, and can be repeated if its answer is lost.

import * as api from './api.js';
import { state, updates } from './state.js';

/**
 * @typedef {{key: api.Bytes, value: api.Bytes, version: bigint}} Attempt what a write would leave behind
 * @typedef {{key: api.Bytes, isNew: boolean, treeChanged: boolean}} Written `isNew`: it comes from "New key"
 */

/** Tells the view Keys, which need not be the one in which the write began. @param {Written} detail */
export const announce = detail => updates.dispatchEvent(new CustomEvent('written', { detail }));

/** Makes a change, and says so if its outcome is unknown. @template T @param {() => Promise<T>} change */
async function write(change) {
  if (state.trouble !== null) throw new Error(`${state.trouble} Nothing has been sent.`);
  if (!state.edit) throw new Error(api.ONLY_READS);
  if (state.diagnosis?.leader === null) throw new Error('Nothing can be changed without a quorum.');
  return change().catch(error => {
    if (error instanceof api.ApiError && error.isRefusal) throw error;
    throw new Error(
      `${error.message.replace(/\.?$/, '.')} The change may or may not have been made. It is safe to try again.`,
      { cause: error },
    );
  });
}

/**
 * Writes a key that is still as it was read, or as one of the earlier attempts has left it.  Adds this attempt
 * to them.  Returns null, or else what somebody else has made of the key.
 * @param {api.Bytes} key @param {api.Pair | undefined} read @param {api.Bytes} value @param {Attempt[]} attempts
 * @returns {Promise<{now: api.Pair | undefined} | null>}
 */
export async function put(key, read, value, attempts) {
  attempts.push({ key, value, version: (read?.version ?? 0n) + 1n });
  const { succeeded, now } = await write(() => api.swap(key, read, value));
  if (succeeded) return null;
  if (!attempts.some(a => a.key === key && a.value === now?.value && a.version === now.version))
    return { now };
  return now?.value === value ? null : put(key, now, value, attempts);
}

/** Deletes a key that is still as it was read.  One that is gone may be so by an earlier attempt. @param {api.Pair} read */
export async function remove(read) {
  const { succeeded, now } = await write(() => api.swap(read.key, read, null));
  if (!succeeded && now !== undefined)
    throw new Error('Not deleted: the key has been changed meanwhile. Cancel to see it.');
}

/** Returns a function that takes a lock from its holder, and can be called again. @param {api.Bytes} key @param {bigint} token */
export function releaser(key, token) {
  let sent = 0;
  const send = () => {
    sent++;
    return api.release(key, token);
  };
  return async () => {
    if (!(await write(send)) && sent === 1)
      throw new Error('Not released: this holder does not have the lock any more.');
  };
}
