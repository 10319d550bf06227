// One key: its value and its history.

import * as api from '../api.js';
import { showKey } from '../bytes.js';
import { differences } from '../diff.js';
import { address, button, facts, failure, fill, h, keyName, load, note } from '../dom.js';
import { lease, size } from '../format.js';
import { mayEdit } from '../state.js';
import { viewer } from '../value.js';
import { editor, remover } from './editor.js';

const VERSIONS = 10;

/** The version before this one; undefined if there is none, or no longer. @param {api.Pair} pair @param {boolean} keyOnly */
async function previous(pair, keyOnly) {
  if (pair.version === 1n) return undefined;
  return api.get(pair.key, pair.modified - 1n, keyOnly).catch(error => {
    if (api.isError(error, 'compacted')) return undefined;
    throw error;
  });
}

/** Values can have megabytes, so they are read when their version is opened. @param {api.Pair} pair @param {bigint} at a revision that has it */
function version(pair, at) {
  const body = h('div');
  const details = h(
    'details',
    {},
    h(
      'summary',
      {},
      h('strong', {}, `Version ${pair.version}`),
      h('span', { class: 'note' }, ` revision ${pair.modified}`),
    ),
    body,
  );
  details.addEventListener(
    'toggle',
    () =>
      load(body, async () => {
        const [now, before] = await Promise.all([
          pair.value === '' ? api.get(pair.key, at) : pair,
          previous(pair, false),
        ]);
        return [
          before === undefined &&
            note(
              pair.version === 1n
                ? 'The key was created.'
                : 'The version before has been compacted.',
            ),
          differences(before?.value ?? '', now?.value ?? ''),
          h(
            'a',
            { href: address('keys', { key: showKey(pair.key), revision: String(pair.modified) }) },
            `The store as of revision ${pair.modified}`,
          ),
        ];
      }),
    { once: true },
  );
  return details;
}

/** Goes back from a version to the creation of the key. @param {api.Pair} newest */
function historyOf(newest) {
  const list = h('div', { class: 'history' }, version(newest, newest.modified));
  let oldest = newest;

  async function addVersions() {
    for (let n = 0; n < VERSIONS; n++) {
      const pair = await previous(oldest, true);
      if (pair === undefined) {
        if (oldest.version > 1n) list.append(note('Earlier versions have been compacted.'));
        return;
      }
      list.append(version(pair, oldest.modified - 1n));
      oldest = pair;
    }
    const more = button('Show earlier versions', () => {
      more.remove();
      add();
    });
    if (oldest.version > 1n) list.append(more);
  }
  const add = () => void addVersions().catch(error => list.append(failure(error)));

  if (newest.version > 1n) list.querySelector('details')?.setAttribute('open', '');
  add();
  return list;
}

/**
 * @param {api.Bytes} key @param {bigint} revision
 * @param {(key: api.Bytes, treeChanged: boolean) => void} written called after the key was changed
 */
export function showDetails(key, revision, written) {
  const body = h('div');
  void load(body, async () => {
    const pair = await api.get(key, revision);
    if (pair === undefined)
      return [
        note(
          revision === 0n
            ? 'This key does not exist.'
            : `This key did not exist at revision ${revision}.`,
        ),
      ];
    const value = h('div');
    const cancel = () => written(key, false);
    /** @param {HTMLElement} dialog */
    const open = dialog => {
      fill(value, dialog);
      /** @type {HTMLElement | null} */ (
        dialog.querySelector('textarea, button[type=button]')
      )?.focus();
    };
    const editable = revision === 0n && mayEdit(key);
    value.append(
      viewer(
        pair.value,
        editable && button('Edit', () => open(editor(key, pair, cancel, cancel))),
        editable && button('Delete', () => open(remover(pair, () => written(key, true), cancel))),
      ),
    );
    return [
      facts([
        ['Size', size(pair.value.length)],
        ['Version', String(pair.version)],
        ['Created at revision', String(pair.created)],
        ['Changed at revision', String(pair.modified)],
        ['Lease', pair.lease === 0n ? 'none' : h('code', {}, lease(pair.lease))],
      ]),
      value,
      h('h3', {}, 'History'),
      historyOf(pair),
    ];
  });
  return h('div', {}, h('h2', {}, keyName(key)), body);
}
