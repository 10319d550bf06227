// What the tests of the console share: one page, and the steps of a user on it.
//
// The first argument of the program has the endpoints of the members, separated by commas.

import assert from 'node:assert/strict';
import { createInterface } from 'node:readline';
import { Client, PATIENCE_MS, launch, until } from './setup.mjs';

export const clients = process.argv[2].split(',').map(endpoint => new Client(endpoint));
const answers = createInterface({ input: process.stdin });
export const browser = await launch();
export const page = await browser.newPage();
page.setDefaultTimeout(PATIENCE_MS);

const mishaps = [];
page.on('pageerror', error => mishaps.push(error.message));
page.on('dialog', dialog => {
  mishaps.push('a dialog');
  void dialog.dismiss();
});
page.on('console', message => {
  if (/Content Security Policy|Trusted/.test(message.text())) mishaps.push(message.text());
});
page.on('request', request => {
  if (!clients.some(({ url }) => request.url().includes(`${url}/`))) mishaps.push(request.url());
});

let count = 0;

/** Later tests build on earlier ones, so the first failure is the last. */
export async function test(name, body) {
  try {
    await body();
    assert.deepEqual(mishaps, []);
    console.log(`ok ${++count} - ${name}`);
  } catch (error) {
    console.log(
      `not ok ${++count} - ${name}\n${error.stack}\n${(await page.locator('body').innerText()).slice(0, 3000)}`,
    );
    await browser.close();
    process.exit(1);
  }
}

export const ask = line =>
  new Promise(resolve => {
    answers.once('line', resolve);
    console.log(line);
  });
export const see = (text, within = 'body') =>
  page.locator(within).getByText(text).first().waitFor();
export const press = name => page.getByRole('button', { name, exact: true }).click();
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

export async function finish() {
  console.log(`1..${count}`);
  answers.close();
  await browser.close();
}
