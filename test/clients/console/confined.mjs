// The console for applications with a prefix.  t/clients/console_confined.pl runs it.
//
//   node confined.mjs ENDPOINT,ENDPOINT
//
// The writer "shop" and the reader "viewer" have the prefix shop/.  All that belongs to another
// application has the word "rival" in its name or value.

import assert from 'node:assert/strict';
import { until } from './setup.mjs';
import {
  answer,
  buttons,
  clients,
  finish,
  logIn,
  names,
  open,
  openKey,
  page,
  press,
  region,
  see,
  settles,
  shownValue,
  test,
} from './steps.mjs';

const VIEWS = ['cluster', 'keys', 'keys?prefix=a', 'live', 'locks', 'access'];

// A watch has no end, so only the page shows what it has brought.
const bodies = [];
page.on('response', response => {
  if (/\/(v3\/(?!watch)|metrics|health)/.test(response.url()))
    bodies.push(response.text().catch(() => ''));
});

const token = () => page.evaluate(() => sessionStorage.getItem('token'));

async function post(member, path, request, authorization) {
  const response = await fetch(`${clients[member].url}/v3/${path}`, {
    method: 'POST',
    headers: { authorization, 'pg-quorum-console': '1' },
    body: JSON.stringify(request),
  });
  return response.text();
}

async function enter(user) {
  await page.goto(`${clients[0].url}/console/`);
  await logIn(user);
  await page.getByRole('button', { name: 'Log out' }).waitFor();
}

async function visitAllViews() {
  for (const view of VIEWS) {
    await open(view);
    if (view === 'live') await see('Watching');
    await until(async () => (await page.locator('[aria-busy]').count()) === 0);
    await settles(() => page.locator('.failure').allInnerTexts(), []);
    assert.doesNotMatch(await page.locator('body').innerText(), /rival|is off|no permission/, view);
  }
}

await test('a role logs in with its password, and has only its keys', async () => {
  await enter('shop');
  await open('keys');
  await settles(names, ['shop/', 'color', 'till/']);
  await openKey('shop/color');
  await settles(shownValue, 'green');
});

await test('a writer edits them, and makes none elsewhere', async () => {
  await press('Edit');
  await page.getByLabel('Value').fill('blue');
  await press('Save');
  await settles(shownValue, 'blue');
  await press('New key');
  await page.getByRole('textbox', { name: 'Key' }).fill('elsewhere');
  await page.getByLabel('Value').fill('x');
  await press('Save');
  await see('no permission');
  await press('Cancel');
  await answer('Discard');
});

await test('it has its events, locks, leases and rights', async () => {
  await open('live?from=1');
  await see('blue', '.events');
  await open('locks');
  await see('till-1');
  await settles(() => region('Locks').locator('tbody tr').count(), 1);
  await settles(() => region('Leases').locator('tbody tr').count(), 1);
  await see(/of 60 min/);
  assert.equal(await buttons('Release'), 1);
  await open('access');
  await see('keys that begin with shop/');
});

await test('no view has an error, or a word of the other application', visitAllViews);

await test('nor has an answer to a call that the page does not make', async () => {
  const own = await token();
  const all = { key: btoa('\0'), range_end: btoa('\0') };
  for (const [path, request] of [
    ['kv/range', all],
    ['kv/txn', { success: [{ request_range: all }] }],
    ['auth/user/list', {}],
    ['auth/role/list', {}],
    ['auth/user/get', { name: 'rival' }],
    ['auth/role/get', { role: 'rival' }],
    ['pg_quorum/logins', {}],
    ['lease/leases', {}],
    ['lease/timetolive', { ID: process.env.OTHER_LEASE, keys: true }],
  ])
    assert.match(await post(0, path, request, own), /permission denied/, path);
  for (const path of ['metrics', 'debug/vars', 'health'])
    bodies.push((await fetch(`${clients[0].url}/${path}`)).text());
});

await test('logging out ends the token on all members', async () => {
  const own = await token();
  const read = member => post(member, 'kv/range', { key: btoa('shop/color') }, own);
  for (const member of clients.keys()) assert.match(await read(member), /"kvs"/);
  await press('Log out');
  await see('You are logged out.');
  assert.equal(await token(), null);
  for (const member of clients.keys())
    await until(async () => /invalid auth token/.test(await read(member)));
});

await test('a reader sees the same, and is offered no change', async () => {
  await enter('viewer');
  await openKey('shop/color');
  await settles(shownValue, 'blue');
  assert.equal(await buttons(/Edit|Delete|New key/), 0);
  await open('locks');
  await see('till-1');
  assert.equal(await buttons('Release'), 0);
  await visitAllViews();
});

await test('no answer so far has told of the other application', async () => {
  const text = (await Promise.all(bodies)).join('\n');
  const decoded = text.replace(/"(?:key|value)":"([^"]*)"/g, (_, bytes) => atob(bytes));
  assert.match(decoded, /shop\/color/);
  assert.doesNotMatch(decoded, /rival/);
});

await test('the page says so if the token stays valid', async () => {
  for (const [answer, words] of [
    [route => route.fulfill({ json: { ended: false } }), 'a JSON Web Token cannot be ended'],
    [route => route.abort(), 'the member has not ended it'],
  ]) {
    await page.route('**/pg_quorum/logout', answer);
    await press('Log out');
    await see(words);
    await page.unroute('**/pg_quorum/logout');
    await enter('viewer');
  }
});

await finish();
