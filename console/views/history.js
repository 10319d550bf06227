// The history of a key: one row for each change, the newest first.

import * as api from '../api.js';
import { showKey, showName } from '../bytes.js';
import { differences } from '../diff.js';
import { address, button, fill, h, load, note } from '../dom.js';
import { ZONE, showTime } from '../time.js';

/**
 * `readAt` is a revision that shows the change: its own may be compacted.
 * @typedef {api.KeyChange & {readAt: bigint}} Entry
 */

const PAGE = 10;

/** @param {unknown} error */
function nullIfCompacted(error) {
  if (api.isError(error, 'compacted')) return null;
  throw error;
}

/** @param {api.Made} made */
const authorOf = ({ author }) => h('bdi', { class: 'author' }, showName(author));

/** @param {api.Made} made */
const timeOf = ({ time }) => h('time', { datetime: time.toISOString() }, showTime(time));

/** Who has last changed the key, and when, if that is known. @param {api.KeyChange} change */
const headOf = ({ version, made }) =>
  made !== null &&
  note(
    version === 0n ? 'Deleted by ' : 'Last changed by ',
    authorOf(made),
    ' at ',
    timeOf(made),
    ` (${ZONE})`,
  );

/** What a change has done to the value. @param {api.Bytes} key @param {Entry} entry */
async function describe(key, { revision, version, readAt }) {
  const now = version === 0n ? undefined : await api.get(key, readAt);
  const before =
    version === 1n ? undefined : await api.get(key, revision - 1n).catch(nullIfCompacted);
  const [was, is] = [before?.value ?? '', now?.value ?? ''];
  return [
    before === null && note('The version before has been compacted.'),
    before === undefined && version > 0n && note('The key was created.'),
    (was !== is || (!!before && !!now)) && differences(was, is),
    h(
      'a',
      { href: address('keys', { key: showKey(key), revision: String(revision) }) },
      `The store as of revision ${revision}`,
    ),
  ];
}

/** Values can have megabytes, so they are read when their row is opened. @param {api.Bytes} key @param {Entry} entry */
function rowOf(key, entry) {
  const body = h('div');
  const row = h(
    'details',
    {},
    h(
      'summary',
      {},
      h('strong', {}, entry.version === 0n ? 'Deleted' : `Version ${entry.version}`),
      h('span', { class: 'note' }, ` revision ${entry.revision}`),
      entry.made === null
        ? h('span', { class: 'made note' }, 'time and author not recorded')
        : h('span', { class: 'made' }, authorOf(entry.made), timeOf(entry.made)),
    ),
    body,
  );
  row.addEventListener('toggle', () => load(body, () => describe(key, entry)), { once: true });
  return row;
}

/**
 * The list of the changes, and a line about the last one for the head of the key.  Both fill themselves.
 * @param {api.Bytes} key @param {bigint} revision the last to show
 */
export function historyOf(key, revision) {
  const [head, rows, end] = [h('div', { class: 'last-change' }), h('div'), h('div')];

  /** Returns what stands below the rows. @param {bigint} readAt @returns {Promise<import('../dom.js').Child[]>} */
  async function addPage(readAt) {
    // A compaction can come between two pages.
    const page = await api.changesOf(key, readAt, PAGE).catch(nullIfCompacted);
    for (const change of page?.changes ?? []) {
      const row = rowOf(key, { ...change, readAt });
      if (rows.childElementCount === 0) {
        fill(head, headOf(change));
        row.open = change.version !== 1n;
      }
      rows.append(row);
      readAt = change.revision - 1n;
    }
    if (page === null || page.compacted) return [note('The earlier history has been compacted.')];
    if (!page.more) return [rows.childElementCount === 0 && note('This key has none.')];
    return [
      button('Show earlier changes', () => {
        fill(end);
        void load(end, () => addPage(readAt));
      }),
    ];
  }

  void load(end, () => addPage(revision));
  return { head, list: h('div', { class: 'history' }, rows, end) };
}
