// The card "Applications" of the view "Cluster": who does what.

import { badge, card, note, table } from '../dom.js';
import { amount, count } from '../format.js';
import { name } from '../value.js';

/** @typedef {import('../api.js').Application} Application */

const LISTED = 20;

/** @param {Application} application */
const row = application => [
  application.name === null ? note('without a name') : name(application.name),
  count(application.recent_calls),
  amount(application.recent_work_time, 'ms'),
  application.recent_refusals > 0 ? badge(count(application.recent_refusals), 'warning') : '0',
  application.busiest_member === null ? '–' : name(application.busiest_member),
];

/** @param {Application[]} applications */
export function applicationsCard(applications) {
  const ranked = applications.toSorted(
    (a, b) => b.recent_refusals - a.recent_refusals || b.recent_work_time - a.recent_work_time,
  );
  return card(
    'Applications',
    table(
      ['Application', 'Calls', 'Work', 'Refusals', 'Mostly on'],
      ranked.slice(0, LISTED).map(row),
    ),
    note(
      'Calls, work and refusals are those of the last minute, on all members.' +
        (ranked.length > LISTED
          ? ` quorum.applications has ${count(ranked.length - LISTED)} more.`
          : ''),
    ),
  );
}
