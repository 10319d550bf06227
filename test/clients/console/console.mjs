// The console in Chromium.  t/clients/console_browser.pl runs it, and stops and starts members for it.
//
//   node console.mjs ENDPOINT,ENDPOINT,ENDPOINT TOKEN
//
// The first two members may edit, the third only reads.  TOKEN is that of the lock locks/from-sql.

import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { base64, until } from './setup.mjs';
import {
  answer,
  ask,
  browser,
  clients,
  finish,
  logIn,
  names,
  open,
  openKey,
  page,
  press,
  question,
  region,
  see,
  settles,
  shownValue,
  test,
} from './steps.mjs';

const sqlToken = process.argv[3];
const [client] = clients;
const diagnose = member => clients[member].call('pg_quorum/diagnose');

const sample = await client.addSample();
const MARKUP = '<img src=x onerror=alert(1)><script>alert(2)</script>';

// ---------- Cluster ----------

await test('Cluster has the diagnosis, the members and the leaders', async () => {
  await open('cluster');
  await until(async () => {
    const { sentence, findings } = await diagnose(0);
    const shown = await region('State').textContent();
    return [sentence, ...findings.map(({ text }) => text)].every(text => shown.includes(text));
  });
  await settles(
    async () => (await region('Members').locator('.badge').allInnerTexts()).sort(),
    ['follower', 'follower', 'leader'],
  );
  await settles(() => page.locator('.picture .link').count(), 3);
  await see(/\d ms/, '.picture');
  await see(/\d [kM]B/, '.members table');
  await page.locator('.lanes rect').first().waitFor({ state: 'attached' });
});

// t/networks/slow_findings.pl has real narrow links and slow disks.
await test('Cluster shows who catches up, and whose disk is slow', async () => {
  const diagnosis = await diagnose(0);
  const figures = { by: 'snapshot', bytes_left: 48 << 20, rate: 1 << 20, write_rate: 0 };
  Object.assign(diagnosis.members[1], {
    catch_up: { ...figures, gains: true, seconds_left: 48, limit: 'link' },
  });
  Object.assign(diagnosis.members[2], {
    catch_up: { ...figures, by: 'log', gains: false, seconds_left: null, limit: 'disk' },
    slow_disk: true,
  });
  await page.route('**/pg_quorum/diagnose', route => route.fulfill({ json: diagnosis }));
  await see(/48 s left.*48 MB of snapshot, at 1 MB\/s.*limit: link/, '.members table');
  await see(/does not gain.*48 MB of log.*limit: disk.*slow/, '.members table');
  await page.unroute('**/pg_quorum/diagnose');
});

await test('Cluster shows who does what', async () => {
  await region('Applications').locator('tbody tr').first().waitFor();
  const diagnosis = await diagnose(0);
  const recent = { recent_calls: 1200, recent_work_time: 350, recent_refusals: 7 };
  const stored = { prefix: 'import/', keys: 3, bytes: 9 << 20, quota: 10 << 20 };
  diagnosis.applications.push({ name: MARKUP, ...stored, ...recent, busiest_member: 'n2' });
  await page.route('**/pg_quorum/diagnose', route => route.fulfill({ json: diagnosis }));
  await settles(
    () => region('Applications').locator('tbody tr').first().locator('td').allTextContents(),
    [`${MARKUP}import/`, '3', '9 MB of 10 MB', '1,200', '350 ms', '7', 'n2'],
  );
  await page.unroute('**/pg_quorum/diagnose');
});

await test('each member names the cluster, and has its colour', async () => {
  const { cluster } = await diagnose(0);
  const colours = new Set();
  for (const member of [1, 0]) {
    await open('cluster', member);
    await see(cluster, 'header');
    assert.ok((await page.title()).includes(cluster));
    colours.add(await page.locator('header').evaluate(header => header.style.borderTopColor));
  }
  assert.match([...colours].join(), /^\w+\([^)]+\)$/);
});

await test('the plots follow the load', async () => {
  for (const plot of ['Commits', 'Key requests', 'Request latency', 'Log flush latency']) {
    await until(async () => {
      await client.put('jobs/1041', plot);
      return /peak [\d.,]*[1-9]/.test(await page.getByRole('figure', { name: plot }).innerText());
    });
  }
});

// ---------- Keys ----------

