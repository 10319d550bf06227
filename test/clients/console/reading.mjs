// What the console says of a store: the chosen key, its history, events, and searches that see only a part.
// t/clients/console_reading.pl runs it.
//
//   node reading.mjs ENDPOINT,https://ENDPOINT
//
// Both endpoints are those of one member, which PGQ_CONNINFO names too.

import assert from 'node:assert/strict';
import { PATIENCE_MS, until } from './setup.mjs';
import {
  ZONE,
  browser,
  buttons,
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
  sql,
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

const history = () =>
  page
    .locator('.history summary')
    .evaluateAll(rows =>
      rows.map(({ children }) => children[0].textContent + children[1].textContent),
    );
const authors = () => page.locator('.history .author').allTextContents();
/** The times of a key's changes as SQL has them, the newest first */
const timesOf = (key, zone = ZONE) =>
  sql(
    `SELECT to_char(changed_at AT TIME ZONE '${zone}', 'YYYY-MM-DD HH24:MI:SS') FROM quorum.audit('${key}') ORDER BY changed_at DESC`,
  ).split('\n');
async function showAsOf(typed) {
  await page.getByLabel('As of').fill(typed);
  await press('Show');
}

const MARKUP = '<img src=x onerror=alert(1)>';
sql('CREATE ROLE deploy SUPERUSER', `CREATE ROLE "${MARKUP}\u202e" SUPERUSER`);
const as = (role, call) => sql(`SET SESSION AUTHORIZATION "${role}"`, `SELECT quorum.${call}`);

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

  await testAlone(`${scheme}: each change has its time and its author, as text`, async () => {
    const key = `who/${scheme}`;
    await client.put(key, 'a');
    as('deploy', `delete('${key}')`);
    await openKey(key, member);
    await settles(() => text('.last-change'), `Deleted by deploy at ${timesOf(key)[0]} (${ZONE})`);
    as(`${MARKUP}\u202e`, `put('${key}', 'b')`);
    await openKey(key, member);
    const [shown, times] = [`${MARKUP}\\xe2\\x80\\xae`, timesOf(key)];
    await settles(authors, [shown, 'deploy', '127.0.0.1']);
    assert.deepEqual(await page.locator('.history time').allTextContents(), times);
    assert.equal(await text('.last-change'), `Last changed by ${shown} at ${times[0]} (${ZONE})`);
  });

  await testAlone(`${scheme}: "As of" takes the time of a change, and links to it`, async () => {
    const key = `when/${scheme}`;
    const revision = await client.put(key, 'then');
    const [[time], [utc]] = [timesOf(key), timesOf(key, 'UTC')];
    await until(async () => Date.now() > Date.parse(`${utc}Z`) + 1000);
    await client.put(key, 'now');
    await openKey(key, member);
    await showAsOf(time);
    await see(`as of ${time} (${ZONE}), which is revision ${revision}.`, '.notice');
    await settles(shownValue, 'then');
    await settles(history, [`Version 1 revision ${revision}`]);
    assert.equal(await buttons(/Edit|New key/), 0);

    await chooseKey(scheme);
    const abroad = await browser.newPage({ ignoreHTTPSErrors: true, timezoneId: 'UTC' });
    try {
      await abroad.goto(page.url(), { timeout: PATIENCE_MS });
      await settles(() => abroad.locator('.value:not(.diff)').textContent(), 'then');
      assert.equal(await abroad.getByLabel('As of').inputValue(), utc);
    } finally {
      await abroad.close();
    }
    await showAsOf('');
    await settles(shownValue, 'now');
    await showAsOf(`${utc} UTC`);
    await settles(shownValue, 'then');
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

await testAlone('a change of an old revision has no time and no author', async () => {
  await client.put('life/old', 'a');
  await page.route('**/pg_quorum/changes', async route => {
    const json = await client.call('pg_quorum/changes', route.request().postDataJSON());
    json.changes = json.changes.map(({ revision, version }) => ({ revision, version }));
    await route.fulfill({ json });
  });
  await openKey('life/old');
  await see('time and author not recorded', '.history');
  assert.equal(await text('.last-change'), '');
});

await testAlone('"As of" refuses what is neither a revision nor a time', async () => {
  await open('keys');
  const field = page.getByLabel('As of');
  for (const [valid, all] of [
    [false, ['0', 'yesterday', '2027-02-30', '2027-13-01', '2027-01-08 25:00', '14:60']],
    [true, ['', '7', '14:00', '2028-02-29', ' 2027-01-08T14:00:30+05:30 ']],
  ]) {
    for (const typed of all) {
      await field.fill(typed);
      assert.equal(await field.evaluate(box => box.validity.valid), valid, typed);
    }
  }
});

await testAlone('a time without a revision shows no keys, and says why', async () => {
  await open('keys');
  await showAsOf('2001-02-03');
  await see(`2001-02-03 00:00:00 (${ZONE}) is before the history, which begins at`, '.notice');
  assert.equal(await page.locator('.panes').count(), 0);
  await page.getByRole('link', { name: 'Show the earliest' }).click();
  await see('which is revision', '.notice');

  for (const [json, words] of [
    [{}, 'The store has no times yet'],
    [{ future: '4102444800000000' }, 'the next change is dated 2100-01-01 09:00:00'],
  ]) {
    await page.route('**/pg_quorum/revision_at', route => route.fulfill({ json }));
    await open('keys?time=2027-01-08T14:00:00Z');
    await see(words, '.notice');
    assert.equal(await page.locator('.panes').count(), 0);
  }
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

await testAlone('a value that is older than the history keeps its author', async () => {
  await client.put('life/kept', 'a');
  as('deploy', "put('life/kept', 'b')");
  await client.put('elsewhere', '');
  await client.call('kv/compaction', { revision: await client.put('elsewhere', '') });
  await openKey('life/kept');
  await see('Last changed by deploy');
  await see('The version before has been compacted');
  await see('The earlier history has been compacted');
  assert.deepEqual(await page.locator('.history ins').allTextContents(), ['b']);
});

await testAlone('a compaction between two pages ends the history', async () => {
  for (let n = 0; n < 11; n++) await client.put('life/cut', String(n));
  await openKey('life/cut');
  await see('Show earlier changes');
  await client.call('kv/compaction', { revision: await client.put('elsewhere', '') });
  await press('Show earlier changes');
  await see('The earlier history has been compacted');
  assert.equal((await history()).length, 10);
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
