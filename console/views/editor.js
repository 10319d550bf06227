// The form of a draft.  All that it holds is in the draft, so it can be built again at any time.

import { fromHex, fromText, toHex, toText } from '../bytes.js';
import { differences } from '../diff.js';
import { button, failure, field, fill, form, h, input, load } from '../dom.js';
import { NEW_KEY, discard, fitsArea, isKept, keep, save } from '../drafts.js';
import { ask } from '../question.js';
import { formsOf, jsonProblem, looksLikeJson } from '../value.js';

/**
 * @typedef {import('../drafts.js').Draft} Draft
 * @typedef {import('../api.js').Pair} Pair
 */

/** What somebody else has done to the key of a draft. @param {Draft} draft @param {Pair | undefined} now */
function conflict({ read }, now) {
  if (now === undefined) return [failure('Not saved: the key has been deleted meanwhile.')];
  if (read === undefined) return [failure('Not saved: this key exists already.')];
  return [
    failure(`Not saved: the key has been changed meanwhile, at revision ${now.modified}:`),
    differences(read.value, now.value),
  ];
}

/** @param {Draft} draft @param {() => void} cancelled @param {AbortSignal} signal ends with the form */
export function editor(draft, cancelled, signal) {
  const { read } = draft;
  const name = input({ value: draft.name, required: true });
  const area = h('textarea', { rows: 12, spellcheck: 'false', autocapitalize: 'none' });
  area.value = draft.text;
  const hex = h('input', { type: 'checkbox', checked: draft.hex });
  const wasJson = read !== undefined && formsOf(read.value)[0] === 'JSON';
  const warning = h('div', { class: 'notices', role: 'status' });
  const submit = h('button', { class: 'primary' }, 'Save');
  const cancel = button('Cancel', () => void leave());
  const outcome = h('div');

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

  function changed() {
    Object.assign(draft, { name: name.value, text: area.value, hex: hex.checked });
    keep(draft);
    checkJson();
  }

  async function convert() {
    const toDigits = hex.checked;
    hex.checked = !toDigits;
    const converted = toDigits
      ? toHex(fromText(area.value), ' ').trim()
      : toText(fromHex(area.value));
    if (!fitsArea(converted)) throw new Error('These bytes can only be edited as hex.');
    draft.text = area.value = converted;
    draft.hex = hex.checked = toDigits;
    checkJson();
    return [];
  }

  async function leave() {
    const question = { title: 'Discard what you have not saved?', verb: 'Discard' };
    if (isKept(draft) && !(await ask(question, signal))) return;
    discard(draft);
    cancelled();
  }

  /** The form is locked during a Save, whose success would drop what is typed meanwhile. */
  function showState() {
    const { saving, obstacle } = draft;
    name.readOnly = area.readOnly = hex.disabled = cancel.disabled = saving !== null;
    outcome.ariaBusy = saving === null ? null : 'true';
    if (obstacle === null) fill(outcome);
    else if ('error' in obstacle) fill(outcome, failure(obstacle.error));
    else fill(outcome, ...conflict(draft, obstacle.now));
  }

  /** Waits for a Save, which an earlier form may have begun, and asks before it replaces a change. */
  async function follow() {
    showState();
    await draft.saving;
    showState();
    const { obstacle } = draft;
    if (obstacle === null || 'error' in obstacle || draft.key === NEW_KEY) return;
    const { now } = obstacle;
    const [title, verb] = now
      ? ['Replace this change with your value?', 'Replace it']
      : ['Create the key again?', 'Create it'];
    if (await ask({ title, verb, details: conflict(draft, now) }, signal)) send(now);
  }

  /** @param {Pair | undefined} replaced */
  function send(replaced) {
    if (draft.saving !== null) return;
    save(draft, replaced);
    void follow();
  }

  for (const each of [name, area]) each.addEventListener('input', changed);
  hex.addEventListener('change', () => load(outcome, convert));
  if (isKept(draft)) checkJson();
  if (draft.saving === null) showState();
  else void follow();

  return form(
    'editor',
    () => send(read),
    draft.key === NEW_KEY && field('Key', name),
    field('Value', area),
    warning,
    h('div', { class: 'actions' }, h('label', { class: 'check' }, hex, 'Hex'), cancel, submit),
    outcome,
  );
}
