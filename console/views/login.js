// The login, with a user of the store.

import * as api from '../api.js';
import { field, form, h, input, load, note } from '../dom.js';

/** @param {HTMLElement} root @param {string} remark @param {() => void} done */
export function loginView(root, remark, done) {
  const user = input({ autocomplete: 'username', required: true });
  const password = input({ type: 'password', autocomplete: 'current-password' });
  const outcome = h('div');
  const health = h('div');
  const submit = () =>
    outcome.ariaBusy === 'true' ||
    load(outcome, async () => {
      await api.logIn(user.value, password.value).catch(error => {
        if (!api.isError(error, 'open')) throw error;
      });
      done();
      return [];
    });

  root.append(
    form(
      'card login',
      submit,
      h('h2', {}, `Log in to ${location.host}`),
      note(remark),
      field('User', user),
      field('Password', password),
      h('button', { class: 'primary' }, 'Log in'),
      outcome,
      health,
    ),
  );
  user.focus();

  // A member that is too ill for a login still says why.
  void load(health, async () => {
    const reason = await api.whyUnhealthy();
    return [reason !== '' && note(`This member reports: ${reason}`)];
  });
}
