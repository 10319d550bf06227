// Changes made in the console: questions, drafts, and answers that are lost.
// t/clients/console_editing.pl runs it.
//
//   node editing.mjs ENDPOINT

import assert from 'node:assert/strict';
import { until } from './setup.mjs';
import {
  answer,
  chooseKey,
  clients,
  context,
  edit,
  finish,
  goTo,
  open,
  openKey,
  page,
  press,
  question,
  region,
  see,
  settles,
  shownValue,
  testAlone,
  text,
  twoPolls,
  typedValue,
} from './steps.mjs';

const [client] = clients;
const WRITES = '**/kv/txn';

// ---------- questions ----------

/**
 * Presses a button, and then the one that confirms as soon as the page has it: the worst place and time for the
 * second half of a double click.  The page does that itself, so that a slow machine cannot put time in between.
 */
const pressTwice = (first, second, sign) =>
  page.evaluate(
    ([first, second, sign]) =>
      new Promise(resolve => {
        const named = names =>
          [...document.querySelectorAll('button')].findLast(b => names.includes(b.textContent));
        new MutationObserver((_, observer) => {
          if (!document.body.textContent.includes(sign)) return;
          observer.disconnect();
          queueMicrotask(() => resolve(named(second).click()));
        }).observe(document.body, { childList: true, subtree: true });
        named([first]).click();
      }),
    [first, second, sign],
  );

await testAlone('a double click on Delete only asks', async () => {
  await client.put('ask/delete', '1');
  await openKey('ask/delete');
  await settles(shownValue, '1');
  await pressTwice('Delete', ['Delete'], '?');
  await twoPolls();
  assert.equal(await client.value('ask/delete'), '1');
  assert.match(await question().innerText(), /ask\/delete/);
  await answer('Delete');
  await see('does not exist');
  assert.equal(await client.value('ask/delete'), undefined);
});

await testAlone('neither does a slow one answer, nor a second Enter', async () => {
  await client.put('ask/slow', '1');
  await openKey('ask/slow');
  await page.getByRole('button', { name: 'Delete' }).focus();
  for (let n = 0; n < 2; n++) await page.keyboard.press('Enter');
  await question().getByRole('button', { name: 'Delete', disabled: false }).hover();
  await page.keyboard.press('Enter');
  await page.mouse.down({ clickCount: 2 });
  await page.mouse.up({ clickCount: 2 });
  await twoPolls();
  assert.equal(await client.value('ask/slow'), '1');
  await answer('Cancel');
  await question().waitFor({ state: 'detached' });
});

await testAlone('a double click on Save replaces no change, and undoes no deletion', async () => {
  for (const [theirs, verb] of [
    ['theirs', 'Replace it'],
    [undefined, 'Create it'],
  ]) {
    await client.put('ask/save', 'old');
    await edit('ask/save', 'mine');
    await (theirs ? client.put('ask/save', theirs) : client.remove('ask/save'));
    await pressTwice('Save', ['Save', verb], 'meanwhile');
    await twoPolls();
    assert.equal(await client.value('ask/save'), theirs);
    await answer('Cancel');
    await press('Save');
    await answer(verb);
    await settles(shownValue, 'mine');
  }
});

await testAlone('a double click on Release only asks', async () => {
  await client.enqueue('ask/lock', '7', 3600, 'job');
  await open('locks');
  await see('job');
  await pressTwice('Release', ['Release the lock'], 'next waiter');
  await twoPolls();
  assert.ok(await client.get('ask/lock/7'));
});

await testAlone('a question does not outlast its key', async () => {
  await client.putAll(['ask/first', 'ask/second']);
  await openKey('ask/first');
  await chooseKey('second');
  await press('Delete');
  await question().waitFor();
  await page.goBack();
  await question().waitFor({ state: 'detached' });
});

// ---------- drafts ----------

await client.putAll(['draft/a', 'draft/b']);
const backToDraft = name => region('Not saved').getByRole('link', { name }).click();

await testAlone('a draft stays while one looks elsewhere', async () => {
  await edit('draft/a', 'typed');
  await chooseKey('b');
  await settles(shownValue, '1');
  await chooseKey('a');
  await settles(typedValue, 'typed');
  await press('Show');
  await settles(typedValue, 'typed');
  await goTo('Live');
  await see('Watching');
  await backToDraft('draft/a');
  await settles(typedValue, 'typed');
  await press('Save');
  await settles(shownValue, 'typed');
  await region('Not saved').waitFor({ state: 'hidden' });
});

await testAlone('so does that of a new key, with its name', async () => {
  await open('keys');
  await press('New key');
  await page.getByRole('textbox', { name: 'Key' }).fill('draft/new');
  await page.getByLabel('Hex').check();
  await page.getByLabel('Value').fill('6f 6b');
  await goTo('Cluster');
  await backToDraft('a new key');
  await press('Save');
  await settles(() => client.value('draft/new'), 'ok');
});

