// The console while the quorum is lost, and afterwards.  t/clients/console_outage.pl runs it, and stops and
// starts members for it.
//
//   node outage.mjs ENDPOINT,ENDPOINT PID
//
// PID is that of the first member's raft worker.

import assert from 'node:assert/strict';
import { until } from './setup.mjs';
import { ZONE, ask, clients, finish, open, page, see, settles, testAlone } from './steps.mjs';

const [client] = clients;
const worker = Number(process.argv[3]);
assert.ok(worker > 0);
const leaders = () => page.locator('.leaders tbody td:nth-child(2)').allInnerTexts();

await testAlone(
  'Locks leaves connections to the diagnosis while the leader is silent',
  async () => {
    await client.grantLeases(1000, 120);
    for (let id = 1000; id < 1120; id++) await client.put(`leased/${id}`, '', id);
    await open('locks');
    await see('of 60 min');
    const waiting = new Set();
    let most = 0;
    page.on('request', request => {
      if (request.url().includes('/lease/')) most = Math.max(most, waiting.add(request).size);
    });
    for (const end of ['response', 'requestfailed'])
      page.on(end, event => waiting.delete(event.request?.() ?? event));
    await page.waitForRequest('**/lease/timetolive');
    await ask('stop 2');
    try {
      await see('No quorum', '#banner');
      await see('Only a leader knows');
      await see('leased/1000');
      assert.ok(most > 0 && most < 6, `${most} requests at a time`);
    } finally {
      await ask('start 2');
    }
  },
);

await testAlone(
  'a time without a leader is a gap, also to a page that has not seen it',
  async () => {
    const changes = async () => (await client.call('pg_quorum/diagnose')).leader_changes;
    // The quorum is back.
    await client.put('leased/0', '');
    await page.goto('about:blank');
    await ask('stop 2');
    let loss;
    try {
      loss = await until(async () => {
        const last = (await changes()).at(-1);
        return last.leader === null && Date.now() - Date.parse(last.time) > 2000 && last;
      });
    } finally {
      await ask('start 2');
    }
    await client.put('leased/0', '');
    const next = await until(async () => (await changes()).find(({ time }) => time > loss.time));
    assert.match(next.leader, /^n\d$/);
    const gap = Date.parse(next.time) - Date.parse(loss.time);

    await open('cluster');
    const since = new Date(loss.time).toLocaleTimeString('en-GB', { timeZone: ZONE });
    const row = page.locator('.leaders tr', { hasText: since }).filter({ hasText: 'none' });
    await row.getByText(gap < 120000 ? `${Math.floor(gap / 1000)} s` : 'min').waitFor();
    const bars = await page
      .locator('.lanes rect')
      .evaluateAll(all => all.map(bar => parseFloat(bar.getAttribute('width'))));
    const covered = bars.reduce((sum, width) => sum + width);
    const whole = Date.now() - Date.parse((await changes())[0].time);
    assert.ok(covered < 100.1 - (100 * gap) / whole, `the bars cover ${covered}%`);
  },
);

await testAlone('a member whose worker hangs shows no leader', async () => {
  await open('cluster');
  await settles(async () => /^n\d/.test((await leaders())[0]), true);
  process.kill(worker, 'SIGSTOP');
  try {
    await settles(async () => (await leaders())[0], 'none');
  } finally {
    process.kill(worker, 'SIGCONT');
  }
  await settles(async () => /^n\d/.test((await leaders())[0]), true);
});

await testAlone('a plot has a gap where the member gave no figures', async () => {
  const lines = () => page.getByRole('figure', { name: 'Commits' }).locator('polyline').count();
  await open('cluster');
  await see(/peak \d/, '[aria-label=Commits]');
  await page.route('**/metrics', route => route.fulfill({ status: 503, body: 'busy' }), {
    times: 1,
  });
  await until(async () => (await lines()) > 1);
});

await finish();
