// What the user has typed and not saved.  A draft belongs to its key and not to a view, so views may come and go.
//
// Drafts are in memory only, because values can be secrets, and larger than the browser's storage.

import * as api from './api.js';
import { fromHex, fromText, parseKey, showKey, toHex, toText } from './bytes.js';
import { updates } from './state.js';
import { announce, put } from './writes.js';

/**
 * @typedef {{error: unknown} | {now: api.Pair | undefined}} Obstacle a failure, or a change by somebody else
 * @typedef {object} Draft
 * @property {string | null} user
 * @property {api.Bytes} key
 * @property {api.Pair | undefined} read what the user began with
 * @property {string} name of a new key
 * @property {string} text
 * @property {boolean} hex
 * @property {import('./writes.js').Attempt[]} attempts
 * @property {Promise<void> | null} saving
 * @property {Obstacle | null} obstacle why the last Save has not succeeded
 */

/** In place of the key, in the draft of a new one.  No key is empty. */
export const NEW_KEY = '';

/** @type {Set<Draft>} */
const drafts = new Set();

/** Whoever logs in next must not see the values of the user before. */
export const ownDrafts = () =>
  [...drafts].filter(({ user }) => user === null || user === api.userName());

/** @param {api.Bytes} key */
export const draftOf = key => ownDrafts().find(draft => draft.key === key);

/** A text area would change carriage returns without a word. @param {string | null} text @returns {text is string} */
export const fitsArea = text => text !== null && !/[\r\0]/.test(text);

/** It is not kept until it is changed. @param {api.Pair | undefined} read @param {api.Bytes} folder of a new key @returns {Draft} */
export function newDraft(read, folder = '') {
  const text = toText(read?.value ?? '');
  return {
    user: api.userName(),
    key: read?.key ?? NEW_KEY,
    read,
    name: showKey(folder),
    text: fitsArea(text) ? text : toHex(read?.value ?? '', ' ').trim(),
    hex: !fitsArea(text),
    attempts: [],
    saving: null,
    obstacle: null,
  };
}

/** @param {Draft} draft */
export const isKept = draft => drafts.has(draft);

/** @param {Draft} draft */
export function keep(draft) {
  drafts.add(draft);
  updates.dispatchEvent(new Event('drafts'));
}

/** @param {Draft} draft */
export function discard(draft) {
  drafts.delete(draft);
  updates.dispatchEvent(new Event('drafts'));
}

/** @param {Draft} draft @param {api.Pair | undefined} replaced */
async function store(draft, replaced) {
  const key = draft.key || parseKey(draft.name);
  const value = draft.hex ? fromHex(draft.text) : fromText(draft.text);
  draft.obstacle = await put(key, replaced, value, draft.attempts);
  if (draft.obstacle !== null) return;
  discard(draft);
  announce({ key, isNew: draft.key === NEW_KEY, treeChanged: replaced === undefined });
}

/** Begins to save a draft, which is discarded only when that has succeeded. @param {Draft} draft @param {api.Pair | undefined} replaced */
export function save(draft, replaced) {
  keep(draft);
  draft.obstacle = null;
  draft.saving = store(draft, replaced)
    .catch(error => void (draft.obstacle = { error }))
    .finally(() => (draft.saving = null));
}

addEventListener('beforeunload', event => drafts.size > 0 && event.preventDefault());