await testAlone('a draft is discarded only after a question', async () => {
  await edit('draft/b', 'typed');
  await press('Cancel');
  await answer('Cancel');
  assert.equal(await typedValue(), 'typed');
  await press('Cancel');
  await answer('Discard');
  await settles(shownValue, '1');
});

await testAlone('the second half of a double click on an answer saves nothing', async () => {
  await edit('draft/b', 'typed');
  await press('Cancel');
  await answer('Cancel');
  await page.getByRole('button', { name: 'Save' }).hover();
  await page.mouse.down({ clickCount: 2 });
  await page.mouse.up({ clickCount: 2 });
  await twoPolls();
  assert.equal(await client.value('draft/b'), '1');
});

await testAlone('the browser asks before it drops a page with a draft', async () => {
  await edit('draft/b', 'typed');
  const [dialog] = await Promise.all([page.waitForEvent('dialog'), page.reload()]);
  assert.equal(dialog.type(), 'beforeunload');
});

/** Holds back the next write.  Returns a function that lets it go, and waits for its answer. */
async function delayWrite() {
  const held = Promise.withResolvers();
  await page.route(WRITES, route => held.resolve(route), { times: 1 });
  return async () => {
    const route = await held.promise;
    await Promise.all([page.waitForResponse(WRITES), route.continue()]);
    await twoPolls();
  };
}

await testAlone('a slow Save leaves alone what one does meanwhile', async () => {
  await edit('draft/a', 'slow');
  let finishWrite = await delayWrite();
  await press('Save');
  await chooseKey('b');
  await press('Edit');
  await page.getByLabel('Value').fill('next');
  await finishWrite();
  assert.equal(await region('Key').locator('h2').innerText(), 'draft/b');
  assert.equal(await typedValue(), 'next');
  assert.equal(await client.value('draft/a'), 'slow');

  finishWrite = await delayWrite();
  await press('Save');
  await goTo('Cluster');
  await finishWrite();
  assert.match(page.url(), /#cluster$/);
});

await testAlone('nothing can be typed that a slow Save would drop', async () => {
  await edit('draft/a', 'sent');
  const finishWrite = await delayWrite();
  await press('Save');
  assert.equal(await page.getByLabel('Value').isEditable(), false);
  await chooseKey('b');
  await chooseKey('a');
  assert.equal(await page.getByLabel('Value').isEditable(), false);
  await finishWrite();
  await settles(shownValue, 'sent');
});

// ---------- answers that are lost ----------

/** The member makes the next write, but the page gets no answer, or that of a proxy. */
const loseAnswer = (instead = route => route.abort()) =>
  page.route(
    WRITES,
    async route => {
      await client.call('kv/txn', route.request().postDataJSON());
      await instead(route);
    },
    { times: 1 },
  );

await testAlone('a Save that is repeated knows its own write', async () => {
  await client.put('lost/same', 'old');
  await edit('lost/same', 'mine');
  await loseAnswer();
  await press('Save');
  await see('try again');
  await press('Save');
  await settles(shownValue, 'mine');
  assert.equal((await client.get('lost/same')).version, '2');
});

await testAlone('also for a new key that has been edited further, behind a proxy', async () => {
  await open('keys');
  await press('New key');
  await page.getByRole('textbox', { name: 'Key' }).fill('lost/new');
  await page.getByLabel('Value').fill('first');
  await loseAnswer(route => route.fulfill({ status: 504, body: '<h1>Gateway Timeout</h1>' }));
  await press('Save');
  await see('try again');
  await page.getByLabel('Value').fill('second');
  await press('Save');
  await settles(shownValue, 'second');
});

await testAlone('but it does not take a later change for its own', async () => {
  await client.put('lost/later', 'old');
  await edit('lost/later', 'mine');
  await loseAnswer();
  await press('Save');
  await see('try again');
  await client.put('lost/later', 'theirs');
  await press('Save');
  await see('changed meanwhile');
  assert.equal(await client.value('lost/later'), 'theirs');
});

await testAlone('a Delete and a Release that are repeated end well', async () => {
  await client.put('lost/delete', '1');
  await client.enqueue('lost/lock', '8', 3600, 'job');
  for (const [view, first, second, end] of [
    ['keys?key=lost/delete', 'Delete', 'Delete', 'does not exist'],
    ['locks?prefix=lost/', 'Release', 'Release the lock', 'No lock is held'],
  ]) {
    await open(view);
    await press(first);
    await loseAnswer();
    const confirm = page.getByRole('button', { name: second, exact: true }).last();
    await confirm.click();
    await see('try again');
    await confirm.click();
    await see(end);
    await until(async () => (await page.locator('.failure').count()) === 0);
  }
});

await testAlone('an offline browser is told that, and nothing of a quorum', async () => {
  await edit('draft/b', 'offline');
  await context.setOffline(true);
  await see('out of date', '#banner');
  await press('Save');
  await see('offline', '.editor .failure');
  assert.doesNotMatch(await text(), /quorum\./);
  await context.setOffline(false);
  await page.locator('#banner p').waitFor({ state: 'detached' });
  await press('Save');
  await settles(shownValue, 'offline');
});

await finish();
