/** Tests the password history page in Chromium, against a real box with a path prefix. */

import { afterAll, afterEach, beforeAll, describe, expect, jest, test } from '@jest/globals';
import axe from 'axe-core';
import type { Browser, Page, Route } from 'playwright-core';
import { startBox, type TestBox } from '../../../tools/rigs/box.ts';
import { hasBrowser, problemsIn, startBareBrowser } from '../../../tools/rigs/browser.ts';
import { until } from '../../../tools/waiting.ts';
import { enroll } from '../../support/authenticator.ts';
import { type Cleartext, createEncryptingDevice } from '../../support/encrypting-device.ts';
import { fixedPorts } from '../../support/ports.ts';
import { findViolations } from './accessibility-cases.ts';
import { newAddress, PASSWORD } from './opened-pages.ts';

jest.setTimeout(240_000);

const UPLOAD_URL = /\/storage\/passwords\?replaces=/;
const PARAMETERS = ['--password-history', '30'];

function login(id: string, fields: object = {}): Cleartext {
  const site = `https://${id}.example`;
  const times = { timeCreated: 1_700_000_000_000, timePasswordChanged: 1_700_000_000_000 };
  return { id, hostname: site, formSubmitURL: site, username: 'ana', password: `secret-${id}`, ...times, ...fields };
}
const manyLogins = (count: number) =>
  Array.from({ length: count }, (_, index) => login(`site${String(index).padStart(4, '0')}`));

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });
const idle = (page: Page) => page.locator('#history-refresh:enabled').waitFor();
const fullRows = (page: Page) => page.locator('#history-groups li').allTextContents();
const rows = async (page: Page) => (await fullRows(page)).map((text) => text.replace(/Was in use since .*?[AP]M /, ''));
const headings = async (page: Page) =>
  (await page.locator('h3').allInnerTexts()).map((text) => text.split('\n')[0]?.trim());
const focused = (page: Page) => page.evaluate(() => document.activeElement?.id);
const refuseAsBusy = (route: Route) => route.fulfill({ status: 503, headers: { 'retry-after': '0' } });

/** Presses a button. @returns the status message once its action has ended */
async function press(page: Page, name: string): Promise<string> {
  await button(page, name).first().click();
  await idle(page);
  return page.locator('#status').innerText();
}

/** Runs `before` ahead of each of the page's uploads. @returns a live list of their sizes */
async function watchUploads(page: Page, before?: (count: number) => Promise<unknown> | undefined): Promise<number[]> {
  const sizes: number[] = [];
  await page.route(UPLOAD_URL, async (route) => {
    sizes.push(route.request().postDataJSON().length);
    await before?.(sizes.length);
    await route.continue();
  });
  return sizes;
}

