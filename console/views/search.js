// Finds keys by a part of their names.  The store has no index for that, so it reads a limited number at a time.

import * as api from '../api.js';
import { NO_END, intersect, prefixRange, showKey } from '../bytes.js';
import { button, h, keyName, load, note } from '../dom.js';
import { plural } from '../format.js';
import { state } from '../state.js';

const BATCH = 1000;
const MAX_SEARCHED = 20000;
const MAX_FOUND = 100;

/** @param {api.Range[]} ranges @param {bigint} revision @returns {AsyncGenerator<api.Bytes, void>} */
async function* keysIn(ranges, revision) {
  for (const { start, end } of ranges) {
    for (let next = start; next < end;) {
      const { pairs, more } = await api.range(
        { start: next, end },
        { limit: BATCH, revision, keys_only: true },
      );
      yield* pairs.map(({ key }) => key);
      next = more ? `${pairs.at(-1)?.key}\0` : end;
    }
  }
}

/** The keys that contain a text in any case of letters, but do not begin with it. @param {import('./keys.js').Tree} tree @param {api.Bytes} part */
export function matches(tree, part) {
  const outside = [
    { start: '', end: part },
    { start: prefixRange(part).end, end: NO_END },
  ];
  const source = keysIn(
    outside.flatMap(range => intersect(state.readable, range)),
    tree.revision,
  );
  const wanted = showKey(part).toLowerCase();
  const list = h('ul');
  const status = h('div');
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
      if (next.done) return [list.childElementCount === 0 && note('None.')];
      if (!showKey(next.value).toLowerCase().includes(wanted)) continue;
      const link = tree.link(next.value);
      link.append(keyName(next.value));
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