await test('the tree skips the keys within folders, and has pages', async () => {
  await client.putAll(
    Array.from({ length: 1500 }, (_, i) => `many/${'abc'[i % 3]}/${String(i).padStart(4, '0')}`),
  );
  const counted = [];
  const note = response => {
    if (response.url().endsWith('/kv/range'))
      counted.push(response.json().then(answer => Number(answer.count ?? 0)));
  };
  page.on('response', note);
  await open('keys');
  await settles(names, ['config/', 'flags/', 'jobs/', 'locks/', 'many/', 'services/']);
  page.off('response', note);
  assert.ok((await Promise.all(counted)).reduce((a, b) => a + b) < 150);

  await open('keys?prefix=many/b/');
  await settles(async () => (await names()).length, 100);
  await press('Show more');
  await settles(
    names,
    Array.from({ length: 200 }, (_, i) => `many/b/${String(3 * i + 1).padStart(4, '0')}`),
  );
});

await test('a part of a name finds a key', async () => {
  await page.getByLabel('part of a name').fill('CheckOut');
  await press('Show');
  await settles(names, ['config/shop/checkout']);
  await page.locator('.matches a').click();
  await see('currency');
  await open('keys?prefix=/c/1');
  await settles(async () => (await names()).length, 100);
  await press('Search further');
  await settles(
    names,
    Array.from({ length: 167 }, (_, i) => `many/c/${1001 + 3 * i}`),
  );
});

await test('the keyboard reaches a value', async () => {
  await open('keys');
  await see('services');
  await page.getByRole('button', { name: 'New key' }).focus();
  await until(async () => {
    await page.keyboard.press('Tab');
    return (await page.locator('summary:focus').count()) === 1;
  });
  for (const key of ['ArrowDown', 'ArrowRight']) await page.keyboard.press(key);
  await see('new-cart');
  for (const key of ['ArrowDown', 'Enter']) await page.keyboard.press(key);
  await settles(shownValue, '1');
  await page.keyboard.press('ArrowLeft');
  await page.locator('.tree').getByText('new-cart').waitFor({ state: 'hidden' });
});

await test('a key has a history with differences, and the store has a past', async () => {
  await openKey('config/shop/checkout');
  await settles(
    () => page.locator('del, ins').allTextContents(),
    ['  "timeout_ms": 2000,', '  "timeout_ms": 3500,'],
  );
  await page.locator('summary', { hasText: `revision ${sample.revisions[0]}` }).click();
  await page
    .getByRole('link', { name: `The store as of revision ${sample.revisions[0]}`, exact: true })
    .click();
  await settles(async () => JSON.parse(await shownValue()).providers, ['card']);
  await settles(names, ['config/', 'shop/', 'checkout', 'locks/']);
  assert.equal(await page.getByRole('button', { name: 'Edit' }).count(), 0);
  await open('keys?revision=9007199254740993');
  await see('as of revision 9007199254740993');
  await see('does not have this revision yet');
});

await test('JSON keeps its numbers, and a lease its 64 bits', async () => {
  await client.put(
    'odd/json',
    '{"id":9007199254740993,"s":"a, \\"b\\": {","e":[ ]}',
    '9007199254740993123',
  );
  await openKey('odd/json');
  await settles(shownValue, '{\n  "id": 9007199254740993,\n  "s": "a, \\"b\\": {",\n  "e": []\n}');
  await see(9007199254740993123n.toString(16));
});

await test('markup is text', async () => {
  await client.put(`odd/${MARKUP}`, MARKUP);
  await openKey(`odd/${MARKUP}`);
  await settles(shownValue, MARKUP);
  assert.equal(await region('Key').locator('h2').textContent(), `odd/${MARKUP}`);
  assert.equal(await page.locator('main :is(img, script)').count(), 0);
});

