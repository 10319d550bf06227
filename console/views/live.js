// The view "Live": the changes below a prefix.
//
// The page asks for the changes since the revision that it has reached.  So during a pause, or while another view
// is shown, the store keeps what happens, and not the page.

import * as api from '../api.js';
import { keyRange, parseKey, prefixRange, showKey, showValue } from '../bytes.js';
import {
  address,
  badge,
  button,
  failure,
  field,
  fill,
  form,
  go,
  h,
  input,
  keyLink,
  patch,
  revisionIn,
  revisionInput,
  row,
  tableOf,
} from '../dom.js';
import { clock, count, plural, size } from '../format.js';
import { repeat, state, updates } from '../state.js';
import { beginning } from '../value.js';

const HEADINGS = ['Time', 'Revision', 'Event', 'Key', 'Value'];
const MAX_ROWS = 500;
const VALUE_BYTES = 160;
const POLL_MS = 500;
// If the page has not asked for so long, as in a hidden tab, it does not know when a change was made.
const LATE_MS = 20000;
const KEPT_FEEDS = 5;

/** @typedef {{next: bigint, seen: number, rows: HTMLTableSectionElement, isPaused: boolean}} Feed */

/** The events of the last addresses, for a user who comes back. @type {Map<string, Feed>} */
const feeds = new Map();

/** @param {string} prefix @param {string} from */
const feedId = (prefix, from) => JSON.stringify([api.userName(), prefix, from]);

/** @param {string} prefix @param {string} from */
function feedOf(prefix, from) {
  const id = feedId(prefix, from);
  const feed = feeds.get(id) ?? { next: BigInt(from), seen: 0, rows: h('tbody'), isPaused: false };
  feeds.delete(id);
  feeds.set(id, feed);
  for (const old of [...feeds.keys()].slice(0, -KEPT_FEEDS)) feeds.delete(old);
  return feed;
}

/** A row among the events, so that it stays as long as they do. @param {bigint} first @param {bigint} last */
const gapOf = (first, last) =>
  h(
    'tr',
    { class: 'gap' },
    h(
      'td',
      { colspan: HEADINGS.length },
      failure(`Revisions ${first} to ${last} have been compacted. Their events are missing.`),
    ),
  );

/** @param {api.Change} change @param {boolean} isPast */
function rowOf({ deleted, pair: { key, value, modified } }, isPast) {
  return row(HEADINGS, [
    // The store keeps no times.
    h('span', { class: isPast && 'note' }, isPast && 'before ', clock(new Date())),
    String(modified),
    badge(deleted ? 'delete' : 'put', deleted ? 'critical' : 'good'),
    keyLink(key, String(deleted ? modified - 1n : modified)),
    h(
      'span',
      {},
      h('bdi', { class: 'key' }, showValue(beginning(value, VALUE_BYTES))),
      value.length > VALUE_BYTES && h('span', { class: 'note' }, `… ${size(value.length)}`),
    ),
  ]);
}

/** The widest prefix that the user may read; "" for a user without any. */
const firstPrefix = () =>
  state.readable.find(({ start, end }) => prefixRange(start).end <= end)?.start ?? '';

/** @type {import('../state.js').View} */
export function liveView(root, parameters, signal) {
  const prefix = parameters.get('prefix') ?? showKey(firstPrefix());
  const from = revisionIn(parameters, 'from');
  const keys = prefixRange(parseKey(prefix));
  const feed = feedOf(prefix, from);
  const prefixInput = input({ value: prefix, placeholder: 'all keys' });
  const fromInput = revisionInput(from, 'now');
  const status = h('span', { role: 'status' });
  const total = h('span', { class: 'note' });
  const problems = h('div');
  const toggle = button('Pause', () => setPaused(!feed.isPaused), 'primary');

  let watching = new AbortController();
  /** When the page last had all changes; 0 after an interruption */
  let levelAt = 0;
  /** Not drawn yet: a busy store has more changes than a page can lay out one by one. @type {api.Change[]} */
  let fresh = [];
  let drawnAt = 0;

  /** @param {string} text */
  const say = (text, tone = '') => patch(status, badge(text, tone));

  function draw() {
    const { rows, seen } = feed;
    drawnAt = Date.now();
    rows.prepend(...fresh.reverse().map(change => rowOf(change, drawnAt - levelAt > LATE_MS)));
    fresh = [];
    while (rows.childElementCount > MAX_ROWS) rows.lastChild?.remove();
    patch(
      total,
      plural(seen, 'event'),
      seen > MAX_ROWS && `, of which the newest ${count(MAX_ROWS)} are shown`,
    );
  }

  /** @param {AbortSignal} ended */
  async function catchUp(ended) {
    // Each watch costs a new connection, so a read looks first whether the store has changed.
    const { latest } = await api.range(keyRange(keys.start), { limit: 1, keys_only: true });
    ended.throwIfAborted();
    feed.next ||= latest + 1n;
    const isFuture = feed.next > latest + 1n;
    // The first watch also tells whether the user may read the whole prefix.
    if (feed.next <= latest || levelAt === 0) {
      for await (const { changes, next, lost } of api.changesSince(keys, feed.next, ended)) {
        ended.throwIfAborted();
        fresh = fresh.concat(changes).slice(-MAX_ROWS);
        feed.seen += changes.length;
        if (lost || Date.now() - drawnAt > POLL_MS) draw();
        if (lost) feed.rows.prepend(gapOf(feed.next, next - 1n));
        feed.next = next;
        if (lost) return;
      }
    }
    ended.throwIfAborted();
    draw();
    levelAt = Date.now();
    if (isFuture) say(`Waiting for revision ${feed.next}: the store is at ${latest}`, 'warning');
    else say('Watching', 'good');
  }

  /** Goes on after any failure, because rights and members come back. @param {AbortSignal} ended */
  async function poll(ended) {
    try {
      await catchUp(ended);
      patch(problems);
    } catch (error) {
      if (ended.aborted) return;
      draw();
      levelAt = 0;
      const isSilent = api.isError(error, 'unreachable');
      say(isSilent ? 'Reconnecting' : 'Not watching', 'warning');
      patch(problems, !isSilent && failure(error));
    }
  }

  function stop() {
    watching.abort();
    draw();
    levelAt = 0;
  }

  /** @param {boolean} isPaused */
  function setPaused(isPaused) {
    stop();
    feed.isPaused = isPaused;
    fill(toggle, isPaused ? 'Resume' : 'Pause');
    if (isPaused) {
      say(feed.next === 0n ? 'Paused' : `Paused before revision ${feed.next}`);
      return;
    }
    say('Connecting');
    watching = new AbortController();
    const ended = watching.signal;
    void repeat(POLL_MS, ended, () => poll(ended));
  }

  function watchAnew() {
    feeds.delete(feedId(prefixInput.value, fromInput.value));
    go(address('live', { prefix: prefixInput.value, from: fromInput.value }));
  }

  signal.addEventListener('abort', stop);
  updates.addEventListener(
    'news',
    () => state.trouble !== null && !feed.isPaused && say('Reconnecting', 'warning'),
    { signal },
  );
  root.className = 'stack';
  fill(
    root,
    form(
      'toolbar',
      watchAnew,
      field('Prefix', prefixInput),
      field('From revision', fromInput),
      h('button', {}, 'Watch'),
      toggle,
    ),
    h(
      'section',
      { class: 'card events', 'aria-label': 'Events' },
      h('div', { class: 'status' }, status, total),
      problems,
      tableOf(HEADINGS, feed.rows),
    ),
  );
  setPaused(feed.isPaused);
}
