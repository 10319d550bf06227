// The view "Cluster": the diagnosis, the members, the applications, plots, and the changes of leader.

import { badge, card, facts, h, patch, svg, table } from '../dom.js';
import { amount, count, duration, size } from '../format.js';
import { plots } from '../plots.js';
import { state, updates } from '../state.js';
import { name } from '../value.js';
import { applicationsCard } from './applications.js';
import { leadersCard } from './leaders.js';

/**
 * @typedef {import('../api.js').Diagnosis} Diagnosis
 * @typedef {import('../api.js').Member} Member
 */

/** @param {Member} member */
const nameOf = member => member.name || member.id;

/** @param {Member} member */
const roleOf = member =>
  member.reachable !== false
    ? (member.role ?? 'unknown')
    : ['lost', 'refuses'].includes(member.standing ?? '')
      ? 'refuses'
      : 'unreachable';

/** @param {Member} member */
const toneOf = member =>
  member.reachable === false ? 'critical' : member.role === 'leader' ? 'accent' : '';

/** The card that says whether the cluster works, with the findings of the diagnosis. @param {Diagnosis} diagnosis */
function verdict({ sentence, works, findings, leader, revision, alarms }) {
  const tone =
    works === false
      ? 'critical'
      : !works || findings.some(({ severity }) => severity !== 'advice')
        ? 'warning'
        : 'good';
  return h(
    'section',
    { class: `card verdict ${tone}`, 'aria-label': 'State' },
    h(
      'div',
      { class: 'headline' },
      h('p', { class: 'sentence', role: 'status' }, sentence),
      facts([
        ['Leader', name(leader ?? 'none')],
        ['Revision', String(revision ?? '–')],
        [
          'Alarms',
          alarms.length === 0
            ? 'none'
            : h('span', {}, ...alarms.map(alarm => badge(alarm, 'critical'))),
        ],
      ]),
    ),
    findings.length > 0 &&
      h(
        'ul',
        { class: 'findings' },
        ...findings.map(({ severity, text, command, run_on }) =>
          h(
            'li',
            {},
            badge(severity, severity),
            h(
              'div',
              {},
              text,
              !!command &&
                h(
                  'div',
                  { class: 'command' },
                  h('pre', {}, command),
                  !!run_on && h('span', { class: 'note' }, 'on ', name(run_on)),
                ),
            ),
          ),
        ),
      ),
  );
}

/** Whether one can reach the other; null if nobody has said. @param {Member} a @param {Member} b */
function linked(a, b) {
  if (a.cannot_reach?.includes(nameOf(b)) || b.cannot_reach?.includes(nameOf(a))) return false;
  if (a.is_self) return b.reachable;
  return a.reachable && b.reachable && a.cannot_reach !== null && b.cannot_reach !== null
    ? true
    : null;
}

/** This member is at the top.  Only its links have a round trip. @param {Member[]} members */
function picture(members) {
  const ordered = members.toSorted((a, b) => Number(b.is_self) - Number(a.is_self));
  const [width, height] = [320, ordered.length > 3 ? 290 : ordered.length > 1 ? 215 : 72];
  const places = ordered.map((member, i) => {
    const angle = (2 * Math.PI * i) / ordered.length;
    const reach = ordered.length === 3 ? 96 : ordered.length === 1 ? 0 : height / 2 - 36;
    return {
      member,
      x: width / 2 + 118 * Math.sin(angle),
      y: (ordered.length === 3 ? 132 : height / 2) - reach * Math.cos(angle),
    };
  });
  const links = places.flatMap((a, i) =>
    places.slice(i + 1).map(b => ({ a, b, works: linked(a.member, b.member) })),
  );
  return svg(
    'svg',
    {
      class: 'picture',
      viewBox: `0 0 ${width} ${height}`,
      role: 'img',
      'aria-label': 'The members and their links',
    },
    ...links.map(({ a, b, works }) =>
      svg(
        'g',
        { class: `link ${works ? '' : works === null ? 'unknown' : 'critical'}` },
        svg('line', { x1: a.x, y1: a.y, x2: b.x, y2: b.y }),
        svg(
          'text',
          { x: (a.x + b.x) / 2, y: (a.y + b.y) / 2 + 4 },
          works === false ? 'no link' : a.member.is_self && amount(b.member.round_trip_ms, 'ms'),
        ),
      ),
    ),
    ...places.map(({ member, x, y }) =>
      svg(
        'g',
        { class: `node ${toneOf(member)}`, transform: `translate(${x} ${y})` },
        svg('rect', { x: -44, y: -25, width: 88, height: 50, rx: 10 }),
        svg('text', { y: -3, class: 'name' }, nameOf(member).replace(/^(.{9}).{2,}/u, '$1…')),
        svg('text', { y: 14 }, roleOf(member)),
      ),
    ),
  );
}

/** In place of the lag of a member that catches up. @param {import('../api.js').CatchUp} figures */
function catchUp({ by, bytes_left, rate, gains, seconds_left, limit }) {
  const outlook = seconds_left === null ? 'catches up' : `${duration(seconds_left)} left`;
  return h(
    'div',
    {},
    gains === false ? badge('does not gain', 'warning') : badge(outlook, 'accent'),
    h('div', { class: 'note' }, `${size(bytes_left)} of ${by}, at ${size(rate)}/s`),
    limit !== null && h('div', { class: 'note' }, `limit: ${limit}`),
  );
}

/** @param {Member[]} members */
function membersCard(members) {
  return card(
    'Members',
    h(
      'div',
      { class: 'members' },
      picture(members),
      table(
        ['Member', 'Role', 'Lag', 'Round trip', 'Version', 'Disk'],
        members.map(member => [
          h(
            'div',
            {},
            h('strong', {}, name(nameOf(member))),
            member.is_self && h('span', { class: 'note' }, ' this one'),
            h(
              'div',
              { class: 'note' },
              member.address?.replace(/^host=([^\s:]+) port=(\d+)$/, '$1:$2') ?? null,
            ),
          ),
          badge(roleOf(member), toneOf(member)),
          member.catch_up ? catchUp(member.catch_up) : count(member.lag),
          amount(member.round_trip_ms, 'ms'),
          member.version ?? '–',
          h(
            'div',
            {},
            size(member.size),
            member.slow_disk === true && ' ',
            member.slow_disk === true && badge('slow', 'warning'),
            member.disk_free !== null &&
              h('div', { class: 'note' }, `${size(member.disk_free)} free`),
          ),
        ]),
      ),
    ),
  );
}

/** @type {import('../state.js').View} */
export function clusterView(root, _, signal) {
  function draw() {
    const { diagnosis, trouble } = state;
    if (diagnosis === null) return;
    root.className = trouble === null ? 'stack' : 'stack stale';
    patch(
      root,
      verdict(diagnosis),
      membersCard(diagnosis.members),
      applicationsCard(diagnosis),
      h('div', { class: 'plots' }, ...plots()),
      leadersCard(diagnosis, diagnosis.members.map(nameOf)),
    );
  }
  draw();
  updates.addEventListener('news', draw, { signal });
}
