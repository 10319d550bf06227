// The view "Live": the changes below a prefix.
//
// A pause ends the watch, and the next one begins at the revision where it ended.  So the store keeps what happens
// meanwhile, and not the page.

import * as api from '../api.js';
import { parseKey, prefixRange, showKey, showValue } from '../bytes.js';
import {
  address,
  badge,
  button,
  failure,
  field,
  fill,
  form,
  h,
  input,
  keyLink,
  row,
  tableOf,
} from '../dom.js';
import { clock, count, plural, size } from '../format.js';
import { repeat, state } from '../state.js';
import { beginning } from '../value.js';

const HEADINGS = ['Time', 'Revision', 'Event', 'Key', 'Value'];
const MAX_ROWS = 500;
const VALUE_BYTES = 160;
const RETRY_MS = 1000;
const DRAW_MS = 100;

/** @param {api.Change} change */
function rowOf({ deleted, seen, isPast, pair: { key, value, modified } }) {
  return row(HEADINGS, [
    // The store keeps no times.
    h('span', { class: isPast && 'note' }, isPast && 'before ', clock(seen)),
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
  const from = /^[1-9]\d{0,18}$/.exec(parameters.get('from') ?? '')?.[0] ?? '';
  const prefixInput = input({ value: prefix, placeholder: 'all keys' });
  const fromInput = input({
    value: from,
    placeholder: 'now',
    inputmode: 'numeric',
    pattern: '[1-9][0-9]{0,18}',
    size: 12,
  });
  const status = h('span', { role: 'status' });
  const total = h('span', { class: 'note' });
  const problems = h('div');
  const rows = h('tbody');
  const toggle = button(
    'Pause',
    () => {
      if (watching.signal.aborted) resume();
      else pause();
    },
    'primary',
  );

  let watching = new AbortController();
  let next = BigInt(from);
  let seen = 0;
  /** Not drawn yet: a busy store has more changes than a page can lay out one by one. @type {api.Change[]} */
  let fresh = [];

  function draw() {
    rows.prepend(...fresh.reverse().map(rowOf));
    fresh = [];
    while (rows.childElementCount > MAX_ROWS) rows.lastChild?.remove();
    fill(
      total,
      plural(seen, 'event'),
      seen > MAX_ROWS && `, of which the newest ${count(MAX_ROWS)} are shown`,
    );
  }

  /** @param {AbortSignal} ended */
  async function follow(ended) {
    try {
      for await (const batch of api.watch(prefixRange(parseKey(prefix)), next, ended)) {
        if (ended.aborted) return;
        if (batch.lost)
          fill(
            problems,
            failure(
              `Revisions ${next} to ${batch.next - 1n} have been compacted. Their events are missing.`,
            ),
          );
        if (fresh.length === 0) setTimeout(draw, DRAW_MS);
        next = batch.next;
        seen += batch.changes.length;
        fresh = fresh.concat(batch.changes).slice(-MAX_ROWS);
        if (status.textContent !== 'Watching') fill(status, badge('Watching', 'good'));
      }
    } catch (error) {
      if (ended.aborted) return;
      if (api.isError(error, 'unreachable')) fill(status, badge('Reconnecting', 'warning'));
      else {
        pause();
        fill(problems, failure(error));
      }
    }
  }

  function pause() {
    watching.abort();
    fill(toggle, 'Resume');
    fill(status, badge(next === 0n ? 'Paused' : `Paused before revision ${next}`));
  }

  function resume() {
    watching = new AbortController();
    const ended = watching.signal;
    fill(toggle, 'Pause');
    fill(status, badge('Connecting'));
    fill(problems);
    void repeat(RETRY_MS, ended, () => follow(ended));
  }

  signal.addEventListener('abort', () => watching.abort());
  root.className = 'stack';
  fill(
    root,
    form(
      'toolbar',
      () => {
        location.hash = address('live', { prefix: prefixInput.value, from: fromInput.value });
      },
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
      tableOf(HEADINGS, rows),
    ),
  );
  resume();
}
