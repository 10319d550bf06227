// One key: its value or its draft, and its history.

import * as api from '../api.js';
import { keyRange } from '../bytes.js';
import { button, facts, fill, h, keyName, load, note } from '../dom.js';
import { draftOf, newDraft } from '../drafts.js';
import { lease, size } from '../format.js';
import { ask } from '../question.js';
import { mayEdit } from '../state.js';
import { viewer } from '../value.js';
import { announce, remove } from '../writes.js';
import { editor } from './editor.js';
import { historyOf } from './history.js';

/** @param {api.Pair} pair @param {AbortSignal} signal */
async function askToDelete(pair, signal) {
  let tried = false;
  const act = () => {
    tried = true;
    return remove(pair);
  };
  await ask(
    { title: h('span', {}, 'Delete ', keyName(pair.key), '?'), verb: 'Delete', act },
    signal,
  );
  // Also after a failure, the key may not be as it is shown.
  if (tried) announce({ key: pair.key, isNew: false, treeChanged: true });
}

/** @param {api.Pair} pair */
const factsOf = pair =>
  facts([
    ['Size', size(pair.value.length)],
    ['Version', String(pair.version)],
    ['Created at revision', String(pair.created)],
    ['Changed at revision', String(pair.modified)],
    ['Lease', pair.lease === 0n ? 'none' : h('code', {}, lease(pair.lease))],
  ]);

/**
 * @param {api.Bytes} key @param {bigint} revision @param {() => void} cancelled called when the editor is left
 * @param {AbortSignal} signal ends when something else is shown
 */
export function showDetails(key, revision, cancelled, signal) {
  const [about, value, past] = [h('div'), h('div'), h('div')];
  // A draft does not wait for the read, which may fail.
  const draft = revision === 0n ? draftOf(key) : undefined;
  if (draft !== undefined) fill(value, editor(draft, cancelled, signal));

  /** @param {api.Pair} pair */
  function showValue(pair) {
    const editable = revision === 0n && mayEdit(key);
    const edit = () => {
      fill(value, editor(newDraft(pair), cancelled, signal));
      value.querySelector('textarea')?.focus();
    };
    fill(
      value,
      viewer(
        pair.value,
        editable && button('Edit', edit),
        editable && button('Delete', () => void askToDelete(pair, signal)),
      ),
    );
  }

  void load(about, async () => {
    const { pairs, latest } = await api.range(keyRange(key), { limit: 1, revision });
    const [pair] = pairs;
    const { head, list } = historyOf(key, revision || latest);
    fill(past, h('h3', {}, 'History'), list);
    if (pair === undefined)
      return [
        note(
          revision === 0n
            ? 'This key does not exist.'
            : `This key did not exist at revision ${revision}.`,
        ),
        head,
      ];
    if (draft === undefined) showValue(pair);
    return [factsOf(pair), head];
  });
  return h('div', {}, h('h2', {}, keyName(key)), about, value, past);
}
