// The card "Changes of leader" of the view "Cluster".
//
// The member records when a term began, but not when it lost the leader.  The page adds what it has seen itself,
// and marks the rest as unknown.

import { card, h, note, svg, table } from '../dom.js';
import { clock, duration } from '../format.js';
import { name } from '../value.js';

/**
 * @typedef {import('../api.js').Diagnosis} Diagnosis
 * @typedef {{at: number, seen: number | null, leader: string | null, term: string}} Period `seen`: when it last still held
 */

const LISTED = 5;
// A period that was seen so shortly before the next has a known end.
const SLACK_MS = 10000;

/** Polls in a row that found the same, by the browser's clock.  `change` is the time of the term. @type {{change: string, leads: boolean, from: number, to: number}[]} */
let sightings = [];
/** How far the member's clock is ahead of the browser's, as far as that has shown */
let skew = 0;

/** Is to be called with every diagnosis, whichever view is shown. @param {Diagnosis} diagnosis */
export function noteLeader({ leader, leader_changes }) {
  const change = leader_changes.at(-1)?.time;
  if (change === undefined) return;
  const [at, now, last, leads] = [
    Date.parse(change),
    Date.now(),
    sightings.at(-1),
    leader !== null,
  ];
  // A term has begun before now, and a new one after the last poll.
  if (last !== undefined && last.change !== change) skew = Math.min(skew, at - last.to);
  skew = Math.max(skew, at - now);
  if (last?.change === change && last.leads === leads) last.to = now;
  else sightings.push({ change, leads, from: now, to: now });
  sightings = sightings.filter(seen => leader_changes.some(({ time }) => time === seen.change));
}

/** Divides each term into the times with and without its leader. @param {Diagnosis['leader_changes']} changes @param {number} now */
function periodsOf(changes, now) {
  const periods = changes.flatMap(({ time, leader, term }, i) => {
    const [at, end] = [Date.parse(time), Date.parse(changes[i + 1]?.time ?? '') || now];
    /** @param {number} ms */
    const within = ms => Math.max(at, Math.min(ms + skew, end));
    /** @type {Period} */
    let period = { at, seen: null, leader, term: String(term) };
    const all = [period];
    for (const { leads, from, to } of sightings.filter(({ change }) => change === time)) {
      if (leads !== (period.leader !== null))
        all.push((period = { ...period, at: within(from), leader: leads ? leader : null }));
      period.seen = within(to);
    }
    return all;
  });
  return periods.map((period, i) => {
    const until = periods[i + 1]?.at ?? now;
    return { ...period, until, known: period.seen !== null && until - period.seen < SLACK_MS };
  });
}

/** One lane for each member, with a bar for each time that it has led. @param {Diagnosis} diagnosis @param {string[]} members their names */
export function leadersCard({ leader_changes }, members) {
  const now = Date.now() + skew;
  const periods = periodsOf(leader_changes, now);
  const start = periods[0]?.at;
  if (start === undefined)
    return card('Changes of leader', note('This member has seen no leader since it started.'));
  const lanes = new Set([...members, ...periods.flatMap(({ leader }) => leader ?? [])]);

  /** @param {number} ms */
  const share = ms => `${((100 * Math.max(ms, 0)) / Math.max(now - start, 1)).toFixed(2)}%`;
  /** @param {number} from @param {number} to @param {string | false} kind */
  const bar = (from, to, kind) =>
    svg('rect', { class: kind, x: share(from - start), width: share(to - from), height: '100%' });
  /** @param {typeof periods[number]} period */
  const bars = ({ at, seen, until, known }) =>
    known
      ? [bar(at, until, false)]
      : [bar(at, seen ?? at, false), bar(seen ?? at, until, 'unknown')];
  /** @param {typeof periods[number]} period @param {number} i */
  function cells({ at, until, known, leader, term }, i) {
    const bound = leader === null ? !periods[i - 1]?.known && 'at least ' : !known && 'at most ';
    return [
      clock(new Date(at)),
      leader === null ? 'none' : name(leader),
      leader === null ? '–' : term,
      (bound || '') + duration(Math.max(until - at, 0) / 1000),
    ];
  }

  return card(
    'Changes of leader',
    h(
      'div',
      { class: 'leaders' },
      h(
        'div',
        { class: 'lanes', 'aria-hidden': 'true' },
        ...[...lanes].flatMap(lane => [
          name(lane),
          svg('svg', {}, ...periods.filter(({ leader }) => leader === lane).flatMap(bars)),
        ]),
        h('small', {}, h('span', {}, clock(new Date(start))), h('span', {}, 'now')),
      ),
      table(['Since', 'Leader', 'Term', 'For'], periods.map(cells).slice(-LISTED).reverse()),
    ),
    periods.some(({ leader, known }) => leader !== null && !known) &&
      note('An empty bar ended at some time within it, which this page has not seen.'),
  );
}
