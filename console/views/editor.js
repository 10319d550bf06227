// Changes a key, but only if nobody else has changed it since it was read.

import * as api from '../api.js';
import { fromHex, fromText, parseKey, showKey, toHex, toText } from '../bytes.js';
import { differences } from '../diff.js';
import { button, failure, field, form, h, input, load } from '../dom.js';
import { hasQuorum } from '../state.js';

/** @param {api.Bytes} key @param {api.Pair | undefined} old @param {api.Bytes | null} value */
async function write(key, old, value) {
  if (!hasQuorum()) throw new Error('Nothing can be changed without a quorum.');
  return api.swap(key, old, value).catch(error => {
    if (!api.isError(error, 'unreachable') && !/timed out|leader changed|stopped/.test(String(error))) throw error;
    throw new Error('No answer came, so the change may or may not have been made. It is safe to try again.', { cause: error });
  });
}

/**
 * @param {api.Bytes} key for a new key, the beginning of its name @param {api.Pair | undefined} read
 * @param {(key: api.Bytes) => void} done @param {() => void} cancel
 */
export function editor(key, read, done, cancel) {
  let old = read;
  const text = toText(read?.value ?? '');
  const name = input({ value: showKey(key), required: true });
  const area = h('textarea', { rows: 12, spellcheck: 'false', autocapitalize: 'none' });
  const outcome = h('div');

  // A text area would change carriage returns without a word.
  /** @param {string | null} candidate @returns {candidate is string} */
  const fitsArea = candidate => candidate !== null && !/[\r\0]/.test(candidate);
  const hex = h('input', { type: 'checkbox', checked: !fitsArea(text) });
  area.value = fitsArea(text) ? text : toHex(read?.value ?? '', ' ').trim();

  hex.addEventListener('change', () => load(outcome, async () => {
    const toDigits = hex.checked;
    hex.checked = !toDigits;
    const converted = toDigits ? toHex(fromText(area.value), ' ').trim() : toText(fromHex(area.value));
    if (!fitsArea(converted)) throw new Error('These bytes can only be edited as hex.');
    area.value = converted;
    hex.checked = toDigits;
    return [];
  }));

  const save = () => outcome.ariaBusy === 'true' || load(outcome, async () => {
    const target = read?.key ?? parseKey(name.value);
    if (await write(target, old, hex.checked ? fromHex(area.value) : fromText(area.value))) {
      done(target);
      return [];
    }
    if (read === undefined) return [failure('Not saved: this key exists already.')];
    const before = old?.value ?? '';
    old = await api.get(target, 0n);
    return old === undefined
      ? [failure('Not saved: the key has been deleted meanwhile. Save again to create it.')]
      : [failure(`Not saved: the key has been changed meanwhile, at revision ${old.modified}. Save again to replace this change:`),
        differences(before, old.value)];
  });

  return form('editor', save, read === undefined && field('Key', name), field('Value', area),
    h('div', { class: 'actions' }, h('label', { class: 'check' }, hex, 'Hex'), button('Cancel', cancel), h('button', { class: 'primary' }, 'Save')),
    outcome);
}

/** @param {api.Pair} pair @param {() => void} done @param {() => void} cancel */
export function remover(pair, done, cancel) {
  const outcome = h('div');
  const remove = () => outcome.ariaBusy === 'true' || load(outcome, async () => {
    if (!await write(pair.key, pair, null)) return [failure('Not deleted: the key has been changed meanwhile. Cancel to see it.')];
    done();
    return [];
  });
  return form('editor', remove,
    h('div', { class: 'actions' }, h('strong', {}, 'Delete this key?'), button('Cancel', cancel), h('button', { class: 'danger' }, 'Delete')),
    outcome);
}
