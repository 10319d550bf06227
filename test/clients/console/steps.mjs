// What the tests of the console share: one page, and the steps of a user on it.
//
// The first argument of the program has the endpoints of the members, separated by commas.  One that
// begins with https:// has TLS.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createInterface } from 'node:readline';
import { Client, PATIENCE_MS, launch, until } from './setup.mjs';

export const clients = process.argv[2].split(',').map(endpoint => new Client(endpoint));
const answers = createInterface({ input: process.stdin });
/** It is far from UTC, so that a time in the wrong zone shows. */
export const ZONE = 'Asia/Tokyo';
export const browser = await launch();
export const context = await browser.newContext({ ignoreHTTPSErrors: true, timezoneId: ZONE });
context.setDefaultTimeout(PATIENCE_MS);
export const page = await context.newPage();

const mishaps = [];
page.on('pageerror', error => mishaps.push(error.message));
page.on('dialog', dialog => {
  if (dialog.type() !== 'beforeunload') mishaps.push('a dialog');
  void dialog.accept();
});
page.on('console', message => {
  if (/Content Security Policy|Trusted/.test(message.text())) mishaps.push(message.text());
});
page.on('request', request => {
  if (!clients.some(({ url }) => request.url().includes(`${url}/`))) mishaps.push(request.url());
});

let count = 0;

async function passes(name, body) {
  try {
    await body();
    assert.deepEqual(mishaps.splice(0), []);
    console.log(`ok ${++count} - ${name}`);
    return true;
  } catch (error) {
    console.log(
      `not ok ${++count} - ${name}\n${error.stack}\n${(await page.locator('body').innerText()).slice(0, 3000)}`,
    );
    return false;
  }
}

/** Later tests build on earlier ones, so the first failure is the last. */
export async function test(name, body) {
  if (await passes(name, body)) return;
  await browser.close();
  process.exit(1);
}

/** A test that leaves the next no route, login, draft or question.  Loading the page again is costly. */
export async function testAlone(name, body) {
  const passed = await passes(name, body);
  await page.unrouteAll({ behavior: 'ignoreErrors' });
  await context.setOffline(false);
  if (passed && (await page.locator('#who button, #drafts a, dialog').count()) === 0) return;
  if (page.url() !== 'about:blank') await page.evaluate(() => sessionStorage.clear());
  await page.goto('about:blank');
}

export const ask = line =>
  new Promise(resolve => {
    answers.once('line', resolve);
    console.log(line);
  });
export const see = (words, within = 'body') =>
  page.locator(within).getByText(words).first().waitFor();
export const press = name => page.getByRole('button', { name, exact: true }).click();
export const question = () => page.getByRole('dialog');
export const answer = name => question().getByRole('button', { name, exact: true }).click();
export const buttons = name => page.getByRole('button', { name }).count();
export const text = (selector = 'body') => page.locator(selector).innerText();
export const chooseKey = name =>
  page.locator('.tree').getByRole('link', { name, exact: true }).click();
export const goTo = name => page.locator('nav').getByRole('link', { name }).click();
export const region = name => page.getByRole('region', { name, exact: true });
export const names = () => page.locator('.tree :is(a, summary):visible').allInnerTexts();
export const settles = (read, expected) =>
  until(async () => {
    assert.deepEqual(await read(), expected);
    return true;
  });
export const shownValue = () => page.locator('.value:not(.diff)').textContent();

/** Goes to a view, anew if it is the present one. */
export async function open(view, member = 0) {
  const url = `${clients[member].url}/console/#${view}`;
  const old = await page.$('main > div');
  await (page.url() === url ? page.reload() : page.goto(url));
  await until(
    async () => !(await old?.evaluate(element => element.isConnected).catch(() => false)),
  );
  await page.locator('nav [aria-current]').waitFor();
}

export const openKey = (key, member) => open(`keys?key=${encodeURIComponent(key)}`, member);

export async function logIn(user, password = `${user} password`) {
  await page.getByLabel('User', { exact: true }).fill(user);
  await page.getByLabel('Password').fill(password);
  await page.keyboard.press('Enter');
}

/** Opens the editor of a key, and types a value. */
export async function edit(key, value) {
  await openKey(key);
  await press('Edit');
  await page.getByLabel('Value').fill(value);
}

export const typedValue = () => page.getByLabel('Value').inputValue();

/** Waits until the page has asked for the diagnosis twice, and so has shown all that came before. */
export async function twoPolls() {
  for (let n = 0; n < 2; n++) await page.waitForResponse('**/pg_quorum/diagnose');
}

/** Runs statements in one session, on the member that PGQ_CONNINFO names, and returns their rows. */
export const sql = (...statements) =>
  execFileSync(
    'psql',
    [
      '-XqAt',
      '-v',
      'ON_ERROR_STOP=1',
      '-d',
      process.env.PGQ_CONNINFO,
      ...statements.flatMap(each => ['-c', each]),
    ],
    { encoding: 'utf8' },
  ).trim();

export async function finish() {
  console.log(`1..${count}`);
  answers.close();
  await browser.close();
}
