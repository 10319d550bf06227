// The console while its mode, its user's rights and its login change.  t/clients/console_rights.pl runs it.
//
//   PGQ_CONNINFO=... node rights.mjs ENDPOINT

import assert from 'node:assert/strict';
import { base64, until } from './setup.mjs';
import {
  answer,
  buttons,
  clients,
  edit,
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
  sql,
  testAlone,
  text,
  twoPolls,
  typedValue,
} from './steps.mjs';

const [client] = clients;
const KEY = 'config/shop/banner';
await client.addSample();
await client.addUsers();

// ---------- the mode ----------

async function switchTo(mode) {
  sql(`ALTER SYSTEM SET pg_quorum.console = '${mode}'`);
  sql('SELECT pg_reload_conf()');
  await until(async () => {
    const response = await fetch(`${client.url}/console/mode`);
    return (response.ok ? await response.text() : 'off') === mode;
  });
}

await testAlone('the buttons follow the mode', async () => {
  await openKey(KEY);
  await settles(() => buttons(/Edit|Delete|New key/), 3);
  await switchTo('read');
  await settles(() => buttons(/Edit|Delete|New key/), 0);
  await switchTo('edit');
  await settles(() => buttons(/Edit|Delete|New key/), 3);
});

await testAlone('a draft outlasts the modes, which are named as the reason', async () => {
  await switchTo('edit');
  await edit(KEY, 'typed');
  // The page has not heard of the change when it saves.
  await page.route(
    '**/kv/txn',
    async route => {
      await switchTo('read');
      await route.continue();
    },
    { times: 1 },
  );
  await press('Save');
  await see('only reads', '.editor');
  await switchTo('off');
  await see('switched off', '#banner');
  assert.doesNotMatch(await text(), /cors/);
  await switchTo('edit');
  await see('editing on');
  await page.locator('#banner p').waitFor({ state: 'detached' });
  await press('Save');
  await settles(shownValue, 'typed');
});

// ---------- rights ----------

await switchTo('edit');
await client.call('auth/enable');
const login = { name: 'root', password: 'root password' };
client.headers = { authorization: (await client.call('auth/authenticate', login)).token };

async function enter(user) {
  await page.goto(`${client.url}/console/`);
  await logIn(user);
  await page.getByRole('button', { name: 'Log out' }).waitFor();
}

const rangeOf = folder => ({ key: base64(`${folder}/`), range_end: base64(`${folder}0`) });
const grant = (permType, folder) =>
  client.call('auth/role/grant', { name: 'discovery', perm: { permType, ...rangeOf(folder) } });
const revoke = folder => client.call('auth/role/revoke', { role: 'discovery', ...rangeOf(folder) });

await testAlone('Keys follows a grant and a revocation', async () => {
  await enter('shop');
  await open('keys?prefix=flags/&key=flags/new-cart');
  await see('no permission');
  await grant('READ', 'flags');
  await settles(names, ['flags/new-cart']);
  await settles(shownValue, '1');
  await grant('READWRITE', 'flags');
  await settles(() => buttons('Edit'), 1);
  await revoke('flags');
  await see('may read no keys that begin with this');
  assert.equal(await buttons('Edit'), 0);
});

await testAlone('so do Live, Locks and Access', async () => {
  await enter('shop');
  await open('live?prefix=jobs/');
  await see('no permission');
  await grant('READ', 'jobs');
  await see('Watching');
  await open('locks');
  await see('scheduler-1');
  await revoke('locks');
  await see('that your user may read', '[aria-label=Locks]');
  await open('access');
  await see('jobs/');
  await grant('READ', 'more');
  await see('more/');
});

await testAlone('a draft outlasts the right to read its key', async () => {
  await grant('READWRITE', 'jobs');
  await enter('shop');
  await edit('jobs/1041', 'typed');
  await revoke('jobs');
  await settles(async () => (await names()).includes('jobs/'), false);
  await settles(typedValue, 'typed');
});

// ---------- the login ----------

/** Ends the page's token behind its back. */
async function expire() {
  const authorization = await page.evaluate(() => sessionStorage.getItem('token'));
  await fetch(`${client.url}/v3/pg_quorum/logout`, {
    method: 'POST',
    headers: { authorization },
    body: '{}',
  });
  await see('Your login has expired');
}

await testAlone('a draft outlasts the login, and only its user sees it', async () => {
  await enter('shop');
  await edit(KEY, 'of the shop');
  await expire();
  await logIn('root');
  await page.getByRole('button', { name: 'Edit' }).waitFor();
  assert.equal(await region('Not saved').count(), 0);
  await expire();
  await logIn('shop');
  await settles(typedValue, 'of the shop');
  await press('Save');
  await settles(shownValue, 'of the shop');
});

await testAlone('"Log out" asks before it discards a draft', async () => {
  await enter('shop');
  await edit(KEY, 'typed again');
  await press('Log out');
  await answer('Cancel');
  assert.equal(await typedValue(), 'typed again');
  await press('Log out');
  await answer('Discard and log out');
  await logIn('shop');
  await settles(shownValue, await client.value(KEY));
});

await testAlone('the page has all keys when authentication is switched off', async () => {
  await enter('shop');
  await open('keys');
  await twoPolls();
  await client.call('auth/disable');
  await settles(names, ['config/', 'flags/', 'jobs/', 'locks/', 'services/']);
});

await finish();
