// "As of": the past state of the store that the view Keys shows.

import { field, h, revisionIn, revisionInput } from '../dom.js';

/** @param {URLSearchParams} parameters those of the view */
export function asOf(parameters) {
  const asked = revisionIn(parameters, 'revision');
  const input = revisionInput(asked, 'latest');
  return {
    /** 0n stands for the latest. */
    revision: BigInt(asked),
    field: field('As of revision', input),
    /** The parameters of an address with the state that is shown */
    shown: { revision: asked },
    /** And with the one that has been typed */
    typed: () => ({ revision: input.value }),
    /** Says that the view shows the past, if it does. @param {string} latest the address of the present */
    notice: latest =>
      asked !== '' &&
      h(
        'p',
        { class: 'notice' },
        `This is the store as of revision ${asked}. `,
        h('a', { href: latest }, 'Show the latest'),
      ),
  };
}
