/** Two Firefoxes keep syncing through a change of address on the account page, and a third gets all their logins. */

import { expect, test } from '@jest/globals';
import { waitForEmails } from '../../../tools/prove/services/mailbox.ts';
import { startBox } from '../../../tools/rigs/box.ts';
import { hasFirefox, type TestFirefox } from '../../../tools/rigs/firefox.ts';
import { FIREFOX_WAIT, signUp, startSyncingFirefox, submitForm, syncs } from '../../../tools/rigs/syncing-firefox.ts';
import { until } from '../../../tools/waiting.ts';
import { dataOf } from '../../app/services/syncstorage/support/firefox-data.ts';
import { poll } from './send-tab.ts';

const ANA = { email: 'ana@example.org', password: 'the account password' };
const NEW_EMAIL = 'Ana.New@example.net';
const SITES = ['before', 'unsynced', 'after-first', 'after-second'] as const;

(hasFirefox() ? test : test.skip)(
  'a change of address signs no device out, and loses no login',
  async () => {
    await using cleanup = new AsyncDisposableStack();
    const box = cleanup.adopt(await startBox(), async ({ stop }) => void (await stop()));
    await signUp(box, ANA);
    const open = async (user: typeof ANA) => {
      const firefox = cleanup.adopt(await startSyncingFirefox(box, user), ({ stop }) => stop());
      await syncs(firefox);
      await dataOf(firefox).syncOnlyOnRequest();
      return firefox;
    };
    const save = (firefox: TestFirefox, site: (typeof SITES)[number]) =>
      dataOf(firefox).saveLogin({ origin: `https://${site}.example`, username: 'ana', password: site });
    const expectAllLogins = async (firefox: TestFirefox) => {
      for (const site of SITES) expect(await dataOf(firefox).passwords(`https://${site}.example`)).toEqual([site]);
    };
    const stateOf = async (firefox: TestFirefox) => {
      const { deviceId, scopedKeys } = (await firefox.signedInUser()) ?? {};
      return { deviceId, scopedKeys, storageUrl: await firefox.storageUrl() };
    };
    const first = await open(ANA);
    await save(first, 'before');
    await syncs(first);
    const second = await open(ANA);
    await save(second, 'unsynced');
    const before = [await stateOf(first), await stateOf(second)];

    const page = await first.browser.newPage();
    await page.goto(`${box.accountsUrl}/settings`);
    await page.locator('summary::-p-text(Change email address)').click();
    await submitForm(page, 'request-email', { email: NEW_EMAIL });
    await submitForm(page, 'reauthenticate', { password: ANA.password });
    const codeAt = async (email: string, count: number) =>
      (await waitForEmails(box.mailUrl, email, count)).at(-1)?.headers['x-email-change-code'] ?? '';
    // The sign-up sent two emails.
    const codes = { newCode: await codeAt(NEW_EMAIL, 1), currentCode: await codeAt(ANA.email, 3) };
    await submitForm(page, 'change-email', { ...codes, password: ANA.password });
    await page.locator('#status::-p-text(Your email address is changed)').wait();
    const showsNewEmail = async (firefox: TestFirefox) => (await firefox.signedInUser())?.email === NEW_EMAIL;
    await until('Firefox shows the new address', () => showsNewEmail(first), FIREFOX_WAIT);

    await save(first, 'after-first');
    await save(second, 'after-second');
    // Each one's first sync ends at a revoked storage token. Firefox would then start the next by itself.
    for (const firefox of [first, second, first, second, first]) await syncs(firefox);
    for (const firefox of [first, second]) await expectAllLogins(firefox);
    expect([await stateOf(first), await stateOf(second)]).toEqual(before);
    await second.run(poll);
    await until('the other Firefox shows the new address', () => showsNewEmail(second), FIREFOX_WAIT);

    await expectAllLogins(await open({ ...ANA, email: NEW_EMAIL.toLowerCase() }));
  },
  300_000,
);
