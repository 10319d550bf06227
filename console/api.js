// The gateway's JSON API.  Revisions and leases have 64 bits, so they are bigints.

import { NO_END, keyRange, prefixRange } from './bytes.js';

/**
 * @typedef {import('./bytes.js').Bytes} Bytes
 * @typedef {import('./bytes.js').Range} Range
 * @typedef {{key: Bytes, value: Bytes, created: bigint, modified: bigint, version: bigint, lease: bigint}} Pair
 * @typedef {{deleted: boolean, pair: Pair}} Change
 * @typedef {{time: Date, author: Bytes}} Made
 * @typedef {{revision: bigint, version: bigint, made: Made | null}} KeyChange a deletion has version 0
 * @typedef {{range: Range, read: boolean, write: boolean}} Permission
 * @typedef {{revision?: string}} Header
 * @typedef {Partial<Record<'key' | 'value' | 'create_revision' | 'mod_revision' | 'version' | 'lease', string>>} WirePair
 */

/**
 * How a member catches up.  The rates are in bytes a second.
 * @typedef {object} CatchUp
 * @property {'log' | 'snapshot'} by
 * @property {number} bytes_left
 * @property {number} rate
 * @property {number} write_rate
 * @property {boolean | null} gains
 * @property {number | null} seconds_left
 * @property {string | null} limit
 */

/**
 * @typedef {object} Member
 * @property {string} id
 * @property {string | null} name
 * @property {string | null} address
 * @property {string | null} role
 * @property {boolean | null} reachable
 * @property {string | null} standing
 * @property {boolean} is_self
 * @property {number | null} lag
 * @property {CatchUp | null} catch_up
 * @property {boolean | null} slow_disk
 * @property {number | null} round_trip_ms
 * @property {string | null} version
 * @property {number | null} size
 * @property {number | null} disk_free
 * @property {string[] | null} cannot_reach
 */

/**
 * What an application uses.  The recent figures are of the last minute, and the time is in milliseconds.
 * @typedef {object} Application
 * @property {string | null} name
 * @property {string | null} prefix
 * @property {number | null} keys
 * @property {number | null} bytes
 * @property {number | null} quota
 * @property {number} recent_calls
 * @property {number} recent_work_time
 * @property {number} recent_refusals
 * @property {string | null} busiest_member
 */

/**
 * What quorum.diagnose() returns.
 * @typedef {object} Diagnosis
 * @property {string} sentence
 * @property {boolean | null} works
 * @property {number | null} survives
 * @property {string | null} cluster
 * @property {string | null} member
 * @property {string | null} leader
 * @property {number | string | null} revision
 * @property {number | string | null} keys
 * @property {string[]} alarms
 * @property {{id: string, severity: string, text: string, command: string | null, run_on: string | null}[]} findings
 * @property {Member[]} members
 * @property {Application[]} applications
 * @property {{time: string, term: number | string, leader: string | null}[]} leader_changes
 */

// Longer than the gateway usually waits for a leader, so that its own error arrives first
const TIMEOUT_MS = 30000;
const LOGOUT_MS = 10000;
// A browser has six connections to a member for all its tabs.  Reads that wait for a dead leader give theirs
// up before the diagnosis, which is queued behind them, takes the member for dead.
const DIAGNOSIS_MS = 10000;
const LEADER_MS = DIAGNOSIS_MS / 2;
// A watch may have to go through the whole history.
const WATCH_MS = 300000;

/** @type {[RegExp, string, string][]} */
const REFUSALS = [
  [
    /user name is empty|invalid auth token|revision of auth store is old/,
    'login',
    'You are not logged in.',
  ],
  [/authentication failed/, 'password', 'The user or the password is wrong.'],
  [/authentication is not enabled/, 'open', 'Authentication is off.'],
  [/permission denied/, 'denied', 'Your user has no permission for this.'],
  [/has been compacted/, 'compacted', 'This revision has been compacted.'],
  [/future revision/, 'future', 'This member does not have this revision yet.'],
];

export const ONLY_READS = 'The console of this member only reads.';

export class ApiError extends Error {
  /** @param {string} kind one of REFUSALS, "unreachable" or "other" @param {string} message @param {number} status of HTTP */
  constructor(kind, message, status = 0) {
    super(message);
    this.kind = kind;
    /** Whether it is certain that the request had no effect.  With 408 and 499 it was cancelled on its way. */
    this.isRefusal = status >= 400 && status < 499 && status !== 408;
  }
}

/** @param {unknown} error @param {string} kind */
export const isError = (error, kind) => error instanceof ApiError && error.kind === kind;

