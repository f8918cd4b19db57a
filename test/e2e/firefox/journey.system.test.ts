/**
 * End-to-end test of an account's lifecycle in Firefox, from sign-up to deletion. Slow, because it drives real
 * browsers.
 */

import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import type { Page } from 'puppeteer-core';
import { type AccountsClient, createAccountsClient } from '../../../app/client/client.ts';
import { deriveSyncKey } from '../../../app/client/scoped-keys.ts';
import { SYNC_SCOPE } from '../../../app/domain/oauth/scopes.ts';
import { createStorageReader } from '../../../app/services/syncstorage/sqlite/reader.ts';
import { toSyncTime } from '../../../app/services/syncstorage/times.ts';
import { waitForEmails } from '../../../tools/prove/services/mailbox.ts';
import { startBox, type TestBox } from '../../../tools/rigs/box.ts';
import { hasFirefox, startFirefox, type TestFirefox } from '../../../tools/rigs/firefox.ts';
import { type RecordingForwarder, startRecordingForwarder } from '../../../tools/rigs/recording-forwarder.ts';
import { FIREFOX_WAIT, signIn, syncs } from '../../../tools/rigs/syncing-firefox.ts';
import { until } from '../../../tools/waiting.ts';

const STEP_MS = 120_000;
const EMAIL = 'ana@example.org';
const FIREFOX_ID = '5882386c6d801776';
const PASSWORD = 'the first password';
const CHANGED = 'the second password';
const RESET = 'the third password';
const BOOKMARK = { title: 'The tide tables', url: 'https://tides.example/lisbon' };

