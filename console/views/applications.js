// The card "Applications" of the view "Cluster": who does what.

import { badge, card, h, note, table } from '../dom.js';
import { amount, count, size } from '../format.js';
import { name } from '../value.js';

/** @typedef {import('../api.js').Application} Application */

const HEADINGS = ['Application', 'Keys', 'Size', 'Calls', 'Work', 'Refusals', 'Mostly on'];

// So many are listed for each of refusals, work and size.
const LISTED = 8;

// As in the finding "application-quota"
const NEARLY_FULL = 0.8;

/** @param {Application} application */
function sizeOf({ bytes, quota }) {
  if (quota === null) return size(bytes);
  const text = `${size(bytes)} of ${size(quota)}`;
  return (bytes ?? 0) > NEARLY_FULL * quota ? badge(text, 'warning') : text;
}

/** @param {Application} application */
const row = application => [
  h(
    'div',
    {},
    application.name === null ? 'without a name' : h('strong', {}, name(application.name)),
    application.prefix !== null && h('div', { class: 'note' }, name(application.prefix)),
  ),
  count(application.keys),
  sizeOf(application),
  count(application.recent_calls),
  amount(application.recent_work_time, 'ms'),
  application.recent_refusals > 0 ? badge(count(application.recent_refusals), 'warning') : '0',
  application.busiest_member === null ? '–' : name(application.busiest_member),
];

/** @param {import('../api.js').Diagnosis} diagnosis */
export function applicationsCard({ applications, members }) {
  /** @param {'recent_refusals' | 'recent_work_time' | 'bytes'} field */
  const most = field =>
    applications
      .filter(application => (application[field] ?? 0) > 0)
      .toSorted((a, b) => (b[field] ?? 0) - (a[field] ?? 0))
      .slice(0, LISTED);
  const listed = new Set([
    ...most('recent_refusals'),
    ...most('recent_work_time'),
    ...most('bytes'),
  ]);
  const more = applications.length - listed.size;
  return card(
    'Applications',
    table(HEADINGS, [...listed].map(row)),
    note(
      'The size includes the history. Calls, work and refusals are those of the last minute, ',
      members.some(({ reachable }) => reachable === false)
        ? 'on the members that this one reaches.'
        : 'on all members.',
      more > 0 && ` The view quorum.applications has ${count(more)} more.`,
    ),
  );
}
