/** Tests the README's quick start: `npm start`, then two `npx picl-idp firefox` browsers that sync with each other. */

import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { createAccountsClient } from '../../../../app/client/client.ts';
import { waitForLastEmail } from '../../../../tools/prove/services/mailbox.ts';
import { enroll, totpCode } from '../../../support/authenticator.ts';
import { startBox, type TestBox } from '../../../support/box.ts';
import { hasFirefox, type TestFirefox } from '../../../support/firefox.ts';
import { signalProcess } from '../../../support/processes.ts';
import { signUp, startSyncingFirefox, syncs } from '../../../support/syncing-firefox.ts';
import { dataOf, type FirefoxData } from './support/firefox-data.ts';

const STEP_MS = 120_000;
const ANA = { email: 'ana@example.org', password: 'a long password' };
const BOOKMARK = { title: 'The tide tables', url: 'https://tides.example/lisbon' };
const BANK = { origin: 'https://bank.example', username: 'ana', password: 'a secret of the bank' };
const SHOP = { origin: 'https://shop.example', username: 'ana', password: 'a secret of the shop' };
const PAGE = 'https://news.example/today';
const OTHER_PAGE = 'https://news.example/yesterday';
const ADDON = 'notes@example.org';

(hasFirefox() ? describe : describe.skip)('a user with two Firefox profiles', () => {
  let box: TestBox;
  let first: TestFirefox;
  let second: TestFirefox;
  let onFirst: FirefoxData;
  let onSecond: FirefoxData;
  beforeAll(async () => {
    box = await startBox();
    await signUp(box, ANA);
    first = await startSyncingFirefox(box, ANA, 'by command');
    onFirst = dataOf(first);
  }, STEP_MS);
  afterAll(async () => {
    await Promise.all([first?.stop(), second?.stop()]);
    await box?.stop();
  }, STEP_MS);

  test(
    'syncs bookmarks, history, passwords and tabs to the second profile',
    async () => {
      const tab = `${box.accountsUrl}/__version__`;
      await first.addBookmark(BOOKMARK);
      await onFirst.visit(PAGE, 'Today');
      await onFirst.saveLogin(BANK);
      await onFirst.installAddon(ADDON);
      await (await first.browser.newPage()).goto(tab);
      await syncs(first);
      second = await startSyncingFirefox(box, ANA, 'by command');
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
      const before = (await client.syncData(sessionToken)).collections['bookmarks'];
      expect(before).toBeGreaterThan(0);
      const devices = (await client.attachedClients(sessionToken)).filter(({ deviceId }) => deviceId !== null);
      const used = expect.objectContaining({ lastSyncTime: expect.any(Number) });
      expect(devices).toEqual([used, used]);

      await client.deleteSyncData(ANA);
      expect((await client.syncData(sessionToken)).collections).toEqual({});
      await syncs(first);
      expect((await client.syncData(sessionToken)).collections['bookmarks']).toBe(before);
      expect(await first.bookmarks()).toContainEqual(BOOKMARK);
    },
    STEP_MS,
  );

  test(
    'signs in with a code, and gets the bookmarks into a new profile after a reset with the recovery key',
    async () => {
      const client = createAccountsClient({ url: box.accountsUrl });
      const { sessionToken, keyFetchToken = '', unwrapBkey } = await client.login({ ...ANA, keys: true });
      const recoveryKey = await client.createRecoveryKey(
        sessionToken,
        await client.fetchKeys({ keyFetchToken, unwrapBkey }),
      );
      const { secret, backupCodes } = await enroll(client, sessionToken);
      await syncs(first);

      const { email } = ANA;
      const { passwordForgotToken } = await client.sendForgotCode(email);
      const { headers } = await waitForLastEmail(box.mailUrl, email, 6);
      const accountResetToken = await client.verifyForgotCode(passwordForgotToken, headers['x-recovery-code'] ?? '');
      await client.verifyResetCode(accountResetToken, backupCodes[0]);
      const password = 'the new password';
      await client.resetAccount({ accountResetToken, email, newPassword: password, recoveryKey });

      const third = await startSyncingFirefox(box, {
        email,
        password,
        code: () => totpCode(secret, Date.now() + 30_000),
      });
      try {
        await syncs(third);
        expect(await third.bookmarks()).toContainEqual(BOOKMARK);
      } finally {
        await third.stop();
      }
    },
    STEP_MS,
  );
});
