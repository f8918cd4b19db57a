/** A Firefox that its user has removed on the account page gets no further password. */

import { expect, test } from '@jest/globals';
import { createAccountsClient } from '../../../app/client/client.ts';
import { startBox } from '../../../tools/rigs/box.ts';
import { hasFirefox } from '../../../tools/rigs/firefox.ts';
import { FIREFOX_WAIT, signUp, startSyncingFirefox, syncs } from '../../../tools/rigs/syncing-firefox.ts';
import { until } from '../../../tools/waiting.ts';
import { dataOf } from '../../app/services/syncstorage/support/firefox-data.ts';

const ANA = { email: 'ana@example.org', password: 'a long password' };
const BANK = 'https://bank.example';

/** A global of Firefox's browser window. */
declare const fxAccounts: { device: { setLocalName(name: string): void } };

(hasFirefox() ? test : test.skip)(
  'a removed profile gets no password that is saved afterwards, while a second profile does',
  async () => {
    await using cleanup = new AsyncDisposableStack();
    const box = cleanup.adopt(await startBox({ isInMemory: true }), async ({ stop }) => void (await stop()));
    await signUp(box, ANA);
    const open = async () => {
      const firefox = cleanup.adopt(await startSyncingFirefox(box, ANA), ({ stop }) => stop());
      await dataOf(firefox).syncOnlyOnRequest();
      await syncs(firefox);
      return firefox;
    };
    const desk = await open();
    const second = await open();
    const lost = await open();
    await until('the device', async () => (await lost.signedInUser())?.deviceId !== undefined, FIREFOX_WAIT);
    await lost.run(() => fxAccounts.device.setLocalName('Lost laptop'));
    const client = createAccountsClient({ url: box.accountsUrl });
    const { sessionToken } = await client.login(ANA);
    await until('its name', async () =>
      (await client.devices(sessionToken)).some(({ name }) => name === 'Lost laptop'),
    );
    await dataOf(desk).saveLogin({ origin: BANK, username: 'ana', password: 'before the loss' });
    for (const firefox of [desk, second, lost]) await syncs(firefox);
    expect(await dataOf(lost).passwords(BANK)).toEqual(['before the loss']);

    const page = await desk.browser.newPage();
    await page.goto(`${box.accountsUrl}/settings`);
    await page.locator('#clients button[aria-label*="Lost laptop"]').click();
    await page.waitForSelector('#status ::-p-text(That device or app is signed out)');
    await dataOf(desk).changePassword(BANK, 'after the loss');
    // One attempt each, because a 401 would fail it.
    for (const firefox of [desk, second])
      expect(await firefox.sync()).toMatchObject({ login: 'success.login', sync: 'success.sync' });
    // The first attempt has the old storage token, and the others ask for a new one.
    for (let attempt = 0; attempt < 3; attempt += 1) await lost.sync();

    expect(await dataOf(second).passwords(BANK)).toEqual(['after the loss']);
    expect(await dataOf(lost).passwords(BANK)).toEqual(['before the loss']);
  },
  300_000,
);
