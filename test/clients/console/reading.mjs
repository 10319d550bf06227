// What the console says of a store: the chosen key, its history, events, and searches that see only a part.
// t/clients/console_reading.pl runs it.
//
//   node reading.mjs ENDPOINT,https://ENDPOINT
//
// Both endpoints are those of one member.

import assert from 'node:assert/strict';
import {
  chooseKey,
  clients,
  context,
  finish,
  names,
  open,
  openKey,
  page,
  press,
  region,
  see,
  settles,
  shownValue,
  testAlone,
  text,
} from './steps.mjs';

const [client] = clients;
const numbered = (prefix, length) =>
  Array.from({ length }, (_, i) => prefix + String(i).padStart(5, '0'));

// ---------- the chosen key ----------

await testAlone('"Show the latest" is about the key that is shown', async () => {
  await client.put('past/first', 'one');
  const revision = await client.put('past/second', 'two');
  await openKey('past/first');
  await page.getByLabel('As of revision').fill(revision);
  await press('Show');
  await see('as of revision', '.notice');
  await chooseKey('second');
  await page.getByRole('link', { name: 'Show the latest' }).click();
  await page.getByRole('button', { name: 'Edit' }).waitFor();
  assert.equal(await shownValue(), 'two');
});

await testAlone('the tree has the chosen key, also beyond its first page', async () => {
  const keys = numbered('wide/', 150);
  await client.putAll([...keys, 'wide/folder/inner']);
  for (const [key, name] of [
    ['wide/folder/inner', 'inner'],
    ['wide/00140', '00140'],
  ]) {
    await openKey(key);
    await settles(() => page.locator('.tree [aria-current]').allInnerTexts(), [name]);
  }
  await press('Show more');
  await settles(names, ['past/', 'wide/', ...numbered('', 150), 'folder/']);
});

await testAlone('spaces that could be missed are escaped', async () => {
  await client.putAll(['space/a', 'space/a ', 'space/ a', 'space/a b', 'space/a\u00a0b']);
  await open('keys?key=space/a');
  await see('a b', '.tree');
  assert.deepEqual((await names()).slice(2, -1), ['\\x20a', 'a', 'a\\x20', 'a b', 'a\\xc2\\xa0b']);
  await chooseKey('a\\x20');
  await page.reload();
  await see('space/a\\x20', '.details h2');
  await open('keys?prefix=a%20');
  await settles(names, ['space/a\\x20', 'space/a b']);
  await client.put('space/a', '1 ');
  await openKey('space/a');
  await settles(() => page.locator('del, ins').allTextContents(), ['1', '1\\x20']);
});

// ---------- history ----------

const history = () => page.locator('.history summary').allInnerTexts();

for (const [member, { url }] of clients.entries()) {
  const scheme = new URL(url).protocol.slice(0, -1);
  await testAlone(`${scheme}: a history goes on beyond deletions`, async () => {
    const key = `life/${scheme}`;
    const rows = [];
    for (const value of ['a', 'b', null, 'c', null]) {
      const revision = await (value === null ? client.remove(key) : client.put(key, value));
      const what = value === null ? 'Deleted' : `Version ${value === 'b' ? 2 : 1}`;
      rows.unshift(`${what} revision ${revision}`);
      await client.put(`${key}-neighbour`, '');
      await client.remove(`${key}-neighbour`);
      if (rows.length < 4) continue;
      await openKey(key, member);
      await settles(history, rows);
    }
    await page.locator('.history summary').nth(2).click();
    await settles(() => page.locator('.history details').nth(2).locator('del').innerText(), 'b');
    await open(`keys?key=${key}&revision=${rows[2].split(' ').at(-1)}`, member);
    await settles(history, rows.slice(2));
  });
}

await testAlone('a long history has pages', async () => {
  for (let n = 0; n < 7; n++) {
    await client.put('life/long', String(n));
    await client.remove('life/long');
  }
  await openKey('life/long');
  await press('Show earlier changes');
  await settles(async () => (await history()).length, 14);
});

