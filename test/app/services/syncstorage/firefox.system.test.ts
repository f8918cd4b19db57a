/**
 * Follows the README for a closed server without email: an invitation, two-step authentication, two
 * `npx picl-idp firefox` browsers that sync with each other, and a forgotten password. Each test builds on the last.
 */

import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import type { Page } from 'puppeteer-core';
import { createAccountsClient } from '../../../../app/client/client.ts';
import { startBox, type TestBox } from '../../../../tools/rigs/box.ts';
import { hasFirefox, startFirefox, type TestFirefox } from '../../../../tools/rigs/firefox.ts';
import { signalProcess } from '../../../../tools/rigs/processes.ts';
import { signIn, submitForm, syncs } from '../../../../tools/rigs/syncing-firefox.ts';
import { eventually } from '../../../../tools/waiting.ts';
import { totpCode } from '../../../support/authenticator.ts';
import { piclIdp } from '../../../support/cli/picl-idp.ts';
import { dataOf, type FirefoxData } from './support/firefox-data.ts';

const STEP_MS = 240_000;
const ANA = { email: 'ana@example.org', password: 'a long password' };
const BOOKMARK = { title: 'The tide tables', url: 'https://tides.example/lisbon' };
const LAST_BOOKMARK = { title: 'The ferry times', url: 'https://ferry.example/lisbon' };
const BANK = { origin: 'https://bank.example', username: 'ana', password: 'a secret of the bank' };
const SHOP = { origin: 'https://shop.example', username: 'ana', password: 'a secret of the shop' };
const PAGE = 'https://news.example/today';
const OTHER_PAGE = 'https://news.example/yesterday';
const ADDON = 'notes@example.org';

/** Returns the arguments with which the README runs a command. */
function readmeArguments(command: string): readonly string[] {
  const [, found] = new RegExp(`^${command} ([^#\\n]+)`, 'm').exec(readFileSync('README.md', 'utf8')) ?? [];
  if (found === undefined) throw new Error(`README.md does not run ${command}`);
  return found.trim().split(' ');
}

const visible = (page: Page, id: string) => page.locator(`#${id}`).setVisibility('visible');
const textOf = (page: Page, id: string) =>
  visible(page, id)
    .map(({ textContent }) => textContent ?? '')
    .wait();
const shows = (page: Page, text: string) =>
  eventually(async () => expect(await textOf(page, 'status')).toContain(text));

async function openTab(firefox: TestFirefox, url: string): Promise<Page> {
  const page = await firefox.browser.newPage();
  await page.goto(url);
  return page;
}

