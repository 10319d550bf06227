// Finds keys by a part of their names.  The store has no index for that, so it reads a limited number at a time.

import { NO_END, prefixRange, showValue } from '../bytes.js';
import { button, h, keyName, load, note } from '../dom.js';
import { plural } from '../format.js';
import { mayReadAll } from '../state.js';
import { keysIn } from '../tree.js';

const MAX_SEARCHED = 20000;
const MAX_FOUND = 100;

/** The keys that contain a text in any case of letters, but do not begin with it. @param {import('./keys.js').Tree} tree @param {import('../bytes.js').Bytes} part */
export function matches(tree, part) {
  const outside = [
    { start: '', end: part },
    { start: prefixRange(part).end, end: NO_END },
  ];
  const source = keysIn(outside, tree.revision);
  const wanted = showValue(part).toLowerCase();
  const list = h('ul');
  const status = h('div');
  const none = mayReadAll() ? 'None.' : 'None that your user may read.';
  let searched = 0;

  async function search() {
    const [lastKey, lastRow] = [searched + MAX_SEARCHED, list.childElementCount + MAX_FOUND];
    status.replaceChildren();
    for (
      ;
      searched < lastKey && list.childElementCount < lastRow && !tree.signal.aborted;
      searched++
    ) {
      const next = await source.next();
      if (next.done) return [list.childElementCount === 0 && note(none)];
      const { key } = next.value;
      if (!showValue(key).toLowerCase().includes(wanted)) continue;
      const link = tree.link(key);
      link.append(keyName(key));
      list.append(h('li', {}, link));
    }
    return [
      note(
        `${plural(searched, 'key')} searched. `,
        button('Search further', () => {
          void load(status, search);
        }),
      ),
    ];
  }

  void load(status, search);
  return h('div', { class: 'matches' }, h('h2', {}, 'Other keys that contain it'), list, status);
}
