// Changes a key, but only if nobody else has changed it since it was read.

import * as api from '../api.js';
import { fromHex, fromText, parseKey, showKey, toHex, toText } from '../bytes.js';
import { differences } from '../diff.js';
import { button, failure, field, fill, form, h, input, keyName, load } from '../dom.js';
import { hasQuorum } from '../state.js';
import { formsOf, jsonProblem, looksLikeJson } from '../value.js';

/** Makes a change, and says so if its outcome is unknown. @param {() => Promise<boolean>} change */
async function write(change) {
  if (!hasQuorum()) throw new Error('Nothing can be changed without a quorum.');
  return change().catch(error => {
    if (
      !api.isError(error, 'unreachable') &&
      !/timed out|leader changed|stopped/.test(String(error))
    )
      throw error;
    throw new Error(
      'No answer came, so the change may or may not have been made. It is safe to try again.',
      { cause: error },
    );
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

  const wasJson = read !== undefined && formsOf(read.value)[0] === 'JSON';
  const warning = h('div', { class: 'notices', role: 'status' });
  const submit = h('button', { class: 'primary' }, 'Save');

  function checkJson() {
    const problem =
      !hex.checked && (wasJson || (!read?.value && looksLikeJson(area.value)))
        ? jsonProblem(area.value)
        : null;
    fill(
      warning,
      problem !== null &&
        h('p', { class: 'notice' }, h('strong', {}, 'This is not valid JSON. '), problem),
    );
    fill(submit, problem === null ? 'Save' : 'Save anyway');
    submit.className = problem === null ? 'primary' : 'danger';
  }

  area.addEventListener('input', checkJson);
  hex.addEventListener('change', () =>
    load(outcome, async () => {
      const toDigits = hex.checked;
      hex.checked = !toDigits;
      const converted = toDigits
        ? toHex(fromText(area.value), ' ').trim()
        : toText(fromHex(area.value));
      if (!fitsArea(converted)) throw new Error('These bytes can only be edited as hex.');
      area.value = converted;
      hex.checked = toDigits;
      checkJson();
      return [];
    }),
  );

  const save = () =>
    outcome.ariaBusy === 'true' ||
    load(outcome, async () => {
      const target = read?.key ?? parseKey(name.value);
      if (
        await write(() =>
          api.swap(target, old, hex.checked ? fromHex(area.value) : fromText(area.value)),
        )
      ) {
        done(target);
        return [];
      }
      if (read === undefined) return [failure('Not saved: this key exists already.')];
      const before = old?.value ?? '';
      old = await api.get(target, 0n);
      return old === undefined
        ? [failure('Not saved: the key has been deleted meanwhile. Save again to create it.')]
        : [
            failure(
              `Not saved: the key has been changed meanwhile, at revision ${old.modified}. Save again to replace this change:`,
            ),
            differences(before, old.value),
          ];
    });

  return form(
    'editor',
    save,
    read === undefined && field('Key', name),
    field('Value', area),
    warning,
    h(
      'div',
      { class: 'actions' },
      h('label', { class: 'check' }, hex, 'Hex'),
      button('Cancel', cancel),
      submit,
    ),
    outcome,
  );
}

/**
 * Asks before a change.  `missed` is shown if its key is not as it was any more.
 * @param {{question: Node, verb: string, change: () => Promise<boolean>, missed: string}} step @param {() => void} done @param {() => void} cancel
 */
function confirmation({ question, verb, change, missed }, done, cancel) {
  const outcome = h('div');
  const go = () =>
    outcome.ariaBusy === 'true' ||
    load(outcome, async () => {
      if (!(await write(change))) return [failure(missed)];
      done();
      return [];
    });
  return form(
    'editor',
    go,
    h(
      'div',
      { class: 'actions' },
      question,
      button('Cancel', cancel),
      h('button', { class: 'danger' }, verb),
    ),
    outcome,
  );
}

/** @param {api.Pair} pair @param {() => void} done @param {() => void} cancel */
export const remover = (pair, done, cancel) =>
  confirmation(
    {
      question: h('strong', {}, 'Delete this key?'),
      verb: 'Delete',
      change: () => api.swap(pair.key, pair, null),
      missed: 'Not deleted: the key has been changed meanwhile. Cancel to see it.',
    },
    done,
    cancel,
  );

/** @param {api.Bytes} key that of the holder @param {bigint} token @param {() => void} close */
export const releaser = (key, token, close) =>
  confirmation(
    {
      question: h(
        'span',
        {},
        h(
          'strong',
          {},
          'Release ',
          keyName(key.slice(0, key.lastIndexOf('/'))),
          `, held with token ${token}?`,
        ),
        ' The next waiter gets it, even if its holder still works.',
      ),
      verb: 'Release the lock',
      change: () => api.release(key, token),
      missed: 'Not released: this holder does not have the lock any more.',
    },
    close,
    close,
  );