(hasFirefox() ? describe : describe.skip)('a user with two Firefox profiles', () => {
  let box: TestBox;
  let first: TestFirefox;
  let second: TestFirefox;
  let onFirst: FirefoxData;
  let onSecond: FirefoxData;
  let totpSecret: string;
  let backupCodes: string[];
  let recoveryKey: string;
  const backupCode = () => backupCodes.pop() ?? '';
  const openFirefox = () => startFirefox({ accountsUrl: box.accountsUrl, foundBy: box.dataFolder });
  const operatorLink = async (action: string) => {
    const args = readmeArguments(`npx picl-idp accounts ${action}`);
    return (await piclIdp(['accounts', action, ...args, '--data', box.dataFolder])).stdout.trim();
  };

  beforeAll(async () => {
    // One test kills the storage service alone.
    box = await startBox({ parameters: [...readmeArguments('npm start --'), '--separate-processes'] });
    first = await openFirefox();
    onFirst = dataOf(first);
  }, STEP_MS);
  afterAll(async () => {
    await Promise.all([first?.stop(), second?.stop()]);
    await box?.stop();
  }, STEP_MS);

  test(
    'accepts an invitation, turns on two-step authentication and creates a recovery key',
    async () => {
      const { password } = ANA;
      const invitation = await openTab(first, await operatorLink('invite'));
      await submitForm(invitation, 'reset', { newPassword: password, again: password });
      await shows(invitation, 'password is set');
      await signIn(first, ANA);

      const page = await openTab(first, `${box.accountsUrl}/settings`);
      await visible(page, 'add-totp').click();
      await submitForm(page, 'reauthenticate', { password });
      totpSecret = await textOf(page, 'totp-secret');
      await submitForm(page, 'confirm-totp', { code: totpCode(totpSecret) });
      backupCodes = (await textOf(page, 'secret')).split('\n');
      await visible(page, 'saved').click();
      await visible(page, 'new-key').click();
      await submitForm(page, 'reauthenticate', { password, code: backupCode() });
      recoveryKey = await textOf(page, 'secret');
      await visible(page, 'saved').click();
      await visible(page, 'remove-key').wait();
      expect(await first.checkSession()).toBe(true);
    },
    STEP_MS,
  );

  test(
    'syncs bookmarks, history, passwords and tabs to the second profile',
    async () => {
      const tab = `${box.accountsUrl}/__version__`;
      await first.addBookmark(BOOKMARK);
      await onFirst.visit(PAGE, 'Today');
      await onFirst.saveLogin(BANK);
      await onFirst.installAddon(ADDON);
      await openTab(first, tab);
      await syncs(first);
      second = await openFirefox();
      // The setup may have used the current code.
      await signIn(second, { ...ANA, code: () => totpCode(totpSecret, Date.now() + 30_000) });
      onSecond = dataOf(second);
      await onSecond.installAddon(ADDON);
      await syncs(second);
      expect(await second.bookmarks()).toContainEqual(BOOKMARK);
      expect(await onSecond.visited(PAGE)).toBe('Today');
      expect(await onSecond.passwords(BANK.origin)).toEqual([BANK.password]);
      expect(await onSecond.tabsElsewhere()).toContain(tab);
    },
    STEP_MS,
  );

  test(
    'syncs changes back to the first profile, even if the storage service is killed',
    async () => {
      await onSecond.visit(OTHER_PAGE, 'Yesterday');
      await onSecond.saveLogin(SHOP);
      await onSecond.forget(PAGE);
      await onSecond.deleteLogin(BANK.origin);
      await onSecond.disableAddon(ADDON);
      const syncing = second.sync();
      const storage = (await box.processes()).find(({ command }) => command.includes('syncstorage.js'));
      signalProcess(storage?.pid, 'SIGKILL');
      await syncing;
      await syncs(second);
      await syncs(first);
      expect(await onFirst.visited(OTHER_PAGE)).toBe('Yesterday');
      expect(await onFirst.passwords(SHOP.origin)).toEqual([SHOP.password]);
      expect(await onFirst.visited(PAGE)).toBeUndefined();
      expect(await onFirst.passwords(BANK.origin)).toEqual([]);
      expect(await onFirst.isAddonDisabled(ADDON)).toBe(true);
      expect(await first.bookmarks()).toContainEqual(BOOKMARK);
    },
    STEP_MS,
  );

  test(
    'uploads nothing if nothing has changed',
    async () => {
      // Flush any uploads that the previous changes triggered.
      for (const one of [second, first]) await syncs(one);
      for (const data of [onFirst, onSecond]) await data.watchRequests();
      for (const one of [first, second]) await syncs(one);
      const writes = [...(await onFirst.changesAsked()), ...(await onSecond.changesAsked())];
      // Firefox treats viewing a tab as a change.
      expect(writes.filter((one) => one !== 'POST /storage/tabs')).toEqual([]);
    },
    STEP_MS,
  );

  test(
    'keeps local data after deleting the server data, and uploads it again on the next sync',
    async () => {
      const client = createAccountsClient({ url: box.accountsUrl });
      const { sessionToken } = await client.login(ANA);
      await client.verifySessionCode(sessionToken, backupCode());
      const before = (await client.syncData(sessionToken)).collections['bookmarks'];
      expect(before).toBeGreaterThan(0);
      const devices = (await client.attachedClients(sessionToken)).filter(({ deviceId }) => deviceId !== null);
      const used = expect.objectContaining({ lastSyncTime: expect.any(Number) });
      expect(devices).toEqual([used, used]);

      await client.deleteSyncData({ ...ANA, sessionToken });
      expect((await client.syncData(sessionToken)).collections).toEqual({});
      await syncs(first);
      expect((await client.syncData(sessionToken)).collections['bookmarks']).toBe(before);
      expect(await first.bookmarks()).toContainEqual(BOOKMARK);
    },
    STEP_MS,
  );

  test(
    'forgets the password, and loses no bookmark in a reset with the recovery key',
    async () => {
      // The second profile can then get the last bookmark only from the data that predates the reset.
      await second.signOut();
      await first.addBookmark(LAST_BOOKMARK);
      await syncs(first);

      const password = 'the new password';
      const page = await openTab(second, await operatorLink('reset-link'));
      await submitForm(page, 'reset', { newPassword: password, again: password });
      await submitForm(page, 'reset', { code: backupCode(), recoveryKey });
      await shows(page, 'Your synced data is kept');
      expect(await first.checkSession()).toBe(false);
      expect(await second.bookmarks()).not.toContainEqual(LAST_BOOKMARK);

      for (const firefox of [second, first]) {
        await signIn(firefox, { ...ANA, password, code: backupCode });
        await eventually(async () => expect(await firefox.checkSession()).toBe(true));
        await syncs(firefox);
        expect(await firefox.bookmarks()).toEqual(expect.arrayContaining([BOOKMARK, LAST_BOOKMARK]));
      }
    },
    STEP_MS,
  );
});
