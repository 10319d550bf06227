// The view "Locks and leases".
//
// A key is in the queue of a lock if its name is that of the lock, a slash, and its own lease in hex.  The key that
// was created first holds the lock, and the revision of its creation is the fencing token.

import * as api from '../api.js';
import { intersect, parseKey, prefixRange, showValue, toText } from '../bytes.js';
import {
  address,
  card,
  failure,
  field,
  fill,
  form,
  h,
  input,
  keyLink,
  keyName,
  note,
  patch,
  svg,
  table,
} from '../dom.js';
import { count, duration, lease, plural } from '../format.js';
import { hasQuorum, mayEdit, repeat, state } from '../state.js';
import { beginning, name } from '../value.js';
import { releaser } from './editor.js';

/**
 * @typedef {{left: number, granted: number}} Time
 * @typedef {{keys: Map<bigint, api.Bytes[]>, times: Map<bigint, Time>, remark: string | null}} Leases
 */

const REFRESH_MS = 2000;
const MAX_ROWS = 100;
const MAX_SEARCHED = 5000;
const MAX_QUEUE = 1000;
const NAMED = 3;

/** @param {unknown} error */
function nullIfDenied(error) {
  if (api.isError(error, 'denied')) return null;
  throw error;
}

/** Asks for all leases and their keys.  Null if they are too many, or not all for this user. @returns {Promise<Leases | null>} */
async function askLeader() {
  const ids = await api.leases();
  if (ids.length > MAX_ROWS) return null;
  const all = await Promise.all(ids.map(async id => ({ id, ...(await api.timeToLive(id, true)) })));
  const living = all.filter(({ left }) => left >= 0);
  return {
    keys: new Map(living.map(({ id, keys }) => [id, keys])),
    times: new Map(living.map(time => [time.id, time])),
    remark: null,
  };
}

/** Finds leases by their keys, which needs neither a leader nor the right to read everything. @param {api.Bytes} prefix */
async function searchKeys(prefix) {
  /** @type {Leases} */
  const found = { keys: new Map(), times: new Map(), remark: null };
  let limit = MAX_SEARCHED;
  for (const range of intersect(state.readable, prefixRange(prefix))) {
    const { pairs, more } =
      limit > 0 ? await api.range(range, { limit, keys_only: true }) : { pairs: [], more: true };
    for (const pair of pairs.filter(candidate => candidate.lease !== 0n)) {
      const keys = found.keys.get(pair.lease) ?? [];
      keys.push(pair.key);
      found.keys.set(pair.lease, keys);
    }
    limit -= pairs.length;
    if (more)
      found.remark = `Only the first ${count(MAX_SEARCHED)} keys were searched. Enter a prefix to see others.`;
  }
  return found;
}

/** @param {api.Bytes} key @param {bigint} id @returns {api.Bytes | null} */
const lockOf = (key, id) =>
  id !== 0n && key.endsWith(`/${lease(id)}`) ? key.slice(0, key.lastIndexOf('/')) : null;

/** @param {api.Bytes} lock */
async function readQueue(lock) {
  const answer = await api
    .range(prefixRange(`${lock}/`), { limit: MAX_QUEUE, keys_only: true })
    .catch(nullIfDenied);
  const queue = (answer?.pairs ?? [])
    .filter(pair => lockOf(pair.key, pair.lease) === lock)
    .sort((a, b) => Number(a.created - b.created));
  const [holder, ...first] = await Promise.all(
    queue.slice(0, 1 + NAMED).map(async pair => (await api.get(pair.key, 0n)) ?? pair),
  );
  // In a part of a queue, the oldest key may not be the holder.
  return holder === undefined
    ? []
    : [{ lock, holder: answer?.more ? undefined : holder, first, waiters: queue.length - 1 }];
}

/** The name given to quorum.acquire(), the value of a campaign, or else the lease. @param {api.Pair} pair */
function contender({ value, lease: id }) {
  const holder = /^\{"holder": ("(?:[^"\\]|\\.)*")/.exec(toText(value) ?? '')?.[1];
  try {
    if (holder !== undefined) return name(JSON.parse(holder));
  } catch {
    // Anybody can write a value that only looks like one of acquire().
  }
  return value === '' ? h('code', {}, lease(id)) : h('bdi', {}, showValue(beginning(value, 60)));
}

/** @param {Time | undefined} time */
function timeLeft(time) {
  if (time === undefined || time.left < 0) return '–';
  return h(
    'span',
    { class: 'time' },
    svg(
      'svg',
      { class: 'meter', 'aria-hidden': 'true' },
      svg('rect', { width: `${(100 * time.left) / time.granted}%`, height: '100%' }),
    ),
    duration(time.left),
    h('span', { class: 'note' }, `of ${duration(time.granted)}`),
  );
}

