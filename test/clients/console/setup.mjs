// What the test and the screenshots share: the browser, a client of the JSON API, and sample data.

import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { chromium } from 'playwright-core';

export const PATIENCE_MS = 90000;

export function launch() {
  return chromium.launch({
    executablePath: process.env.PATH.split(delimiter)
      .map(folder => join(folder, 'chromium'))
      .find(existsSync),
    args: [
      '--disable-gpu',
      '--disable-quic',
      '--disable-background-networking',
      '--disable-component-update',
      '--disable-sync',
    ],
  });
}

/** Repeats an attempt until it returns something true, and returns that. */
export async function until(attempt) {
  const end = Date.now() + PATIENCE_MS;
  for (;;) {
    let problem = new Error(`never true: ${attempt}`);
    const result = await attempt().catch(error => {
      problem = error;
    });
    if (result) return result;
    if (Date.now() > end) throw problem;
    await sleep(100);
  }
}

export const base64 = bytes => Buffer.from(bytes).toString('base64');

export class Client {
  constructor(endpoint) {
    this.url = endpoint.includes('://') ? endpoint : `http://${endpoint}`;
    this.headers = {};
  }

  /** A call that an election has interrupted is repeated. */
  async call(path, request = {}) {
    const answer = await until(async () => {
      const response = await fetch(`${this.url}/v3/${path}`, {
        method: 'POST',
        headers: this.headers,
        body: JSON.stringify(request),
      });
      const body = await response.json();
      if (response.status === 503) throw new Error(`${path}: ${body.message}`);
      return body;
    });
    if (answer.error && !/already exists/.test(answer.error))
      throw new Error(`${path}: ${answer.error}`);
    return answer;
  }

  async put(key, value, lease) {
    return (await this.call('kv/put', { key: base64(key), value: base64(value), lease })).header
      .revision;
  }

  async remove(key) {
    return (await this.call('kv/deleterange', { key: base64(key) })).header.revision;
  }

  /** In transactions of a hundred */
  async putAll(keys) {
    for (let i = 0; i < keys.length; i += 100) {
      await this.call('kv/txn', {
        success: keys
          .slice(i, i + 100)
          .map(key => ({ request_put: { key: base64(key), value: base64('1') } })),
      });
    }
  }

  /** It is linearizable, so the member has everything afterwards. */
  async get(key) {
    const [kv] = (await this.call('kv/range', { key: base64(key) })).kvs ?? [];
    return kv && { ...kv, value: Buffer.from(kv.value ?? '', 'base64') };
  }

  /** As text; undefined if there is no such key */
  async value(key) {
    return (await this.get(key))?.value.toString();
  }

  /** Leases without keys, for an hour, with the ids from `first` on */
  async grantLeases(first, count) {
    for (let ID = first; ID < first + count; ID++)
      await this.call('lease/grant', { ID, TTL: 3600 });
  }

  /** Takes a place in the queue of a lock, and returns the token. */
  async enqueue(lock, ID, TTL, value) {
    await this.call('lease/grant', { ID, TTL });
    const key = `${lock}/${BigInt(ID).toString(16)}`;
    await this.put(key, value, ID);
    return (await this.get(key)).create_revision;
  }

  /** Users and roles: root, and "shop", who may write below config/shop/ and read below services/ and locks/. */
  async addUsers() {
    const grant = (name, permType, prefix) =>
      this.call('auth/role/grant', {
        name,
        perm: { permType, key: base64(`${prefix}/`), range_end: base64(`${prefix}0`) },
      });
    for (const name of ['root', 'shop'])
      await this.call('auth/user/add', { name, password: `${name} password` });
    for (const name of ['root', 'shop-config', 'discovery'])
      await this.call('auth/role/add', { name });
    await grant('shop-config', 'READWRITE', 'config/shop');
    await grant('discovery', 'READ', 'services');
    await grant('discovery', 'READ', 'locks');
    for (const [user, role] of [
      ['root', 'root'],
      ['shop', 'shop-config'],
      ['shop', 'discovery'],
    ])
      await this.call('auth/user/grant', { user, role });
  }

  /** Returns the revisions of the three versions of config/shop/checkout, and the token of locks/nightly-export. */
  async addSample() {
    const checkout = (timeout_ms, providers) =>
      JSON.stringify({ currency: 'EUR', timeout_ms, retries: 3, providers });
    const revisions = [];
    for (const value of [
      checkout(2000, ['card']),
      checkout(2000, ['card', 'invoice']),
      checkout(3500, ['card', 'invoice']),
    ]) {
      revisions.push(await this.put('config/shop/checkout', value));
    }
    await this.putAll([
      'config/billing/tax-rate',
      'config/search/replicas',
      'config/shop/banner',
      'config/shop/page-size',
      'flags/new-cart',
      'jobs/1041',
    ]);
    for (const n of [1, 2]) {
      await this.call('lease/grant', { ID: `758789012345678901${n}`, TTL: 3600 });
      await this.put(`services/api/api-${n}`, `192.0.2.1${n}:8080`, `758789012345678901${n}`);
    }
    const token = await this.enqueue(
      'locks/nightly-export',
      '9007199254740993123',
      3600,
      'worker-2',
    );
    await this.enqueue('locks/nightly-export', '8007199254740993124', 3600, 'worker-1');
    await this.enqueue('locks/scheduler', '8107199254740993125', 1800, 'scheduler-1');
    return { revisions, token };
  }
}
