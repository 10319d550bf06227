// The view "Locks and leases".
//
// A key is in the queue of a lock if its name is that of the lock, a slash, and its own lease in hex.  The key that
// was created first holds the lock, and the revision of its creation is the fencing token.

import * as api from '../api.js';
import { parseKey, prefixRange, showValue, toText } from '../bytes.js';
import {
  address,
  card,
  failure,
  field,
  fill,
  form,
  go,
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
import { ask } from '../question.js';
import { fewAtATime, hasQuorum, mayEdit, mayReadAll, repeat, state } from '../state.js';
import { keysIn } from '../tree.js';
import { beginning, name } from '../value.js';
import { releaser } from '../writes.js';

/**
 * @typedef {{left: number, granted: number}} Time
 * @typedef {{keys: Map<bigint, api.Bytes[]>, times: Map<bigint, Time>, isPartial: boolean}} Leases
 * @typedef {{prefix: string, budget: number, signal: AbortSignal}} Search `budget`: how many keys it may read
 */

const REFRESH_MS = 2000;
const MAX_ROWS = 100;
const FIRST_BUDGET = 10000;
// A lease takes a request of its own, and counts for so many keys.
const KEYS_PER_LEASE = 10;
const MAX_QUEUE = 1000;
const NAMED = 3;

/** What a user may not ask, or the leader does not answer, the view does without. @param {unknown} error */
function orNull(error) {
  if (error instanceof api.ApiError) return null;
  throw error;
}

/** Asks for the keys of leases. @param {bigint[]} ids @param {AbortSignal} signal @returns {Promise<Leases>} */
async function askLeader(ids, signal) {
  const all = await fewAtATime(
    ids,
    async id => ({ id, ...(await api.timeToLive(id, true)) }),
    signal,
  );
  const living = all.filter(({ left }) => left >= 0);
  return {
    keys: new Map(living.map(({ id, keys }) => [id, keys])),
    times: new Map(living.map(time => [time.id, time])),
    isPartial: false,
  };
}

/** Finds leases by their keys, which needs neither a leader nor the right to read everything. @param {Search} search */
async function searchKeys({ prefix, budget, signal }) {
  /** @type {Leases} */
  const found = { keys: new Map(), times: new Map(), isPartial: false };
  let searched = 0;
  for await (const pair of keysIn([prefixRange(parseKey(prefix))], 0n)) {
    signal.throwIfAborted();
    if (searched++ === budget) return { ...found, isPartial: true };
    if (pair.lease === 0n) continue;
    const keys = found.keys.get(pair.lease) ?? [];
    keys.push(pair.key);
    found.keys.set(pair.lease, keys);
  }
  return found;
}

/** Goes by the leases if they are few, or the keys too many.  `missing` leases are known, but not found. @param {Search} search */
async function findLeases(search) {
  const ids = search.prefix === '' && hasQuorum() ? await api.leases().catch(orNull) : null;
  const mostLeases =
    Number(state.diagnosis?.keys) > search.budget ? search.budget / KEYS_PER_LEASE : MAX_ROWS;
  const asked =
    ids !== null && ids.length <= mostLeases
      ? await askLeader(ids, search.signal).catch(orNull)
      : null;
  if (asked !== null) return { ...asked, missing: 0 };
  const found = await searchKeys(search);
  return { ...found, missing: ids?.filter(id => !found.keys.has(id)).length ?? 0 };
}

/** @param {api.Bytes} key @param {bigint} id @returns {api.Bytes | null} */
const lockOf = (key, id) =>
  id !== 0n && key.endsWith(`/${lease(id)}`) ? key.slice(0, key.lastIndexOf('/')) : null;

/** Returns nothing for a lock that has ended, and one without a holder if it sees only a part of the queue. @param {api.Bytes} lock */
async function readQueue(lock) {
  const { pairs, more } = await api
    .range(prefixRange(`${lock}/`), { limit: MAX_QUEUE, keys_only: true })
    .catch(error => {
      if (api.isError(error, 'denied')) return { pairs: [], more: true };
      throw error;
    });
  const queue = pairs
    .filter(pair => lockOf(pair.key, pair.lease) === lock)
    .sort((a, b) => Number(a.created - b.created));
  const waiters = Math.max(queue.length - 1, 0);
  /** @type {api.Pair[]} */
  const named = [];
  for (const pair of more ? [] : queue.slice(0, 1 + NAMED))
    named.push((await api.get(pair.key, 0n)) ?? pair);
  const [holder, ...first] = named;
  return more || holder !== undefined ? [{ lock, holder, first, waiters }] : [];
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

/** Reads the locks and leases below a prefix, and returns the cards that show them. @param {Search} search */
async function read(search) {
  const { prefix, budget, signal } = search;
  const { keys, times, isPartial, missing } = await findLeases(search);
  const names = [
    ...new Set([...keys].flatMap(([id, owned]) => owned.flatMap(key => lockOf(key, id) ?? []))),
  ].sort();
  const locks = (await fewAtATime(names.slice(0, MAX_ROWS), readQueue, signal)).flat();
  const ids = [...keys.keys()].sort((a, b) => Number(a - b)).slice(0, MAX_ROWS);

  const untimed = new Set(
    [...ids, ...locks.flatMap(({ holder }) => holder?.lease ?? [])].filter(id => !times.has(id)),
  );
  /** @param {bigint} id */
  const askTime = async id => times.set(id, await api.timeToLive(id, false));
  if (hasQuorum()) await fewAtATime([...untimed], askTime, signal).catch(orNull);

  // "None" holds only for what has been searched.
  const scope = isPartial
    ? ` among the first ${count(budget)} keys`
    : !mayReadAll()
      ? ' among the keys that your user may read'
      : '';
  const where = `${prefix === '' ? '' : ' with this prefix'}${scope}`;
  const further = address('locks', { prefix, keys: String(10 * budget) });

  /** @param {number} all @param {string} noun */
  const cut = (all, noun) =>
    all > MAX_ROWS &&
    note(`These are ${count(MAX_ROWS)} of ${plural(all, noun)}. Enter a prefix to see others.`);
  return [
    h(
      'div',
      { class: 'notices' },
      isPartial &&
        h(
          'p',
          { class: 'notice' },
          `Only the first ${count(budget)} keys were searched. Enter a prefix, or `,
          h('a', { href: further }, 'search further'),
          '.',
        ),
      state.diagnosis?.leader === null &&
        h(
          'p',
          { class: 'notice' },
          'Only a leader knows the time left. Without one, no lease expires.',
        ),
    ),
    card(
      'Locks',
      locks.length === 0
        ? note(`No lock is held${where}.`)
        : table(
            ['Lock', 'Holder', 'Token', 'Waiters', 'Time left', ''],
            locks.map(({ lock, holder, first, waiters }) =>
              holder === undefined
                ? [keyName(lock), 'not known', '–', `${count(waiters)} or more`, '–', null]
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
        ? note(`No key has a lease${where}.`)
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
      missing > 0 && note(`Not listed: ${plural(missing, 'lease')} without a key${scope}.`),
    ),
  ];
}

/** @param {api.Bytes} key that of the holder @param {bigint} token @param {AbortSignal} signal */
const askToRelease = (key, token, signal) =>
  ask(
    {
      title: h(
        'span',
        {},
        'Release ',
        keyName(key.slice(0, key.lastIndexOf('/'))),
        `, held with token ${token}?`,
      ),
      details: [h('p', {}, 'The next waiter gets it, even if its holder still works.')],
      verb: 'Release the lock',
      act: releaser(key, token),
    },
    signal,
  );

/** @type {import('../state.js').View} */
export function locksView(root, parameters, signal) {
  const search = {
    prefix: parameters.get('prefix') ?? '',
    budget: Number(/^[1-9]\d*$/.exec(parameters.get('keys') ?? '')?.[0] ?? FIRST_BUDGET),
    signal,
  };
  const prefix = input({ value: search.prefix, placeholder: 'all locks and leases' });
  const body = h('div', { class: 'stack', 'aria-busy': 'true' });
  body.addEventListener('click', ({ target }) => {
    const { key, token } = target instanceof HTMLElement ? target.dataset : {};
    if (key !== undefined && token !== undefined)
      void askToRelease(atob(key), BigInt(token), signal);
  });
  root.className = 'stack';
  fill(
    root,
    form(
      'toolbar',
      () => go(address('locks', { prefix: prefix.value })),
      field('Prefix', prefix),
      h('button', {}, 'Show'),
    ),
    body,
  );
  void repeat(REFRESH_MS, signal, async () => {
    patch(body, ...(await read(search).catch(error => [failure(error)])));
    body.removeAttribute('aria-busy');
  });
}