await test('invalid UTF-8 is hex or escaped, in keys too', async () => {
  await client.put(
    Buffer.from('odd/\xff\xff/\\x41\x00', 'latin1'),
    Buffer.from('a\xc3\x28\xc3\xa9', 'latin1'),
  );
  await open('keys?prefix=odd/\\xff');
  await page.locator('.tree').getByRole('link', { name: '\\\\x41\\x00' }).click();
  await see(/61 c3 28 c3 a9 +a\.\(\.\./);
  await page.reload();
  await press('Text');
  await settles(shownValue, 'a\\xc3(é');
});

await test('right-to-left text does not reorder a path, and overrides are visible', async () => {
  await client.put('odd/שלום/עולם', 'مرحبا \u202egnp.exe');
  await openKey('odd/שלום/עולם');
  await settles(shownValue, 'مرحبا \\xe2\\x80\\xaegnp.exe');
  const lefts = await page
    .locator('h2 bdi')
    .evaluateAll(parts => parts.map(part => part.getBoundingClientRect().left));
  assert.ok(lefts[0] < lefts[1] && lefts[1] < lefts[2]);
});

await test('of a megabyte the beginning is shown, its last line is compared, and all is downloaded', async () => {
  const text = Array.from({ length: 100000 }, (_, i) => `line é ${i}\n`).join('');
  await client.put('odd/large', `${text}old`);
  await client.put('odd/large', `${text}new`);
  await openKey('odd/large');
  await see('the first 32 kB of 1.32 MB');
  await settles(() => page.locator('del, ins').allTextContents(), ['old', 'new']);
  const [download] = await Promise.all([page.waitForEvent('download'), press('Download')]);
  assert.ok((await readFile(await download.path(), 'utf8')) === `${text}new`);
});

/** A write may meet an election, and is then repeated. */
async function submit(name, outcome, click = press) {
  await until(async () => {
    await click(name);
    await until(async () => (await page.locator(':is(.editor, dialog) [aria-busy]').count()) === 0);
    return (await page.getByText(/try again|without a quorum\.$/).count()) === 0;
  });
  await outcome();
}

await test('an edit keeps the lease, and does not replace a change that it has not seen', async () => {
  const key = 'services/api/api-1';
  const { lease } = await client.get(key);
  await openKey(key);
  await press('Edit');
  await page.getByLabel('Value').fill('mine ✓');
  await client.put(key, 'theirs', lease);
  await submit('Save', () => see('theirs', '.editor ins'));
  assert.equal(String((await client.get(key)).value), 'theirs');
  await submit(
    'Replace it',
    () => settles(() => client.value(key), 'mine ✓'),
    // After an election, Save asks again.
    async name => {
      if ((await question().count()) === 0) await press('Save');
      await until(async () => (await page.locator('.editor [aria-busy]').count()) === 0);
      if ((await question().count()) > 0) await answer(name);
    },
  );
  assert.equal((await client.get(key)).lease, lease);
});

await test('the editor warns while JSON is not valid', async () => {
  await openKey('odd/json');
  await press('Edit');
  await page.getByLabel('Value').fill('{"id": 1,}');
  await see('not valid JSON');
  await page.getByLabel('Value').fill('{"id": 1}');
  await page.getByText('not valid JSON').waitFor({ state: 'detached' });
  await page.getByLabel('Value').fill('"id": 1}');
  await submit('Save anyway', () =>
    settles(async () => String((await client.get('odd/json')).value), '"id": 1}'),
  );
});

await test('a key is created in hex, not twice, and deleted', async () => {
  const create = async digits => {
    await press('New key');
    await page.getByRole('textbox', { name: 'Key' }).fill('made/here');
    await page.getByLabel('Hex').check();
    await page.getByLabel('Value').fill(digits);
  };
  await create('0d 0');
  await submit('Save', () => see('two digits'));
  await page.getByLabel('Value').fill('0d 0a');
  await submit('Save', () =>
    settles(async () => String((await client.get('made/here')).value), '\r\n'),
  );
  await create('00');
  await submit('Save', () => see('exists already'));
  await press('Cancel');
  await answer('Discard');
  await openKey('made/here');
  await press('Edit');
  assert.equal(await page.getByLabel('Value').inputValue(), '0d 0a');
  await press('Cancel');
  await press('Delete');
  await submit('Delete', () => settles(() => client.get('made/here'), undefined), answer);
});

await test('a member that only reads offers no editing', async () => {
  await clients[2].get('flags/new-cart');
  await openKey('flags/new-cart', 2);
  await settles(shownValue, '1');
  await see('read only');
  assert.equal(await page.getByRole('button', { name: /Edit|Delete|New key/ }).count(), 0);
  await open('locks', 2);
  await see('scheduler-1');
  assert.equal(await page.getByRole('button', { name: 'Release' }).count(), 0);
});

// ---------- Live ----------

// A put that was repeated after an election is there twice.
const events = async () =>
  [...new Set(await page.locator('.events td:nth-child(4)').allInnerTexts())].reverse();

await test('Live loses nothing in a pause', async () => {
  await open('live?prefix=live/');
  await see('Watching');
  await client.put('live/1', MARKUP);
  await see(MARKUP);
  await press('Pause');
  await client.putAll(['live/2', 'elsewhere', 'live/3']);
  await see('Paused before revision');
  assert.deepEqual(await events(), ['live/1']);
  await press('Resume');
  await client.call('kv/deleterange', { key: base64('live/1') });
  await see('delete', '.events');
  await settles(async () => (await events()).sort(), ['live/1', 'live/2', 'live/3']);
});

await test('Live has times, and makes up none for the pause', async () => {
  const timeOf = text =>
    page.locator('.events tr', { hasText: text }).locator('td').first().innerText();
  assert.match(await timeOf(MARKUP), /^\d.*:\d\d:\d\d$/);
  assert.match(await timeOf('live/2'), /^before \d/);
});

await test('what a compaction has removed is said to be missing', async () => {
  await press('Pause');
  await client.put('live/lost', '');
  await client.put('elsewhere', '');
  const revision = await client.put('live/4', '');
  await client
    .call('kv/compaction', { revision })
    .catch(error => assert.match(error.message, /compacted/));
  await press('Resume');
  await see(`to ${revision - 1} have been compacted`);
  await see('live/4', '.events');
  await openKey('config/shop/checkout');
  await see('The earlier history has been compacted');
  await see('The version before has been compacted');
});

// ---------- Locks and leases, Access ----------

const lockRow = async name =>
  (await region('Locks').locator('tr', { hasText: name }).locator('td').allInnerTexts()).slice(
    1,
    5,
  );

await test('locks have holder, token, waiters and time left', async () => {
  await open('locks');
  await settles(
    async () => (await lockRow('nightly-export')).slice(0, 3),
    ['worker-2', sample.token, 'worker-1'],
  );
  await settles(
    async () => (await lockRow('from-sql')).slice(0, 3),
    ['worker <b>7</b>', sqlToken, 'none'],
  );
  // Only a leader knows the time left.
  await until(async () => /\d+ min\sof 60 min/.test((await lockRow('from-sql'))[3]));
  await region('Leases').getByRole('link', { name: 'services/api/api-2' }).waitFor();
  await client
    .call('lease/revoke', { ID: '9007199254740993123' })
    .catch(error => assert.match(error.message, /not found/));
  await settles(async () => (await lockRow('nightly-export'))[0], 'worker-1');
});

await test('a lock is released, but not taken from the next holder', async () => {
  const holder = async () => (await lockRow('stuck'))[0];
  const choose = () =>
    region('Locks')
      .locator('tr', { hasText: 'stuck' })
      .getByRole('button', { name: 'Release' })
      .click();
  for (const n of [1, 2, 3]) await client.enqueue('locks/stuck', String(n), 3600, `job-${n}`);
  await settles(holder, 'job-1');
  await choose();
  await client.call('kv/deleterange', { key: base64('locks/stuck/1') });
  await settles(holder, 'job-2');
  await submit('Release the lock', () => see('Not released'));
  await answer('Cancel');
  assert.ok(await client.get('locks/stuck/2'));
  await choose();
  await submit('Release the lock', () => settles(holder, 'job-3'));
});

await test('Access has users, roles and ranges', async () => {
  await client.addUsers();
  await client.call('auth/role/add', { name: MARKUP });
  await open('access');
  await see('Authentication is off');
  await see(MARKUP);
  assert.match(
    await region('Roles').locator('tr', { hasText: 'shop-config' }).innerText(),
    /read, write keys that begin with config\/shop\/\s+shop/,
  );
  assert.deepEqual(await region('PostgreSQL roles').locator('td').allInnerTexts(), [
    'billing',
    'reader',
    'certificate',
  ]);
});

await test('no view is wider than a telephone, and the dark theme is dark', async () => {
  await page.setViewportSize({ width: 360, height: 740 });
  await page.emulateMedia({ colorScheme: 'dark' });
  for (const [view, ready] of [
    ['cluster', '.lanes'],
    ['keys?key=odd/large', 'ins'],
    ['live', '.good'],
    ['locks', '.meter'],
    ['access', '.permissions'],
  ]) {
    await open(view);
    await page.locator(ready).first().waitFor();
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 360, view);
  }
  assert.match(
    await page.evaluate(() => getComputedStyle(document.body).backgroundColor),
    /^rgb\(\d\d, \d\d, \d\d\)$/,
  );
  await page.setViewportSize({ width: 1280, height: 720 });
});

