// The differences between two values, line by line.

import { h, note } from './dom.js';
import { plural } from './format.js';
import { formsOf, render } from './value.js';

/** @typedef {{tag: 'span' | 'del' | 'ins', text: string}} Line */

// The comparison needs a cell for each pair of lines.  With more, all lines between the first change and the last count as changed.
const MAX_CELLS = 4e6;
const CONTEXT = 3;
const MAX_LINES = 400;
const MAX_COLUMNS = 2000;

/** @param {Line['tag']} tag @param {string[]} texts @returns {Line[]} */
const tagged = (tag, texts) => texts.map(text => ({ tag, text }));

/** By the longest common subsequence. @param {string[]} a @param {string[]} b */
function align(a, b) {
  /** @type {Line[]} */
  const lines = [];
  let [i, j] = [0, 0];
  if (a.length * b.length <= MAX_CELLS) {
    const width = b.length + 1;
    const cells = new Uint16Array((a.length + 1) * width);
    /** @param {number} x @param {number} y */
    const common = (x, y) => cells[x * width + y] ?? 0;
    for (let x = a.length - 1; x >= 0; x--) {
      for (let y = b.length - 1; y >= 0; y--) {
        cells[x * width + y] =
          a[x] === b[y] ? common(x + 1, y + 1) + 1 : Math.max(common(x + 1, y), common(x, y + 1));
      }
    }
    while (i < a.length && j < b.length) {
      const tag = a[i] === b[j] ? 'span' : common(i + 1, j) >= common(i, j + 1) ? 'del' : 'ins';
      lines.push({ tag, text: (tag === 'ins' ? b[j] : a[i]) ?? '' });
      if (tag !== 'ins') i++;
      if (tag !== 'del') j++;
    }
  }
  return lines.concat(tagged('del', a.slice(i)), tagged('ins', b.slice(j)));
}

/** Aligns only what lies between the common beginning and the common end. @param {string[]} a @param {string[]} b */
function compare(a, b) {
  const shorter = Math.min(a.length, b.length);
  let [head, tail] = [0, 0];
  while (head < shorter && a[head] === b[head]) head++;
  while (head + tail < shorter && a.at(-1 - tail) === b.at(-1 - tail)) tail++;
  return tagged('span', a.slice(0, head)).concat(
    align(a.slice(head, a.length - tail), b.slice(head, b.length - tail)),
    tagged('span', a.slice(a.length - tail)),
  );
}

/** An element that shows the changed lines, with a few around them. @param {import('./bytes.js').Bytes} before @param {import('./bytes.js').Bytes} after */
export function differences(before, after) {
  if (before === after) return note('The value is the same as before.');
  const [was, is] = [formsOf(before)[0], formsOf(after)[0]];
  const form = was === is ? is : was === 'Hex' || is === 'Hex' ? 'Hex' : 'Text';
  /** @param {string} value Long lines are divided, so that a change at their end is seen. */
  const split = value =>
    value === ''
      ? []
      : (render(value, form).match(new RegExp(`.{1,${MAX_COLUMNS}}|^$`, 'gmu')) ?? []);
  const lines = compare(split(before), split(after));

  /** @type {Line[]} */
  const shown = [];
  let skipping = false;
  lines.forEach((line, i) => {
    const near = lines
      .slice(Math.max(i - CONTEXT, 0), i + CONTEXT + 1)
      .some(({ tag }) => tag !== 'span');
    if (near || !skipping) shown.push(near ? line : { tag: 'span', text: '…' });
    skipping = !near;
  });
  if (shown.every(({ tag }) => tag === 'span'))
    return note('The values differ only in white space or escapes.');
  return h(
    'div',
    {},
    h(
      'pre',
      { class: `value diff ${form.toLowerCase()}`, tabindex: 0 },
      ...shown.slice(0, MAX_LINES).map(({ tag, text }) =>
        // Two lines that differ in a last space would look the same.
        h(tag, {}, tag === 'span' || form === 'Hex' ? text : text.replace(/ $/, '\\x20')),
      ),
    ),
    shown.length > MAX_LINES &&
      note(`Not shown: ${plural(shown.length - MAX_LINES, 'further line')}.`),
  );
}
