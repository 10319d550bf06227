// The history of a key: one row for each change, the newest first.
//
// A read at the revision before a change finds the version before.  No read finds a deletion, so a watch looks
// for these.

import * as api from '../api.js';
import { keyRange, showKey } from '../bytes.js';
import { differences } from '../diff.js';
import { address, button, fill, h, load, note } from '../dom.js';

/**
 * `version` is 0 for a deletion.  `readAt` is a revision that shows the change: its own may be compacted.
 * @typedef {{revision: bigint, version: bigint, readAt: bigint}} Entry
 */

const PAGE = 10;
// A watch goes through the changes of all keys, so it searches further back than this only on request.
const SEARCHED_REVISIONS = 100000n;

/** @param {unknown} error */
function nullIfCompacted(error) {
  if (api.isError(error, 'compacted')) return null;
  throw error;
}

/**
 * The revisions at which a key was deleted from `from` on, which is `start` or else the last compaction.
 * @param {api.Bytes} key @param {bigint} start @param {AbortSignal} signal
 * @returns {Promise<{revisions: bigint[], from: bigint}>}
 */
async function deletionsSince(key, start, signal) {
  const revisions = [];
  for await (const batch of api.changesSince(keyRange(key), start, signal, ['NOPUT'])) {
    if (batch.lost && batch.next <= start) throw new Error('The store has been replaced.');
    if (batch.lost) return deletionsSince(key, batch.next, signal);
    for (const { pair } of batch.changes) revisions.push(pair.modified);
  }
  return { revisions, from: start };
}

/**
 * Yields the changes up to revision `at`, and once a revision before which it has not searched yet.
 * Returns whether a compaction has cut the history off.
 * @param {api.Bytes} key @param {bigint} at @param {bigint} latest @param {AbortSignal} signal
 * @returns {AsyncGenerator<Entry | {unsearched: bigint}, boolean>}
 */
async function* changesOf(key, at, latest, signal) {
  let start = latest > SEARCHED_REVISIONS ? latest - SEARCHED_REVISIONS : 1n;
  /** @type {Awaited<ReturnType<typeof deletionsSince>> | undefined} */
  let deletions;
  while (at > 0n) {
    const pair = await api.get(key, at, true).catch(nullIfCompacted);
    if (pair === null) return true;
    if (pair !== undefined) {
      yield { revision: pair.modified, version: pair.version, readAt: at };
      at = pair.modified - 1n;
      continue;
    }
    deletions ??= await deletionsSince(key, start, signal);
    const revision = deletions.revisions.findLast(deleted => deleted <= at);
    if (revision !== undefined) {
      yield { revision, version: 0n, readAt: at };
      at = revision - 1n;
    } else if (deletions.from > start || start === 1n) return deletions.from > 1n;
    else {
      yield { unsearched: start };
      [start, deletions] = [1n, undefined];
    }
  }
  return false;
}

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
    ),
    body,
  );
  row.addEventListener('toggle', () => load(body, () => describe(key, entry)), { once: true });
  return row;
}

/** @param {api.Bytes} key @param {bigint} revision the last to show @param {bigint} latest that of the store @param {AbortSignal} signal */
export function historyOf(key, revision, latest, signal) {
  const source = changesOf(key, revision, latest, signal);
  const [rows, end] = [h('div'), h('div')];

  /** @param {string} text @param {Awaited<ReturnType<typeof source.next>>} [ahead] */
  const goOn = (text, ahead) =>
    button(text, () => {
      fill(end);
      void load(end, () => addPage(ahead));
    });

  /** Returns what stands below the rows. @param {Awaited<ReturnType<typeof source.next>>} [ahead] @returns {Promise<import('../dom.js').Child[]>} */
  async function addPage(ahead) {
    let next = ahead ?? (await source.next());
    for (let n = 0; !next.done; n++, next = await source.next()) {
      const entry = next.value;
      if ('unsearched' in entry)
        return [
          note(
            `The revisions before ${entry.unsearched} have not been searched. `,
            goOn('Search further'),
          ),
        ];
      if (n === PAGE) return [goOn('Show earlier changes', next)];
      const row = rowOf(key, entry);
      row.open = rows.childElementCount === 0 && entry.version !== 1n;
      rows.append(row);
    }
    if (next.value) return [note('The earlier history has been compacted.')];
    return [rows.childElementCount === 0 && note('This key has none.')];
  }

  void load(end, addPage);
  return h('div', { class: 'history' }, rows, end);
}