await test('another site can neither call the gateway nor frame the console', async () => {
  const site = createServer((_, response) =>
    response
      .setHeader('content-type', 'text/html')
      .end(`<iframe src="${client.url}/console/"></iframe>`),
  );
  await new Promise(resolve => {
    site.listen(0, '127.0.0.1', resolve);
  });
  const other = await browser.newPage();
  await other.goto(`http://127.0.0.1:${site.address().port}/`);
  assert.equal(await other.frames()[1].locator('.brand').count(), 0);
  const body = JSON.stringify({ success: [{ request_put: { key: base64('foreign') } }] });
  await other.evaluate(
    ([url, body]) => fetch(url, { method: 'POST', mode: 'no-cors', body }).catch(() => null),
    [`${client.url}/v3/kv/txn`, body],
  );
  assert.equal(await client.get('foreign'), undefined);
  await other.close();
  site.close();
});

// ---------- a leader that dies ----------

const leaderOf = async member =>
  Number(await until(async () => (await diagnose(member)).leader?.slice(1))) - 1;

await test('a leader dies while one looks at another member', async () => {
  const leader = await leaderOf(0);
  const witness = (leader + 1) % 3;
  await open('cluster', witness);
  await ask(`stop ${leader + 1}`);
  await see('unreachable', '.members table');
  await see('no link', '.picture');
  await until(
    async () =>
      (await page.locator('.leaders tbody td:nth-child(2)').first().innerText()) ===
        `n${(await leaderOf(witness)) + 1}` && (await leaderOf(witness)) !== leader,
  );
  await page.locator('.findings pre').first().waitFor();
  await ask(`start ${leader + 1}`);
  await settles(() => page.locator('.members .critical').count(), 0);
});

