// The console while the quorum is lost, and afterwards.  t/clients/console_outage.pl runs it, and stops and
// starts members for it.
//
//   node outage.mjs ENDPOINT,ENDPOINT

import assert from 'node:assert/strict';
import { until } from './setup.mjs';
import { ask, clients, finish, goTo, open, page, see, settles, testAlone } from './steps.mjs';

const [client] = clients;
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

await testAlone('a time without a leader is a gap among the leaders', async () => {
  // The quorum is back, and the page has not seen the outage before.
  await client.put('leased/0', '');
  await open('live');
  await page.reload();
  await see('Watching');
  await ask('stop 2');
  try {
    await see('No quorum', '#banner');
    await goTo('Cluster');
    await settles(async () => (await leaders())[0], 'none');
  } finally {
    await ask('start 2');
  }
  await until(async () => /^n\d.*none/.test((await leaders()).join()));
  const bars = await page
    .locator('.lanes rect')
    .evaluateAll(all => all.map(bar => parseFloat(bar.getAttribute('width'))));
  const covered = bars.reduce((sum, width) => sum + width);
  assert.ok(covered < 99.9, `the bars cover ${covered}%`);
});

await testAlone('a page that has not seen a leader end makes up no time for it', async () => {
  await open('cluster');
  await page.reload();
  await see(/at most \d/, '.leaders tbody');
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