/** @param {string} text what the gateway has said */
function refusal(text, status = 0) {
  const known = REFUSALS.find(([pattern]) => pattern.test(text));
  return known
    ? new ApiError(known[1], known[2], status)
    : new ApiError('other', `The member says: ${text.replace(/^etcdserver: /, '')}`, status);
}

/** @returns {never} */
function unreachable() {
  throw new ApiError(
    'unreachable',
    // Being offline need not be the reason: the member may be on this machine.
    `The member does not answer${navigator.onLine ? '' : ', and this browser is offline'}.`,
  );
}

/** A page that needs no login, whatever its status. @param {string} path */
async function page(path) {
  const signal = AbortSignal.timeout(DIAGNOSIS_MS);
  const response = await fetch(path, { signal }).catch(unreachable);
  return { status: response.status, text: await response.text().catch(unreachable) };
}

/** Whether pg_quorum.console is "edit".  Fails if it is "off". */
export async function mayWrite() {
  const { status, text } = await page('mode');
  if (status === 404)
    throw new ApiError('other', 'The console of this member has been switched off.', status);
  return status === 200 ? text === 'edit' : unreachable();
}

export async function metrics() {
  const { status, text } = await page('../metrics');
  return status === 200 ? text : unreachable();
}

// The token is in no cookie, so no other page can have the browser send it.  It ends with the tab.
export const userName = () => sessionStorage.getItem('user');
export const forgetLogin = () => sessionStorage.clear();

/** @param {string} path @param {object[]} requests several for a stream @param {AbortSignal} signal */
async function post(path, requests, signal) {
  const token = sessionStorage.getItem('token');
  const response = await fetch(`../v3/${path}`, {
    method: 'POST',
    headers: { 'pg-quorum-console': '1', ...(token === null ? {} : { authorization: token }) },
    body: requests
      .map(request =>
        JSON.stringify(request, (_, value) => (typeof value === 'bigint' ? String(value) : value)),
      )
      .join(''),
    signal,
  }).catch(unreachable);
  if (response.ok) return response;
  const { status } = response;
  const text = await response.text().catch(unreachable);
  if (response.headers.get('content-type') === 'application/json') {
    /** @type {{message?: string, error: {message: string}}} */
    const answer = JSON.parse(text);
    throw refusal(answer.message ?? answer.error.message, status);
  }
  // A proxy in front has not reached the member.
  if (status >= 500) unreachable();
  // The gateway refuses what the mode does not allow as it refuses a foreign site.
  if (status === 403 && !(await mayWrite()) && path === 'kv/txn')
    throw new ApiError('other', ONLY_READS, status);
  throw refusal(text, status);
}

/** @template T @param {string} path @param {object} request @returns {Promise<T>} */
async function call(path, request = {}, timeout = TIMEOUT_MS) {
  const response = await post(path, [request], AbortSignal.timeout(timeout));
  return JSON.parse(await response.text().catch(unreachable));
}

/** A read that waits for the leader. @template T @param {string} path @param {object} request @returns {Promise<T>} */
const askLeader = (path, request = {}) => call(path, request, LEADER_MS);

/** @returns {Promise<Diagnosis>} */
export async function diagnose() {
  const response = await post('pg_quorum/diagnose', [{}], AbortSignal.timeout(DIAGNOSIS_MS));
  const text = await response.text().catch(unreachable);
  // A double would round numbers with so many digits, so they become strings.
  return JSON.parse(
    text.replace(/"(?:[^"\\]|\\.)*"|[-+.\de]+/g, token =>
      /^-?\d{16,}$/.test(token) ? `"${token}"` : token,
    ),
  );
}

/** What the member says of itself to anybody; empty if it is well. */
export async function whyUnhealthy() {
  /** @type {{reason: string}} */
  const { reason } = JSON.parse((await page('../health')).text);
  return reason;
}

