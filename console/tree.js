// Lists keys without their values: as the entries of a folder, or one by one for a search.

import * as api from './api.js';
import { intersect, prefixRange } from './bytes.js';
import { state } from './state.js';

// Keys in a request: few where most of them would be skipped, more where each is an entry
const [LEAST, MOST] = [16, 128];
const SEARCH_BATCH = 1000;

/**
 * Yields the entries in order.  A batch that ends within a folder is followed by one that begins after it.  So the
 * cost depends on the number of entries that are taken, and not on the number of keys.
 * @param {api.Bytes} prefix @param {bigint} revision @param {api.Bytes} next the first key to consider
 * @returns {AsyncGenerator<{path: api.Bytes, isFolder: boolean}, void>}
 */
export async function* entries(prefix, revision, next = prefix) {
  let limit = LEAST;
  for (const { start, end } of intersect(state.readable, prefixRange(prefix))) {
    if (next < start) next = start;
    for (let more = true; more && next < end;) {
      const batch = await api.range({ start: next, end }, { limit, revision, keys_only: true });
      more = batch.more;
      limit = LEAST;
      for (const { key } of batch.pairs) {
        if (key < next) continue;
        const slash = key.indexOf('/', prefix.length);
        const path = slash < 0 ? key : key.slice(0, slash + 1);
        next = slash < 0 ? `${key}\0` : prefixRange(path).end;
        limit = Math.min(limit + 8, MOST);
        yield { path, isFolder: slash >= 0 };
      }
    }
  }
}

/** All keys of some ranges that the user may read. @param {api.Range[]} ranges @param {bigint} revision @returns {AsyncGenerator<api.Pair, void>} */
export async function* keysIn(ranges, revision) {
  for (const { start, end } of ranges.flatMap(range => intersect(state.readable, range))) {
    for (let next = start; next < end;) {
      const { pairs, more } = await api.range(
        { start: next, end },
        { limit: SEARCH_BATCH, revision, keys_only: true },
      );
      yield* pairs;
      next = more ? `${pairs.at(-1)?.key}\0` : end;
    }
  }
}