(hasBrowser() ? describe : describe.skip)('the password history page', () => {
  let box: TestBox;
  let browser: Browser;
  const problems: (readonly string[])[] = [];
  beforeAll(async () => {
    const { port, options } = await fixedPorts();
    const parameters = [...PARAMETERS, '--url', `http://127.0.0.1:${port}/sync`, ...options];
    [box, browser] = await Promise.all([startBox({ parameters, isInMemory: true }), startBareBrowser()]);
  });
  afterAll(async () => {
    await browser?.close();
    await box?.stop();
  });
  afterEach(async () => {
    for (const context of browser.contexts()) await context.close();
    expect(problems.splice(0).flat()).toEqual([]);
  });

  /** Creates an account whose device has saved and then deleted these logins. */
  async function newUser(deleted: readonly Cleartext[], { locale = 'en-US', server = box } = {}) {
    const email = newAddress();
    const device = await createEncryptingDevice(server, { email, password: PASSWORD });
    await device.upload(deleted);
    await device.remove(deleted);
    const context = await browser.newContext({ locale });
    context.setDefaultTimeout(60_000);
    problems.push(problemsIn(context));
    await context.addInitScript({ content: axe.source });
    const page = await context.newPage();
    const submit = async (form: string) => {
      await page.locator(`#${form} [name=email]`).fill(email);
      await page.locator(`#${form} [name=password]`).fill(PASSWORD);
      await page.keyboard.press('Enter');
    };
    const signIn = async () => {
      await submit('history-password');
      await page.locator('#history').waitFor();
      await idle(page);
    };
    const goto = () => page.goto(`${server.accountsUrl}/pages/password_history`);
    return { device, page, submit, signIn, goto, open: () => goto().then(signIn) };
  }

  test('is linked from the account page, asks for the second factor, and restores by keyboard', async () => {
    const deleted = [login('bank', { notes: { text: 'unknown to the page' } }), login('mail'), login('shop')];
    const { device, page, submit } = await newUser(deleted);
    await page.goto(`${box.accountsUrl}/pages/`);
    await submit('sign-in');
    await page.getByText('keeps your deleted and changed saved passwords for 30 days').waitFor();
    expect(await page.locator('#deletion').textContent()).toContain('also erases your password history');
    const { backupCodes } = await enroll(device.client, device.sessionToken);
    await page.getByRole('link', { name: 'Restore a saved password' }).click();
    await page.locator('#history-sign-in').getByText('First sync every device.').waitFor();
    await submit('history-password');
    await page.locator('#history-code').waitFor();
    expect(await findViolations({ page })).toEqual([]);
    await page.keyboard.type(backupCodes[0]);
    await page.keyboard.press('Enter');
    await page.getByText(/Your history is complete back to .*20\d\d/).waitFor();
    await idle(page);

    // Refresh, sign out, search, restore all, and then the rows.
    for (const key of 'Tab Tab Tab Tab Tab Space Tab Tab Space Tab Enter'.split(' ')) await page.keyboard.press(key);
    await page.getByRole('status').getByText('2 logins are restored.').waitFor();
    await idle(page);
    expect(await focused(page)).toBe('status');
    expect(await device.logins()).toEqual([deleted[0], deleted[2]]);
    expect(await rows(page)).toEqual(['https://mail.example ana ']);
  });

  test('reverts a password with a new time, and can undo that', async () => {
    const { device, page, open } = await newUser([]);
    await device.upload([login('bank'), login('same')]);
    await device.upload([login('bank', { password: 'overwritten' }), login('same', { timesUsed: 2 })]);
    const startedAt = Date.now() - 1000;
    await open();
    expect(await rows(page)).toEqual(['https://bank.example ana Restoring replaces the current password.']);
    expect(await press(page, 'Restore')).toMatch('1 login is restored.');
    const [reverted] = await device.logins();
    expect(reverted).toEqual(login('bank', { timePasswordChanged: expect.any(Number) }));
    expect(reverted?.['timePasswordChanged']).toBeGreaterThan(startedAt);
    expect(await headings(page)).toEqual(['1 login replaced by a restore']);

    // The label outlasts the page, and a device's next upload of the restored login.
    await device.upload([{ ...login('bank'), ...reverted, timesUsed: 2 }]);
    await open();
    expect(await press(page, 'Undo the restore')).toMatch('The restore of 1 login is undone.');
    expect(await device.logins()).toMatchObject([{ password: 'overwritten' }, { id: 'same' }]);
    expect(await headings(page)).toEqual(['1 login changed']);
  });

  test('puts an old password into a login that was saved again, but not with the rest of its deletion', async () => {
    const { device, page, open } = await newUser([login('bank'), login('mail')]);
    const guess = { ...login('bank', { password: 'guess' }), id: 'guess' };
    await device.upload([guess]);
    await open();
    expect(await press(page, 'Restore')).toMatch('1 login is restored.');
    expect(await device.logins()).toEqual([guess, login('mail')]);
    expect(await press(page, 'Use the old password')).toMatch('1 login is restored.');
    expect(await device.logins()).toMatchObject([{ id: 'guess', password: 'secret-bank' }, { id: 'mail' }]);
    expect(await headings(page)).toEqual(['1 login replaced by a restore']);
  });

  test("tells similar logins apart, warns of a renamed one, and starts on a phone's first screen", async () => {
    const shop = { hostname: 'https://xn--bcher-kva.example', formSubmitURL: 'https://sso.example' };
    const { device, page, open } = await newUser([login('books', shop)]);
    const guess = login('guess', { ...shop, password: 'guess' });
    await device.upload([guess]);
    await device.upload([{ ...guess, username: 'other' }]);
    await page.setViewportSize({ width: 390, height: 664 });
    await open();
    await page.getByRole('searchbox').fill('büch');
    expect((await fullRows(page)).at(-1)).toMatch(
      /^https:..bücher.example ana https:..xn--bcher-kva.example Form sent to https:..sso.example Was in use since Nov 1\d, 2023.* was renamed/,
    );
    await page.evaluate(() => scrollTo(0, 0));
    expect((await page.locator('.site').first().boundingBox())?.y).toBeLessThan(500);
  });

  test('searches and restores 2,000 versions, with progress, and only those of the chosen deletion', async () => {
    const deleted = manyLogins(2000);
    const { device, page, open } = await newUser([login('earlier')]);
    await device.upload(deleted);
    await device.remove(deleted);
    await open();
    expect(await headings(page)).toEqual(['2,000 logins deleted', '1 login deleted']);
    expect(await rows(page)).toHaveLength(6);
    await button(page, 'Show more (1,995 left)').click();
    expect(await rows(page)).toHaveLength(106);
    await page.getByRole('checkbox', { name: 'site0007' }).check();
    await page.getByRole('searchbox').fill('SITE199 ana');
    expect(await page.locator('#history-count').innerText()).toBe('10 versions found.');
    // The filter has hidden site0007, which is no longer selected.
    for (const name of ['site1990', 'site1991']) await page.getByRole('checkbox', { name }).check();
    expect(await press(page, 'Restore selected (2)')).toMatch('2 logins are restored.');
    expect(await device.logins()).toEqual([deleted[1990], deleted[1991]]);

    await page.getByRole('searchbox').fill('');
    const progress: number[] = [];
    const readProgress = () => page.getByRole('progressbar', { name: 'Restoring…' }).getAttribute('value');
    const sizes = await watchUploads(page, async () => progress.push(Number(await readProgress())));
    expect(await press(page, 'Restore all 1,998')).toMatch('1,998 logins are restored.');
    expect(sizes).toEqual([...Array(19).fill(100), 98]);
    expect(progress).toEqual(sizes.map((_, index) => expect.closeTo((100 * index) / 1998)));
    expect(await device.logins()).toEqual(deleted);
    expect(await headings(page)).toEqual(['1 login deleted']);
  });

  test('reaches every one of many separate deletions', async () => {
    const { device, page, open } = await newUser([]);
    await device.upload(manyLogins(25));
    for (const one of manyLogins(25)) await device.remove([one]);
    await open();
    expect(await rows(page)).toHaveLength(20);
    await button(page, 'Show more (5 left)').click();
    expect((await rows(page)).at(-1)).toMatch('site0000');
  });

  test('splits an upload of large logins', async () => {
    const large = ['a', 'b', 'c'].map((id) => login(id, { notes: 'x'.repeat(800_000) }));
    const { device, page, open } = await newUser([]);
    for (const one of large) await device.upload([one]);
    await device.remove(large);
    await open();
    const sizes = await watchUploads(page);
    expect(await press(page, 'Restore all 3')).toMatch('3 logins are restored.');
    expect(sizes).toEqual([2, 1]);
  });

  test('uploads nothing when a restore is repeated after its response was lost', async () => {
    const { device, page, open } = await newUser(manyLogins(3));
    await open();
    await page.route(UPLOAD_URL, (route) => route.fetch().then(() => route.abort()), { times: 1 });
    expect(await press(page, 'Restore all 3')).toMatch('Some logins may be restored already.');
    const sizes = await watchUploads(page);
    expect(await press(page, 'Restore all 3')).toMatch('3 logins are restored.');
    expect(sizes).toEqual([]);
    expect(await device.logins()).toEqual(manyLogins(3));
  });

  test('keeps what a device uploads during a restore', async () => {
    const { device, page, open } = await newUser([login('edited'), login('plain'), login('retyped')]);
    await open();
    const edited = login('edited', { password: 'changed offline' });
    const retyped = { ...login('retyped', { password: 'typed again', formSubmitURL: '' }), id: 'typed' };
    const sizes = await watchUploads(page, (count) => (count === 1 ? device.upload([edited, retyped]) : undefined));
    expect(await press(page, 'Restore all 3')).toMatch(/^1 login is restored.* 2 logins were not restored/);
    expect(sizes).toEqual([3, 1]);
    expect(await device.logins()).toEqual([edited, login('plain'), retyped]);
    expect(await headings(page)).toContain('1 login that was saved again');
  });

  test('gives up while a device keeps uploading', async () => {
    const { device, page, open } = await newUser([login('bank')]);
    await open();
    const sizes = await watchUploads(page, () => device.upload([login('busy')]));
    expect(await press(page, 'Restore')).toMatch('A device keeps uploading passwords.');
    expect(sizes).toHaveLength(5);
  });

  test('decrypts with old keys, and encrypts with the collection key of a fresh start after the listing', async () => {
    const { device, page, open } = await newUser([login('first')]);
    const startAfresh = async () => {
      await device.wipe();
      await device.putMeta(['passwords', 'history']);
      await device.putKeys({ hasCollectionKey: true });
    };
    await startAfresh();
    await device.upload([login('second')]);
    await startAfresh();
    await open();
    await startAfresh();
    for (const checkbox of await page.getByRole('checkbox').all()) await checkbox.check();
    expect(await press(page, 'Restore selected (2)')).toMatch('2 logins are restored.');
    expect(await device.logins()).toEqual([login('first'), login('second')]);
  });

  test('encrypts with the keys of a fresh start that ends just before its upload', async () => {
    const { device, page, open } = await newUser([login('bank')]);
    await open();
    const startAfresh = async () => {
      await device.wipe();
      await device.putMeta(['passwords', 'history']);
      await device.putKeys();
    };
    await watchUploads(page, (count) => (count === 1 ? startAfresh() : undefined));
    expect(await press(page, 'Restore')).toMatch('1 login is restored.');
    expect(await device.logins()).toEqual([login('bank')]);
  });

  test('reads the logins again if their keys change during the download', async () => {
    const { device, page, open } = await newUser([login('bank')]);
    await open();
    const replaceKeys = async (route: Route) => {
      await device.putKeys();
      await device.remove([login('bank')]);
      await route.continue();
    };
    await page.route('**/storage/passwords?full=1', replaceKeys, { times: 1 });
    expect(await press(page, 'Restore')).toMatch('1 login is restored.');
    expect(await device.logins()).toEqual([login('bank')]);
  });

  test('adds a version for a reverted login, but none for the tombstone of a deleted one', async () => {
    const { device, page, open } = await newUser([login('deleted')]);
    await device.upload([login('changed')]);
    await device.upload([login('changed', { password: 'overwritten' })]);
    await open();
    for (const checkbox of await page.getByRole('checkbox').all()) await checkbox.check();
    const listing = page.waitForResponse('**/password-history');
    expect(await press(page, 'Restore selected (2)')).toMatch('2 logins are restored.');
    const { versions } = await (await listing).json();
    expect(versions).toMatchObject([{ id: 'changed' }, { id: 'changed' }, { id: 'deleted' }]);
  });

  test('refuses to restore while passwords are not synced', async () => {
    const { device, page, open } = await newUser([login('bank')]);
    await open();
    await device.putMeta(['history']);
    expect(await press(page, 'Restore')).toMatch(/^The restore was stopped/);
    expect(await page.locator('#history-not-synced').innerText()).toMatch('Turn on passwords in the Sync settings');
    expect(await device.logins()).toEqual([]);
    expect(await page.getByRole('checkbox').isDisabled()).toBe(true);
    expect(await button(page, 'Restore').count()).toBe(0);
  });

  test('restores for devices that list the passwords engine only in meta/syncids', async () => {
    const { device, page, open } = await newUser([login('bank')]);
    await device.putSyncIds();
    await device.putMeta([]);
    await open();
    expect(await press(page, 'Restore')).toMatch('1 login is restored.');
    expect(await device.logins()).toMatchObject([{ id: 'bank', password: 'secret-bank' }]);
  });

  test('waits for a first sync that starts during a restore, and then uses its keys', async () => {
    const { device, page, open } = await newUser([login('bank')]);
    await page.clock.install();
    await open();
    await page.clock.pauseAt(Date.now() + 60_000);
    const startFirstSync = () => device.wipe().then(() => device.putMeta());
    const sizes = await watchUploads(page, (count) => (count === 1 ? startFirstSync() : undefined));
    await button(page, 'Restore').click();
    await page.getByRole('progressbar', { name: /uploading its data for the first time/ }).waitFor();
    await device.putKeys();
    await device.putMeta(['passwords', 'history']);
    expect(sizes).toEqual([1]);
    await page.clock.fastForward(10_000);
    await page.clock.resume();
    await page.getByRole('status').getByText('1 login is restored.').waitFor();
    expect(await device.logins()).toEqual([login('bank')]);
  });

  test('gives up while uploads stay unavailable', async () => {
    const { page, open } = await newUser([login('bank')]);
    await open();
    await page.route(UPLOAD_URL, refuseAsBusy);
    expect(await press(page, 'Restore')).toMatch('in a few minutes. If this continues, tell the operator');
  });

  test('can erase the history while the logins are unavailable', async () => {
    const { page, open } = await newUser([login('bank')]);
    await page.route('**/storage/meta/global', refuseAsBusy);
    await open();
    expect(await page.locator('#status').innerText()).toMatch('Try again in a few minutes.');
    await page.getByText('Erase now').click();
    expect(await press(page, 'Erase my history')).toMatch('Your password history is erased.');
  });

  test('shows hostile values as text, counts damaged versions, and has no password in its DOM', async () => {
    const { device, page, open } = await newUser([
      login('bidi', { username: 'ana\u202Egro.knab' }),
      login('html', { username: '<img src=x onerror=alert(1)>', formSubmitURL: null, httpRealm: '<b>realm</b>' }),
      login('long', { username: 'w'.repeat(100_000) }),
      login('malformed', { password: 7 }),
      login('unnamed', { username: '' }),
    ]);
    const damaged = ['not JSON', 'null', '{"ciphertext":"AAAA","IV":"AAAA","hmac":"00"}'];
    const records = damaged.map((payload, index) => ({ id: `damaged${index}`, payload }));
    await device.uploadPayloads(records);
    await device.remove(records);
    await open();
    expect(await rows(page)).toEqual([
      'https://bidi.example ana[U+202E]gro.knab ',
      'https://html.example <img src=x onerror=alert(1)> (<b>realm</b>) ',
      `https://long.example ${'w'.repeat(60)}…${'w'.repeat(60)} `,
      'https://unnamed.example No username ',
    ]);
    expect(await page.locator('#history-unreadable').innerText()).toMatch('4 versions are not listed');
    expect(await page.content()).not.toContain('secret-');
    expect(await findViolations({ page })).toEqual([]);
    await press(page, 'Restore all 4');
    expect((await device.logins())[0]).toMatchObject({ username: 'ana\u202Egro.knab' });
  });

  test('erases the history and turns it off, each after a confirmation, and turns it on again', async () => {
    const { device, page, open } = await newUser([login('erased')]);
    const deleteAndList = async (id: string) => {
      await device.upload([login(id)]);
      await device.remove([login(id)]);
      await press(page, 'Refresh the list');
      return rows(page);
    };
    await open();
    await page.getByText('Erase now').click();
    expect(await rows(page)).toHaveLength(1);
    expect(await press(page, 'Erase my history')).toBe('Your password history is erased.');
    expect(await focused(page)).toBe('status');
    expect(await deleteAndList('kept')).toEqual(['https://kept.example ana ']);
    await page.getByText('Turn off password history').click();
    expect(await press(page, 'Erase and turn off')).toMatch('Password history is off');
    expect(await deleteAndList('lost')).toEqual([]);
    expect(await findViolations({ page })).toEqual([]);
    expect(await press(page, 'Turn on password history')).toBe('Password history is on.');
    expect(await deleteAndList('later')).toEqual(['https://later.example ana ']);
  });

  test.each<[string, string, (page: Page) => Promise<unknown>]>([
    ['expires', 'Sign in again to continue.', (page) => page.clock.setSystemTime(Date.now() + 3_600_000)],
    ['is signed out', 'You are signed out.', (page) => button(page, 'Sign out').click()],
    ['is left', '', (page) => page.evaluate(() => dispatchEvent(new Event('pagehide')))],
    [
      'is signed out during a restore',
      'You are signed out.',
      async (page) => {
        await page.route(UPLOAD_URL, () => button(page, 'Sign out').click(), { times: 1 });
        await button(page, 'Restore').click();
      },
    ],
    [
      'is rejected by the server',
      'Sign in again to continue.',
      async (page) => {
        await page.route(UPLOAD_URL, (route) => route.fulfill({ status: 401 }), { times: 1 });
        await button(page, 'Restore').click();
      },
    ],
  ])('drops the logins when its session %s, and continues after a new sign-in', async (_name, message, end) => {
    const { device, page, open, signIn } = await newUser([login('bank')]);
    await page.clock.install();
    await open();
    await end(page);
    await page.locator('#history-sign-in').waitFor();
    if (message !== '') await page.locator('#history-sign-in').getByText(message).waitFor();
    expect(await page.content()).not.toContain('bank.example');
    expect(await page.locator('[name=password]').inputValue()).toBe('');
    await until('signed out', async () => (await device.client.attachedClients(device.sessionToken)).length === 1);
    await page.clock.setSystemTime(Date.now());
    await signIn();
    expect(await press(page, 'Restore')).toMatch('1 login is restored.');
  });

  test.each([
    ['en-US', '7 logins deleted'],
    ['pt-BR', '7 credenciais excluídas'],
  ])('has no axe-core violations in %s', async (locale, heading) => {
    const { page, goto, signIn } = await newUser(manyLogins(7), { locale });
    await goto();
    expect(await findViolations({ page })).toEqual([]);
    await signIn();
    expect(await headings(page)).toEqual([heading]);
    await page.getByRole('checkbox').first().check();
    for (const summary of await page.locator('summary').all()) await summary.click();
    expect(await findViolations({ page })).toEqual([]);
  });

  test('works on a box whose tokens name another port for storage', async () => {
    const server = await startBox({ parameters: PARAMETERS, isInMemory: true });
    try {
      expect(new URL(server.storageUrl).port).not.toBe(new URL(server.accountsUrl).port);
      const { page, open } = await newUser([login('bank')], { server });
      await open();
      expect(await press(page, 'Restore')).toMatch('1 login is restored.');
    } finally {
      await server.stop();
    }
  });
});
