// The frame of the page: asks the member for news, and shows the login or the view that the address names.

import * as api from './api.js';
import { showKey } from './bytes.js';
import { address, badge, button, failure, fill, h, keyName, patch } from './dom.js';
import { NEW_KEY, discard, ownDrafts } from './drafts.js';
import { takeSample } from './plots.js';
import { ask } from './question.js';
import { readRights, repeat, state, updates } from './state.js';
import { name } from './value.js';
import { accessView } from './views/access.js';
import { clusterView } from './views/cluster.js';
import { keysView } from './views/keys.js';
import { liveView } from './views/live.js';
import { locksView } from './views/locks.js';
import { loginView } from './views/login.js';

const POLL_MS = 2000;

const HOME = { id: 'cluster', title: 'Cluster', show: clusterView };
const VIEWS = [
  HOME,
  { id: 'keys', title: 'Keys', show: keysView },
  { id: 'live', title: 'Live', show: liveView },
  { id: 'locks', title: 'Locks and leases', show: locksView },
  { id: 'access', title: 'Access', show: accessView },
];

/** @param {string} selector */
const part = selector => /** @type {HTMLElement} */ (document.querySelector(selector));

/** The polls of one login */
let session = new AbortController();
/** The mode and the rights for which the view was built; null while none is shown. @type {string | null} */
let builtFor = null;
let shown = new AbortController();
/** @type {Awaited<ReturnType<typeof api.clientUrls>>} */
let consoles = [];

/** Stops the view that is shown, and returns an empty root for the next. @param {string} title */
function clear(title) {
  shown.abort();
  shown = new AbortController();
  document.title = `${title} · ${state.diagnosis?.member ?? location.host} · ${state.diagnosis?.cluster ?? 'pg_quorum'}`;
  const root = h('div');
  fill(part('main'), h('h1', {}, title), root);
  return root;
}

const rights = () => JSON.stringify([state.edit, state.readable, state.writable]);

function showView() {
  builtFor = rights();
  const [, id, query] = /^#([^?]*)(.*)/.exec(location.hash) ?? [];
  const view = VIEWS.find(candidate => candidate.id === id) ?? HOME;
  patch(
    part('nav'),
    ...VIEWS.map(other =>
      h('a', { href: `#${other.id}`, 'aria-current': other === view && 'page' }, other.title),
    ),
  );
  const root = clear(view.title);
  view.show(root, new URLSearchParams(query), shown.signal);
  if (document.activeElement === document.body) part('main').focus({ preventScroll: true });
}

/** Stops the views and the polls, and returns an empty root. @param {string} title */
function leaveViews(title) {
  session.abort();
  builtFor = null;
  showDrafts();
  for (const selector of ['nav', '#who', '#banner']) fill(part(selector));
  return clear(title);
}

/** @param {string} remark */
function showLogin(remark) {
  api.forgetLogin();
  loginView(leaveViews('Log in'), remark, start);
}

async function logOut() {
  const drafts = ownDrafts();
  const question = { title: 'Discard what you have not saved?', verb: 'Discard and log out' };
  if (drafts.length > 0 && !(await ask(question, shown.signal))) return;
  drafts.forEach(discard);
  leaveViews('Log out');
  const stays = 'You are logged out here, but your token stays valid until it expires';
  showLogin(
    await api.logOut().then(
      ended => (ended ? 'You are logged out.' : `${stays}: a JSON Web Token cannot be ended.`),
      () => `${stays}: the member has not ended it.`,
    ),
  );
}

/** Warns if the member does not answer, or has no leader. */
function showBanner() {
  const { diagnosis, trouble } = state;
  const member = diagnosis?.member ?? 'this member';
  const others = consoles.flatMap(other =>
    other.url === undefined || other.name === member
      ? []
      : [' ', h('a', { href: `${other.url}/console/` }, name(other.name))],
  );
  patch(
    part('#banner'),
    trouble !== null
      ? h(
          'p',
          { class: 'critical' },
          h('strong', {}, trouble),
          ' What you see is out of date.',
          others.length > 0 && ' Other members:',
          ...others,
        )
      : diagnosis?.leader === null &&
          h(
            'p',
            { class: 'warning' },
            h('strong', {}, 'No quorum at the moment.'),
            ' You see the data that ',
            name(member),
            ' has, which may be out of date. Nothing can be changed.',
          ),
  );
}

/** Fills the header: cluster, member, mode and user. */
function showWho() {
  const user = api.userName();
  const cluster = state.diagnosis?.cluster ?? null;
  // Nobody reads an id each time, but everybody notices another colour.
  part('header').style.borderTopColor =
    cluster === null ? '' : `hsl(${BigInt(`0x${cluster}`) % 360n} 65% 50%)`;
  patch(
    part('#who'),
    cluster !== null && h('span', {}, 'cluster ', h('strong', {}, cluster)),
    h('span', {}, 'on ', h('strong', {}, name(state.diagnosis?.member ?? location.host))),
    badge(state.edit ? 'editing on' : 'read only'),
    user !== null && h('span', {}, name(user)),
    user !== null && button('Log out', () => void logOut()),
  );
}

/** Lists the drafts below every view, so that none is forgotten. */
function showDrafts() {
  const drafts = builtFor === null ? [] : ownDrafts();
  part('#drafts').hidden = drafts.length === 0;
  patch(
    part('#drafts'),
    h('strong', {}, 'Not saved:'),
    ...drafts.map(({ key }) =>
      key === NEW_KEY
        ? h('a', { href: address('keys', { new: '1' }) }, 'a new key')
        : h('a', { href: address('keys', { key: showKey(key) }) }, keyName(key)),
    ),
  );
}

/** Fetches the diagnosis, the mode and the rights, and builds the view if it lacks them. @param {AbortSignal} ended */
async function refresh(ended) {
  const [diagnosis, edit] = await Promise.all([api.diagnose(), api.mayWrite()]);
  ended.throwIfAborted();
  Object.assign(state, { diagnosis, edit, trouble: null });
  showBanner();
  await readRights().catch(error => {
    // A learner tells nobody's rights, and the page then tries everything.  Otherwise the last ones will do.
    if (builtFor === null && !api.isError(error, 'other')) throw error;
  });
  ended.throwIfAborted();
  if (builtFor !== rights()) {
    showWho();
    showView();
    showDrafts();
  }
  consoles = await api.clientUrls().catch(() => consoles);
}

/** @param {AbortSignal} ended */
async function poll(ended) {
  try {
    await refresh(ended);
  } catch (error) {
    if (ended.aborted) return;
    if (api.isError(error, 'login')) {
      const kept = ownDrafts().length > 0 ? ' What you have not saved is kept.' : '';
      showLogin(
        (api.userName() === null
          ? 'Use the same name and password as with psql or etcdctl.'
          : 'Your login has expired.') + kept,
      );
      return;
    }
    state.trouble = error instanceof Error ? error.message : String(error);
    if (builtFor === null) {
      fill(part('main'), failure(error), h('p', {}, await api.whyUnhealthy().catch(() => '')));
      return;
    }
  }
  if (ended.aborted) return;
  showWho();
  showBanner();
  await takeSample();
  updates.dispatchEvent(new Event('news'));
}

/** Begins without loading the page again, which would lose the drafts. */
function start() {
  session = new AbortController();
  const { signal } = session;
  fill(part('main'));
  void repeat(POLL_MS, signal, () => poll(signal));
}

addEventListener('hashchange', () => builtFor !== null && showView());
updates.addEventListener('drafts', showDrafts);
start();
