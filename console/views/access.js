// The view "Access": users, roles, the ranges of keys that these may use, and who can log in to PostgreSQL.

import * as api from '../api.js';
import { NO_END, keyRange, prefixRange } from '../bytes.js';
import { badge, card, failure, h, keyName, note, patch, table } from '../dom.js';
import { fewAtATime, repeat, state } from '../state.js';
import { name } from '../value.js';

const LOOK_MS = 1000;

/** @param {api.Range} range */
function describe({ start, end }) {
  if (start === '' && end === NO_END) return ['all keys'];
  if (end === keyRange(start).end) return ['the key ', keyName(start)];
  if (end === prefixRange(start).end) return ['keys that begin with ', keyName(start)];
  return [
    'keys from ',
    keyName(start),
    ...(end === NO_END ? [' on'] : [' to before ', keyName(end)]),
  ];
}

/** @param {api.Permission} permission */
const line = ({ range, read, write }) =>
  h(
    'li',
    {},
    badge(read && write ? 'read, write' : read ? 'read' : 'write', write ? 'accent' : ''),
    ' ',
    ...describe(range),
  );

/** @param {string[]} list */
const badges = list =>
  list.length === 0 ? 'none' : h('span', {}, ...list.map(item => badge(name(item))));

/** @param {AbortSignal} signal */
async function read(signal) {
  const self = api.userName();
  const { enabled } = await api.authStatus();
  const everybody = await api.users().catch(error => {
    if (api.isError(error, 'denied')) return null;
    throw error;
  });
  const users = await fewAtATime(
    everybody ?? [self ?? ''],
    async user => ({ user, roles: await api.rolesOf(user) }),
    signal,
  );
  const roleNames = everybody === null ? users.flatMap(({ roles }) => roles) : await api.roles();
  const roles = await fewAtATime(
    roleNames,
    async role => ({ role, permissions: await api.permissionsOf(role) }),
    signal,
  );
  const logins = everybody === null ? null : await api.logins();

  return [
    !enabled &&
      h(
        'p',
        { class: 'notice' },
        'Authentication is off: every client of this port can read and change all keys.',
      ),
    everybody === null &&
      h(
        'p',
        { class: 'notice' },
        'You see your own user and its roles. Users with the role root see all.',
      ),
    card(
      'Users',
      users.length === 0
        ? note('There are no users.')
        : table(
            ['User', 'Roles'],
            users.map(user => [h('strong', {}, name(user.user)), badges(user.roles)]),
          ),
    ),
    card(
      'Roles',
      roles.length === 0
        ? note('There are no roles.')
        : table(
            ['Role', 'Permissions', 'Users'],
            roles.map(({ role, permissions }) => [
              h('strong', {}, name(role)),
              permissions.length === 0
                ? 'none'
                : h('ul', { class: 'permissions' }, ...permissions.map(line)),
              badges(users.filter(user => user.roles.includes(role)).map(({ user }) => user)),
            ]),
          ),
    ),
    logins !== null &&
      card(
        'PostgreSQL roles',
        logins.length === 0
          ? note('"pg_quorum role" has made none.')
          : table(
              ['Role', 'Privileges', 'Logs in with'],
              logins.map(login => [
                h('strong', {}, name(login.name)),
                badge(login.privileges),
                login.method,
              ]),
            ),
      ),
  ];
}

/** @type {import('../state.js').View} */
export function accessView(root, _, signal) {
  /** @type {string | undefined} */
  let shownVersion;
  root.className = 'stack';
  root.ariaBusy = 'true';
  void repeat(LOOK_MS, signal, async () => {
    const { authVersion } = state;
    if (authVersion === shownVersion) return;
    try {
      patch(root, ...(await read(signal)));
      shownVersion = authVersion;
    } catch (error) {
      patch(root, failure(error));
    }
    root.ariaBusy = null;
  });
}
