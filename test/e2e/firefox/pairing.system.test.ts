/** Real Firefox syncs a bookmark and shows a pairing code. A simulated phone scans it, and reads the bookmark. */

import { afterAll, beforeAll, describe, expect, jest, test } from '@jest/globals';
import type { Browser } from 'playwright-core';
import { createAccountsClient } from '../../../app/client/client.ts';
import { SYNC_SCOPE } from '../../../app/domain/oauth/scopes.ts';
import { startBox, type TestBox } from '../../../tools/rigs/box.ts';
import { hasBrowser, startBareBrowser } from '../../../tools/rigs/browser.ts';
import { hasFirefox, type TestFirefox } from '../../../tools/rigs/firefox.ts';
import { FIREFOX_WAIT, startSyncingFirefox, submitForm, syncs } from '../../../tools/rigs/syncing-firefox.ts';
import { until } from '../../../tools/waiting.ts';
import { enroll, totpCode } from '../../support/authenticator.ts';
import { fixedPorts } from '../../support/ports.ts';
import { readBookmarks, scanScreenshot, simulatePhone } from '../../support/simulated-phone.ts';

jest.setTimeout(180_000);

const USER = { email: 'ana@example.org', password: 'a generated password' };
const BOOKMARK = { title: 'Seen on the phone', url: 'https://example.org/paired' };

(hasFirefox() && hasBrowser() ? describe : describe.skip)('pairing with TOTP and a path prefix', () => {
  let box: TestBox;
  let firefox: TestFirefox;
  let chromium: Browser;
  beforeAll(async () => {
    const { port, options: ports } = await fixedPorts();
    box = await startBox({ parameters: ['--url', `http://127.0.0.1:${port}/sync`, ...ports], isInMemory: true });
    chromium = await startBareBrowser();
  });
  afterAll(async () => {
    await firefox?.stop();
    await chromium?.close();
    await box?.stop();
  });

  test("gives the phone Firefox's key and bookmark, and leaves Firefox signed in", async () => {
    const client = createAccountsClient({ url: box.accountsUrl });
    const { sessionToken } = await client.createAccount({ ...USER, preVerified: true });
    const { secret, backupCodes } = await enroll(client, sessionToken);
    firefox = await startSyncingFirefox(box, { ...USER, code: () => backupCodes[0] });
    await firefox.addBookmark(BOOKMARK);
    await syncs(firefox);

    const page = await firefox.browser.newPage();
    await page.goto(`${box.accountsUrl}/connect_another_device`);
    await page.locator('#device-phone > summary').click();
    await Promise.all([page.waitForNavigation(), page.locator('a[href$="/pair"]').click()]);
    // The page asks Firefox for the address.
    await until('the address', () => page.$eval('input[name=email]', (input) => input.value !== ''), FIREFOX_WAIT);
    await submitForm(page, 'pair-password', { password: USER.password });
    // Enrollment may have used the current code.
    await submitForm(page, 'pair-code', { code: totpCode(secret, Date.now() + 30_000) });
    await page.waitForSelector('#qr-code', { visible: true });

    const phone = await simulatePhone(await chromium.newContext(), box.accountsUrl);
    await phone.open(await scanScreenshot(phone.page, await page.screenshot()));
    await submitForm(page, 'approve', { number: await phone.confirm() });
    const paired = await phone.redeem();

    const { k, kid } = (await firefox.signedInUser())?.scopedKeys[SYNC_SCOPE] ?? {};
    expect(paired.key).toMatchObject({ k, kid });
    expect(await readBookmarks(box.tokensUrl, paired)).toContainEqual(
      expect.objectContaining({ title: BOOKMARK.title, bmkUri: BOOKMARK.url }),
    );
    await page.waitForSelector('#pair-ended', { visible: true });
    expect(await page.$eval('#pair-outcome', ({ textContent }) => textContent)).toMatch('The phone is connected');
    expect(await firefox.checkSession()).toBe(true);
    expect(firefox.refused).toEqual([]);
  });
});
