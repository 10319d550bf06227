// What all views share: the user's rights, and the latest news of the member.

import * as api from './api.js';
import { intersect, keyRange, prefixRange, union } from './bytes.js';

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
};

/** Has the event "news" whenever the member was asked. */
export const updates = new EventTarget();

export const hasQuorum = () => state.trouble === null && state.diagnosis?.leader != null;

/** @param {api.Bytes} key */
export const mayEdit = key => state.edit && intersect(state.writable, keyRange(key)).length > 0;

/** Sets state.readable and state.writable from the roles of the user. */
export async function readRights() {
  const user = api.userName();
  const roles = user === null ? ['root'] : await api.rolesOf(user);
  const permissions = (await Promise.all(roles.map(api.permissionsOf))).flat();
  state.readable = union(permissions.filter(p => p.read).map(p => p.range));
  state.writable = union(permissions.filter(p => p.write).map(p => p.range));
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
