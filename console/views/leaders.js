// The card "Changes of leader" of the view "Cluster".

import { card, h, note, svg, table } from '../dom.js';
import { clock, duration } from '../format.js';
import { name } from '../value.js';

const LISTED = 5;
// Every handover has a moment without a leader, and these would push the leaders off the list.
const SHORTEST_GAP_MS = 1000;

/** One lane for each member, with a bar for each time that it has led. @param {import('../api.js').Diagnosis} diagnosis @param {string[]} members their names */
export function leadersCard({ leader_changes }, members) {
  const times = leader_changes.map(({ time }) => Date.parse(time));
  // The member's clock may be ahead of the browser's.
  const now = Math.max(Date.now(), ...times);
  const periods = leader_changes.map(({ time, leader, term }, i) => ({
    at: Date.parse(time),
    until: times[i + 1] ?? now,
    leader,
    term,
  }));
  const start = periods[0]?.at;
  if (start === undefined)
    return card('Changes of leader', note('This member has seen no leader since it started.'));
  const lanes = new Set([...members, ...periods.flatMap(({ leader }) => leader ?? [])]);

  /** @param {number} ms */
  const share = ms => `${((100 * Math.max(ms, 0)) / Math.max(now - start, 1)).toFixed(2)}%`;
  /** @param {typeof periods[number]} period */
  const bar = ({ at, until }) =>
    svg('rect', { x: share(at - start), width: share(until - at), height: '100%' });
  const rows = periods
    .filter(
      ({ at, until, leader }) => leader !== null || until === now || until - at >= SHORTEST_GAP_MS,
    )
    .map(({ at, until, leader, term }) => [
      clock(new Date(at)),
      leader === null ? 'none' : name(leader),
      leader === null ? '–' : String(term),
      duration(Math.max(until - at, 0) / 1000),
    ]);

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
          svg('svg', {}, ...periods.filter(({ leader }) => leader === lane).map(bar)),
        ]),
        h('small', {}, h('span', {}, clock(new Date(start))), h('span', {}, 'now')),
      ),
      table(['Since', 'Leader', 'Term', 'For'], rows.slice(-LISTED).reverse()),
    ),
  );
}
