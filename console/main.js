// The frame of the page: asks the member for news, and shows the login or the view that the address names.

import * as api from './api.js';
import { badge, button, failure, fill, h, patch } from './dom.js';
import { takeSample } from './plots.js';
import { readRights, repeat, state, updates } from './state.js';
import { name } from './value.js';
import { accessView } from './views/access.js';
import { clusterView } from './views/cluster.js';
import { keysView } from './views/keys.js';
import { liveView } from './views/live.js';
import { locksView } from './views/locks.js';
import { loginView } from './views/login.js';

const POLL_MS = 2000;
const SILENCE_MS = 10000;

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

/** @type {'starting' | 'login' | 'views'} */
let phase = 'starting';
const isLoggedOut = () => phase === 'login';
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

function showView() {
  if (phase !== 'views') return;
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
  showBanner();
}

/** Stops the views and the polls, and returns an empty root. @param {string} title */
function leaveViews(title) {
  phase = 'login';
  for (const selector of ['nav', '#who', '#banner']) fill(part(selector));
  return clear(title);
}

/** @param {string} remark */
function showLogin(remark) {
  api.forgetLogin();
  loginView(leaveViews('Log in'), remark, () => location.reload());
}

async function logOut() {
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

/** Fetches the diagnosis and tells the views.  The first success shows a view. */
async function poll() {
  if (isLoggedOut()) return;
  try {
    const [diagnosis, mode] = await Promise.all([api.diagnose(SILENCE_MS), api.page('mode')]);
    Object.assign(state, { diagnosis, edit: mode === 'edit', trouble: null });
    if (phase === 'starting') {
      // A learner tells nobody's rights.  The page then tries everything.
      await readRights().catch(error => {
        if (!api.isError(error, 'other')) throw error;
      });
      phase = 'views';
      showWho();
      showView();
    }
    await takeSample();
    consoles = await api.clientUrls().catch(() => consoles);
  } catch (error) {
    if (isLoggedOut()) return;
    if (api.isError(error, 'login')) {
      showLogin(
        api.userName() === null
          ? 'Use the same name and password as with psql or etcdctl.'
          : 'Your login has expired.',
      );
      return;
    }
    state.trouble = error instanceof Error ? error.message : String(error);
    if (phase === 'starting') {
      fill(part('main'), failure(error), h('p', {}, await api.whyUnhealthy().catch(() => '')));
      return;
    }
  }
  if (isLoggedOut()) return;
  showWho();
  showBanner();
  updates.dispatchEvent(new Event('news'));
}

fill(part('main'));
addEventListener('hashchange', showView);
void repeat(POLL_MS, new AbortController().signal, poll);
