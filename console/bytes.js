// Keys and values, which are bytes and need not be text.

/**
 * A string with one character for each byte, as atob() returns it.  It sorts as the store does.
 * @typedef {string} Bytes
 */

/**
 * The keys from `start` to before `end`.
 * @typedef {{start: Bytes, end: Bytes}} Range
 */

/** An end that is after every key, because no byte has this value. */
export const NO_END = '\u0100';

const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

// Valid UTF-8, or else one byte
const UTF8 = new RegExp(
  '((?:[^\\x80-\\xff]|[\\xc2-\\xdf][\\x80-\\xbf]|' +
    '(?:\\xe0[\\xa0-\\xbf]|[\\xe1-\\xec\\xee\\xef][\\x80-\\xbf]|\\xed[\\x80-\\x9f])[\\x80-\\xbf]|' +
    '(?:\\xf0[\\x90-\\xbf]|[\\xf1-\\xf3][\\x80-\\xbf]|\\xf4[\\x80-\\x8f])[\\x80-\\xbf]{2}){1,4096})|[^]',
  'g',
);

// Characters that are invisible or reorder their neighbours.  Persian and emoji need the joiners.
const HIDDEN = /(?!\u200c|\u200d)[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

/** @param {Bytes} bytes */
export function toArray(bytes) {
  const array = new Uint8Array(bytes.length);
  for (let i = 0; i < bytes.length; i++) array[i] = bytes.charCodeAt(i);
  return array;
}

/** @param {string} text @returns {Bytes} */
export function fromText(text) {
  return Array.from(new TextEncoder().encode(text), byte => String.fromCharCode(byte)).join('');
}

/** @param {Bytes} bytes @returns {string | null} null if they are not UTF-8 */
export function toText(bytes) {
  try {
    return decoder.decode(toArray(bytes));
  } catch {
    return null;
  }
}

/** @param {Bytes} bytes @param {string} before what precedes each byte */
export function toHex(bytes, before) {
  return bytes.replace(/[^]/g, byte => before + byte.charCodeAt(0).toString(16).padStart(2, '0'));
}

/** @param {string} digits @returns {Bytes} */
export function fromHex(digits) {
  const packed = digits.replace(/\s/g, '');
  if (packed.length % 2 !== 0 || /[^0-9a-f]/i.test(packed))
    throw new Error('Hex needs two digits, 0 to f, for each byte.');
  return packed.replace(/../g, pair => String.fromCharCode(parseInt(pair, 16)));
}

/** @param {Bytes} bytes @param {string} kept the control characters that stay as they are */
function visible(bytes, kept) {
  return bytes.replace(UTF8, (run, /** @type {string | undefined} */ valid) =>
    valid === undefined
      ? toHex(run, '\\x')
      : decoder
          .decode(toArray(run))
          .replace(HIDDEN, c => (kept.includes(c) ? c : toHex(fromText(c), '\\x'))),
  );
}

/** A value as text, with \xNN for each byte that cannot be seen. @param {Bytes} bytes */
export const showValue = bytes => visible(bytes, '\n\t');

// Blanks that look like a space, and a space that begins or ends a part of a path
const BLANK = /(?! )\p{Zs}|(?<![^/]) | (?![^/])/gu;

/** A name as one line of text, which looks unlike that of a name with other blanks. @param {Bytes} bytes */
export const showName = bytes =>
  visible(bytes, '').replace(BLANK, blank => toHex(fromText(blank), '\\x'));

/** Like showName(), but parseKey() gets the same bytes from it. @param {Bytes} bytes */
export const showKey = bytes => showName(bytes.replaceAll('\\', '\\\\'));

/** @param {string} text @returns {Bytes} */
export function parseKey(text) {
  return fromText(text).replace(
    /\\(?:\\|x([0-9a-fA-F]{2}))/g,
    (_, /** @type {string | undefined} */ digits) =>
      digits === undefined ? '\\' : fromHex(digits),
  );
}

/** @param {Bytes} prefix @returns {Range} */
export function prefixRange(prefix) {
  const stem = prefix.replace(/\xff+$/, '');
  if (stem === '') return { start: prefix, end: NO_END };
  return {
    start: prefix,
    end: stem.slice(0, -1) + String.fromCharCode(stem.charCodeAt(stem.length - 1) + 1),
  };
}

/** @param {Bytes} key @returns {Range} */
export const keyRange = key => ({ start: key, end: `${key}\0` });

/** The same keys as sorted ranges that do not touch. @param {Range[]} ranges */
export function union(ranges) {
  /** @type {Range[]} */
  const merged = [];
  for (const range of ranges.toSorted((a, b) => (a.start < b.start ? -1 : 1))) {
    const last = merged.at(-1);
    if (last === undefined || last.end < range.start) merged.push({ ...range });
    else if (last.end < range.end) last.end = range.end;
  }
  return merged;
}

/** The parts of the ranges that are within another. @param {Range[]} ranges @param {Range} within */
export function intersect(ranges, within) {
  return ranges
    .map(({ start, end }) => ({
      start: start > within.start ? start : within.start,
      end: end < within.end ? end : within.end,
    }))
    .filter(({ start, end }) => start < end);
}
