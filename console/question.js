// The one way to ask before something is destroyed.

import { button, failure, fill, h } from './dom.js';

// The second half of a double click may land on a button, so they are off for longer than one takes.
const DEAF_MS = 600;

// A double click that is slower still answers nothing.  Nor does one on an answer press what lies beneath it.
let wasInQuestion = false;
addEventListener(
  'click',
  event => {
    const isInQuestion = event.target instanceof Element && event.target.closest('dialog') !== null;
    if (event.detail <= 1) wasInQuestion = isInQuestion;
    else if (isInQuestion || wasInQuestion) {
      event.stopPropagation();
      event.preventDefault();
    }
  },
  { capture: true },
);

/**
 * @typedef {object} Question
 * @property {import('./dom.js').Child} title
 * @property {import('./dom.js').Child[]} [details]
 * @property {string} verb the button that confirms
 * @property {() => Promise<void>} [act] what it does; after a failure the question stays, and shows why
 */

/**
 * Returns whether the user has confirmed, and `act` has succeeded.  `signal` withdraws the question, so that it
 * does not outlast what it is about.
 * @param {Question} question @param {AbortSignal} signal
 */
export async function ask({ title, details = [], verb, act = async () => {} }, signal) {
  if (signal.aborted) return false;
  let answer = Promise.resolve(false);
  const outcome = h('div');
  const close = () => dialog.close();
  const buttons = [button('Cancel', close), button(verb, confirm, 'danger')];
  const dialog = h(
    'dialog',
    { class: 'card', tabindex: -1, 'aria-labelledby': 'question' },
    h('h2', { id: 'question' }, title),
    ...details,
    outcome,
    h('div', { class: 'actions' }, ...buttons),
  );

  /** No button has the focus afterwards, so a second Enter presses none. */
  function deafen() {
    for (const each of buttons) each.disabled = true;
    dialog.focus();
  }

  function listenSoon() {
    setTimeout(() => buttons.forEach(each => (each.disabled = false)), DEAF_MS);
  }

  function confirm() {
    deafen();
    fill(outcome);
    outcome.ariaBusy = 'true';
    answer = act().then(
      () => {
        close();
        return true;
      },
      error => {
        outcome.ariaBusy = null;
        fill(outcome, failure(error));
        listenSoon();
        return false;
      },
    );
  }

  signal.addEventListener('abort', close);
  document.body.append(dialog);
  dialog.showModal();
  deafen();
  listenSoon();
  await new Promise(resolve => dialog.addEventListener('close', resolve));
  signal.removeEventListener('abort', close);
  dialog.remove();
  return answer;
}