await testAlone('a history says how far back it has looked for a deletion', async () => {
  await client.put('life/old', 'a');
  const deleted = await client.remove('life/old');
  // To the page, the store has a million revisions more.
  await page.route('**/kv/range', async route => {
    const request = route.request().postDataJSON();
    if (request.revision > 1e6) request.revision -= 1e6;
    const json = await client.call('kv/range', request);
    json.header.revision = String(Number(json.header.revision) + 1e6);
    await route.fulfill({ json });
  });
  await openKey('life/old');
  await see('have not been searched');
  await press('Search further');
  await settles(async () => (await history())[0], `Deleted revision ${deleted}`);
});

// ---------- Live ----------

const events = () => page.locator('.events td:nth-child(4)').allInnerTexts();

for (const [member, { url }] of clients.entries()) {
  await testAlone(`${new URL(url).protocol} Live has its events after Back`, async () => {
    const prefix = `back/${member}/`;
    await open(`live?prefix=${prefix}`, member);
    await see('Watching');
    await client.put(`${prefix}1`, '');
    await page.getByRole('link', { name: `${prefix}1` }).click();
    await see('History');
    await client.put(`${prefix}2`, '');
    await page.goBack();
    await settles(events, [`${prefix}2`, `${prefix}1`]);
  });
}

await testAlone('Live says that it waits for a future revision', async () => {
  const from = Number(await client.put('future/0', '')) + 3;
  await open(`live?prefix=future/&from=${from}`);
  await see(`Waiting for revision ${from}`);
  for (const n of [1, 2, 3]) await client.put(`future/${n}`, '');
  await settles(events, ['future/3']);
  await see('Watching');
});

await testAlone('seven tabs of Live leave each other connections', async () => {
  const tabs = [];
  try {
    while (tabs.length < 7) {
      const tab = await context.newPage();
      tabs.push(tab);
      await tab.goto(`${client.url}/console/#live?prefix=tabs/`);
      await tab.getByText('Watching').waitFor();
    }
    await client.put('tabs/all', '');
    for (const tab of tabs) await tab.getByRole('link', { name: 'tabs/all' }).waitFor();
  } finally {
    for (const tab of tabs) await tab.close();
  }
});

await testAlone('what a compaction has removed stays marked as a gap', async () => {
  await open('live?prefix=gap/');
  await see('Watching');
  await client.put('gap/before', '');
  await see('gap/before');
  await press('Pause');
  await client.put('gap/lost', '');
  await client.put('elsewhere', '');
  await client.call('kv/compaction', { revision: await client.put('gap/after', '') });
  await press('Resume');
  await see('gap/after');
  await press('Pause');
  await press('Resume');
  await see('Watching');
  assert.match(await text('.events tbody'), /gap\/after.*compacted.*gap\/before/s);

  await openKey('life/long');
  await see('compacted', '.history');
});

// ---------- searches that see only a part ----------

await testAlone('leases without keys are not said to be none', async () => {
  await client.grantLeases(1000, 120);
  await open('locks');
  await see('120', '[aria-label=Leases]');
});

await testAlone('a lock is found behind many keys and leases', async () => {
  await client.putAll(numbered('many/', 10100));
  await client.enqueue('zone/lock', '5', 3600, 'the holder');
  await open('locks');
  await see('the holder');
});

await testAlone('a search for locks says where it has stopped, and goes on', async () => {
  await client.enqueue('many/z', '6', 3600, 'the last one');
  await open('locks?prefix=many/');
  await see('were searched');
  assert.doesNotMatch(await text(), /No lock is held\.|There are no leases\./);
  await page.getByRole('link', { name: 'search further' }).click();
  await see('the last one');
});

await testAlone('a lock is listed although other keys hide its queue', async () => {
  await client.call('lease/grant', { ID: 255, TTL: 3600 });
  await client.put('many/ff', '', 255);
  await open('locks?prefix=many/ff');
  await region('Locks').getByRole('cell', { name: 'many', exact: true }).waitFor();
});

await finish();
