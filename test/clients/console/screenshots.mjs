// Makes the pictures of docs/operate/console.md.  scripts/console-screenshots runs it.
//
//   node screenshots.mjs FOLDER ENDPOINT,ENDPOINT,ENDPOINT healthy|degraded
//
// PGPASSWORD has the password of the roles that the script has made.

import { setTimeout as sleep } from 'node:timers/promises';
import { Client, PATIENCE_MS, launch, until } from './setup.mjs';

const [folder, endpoints, scene] = process.argv.slice(2);
const clients = endpoints.split(',').map(endpoint => new Client(endpoint));
const [client] = clients;
const browser = await launch();

async function logIn(name) {
  const user = new Client(client.url);
  // With the console's header, a login needs no quorum.
  user.headers = { 'pg-quorum-console': '1' };
  const { token } = await user.call('auth/authenticate', {
    name,
    password: process.env.PGPASSWORD,
  });
  user.headers = { authorization: token };
  return user;
}

const token = (await logIn('admin')).headers.authorization;
for (const each of clients) each.headers = { authorization: token };

async function open(view, { width = 1180, height = 720, colorScheme = 'light' } = {}) {
  const page = await browser.newPage({ viewport: { width, height }, colorScheme });
  page.setDefaultTimeout(PATIENCE_MS);
  await page.addInitScript(login => Object.assign(sessionStorage, login), { token, user: 'admin' });
  await page.goto(`${client.url}/console/#${view}`);
  return page;
}

async function shoot(page, name, ready) {
  await page.locator(ready).first().waitFor();
  await until(async () => (await page.locator('[aria-busy]').count()) === 0);
  await page.screenshot({
    path: `${folder}/${name}.png`,
    fullPage: page.viewportSize().width > 600,
  });
  await page.close();
}

/** A load that rises and falls, for the plots */
async function work(seconds) {
  const [worker, storefront] = [await logIn('worker'), await logIn('storefront')];
  for (let tick = 0; tick < 10 * seconds; tick++) {
    const calls = Array.from({ length: Math.round(4 + 2 * Math.sin(tick / 40)) }, (_, i) =>
      worker.put(`jobs/${1041 + i}`, `step ${tick}`),
    );
    await Promise.all([
      sleep(100),
      ...calls,
      storefront.get('flags/new-cart'),
      tick % 200 < 80 && client.get('config/shop/banner'),
    ]);
  }
}

async function handOver(name) {
  const { members } = await client.call('cluster/member/list');
  const { leader } = await client.call('maintenance/status');
  const from = members.find(member => member.ID === leader);
  await clients[Number(from.name.slice(1)) - 1].call('maintenance/transfer-leadership', {
    targetID: members.find(member => member.name === name).ID,
  });
}

if (scene === 'healthy') {
  await client.addSample();
  await client.addUsers();
  const cluster = await open('cluster', { height: 600 });
  const [deploy, oncall] = [await logIn('deploy'), await logIn('oncall')];
  const key = 'config/shop/checkout';
  const checkout = await client.value(key);
  await work(15);
  await deploy.remove(key);
  await handOver('n3');
  await work(15);
  await deploy.put(key, checkout);
  await handOver('n2');
  await work(25);
  await oncall.put(key, checkout.replace('3500', '5000'));
  await shoot(cluster, 'cluster', '.sentence');
  await shoot(await open(`keys?key=${key}`, { height: 790, colorScheme: 'dark' }), 'keys', 'ins');
  await shoot(await open('locks', { height: 600 }), 'locks', '.meter');
  await shoot(await open('access', { height: 400 }), 'access', '.permissions');

  const live = await open('live', { height: 400 });
  await live.getByText('Watching').waitFor();
  await client.put('jobs/1047', '{"state": "queued", "kind": "export"}');
  await client.put('flags/new-cart', 'true');
  await client.put('jobs/1047', '{"state": "running", "kind": "export", "worker": "worker-2"}');
  await client.call('kv/deleterange', { key: btoa('jobs/1041') });
  await client.put('config/shop/banner', 'Free delivery until Sunday');
  await shoot(live, 'live', 'text=5 events');
} else {
  await shoot(
    await open('cluster', { width: 390, height: 844, colorScheme: 'dark' }),
    'no-quorum',
    '#banner p.warning',
  );
}
await browser.close();