/** A list of the first items, which says how many of all are left out. @param {Node[]} first @param {number} all */
const some = (first, all) =>
  all === 0
    ? 'none'
    : h(
        'ul',
        {},
        ...first.map(item => h('li', {}, item)),
        all > first.length && h('li', { class: 'note' }, `and ${count(all - first.length)} more`),
      );

/** It has no listener, which patch() would keep for the next holder. @param {api.Pair} holder */
const releaseButton = ({ key, created }) =>
  mayEdit(key) &&
  h('button', { type: 'button', 'data-key': btoa(key), 'data-token': String(created) }, 'Release');

/** Reads the locks and leases below a prefix, and returns the cards that show them. @param {api.Bytes} prefix */
async function read(prefix) {
  const asked = prefix === '' && hasQuorum() ? await askLeader().catch(nullIfDenied) : null;
  const { keys, times, remark } = asked ?? (await searchKeys(prefix));
  const names = [
    ...new Set([...keys].flatMap(([id, owned]) => owned.flatMap(key => lockOf(key, id) ?? []))),
  ].sort();
  const locks = (await Promise.all(names.slice(0, MAX_ROWS).map(readQueue))).flat();
  const ids = [...keys.keys()].sort((a, b) => Number(a - b)).slice(0, MAX_ROWS);

  const untimed = new Set(
    [...ids, ...locks.flatMap(({ holder }) => holder?.lease ?? [])].filter(id => !times.has(id)),
  );
  if (hasQuorum())
    await Promise.all([...untimed].map(async id => times.set(id, await api.timeToLive(id, false))));

  /** @param {number} all @param {string} noun */
  const cut = (all, noun) =>
    all > MAX_ROWS &&
    note(`These are ${count(MAX_ROWS)} of ${plural(all, noun)}. Enter a prefix to see others.`);
  return [
    h(
      'div',
      { class: 'notices' },
      remark !== null && h('p', { class: 'notice' }, remark),
      !hasQuorum() &&
        h(
          'p',
          { class: 'notice' },
          'Only a leader knows the time left. Without one, no lease expires.',
        ),
    ),
    card(
      'Locks',
      locks.length === 0
        ? note('No lock is held.')
        : table(
            ['Lock', 'Holder', 'Token', 'Waiters', 'Time left', ''],
            locks.map(({ lock, holder, first, waiters }) =>
              holder === undefined
                ? [keyName(lock), '–', '–', `${count(waiters)} or more`, '–', null]
                : [
                    keyName(lock),
                    contender(holder),
                    String(holder.created),
                    some(first.map(contender), waiters),
                    timeLeft(times.get(holder.lease)),
                    releaseButton(holder),
                  ],
            ),
          ),
      cut(names.length, 'lock'),
    ),
    card(
      'Leases',
      ids.length === 0
        ? note('There are no leases.')
        : table(
            ['Lease', 'Keys', 'Time left'],
            ids.map(id => {
              const owned = keys.get(id) ?? [];
              return [
                h('code', {}, lease(id)),
                some(
                  owned.slice(0, NAMED).map(key => keyLink(key)),
                  owned.length,
                ),
                timeLeft(times.get(id)),
              ];
            }),
          ),
      cut(keys.size, 'lease'),
    ),
  ];
}

/** @type {import('../state.js').View} */
export function locksView(root, parameters, signal) {
  const asked = parameters.get('prefix') ?? '';
  const prefix = input({ value: asked, placeholder: 'all locks and leases' });
  const body = h('div', { class: 'stack', 'aria-busy': 'true' });
  const question = h('div', { class: 'notices' });
  body.addEventListener('click', ({ target }) => {
    const { key, token } = target instanceof HTMLElement ? target.dataset : {};
    if (key === undefined || token === undefined) return;
    fill(
      question,
      h(
        'div',
        { class: 'card' },
        releaser(atob(key), BigInt(token), () => fill(question)),
      ),
    );
    question.querySelector('button')?.focus();
  });
  root.className = 'stack';
  fill(
    root,
    form(
      'toolbar',
      () => {
        location.hash = address('locks', { prefix: prefix.value });
      },
      field('Prefix', prefix),
      h('button', {}, 'Show'),
    ),
    question,
    body,
  );
  void repeat(REFRESH_MS, signal, async () => {
    patch(body, ...(await read(parseKey(asked)).catch(error => [failure(error)])));
    body.removeAttribute('aria-busy');
  });
}
