// Shows a value as text, JSON or hex.

import { fromText, showName, showValue, toArray, toHex, toText } from './bytes.js';
import { button, fill, h, note } from './dom.js';
import { size } from './format.js';

/**
 * @typedef {import('./bytes.js').Bytes} Bytes
 * @typedef {'Text' | 'JSON' | 'Hex'} Form
 */

// A browser takes seconds to lay out megabytes.
const FIRST_BYTES = 32 * 1024;
const MAX_INDENT = 40;

/** @param {string} text */
export const looksLikeJson = text => /^\s*[{[]/.test(text);

/** Why a text is not JSON; null if it is. @param {string} text */
export function jsonProblem(text) {
  try {
    JSON.parse(text);
    return null;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

/** The forms that fit a value, the best first. @param {Bytes} value @returns {[Form, ...Form[]]} */
export function formsOf(value) {
  const text = toText(value);
  if (text === null || text.includes('\0')) return ['Hex', 'Text'];
  return looksLikeJson(text) && jsonProblem(text) === null
    ? ['JSON', 'Text', 'Hex']
    : ['Text', 'Hex'];
}

/** Changes only white space: JSON.stringify() would round long numbers, and drop repeated names. @param {Bytes} json */
function indent(json) {
  let depth = 0;
  const newline = () => `\n${'  '.repeat(Math.min(depth, MAX_INDENT))}`;
  return json.replace(/"[^"\\]*(?:\\.[^"\\]*)*"?|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g, token => {
    switch (token) {
      case '{':
      case '[':
        depth++;
        return token + newline();
      case '}':
      case ']':
        depth--;
        return newline() + token;
      case ',':
        return token + newline();
      case ':':
        return ': ';
      default:
        return token.startsWith('"') ? token : token.replace(/\s/g, '');
    }
  });
}

/** @param {Bytes} value */
function hexDump(value) {
  const lines = [];
  for (let at = 0; at < value.length; at += 16) {
    const bytes = value.slice(at, at + 16);
    lines.push(
      `${at.toString(16).padStart(6, '0')} ${toHex(bytes, ' ').padEnd(48)}  ${bytes.replace(/[^ -~]/g, '.')}`,
    );
  }
  return lines.join('\n');
}

/** @param {Bytes} value @param {Form} form */
export function render(value, form) {
  return form === 'Hex' ? hexDump(value) : showValue(form === 'JSON' ? indent(value) : value);
}

/** The beginning of a value, without half a character at its end. @param {Bytes} value @param {number} length */
export function beginning(value, length) {
  return value.length <= length
    ? value
    : value.slice(0, length + 1).replace(/[\xc2-\xf4][\x80-\xbf]{0,3}$|[^]$/, '');
}

/** A name or other text from the cluster, with nothing hidden in it. @param {string} text */
export const name = text => h('bdi', {}, showName(fromText(text)));

/** @param {Bytes} value */
function download(value) {
  const href = URL.createObjectURL(
    new Blob([toArray(value)], { type: 'application/octet-stream' }),
  );
  h('a', { href, download: 'value' }).click();
  URL.revokeObjectURL(href);
}

/** @param {Bytes} value @param {import('./dom.js').Child[]} actions further buttons */
export function viewer(value, ...actions) {
  const forms = formsOf(value);
  const body = h('div');
  const tabs = forms
    .toSorted()
    .reverse()
    .map(form => ({ form, tab: button(form, () => show(form, FIRST_BYTES)) }));

  /** @param {Form} chosen @param {number} length */
  function show(chosen, length) {
    for (const { form, tab } of tabs) tab.setAttribute('aria-pressed', String(form === chosen));
    const text = h(
      'pre',
      { class: `value ${chosen.toLowerCase()}`, tabindex: 0 },
      render(beginning(value, length), chosen),
    );
    fill(
      body,
      value === '' ? note('The value is empty.') : text,
      value.length > length &&
        note(
          `These are the first ${size(length)} of ${size(value.length)}. `,
          button('Show more', () => show(chosen, length * 8)),
        ),
    );
  }

  show(forms[0], FIRST_BYTES);
  return h(
    'div',
    {},
    h(
      'div',
      { class: 'actions' },
      h(
        'div',
        { class: 'tabs', role: 'group', 'aria-label': 'Show as' },
        ...tabs.map(({ tab }) => tab),
      ),
      button('Download', () => download(value)),
      ...actions,
    ),
    body,
  );
}
