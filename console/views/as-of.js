// "As of": the past state of the store that the view Keys shows, named by its revision or by a time.

import * as api from '../api.js';
import { failure, field, h, input, isRevision, revisionIn } from '../dom.js';
import { ZONE, parseTime, showTime, timeInAddress } from '../time.js';

/**
 * `notice` says that the view shows the past, or why it cannot.  It gets a function that makes the address of
 * another state.  Revision 0n stands for the latest, and null for a time that has none.
 * @typedef {Record<string, string>} Named the parameters of an address that name a state
 * @typedef {{revision: bigint | null, notice: (addressOf: (state: Named) => string) => import('../dom.js').Child}} Found
 */

/** Null if the text names no state. @param {string} text @returns {Named | null} */
function parse(text) {
  if (text === '') return {};
  if (isRevision(text)) return { revision: text };
  const time = parseTime(text);
  return time && { time: timeInAddress(time) };
}

/** @param {bigint | null} revision @param {string} text @param {Date} [earliest] @returns {Found} */
const found = (revision, text, earliest) => ({
  revision,
  notice: addressOf =>
    h(
      'p',
      { class: 'notice', role: revision === null && 'alert' },
      `${text} `,
      earliest !== undefined &&
        h('a', { href: addressOf({ time: timeInAddress(earliest) }) }, 'Show the earliest'),
      ' ',
      h('a', { href: addressOf({}) }, 'Show the latest'),
    ),
});

/** @param {Date} time @returns {Promise<Found>} */
async function findTime(time) {
  const { revision, earliest, future } = await api.revisionAt(time);
  const when = `${showTime(time)} (${ZONE})`;
  if (revision !== undefined)
    return found(revision, `This is the store as of ${when}, which is revision ${revision}.`);
  if (earliest !== undefined)
    return found(
      null,
      `${when} is before the history, which begins at ${showTime(earliest)}.`,
      earliest,
    );
  return found(
    null,
    future === undefined
      ? 'The store has no times yet. They begin with the first write after all members run 2.0. Give a revision.'
      : `The revision at ${when} is not known: clocks were wrong, and the next change is dated ${showTime(future)}. Give a revision.`,
  );
}

/** @param {URLSearchParams} parameters those of the view */
export function asOf(parameters) {
  const revision = revisionIn(parameters, 'revision');
  const time = revision === '' ? parseTime(parameters.get('time') ?? '') : null;
  const value = time === null ? revision : showTime(time);
  const shown = { revision, time: time === null ? '' : timeInAddress(time) };
  const box = input({ value, placeholder: 'latest, or YYYY-MM-DD hh:mm', size: 28 });
  // When clocks go back, a local time occurs twice.  So one that was not edited is not parsed again.
  const typed = () => (box.value === value ? shown : parse(box.value.trim()));
  box.addEventListener('input', () =>
    box.setCustomValidity(
      typed() === null ? 'Give a revision, or a time such as 14:00 or 2027-01-08 14:00:30.' : '',
    ),
  );
  return {
    isLatest: value === '',
    field: field(`As of revision or time (${ZONE})`, box),
    /** The parameters of an address with the state that is shown */
    shown,
    /** And with the one that has been typed */
    typed,
    /** @returns {Promise<Found>} */
    async find() {
      if (time !== null)
        return findTime(time).catch(error => ({ revision: null, notice: () => failure(error) }));
      if (revision === '') return { revision: 0n, notice: () => false };
      return found(BigInt(revision), `This is the store as of revision ${revision}.`);
    },
  };
}