export async function clientUrls() {
  /** @type {{members?: {name?: string, clientURLs?: string[]}[]}} */
  const { members = [] } = await call('cluster/member/list');
  return members.map(({ name = '', clientURLs = [] }) => ({
    name,
    url: clientURLs.find(url => /^https?:\/\//.test(url)),
  }));
}

// ---------- keys ----------

/** @param {WirePair} kv @returns {Pair} */
const toPair = kv => ({
  key: atob(kv.key ?? ''),
  value: atob(kv.value ?? ''),
  created: BigInt(kv.create_revision ?? 0),
  modified: BigInt(kv.mod_revision ?? 0),
  version: BigInt(kv.version ?? 0),
  lease: BigInt(kv.lease ?? 0),
});

/** @param {Range} range */
const toWire = ({ start, end }) => ({
  key: btoa(start || '\0'),
  range_end: btoa(end === NO_END ? '\0' : end),
});

/**
 * Reads from this member's own copy, which needs no quorum.  Revision 0 is the latest, and `latest`
 * says which that is.
 * @param {Range} keys @param {{limit: number, revision?: bigint, keys_only?: boolean}} options
 */
export async function range(keys, options) {
  /** @type {{header: Header, kvs?: WirePair[], more?: boolean}} */
  const {
    header,
    kvs = [],
    more = false,
  } = await call('kv/range', {
    ...toWire(keys),
    ...options,
    serializable: true,
  });
  return { pairs: kvs.map(toPair), more, latest: BigInt(header.revision ?? 0) };
}

/** @param {Bytes} key @param {bigint} revision */
export const get = async (key, revision, keys_only = false) =>
  (await range(keyRange(key), { limit: 1, revision, keys_only })).pairs[0];

/**
 * Writes a key, or with the value null deletes it, if it is still as it was read.  It keeps its lease.
 * If it is not, `now` is what it has become.
 * @param {Bytes} key @param {Pair | undefined} old @param {Bytes | null} value
 */
export async function swap(key, old, value) {
  const named = { key: btoa(key) };
  /** @type {{succeeded?: boolean, responses: {response_range?: {kvs?: WirePair[]}}[]}} */
  const { succeeded = false, responses } = await call('kv/txn', {
    compare: [{ ...named, target: 'MOD', result: 'EQUAL', mod_revision: old?.modified ?? 0n }],
    success: [
      value === null
        ? { request_delete_range: named }
        : { request_put: { ...named, value: btoa(value), ignore_lease: old !== undefined } },
    ],
    failure: [{ request_range: named }],
  });
  return { succeeded, now: responses[0]?.response_range?.kvs?.map(toPair)[0] };
}

/** Deletes the key of a lock, if it still has this token. @param {Bytes} key @param {bigint} token */
export async function release(key, token) {
  /** @type {{succeeded?: boolean}} */
  const { succeeded = false } = await call('kv/txn', {
    compare: [{ key: btoa(key), target: 'CREATE', result: 'EQUAL', create_revision: token }],
    success: [{ request_delete_range: { key: btoa(key) } }],
  });
  return succeeded;
}

const PROGRESS_ID = '-1';

/** @param {Response} response */
async function* lines(response) {
  const reader = (response.body ?? unreachable()).pipeThrough(new TextDecoderStream()).getReader();
  let begun = '';
  for (;;) {
    const { value = unreachable() } = await reader.read().catch(unreachable);
    const parts = value.split('\n');
    parts[0] = begun + parts[0];
    begun = parts.pop() ?? '';
    yield* parts;
  }
}

/**
 * Yields the changes of whole revisions from `start` to the present, and then ends: a watch that stayed open
 * would keep one of the browser's six connections.  `next` is where another call would continue.  If a
 * compaction has removed `start`, it ends with `lost`.
 * @param {Range} keys @param {bigint} start @param {AbortSignal} signal
 * @returns {AsyncGenerator<{changes: Change[], next: bigint, lost?: boolean}>}
 */
export async function* changesSince(keys, start, signal) {
  const finished = new AbortController();
  try {
    const response = await post(
      'watch',
      [
        { create_request: { ...toWire(keys), start_revision: start } },
        // It is answered when all events up to the present have been sent.
        { progress_request: {} },
      ],
      AbortSignal.any([signal, finished.signal, AbortSignal.timeout(WATCH_MS)]),
    );
    /** @type {Change[]} */
    let changes = [];
    for await (const line of lines(response)) {
      /**
       * @type {{error?: {message: string}, result: {header: Header, watch_id?: string, created?: boolean,
       *   canceled?: boolean, cancel_reason?: string, compact_revision?: string, fragment?: boolean,
       *   events?: {type?: string, kv: WirePair}[]}}}
       */
      const { error, result } = JSON.parse(line);
      if (error) throw refusal(error.message);
      const compacted = BigInt(result.compact_revision ?? 0);
      if (compacted > 0n) return yield { changes: [], next: compacted, lost: true };
      if (result.canceled) throw refusal(result.cancel_reason ?? 'the watch has ended');
      const reached = BigInt(result.header.revision ?? 0);
      if (result.created && reached < start) return;
      if (result.watch_id === PROGRESS_ID) return yield { changes: [], next: reached + 1n };
      for (const { type, kv } of result.events ?? [])
        changes.push({ deleted: type === 'DELETE', pair: toPair(kv) });
      const last = changes.at(-1);
      if (result.fragment || last === undefined) continue;
      yield { changes, next: last.pair.modified + 1n };
      changes = [];
    }
  } finally {
    finished.abort();
  }
}

// ---------- history ----------

/** @param {string} microseconds since 1970 */
const toDate = microseconds => new Date(Number(BigInt(microseconds) / 1000n));

/**
 * The last changes of a key up to a revision, the newest first.  Those of old revisions lack `made`.
 * @param {Bytes} key @param {bigint} revision @param {number} limit
 * @returns {Promise<{changes: KeyChange[], more: boolean, compacted: boolean}>}
 */
export async function changesOf(key, revision, limit) {
  /** @type {{changes: {revision: string, version: string, time?: string, author?: string}[], more: boolean, compacted: boolean}} */
  const answer = await call('pg_quorum/changes', { key: btoa(key), revision, limit });
  const changes = answer.changes.map(({ time, author = '', ...change }) => ({
    revision: BigInt(change.revision),
    version: BigInt(change.version),
    made: time === undefined ? null : { time: toDate(time), author: atob(author) },
  }));
  return { ...answer, changes };
}

/**
 * The revision at the end of a second, so that the time shown for a change includes that change.  Without one,
 * `earliest` is where the history begins, or `future` the time from a wrong clock.  A store without times has neither.
 * @param {Date} second
 */
export async function revisionAt(second) {
  /** @type {{revision?: string, earliest?: string, future?: string}} */
  const { revision, earliest, future } = await call('pg_quorum/revision_at', {
    time: BigInt(second.getTime()) * 1000n + 999999n,
  });
  return {
    revision: revision === undefined ? undefined : BigInt(revision),
    earliest: earliest === undefined ? undefined : toDate(earliest),
    future: future === undefined ? undefined : toDate(future),
  };
}

// ---------- leases ----------

/** Those that end first come first. */
export async function leases() {
  /** @type {{leases?: {ID: string}[]}} */
  const answer = await askLeader('lease/leases');
  return (answer.leases ?? []).map(({ ID }) => BigInt(ID));
}

/** Asks the leader.  `left` is negative if the lease has ended. @param {bigint} id @param {boolean} withKeys */
export async function timeToLive(id, withKeys) {
  /** @type {{TTL?: string, grantedTTL?: string, keys?: string[]}} */
  const {
    TTL = '0',
    grantedTTL = '0',
    keys = [],
  } = await askLeader('lease/timetolive', { ID: id, keys: withKeys });
  return { left: Number(TTL), granted: Number(grantedTTL), keys: keys.map(key => atob(key)) };
}

// ---------- users and roles ----------

/** @param {string} name @param {string} password */
export async function logIn(name, password) {
  forgetLogin();
  /** @type {{token: string}} */
  const { token } = await call('auth/authenticate', { name, password });
  sessionStorage.setItem('token', token);
  sessionStorage.setItem('user', name);
}

/** Ends the token on all members.  Returns false for a JSON Web Token, which stays valid. */
export async function logOut() {
  /** @type {{ended: boolean}} */
  const { ended } = await call('pg_quorum/logout', {}, LOGOUT_MS);
  return ended;
}

/** The revision grows with each change of a user or a role. */
export async function authStatus() {
  /** @type {{enabled?: boolean, authRevision?: string}} */
  const { enabled = false, authRevision = '0' } = await askLeader('auth/status');
  return { enabled, revision: authRevision };
}

/** @param {string} path @param {'users' | 'roles'} list */
async function names(path, list, request = {}) {
  /** @type {{users?: string[], roles?: string[]}} */
  const answer = await askLeader(path, request);
  return answer[list] ?? [];
}

export const users = () => names('auth/user/list', 'users');
export const roles = () => names('auth/role/list', 'roles');

/** The roles of PostgreSQL that all members have. */
export async function logins() {
  /** @type {{logins: {name: string, privileges: string, method: string}[]}} */
  const answer = await call('pg_quorum/logins');
  return answer.logins;
}

/** @param {string} name */
export const rolesOf = name => names('auth/user/get', 'roles', { name });

/** @param {string} role @returns {Promise<Permission[]>} */
export async function permissionsOf(role) {
  // The role root may do everything, and need not exist.
  if (role === 'root') return [{ range: prefixRange(''), read: true, write: true }];
  /** @type {{perm?: {permType?: string, key?: string, range_end?: string}[]}} */
  const { perm = [] } = await askLeader('auth/role/get', { role });
  return perm.map(({ permType = 'READ', key = '', range_end = '' }) => {
    const [start, end] = [atob(key), atob(range_end)];
    return {
      range:
        end === ''
          ? keyRange(start)
          : { start: start === '\0' ? '' : start, end: end === '\0' ? NO_END : end },
      read: permType !== 'WRITE',
      write: permType !== 'READ',
    };
  });
}
