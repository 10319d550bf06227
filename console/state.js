// What all views share: the user's rights, and the latest news of the member.

import * as api from './api.js';
import { NO_END, intersect, keyRange, prefixRange, union } from './bytes.js';

/**
 * A view fills `root`, and stops its work at `signal`.
 * @typedef {(root: HTMLElement, parameters: URLSearchParams, signal: AbortSignal) => void} View
 */

export const state = {
  /** Whether pg_quorum.console is "edit" */
  edit: false,
  /** The last one that arrived. @type {api.Diagnosis | null} */
  diagnosis: null,
  /** Why the last attempt to get one failed. @type {string | null} */
  trouble: null,
  /** The gateway checks every request.  These only keep the page from asking for what it would refuse. */
  readable: [prefixRange('')],
  writable: [prefixRange('')],
  /** Changes whenever a user or a role does */
  authVersion: '',
};

/** Has the events "news", whenever the member was asked, and "drafts" and "written" of drafts.js and writes.js. */
export const updates = new EventTarget();

export const hasQuorum = () => state.trouble === null && state.diagnosis?.leader != null;

/** @param {api.Bytes} key */
export const mayEdit = key => state.edit && intersect(state.writable, keyRange(key)).length > 0;

export const mayReadAll = () =>
  state.readable.some(({ start, end }) => start === '' && end === NO_END);

/** Brings state.readable and state.writable up to date with the roles of the user. */
export async function readRights() {
  const user = api.userName();
  const { enabled, revision } = await api.authStatus();
  const authVersion = JSON.stringify([user, enabled, revision]);
  if (authVersion === state.authVersion) return;
  const roles = user === null || !enabled ? ['root'] : await api.rolesOf(user);
  const permissions = (await fewAtATime(roles, api.permissionsOf)).flat();
  state.readable = union(permissions.filter(p => p.read).map(p => p.range));
  state.writable = union(permissions.filter(p => p.write).map(p => p.range));
  state.authVersion = authVersion;
}

// Half of the connections that a browser has to a member
const AT_A_TIME = 3;

/**
 * Maps a list by requests, which leave connections to the rest of the page.  It ends at the first failure.
 * @template T, R @param {T[]} items @param {(item: T) => Promise<R>} work @param {AbortSignal} [signal]
 */
export async function fewAtATime(items, work, signal) {
  /** @type {R[]} */
  const results = [];
  const waiting = items.entries();
  let ended = false;
  async function takeTurns() {
    for (const [i, item] of waiting) {
      if (ended) return;
      signal?.throwIfAborted();
      results[i] = await work(item);
    }
  }
  await Promise.all(Array.from({ length: AT_A_TIME }, takeTurns)).finally(() => (ended = true));
  return results;
}

/** Does the work again and again, with a pause after each time. @param {number} ms @param {AbortSignal} signal @param {() => Promise<void>} work */
export async function repeat(ms, signal, work) {
  while (!signal.aborted) {
    await work();
    await new Promise(resolve => {
      setTimeout(resolve, ms);
    });
  }
}