(hasFirefox() ? describe : describe.skip)('a Firefox user', () => {
  let front: RecordingForwarder;
  let tokensFront: RecordingForwarder;
  let box: TestBox;
  let client: AccountsClient;
  let first: TestFirefox;
  let second: TestFirefox;
  /** Passwords and keys that must never reach the server. */
  const secrets: string[] = [PASSWORD, CHANGED, RESET];
  beforeAll(async () => {
    [front, tokensFront] = await Promise.all([startRecordingForwarder(), startRecordingForwarder()]);
    await openBox();
    client = createAccountsClient({ url: front.url });
    first = await startFirefox({ accountsUrl: front.url });
  }, STEP_MS);
  afterAll(async () => {
    await Promise.all([first?.stop(), second?.stop()]);
    await box?.stop();
    await Promise.all([front?.stop(), tokensFront?.stop()]);
  }, STEP_MS);

  async function openBox(dataFolder?: string): Promise<void> {
    box = await startBox({
      parameters: ['--public-url', front.url, '--token-url', tokensFront.url],
      ...(dataFolder === undefined ? {} : { dataFolder }),
    });
    for (const [forwarder, service] of [
      [front, 'webhead'],
      [tokensFront, 'tokenserver'],
    ] as const) {
      const [, port] = new RegExp(`"service":"${service}".*"port":(\\d+)`).exec(box.logs()) ?? [];
      forwarder.target = `http://127.0.0.1:${port}`;
    }
  }

  const fill = async (page: Page, form: string, values: Readonly<Record<string, string>>) => {
    for (const [name, value] of Object.entries(values)) await page.locator(`#${form} [name=${name}]`).fill(value);
    await page.locator(`#${form} button[type=submit]`).click();
  };
  /** Reads the `meta/global` record of the storage service's only user. */
  const storedGlobal = () => {
    const database = new DatabaseSync(join(box.dataFolder, 'records.sqlite'), { readOnly: true });
    const uid = Number(database.prepare('SELECT uid FROM users').get()?.['uid']);
    const reader = createStorageReader(database, () => toSyncTime(Date.now()));
    const { payload = '{}' } = reader.record({ uid, collection: 'meta' }, 'global') ?? {};
    database.close();
    return JSON.parse(payload);
  };
  /** Derives the expected Sync key from the password, independently of Firefox. */
  const expectedKey = async (password: string) => {
    const session = await client.login({ email: EMAIL, password, keys: true });
    const { kB } = await client.fetchKeys({
      keyFetchToken: session.keyFetchToken ?? '',
      unwrapBkey: session.unwrapBkey,
    });
    const made = await client.scopedKeyData(session.sessionToken, { clientId: FIREFOX_ID, scope: SYNC_SCOPE });
    await client.destroySession(session.sessionToken);
    const key = deriveSyncKey({ kB, keysChangedAt: made[SYNC_SCOPE]?.keyRotationTimestamp ?? 0 });
    const bytes = Buffer.from(kB, 'hex');
    secrets.push(kB, bytes.toString('base64url'), bytes.toString('base64'), key.k);
    return key;
  };

  test(
    'signs up, chooses what to sync, verifies the email address, and syncs',
    async () => {
      const page = await first.openSignIn();
      await page.locator('#to-sign-up').click();
      await page.locator('#sign-up [value=history]').click();
      await fill(page, 'sign-up', { email: EMAIL, newPassword: PASSWORD, again: PASSWORD });
      const [mail] = await waitForEmails(box.mailUrl, EMAIL, 1);
      const [link = ''] = /http:\S+verify_email\S+/.exec(JSON.stringify(mail)) ?? [];
      const mailed = await first.browser.newPage();
      await mailed.goto(link.replace(/[\\"<>].*$/, ''));
      await mailed.locator('#verify button').click();
      await until('signed in', async () => (await first.signedInUser())?.verified === true, FIREFOX_WAIT);
      const user = await first.signedInUser();
      const key = await expectedKey(PASSWORD);
      expect(user).toMatchObject({ email: EMAIL, deviceId: expect.stringMatching(/^[0-9a-f]{32}$/) });
      expect(user?.scopedKeys[SYNC_SCOPE]).toMatchObject(key);
      await first.addBookmark(BOOKMARK);
      await syncs(first);
      expect(storedGlobal().declined).toEqual(expect.arrayContaining(['history', 'creditcards']));
    },
    STEP_MS,
  );

  test(
    "gets no token to send to Mozilla's VPN, and keeps syncing",
    async () => {
      expect(await first.getsAccessToken(['profile', 'https://identity.mozilla.com/apps/vpn'])).toBe(false);
      expect(await first.getsAccessToken(['profile:uid'])).toBe(true);
      expect(await first.checkSession()).toBe(true);
      await syncs(first);
    },
    STEP_MS,
  );

  test(
    'gets the bookmark in a second Firefox after a server restart',
    async () => {
      await box.stop({ keepData: true });
      await openBox(box.dataFolder);
      second = await startFirefox({ accountsUrl: front.url });
      await signIn(second, { email: EMAIL, password: PASSWORD });
      await syncs(second);
      expect(await second.bookmarks()).toContainEqual(BOOKMARK);
      await syncs(first);
    },
    STEP_MS,
  );

  test(
    'changes the password: this Firefox stays signed in, the other must sign in again, and both keep their keys',
    async () => {
      const before = (await first.signedInUser())?.scopedKeys;
      const page = await first.browser.newPage();
      await page.goto(`${front.url}/settings`);
      await page.locator('#signed-in details:has(#change) summary').click();
      await fill(page, 'change', { oldPassword: PASSWORD, newPassword: CHANGED, again: CHANGED });
      await page.waitForSelector('#status ::-p-text(Your password is changed)');
      expect([await first.checkSession(), await second.checkSession()]).toEqual([true, false]);
      await syncs(first);
      await signIn(second, { email: EMAIL, password: CHANGED });
      await syncs(second);
      for (const firefox of [first, second]) expect((await firefox.signedInUser())?.scopedKeys).toEqual(before);
    },
    STEP_MS,
  );

  test(
    'signs out everywhere else: this Firefox keeps syncing, and the other is signed out',
    async () => {
      const page = await first.browser.newPage();
      await page.goto(`${front.url}/settings`);
      await page.locator('#sign-out-others').click();
      await page.waitForSelector('#status ::-p-text(All other devices and apps are signed out)');
      expect([await first.checkSession(), await second.checkSession()]).toEqual([true, false]);
      await syncs(first);
    },
    STEP_MS,
  );

  test(
    'resets a forgotten password, signs in again and gets new keys',
    async () => {
      const before = await expectedKey(CHANGED);
      const { passwordForgotToken } = await client.sendForgotCode(EMAIL);
      let code = '';
      await until(
        'the password reset email',
        async () => {
          const mails = JSON.stringify(await waitForEmails(box.mailUrl, EMAIL, 1));
          [, code = ''] = /complete_reset_password\S*?code=([0-9a-f]{32})/.exec(mails) ?? [];
          return code !== '';
        },
        FIREFOX_WAIT,
      );
      const accountResetToken = await client.verifyForgotCode(passwordForgotToken, code);
      await client.resetAccount({ accountResetToken, email: EMAIL, newPassword: RESET });
      expect(await first.checkSession()).toBe(false);
      await signIn(first, { email: EMAIL, password: RESET });
      await syncs(first);
      const after = (await first.signedInUser())?.scopedKeys[SYNC_SCOPE];
      const key = await expectedKey(RESET);
      expect(after).toMatchObject(key);
      expect(after?.k).not.toBe(before.k);
      expect(Number.parseInt(after?.kid ?? '', 10)).toBeGreaterThan(Number.parseInt(before.kid, 10));
    },
    STEP_MS,
  );

  test(
    'signs out, signs in again, and deletes the account',
    async () => {
      await first.signOut();
      await until('signed out', async () => (await first.signedInUser()) === undefined, FIREFOX_WAIT);
      const { sessionToken } = await client.login({ email: EMAIL, password: RESET });
      await until(
        'no other session',
        async () => (await client.attachedClients(sessionToken)).length === 1,
        FIREFOX_WAIT,
      );
      await signIn(first, { email: EMAIL, password: RESET });
      const page = await first.browser.newPage();
      await page.goto(`${front.url}/settings`);
      await page.locator('#signed-in details:has(#destroy) summary').click();
      await fill(page, 'destroy', { password: RESET });
      await page.waitForSelector('#status ::-p-text(begin in the settings of Firefox)');
      await until('signed out', async () => (await first.signedInUser()) === undefined, FIREFOX_WAIT);
      expect(await client.accountExists(EMAIL)).toBe(false);
    },
    STEP_MS,
  );

  test('never sent a password or key to the server, or contacted an external host', async () => {
    const received = [...front.received, ...tokensFront.received].join('\n');
    // Confirm that the recording works, by finding values that are sent openly.
    expect(received).toContain(EMAIL);
    expect(received).toContain('"keys_jwe"');
    expect(secrets.filter((secret) => received.includes(secret))).toEqual([]);
    expect([...first.refused, ...second.refused]).toEqual([]);
  });
});
