// Lists the keys and folders below a prefix, without reading the keys within the folders.

import * as api from './api.js';
import { intersect, prefixRange } from './bytes.js';
import { state } from './state.js';

// Keys in a request: few where most of them would be skipped, more where each is an entry
const [LEAST, MOST] = [16, 128];

/**
 * Yields the entries in order.  A batch that ends within a folder is followed by one that begins after it.  So the
 * cost depends on the number of entries that are taken, and not on the number of keys.
 * @param {api.Bytes} prefix @param {bigint} revision
 * @returns {AsyncGenerator<{path: api.Bytes, isFolder: boolean}, void>}
 */
export async function* entries(prefix, revision) {
  let next = prefix;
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