await test('the member of the page dies, and Live goes on where it was', async () => {
  await until(async () =>
    (await client.call('cluster/member/list')).members.every(member => member.clientURLs),
  );
  // The page before, which may be another member's, asks for the list too.
  await Promise.all([
    open('live?prefix=live/m'),
    page.waitForResponse(`${client.url}/v3/cluster/member/list`),
  ]);
  await see('Watching');
  await ask('stop 1');
  await see('does not answer', '#banner');
  assert.equal(
    await page.locator('#banner').getByRole('link', { name: 'n2' }).getAttribute('href'),
    `${clients[1].url}/console/`,
  );
  await clients[1].put('live/meanwhile', '');
  await ask('start 1');
  await settles(events, ['live/meanwhile']);
  await page.locator('#banner p').waitFor({ state: 'detached' });
});

// ---------- users ----------

await test('a login is asked for as soon as authentication is on', async () => {
  await client.call('auth/enable');
  await logIn('shop', 'wrong');
  await see('The user or the password is wrong');
  await until(async () => {
    await logIn('shop');
    await page.locator('#who button, .failure:not([aria-busy] *)').first().waitFor();
    return (await page.locator('#who button').count()) === 1;
  });
});

await test('a user with few rights sees and edits only what it may', async () => {
  await open('keys');
  await settles(names, ['config/', 'locks/', 'services/']);
  await openKey('config/shop/banner');
  await settles(names, [
    'config/',
    'shop/',
    'banner',
    'checkout',
    'page-size',
    'locks/',
    'services/',
  ]);
  await page.getByRole('button', { name: 'Edit' }).waitFor();
  await openKey('services/api/api-2');
  await settles(shownValue, '192.0.2.12:8080');
  assert.equal(await page.getByRole('button', { name: 'Edit' }).count(), 0);
  for (const view of ['keys?key=flags/new-cart', 'live?prefix=flags/']) {
    await open(view);
    await see('no permission');
  }
  await open('live');
  await see('Watching');
  await open('locks');
  await see('scheduler-1');
  await open('access');
  await see('your own user');
  await settles(
    () => page.locator('td:first-child').allInnerTexts(),
    ['shop', 'discovery', 'shop-config'],
  );
  assert.equal(
    await page.evaluate(() =>
      import('./api.js').then(api => api.logins()).catch(error => error.kind),
    ),
    'denied',
  );
});

// ---------- a lost majority ----------

await test('without a quorum one can log in, and every view works and says so', async () => {
  await ask('stop 2');
  await ask('stop 3');
  await see('No quorum', '#banner');
  await press('Log out');
  await see('You are logged out.');
  await logIn('root');
  await see('No quorum', '#banner');
  await open('cluster');
  await page.locator('.verdict.critical').waitFor();
  await openKey('flags/new-cart');
  await press('Edit');
  await press('Save');
  await see('without a quorum', '.editor');
  await press('Cancel');
  await answer('Discard');
  await open('locks');
  await settles(() => lockRow('from-sql'), ['worker <b>7</b>', sqlToken, 'none', '–']);
  await open('access');
  await see('shop-config');
  await open(
    `live?prefix=live/&from=${(await page.evaluate(() => import('./api.js').then(api => api.get('live/meanwhile', 0n)))).modified}`,
  );
  await settles(events, ['live/meanwhile']);
});

await test('the page notices when the quorum is back', async () => {
  await ask('start 2');
  await page.locator('#banner p').waitFor({ state: 'detached' });
});

await finish();
