/**
 * Tests service discovery in an unmodified Firefox that is configured with only the accounts URL. Slow, because it
 * drives a real browser.
 */

import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { startBox, type TestBox } from '../../../tools/rigs/box.ts';
import { hasFirefox, startFirefox, type TestFirefox } from '../../../tools/rigs/firefox.ts';

const STEP_MS = 90_000;

declare const openPreferences: (pane: string) => Promise<void>;
declare const gBrowser: { selectedBrowser: { contentDocument: Document | null } };

/** Runs inside Firefox. */
async function syncPaneTitle(): Promise<string> {
  await openPreferences('paneSync');
  for (let waits = 0; waits < 600; waits += 1) {
    const title = gBrowser.selectedBrowser.contentDocument?.getElementById('category-sync')?.textContent?.trim();
    if (title) return title;
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  throw new Error('the settings page has no pane for Sync');
}

(hasFirefox() ? describe : describe.skip)("Firefox configured with the box's URL and certificate", () => {
  let box: TestBox;
  let firefox: TestFirefox;
  beforeAll(async () => {
    box = await startBox({ parameters: ['--https'] });
    firefox = await startFirefox(box);
  }, STEP_MS);
  afterAll(async () => {
    await firefox?.stop();
    await box?.stop();
  }, STEP_MS);

  test(
    'starts sign-in at the root URL and discovers the token server',
    async () => {
      const page = await firefox.openSignIn();
      const { origin, pathname, searchParams } = new URL(page.url());
      expect({ origin, pathname }).toEqual({ origin: box.accountsUrl, pathname: '/' });
      expect(origin).toMatch('https://127.0.0.1:');
      expect(Object.fromEntries(searchParams)).toMatchObject({
        context: 'oauth_webchannel_v1',
        service: 'sync',
        response_type: 'code',
        scope: 'https://identity.mozilla.com/apps/oldsync profile',
        code_challenge_method: 'S256',
        code_challenge: expect.stringMatching(/^[\w-]{43}$/),
        keys_jwk: expect.stringMatching(/^[\w-]+$/),
      });
      expect(await firefox.preference('identity.sync.tokenserver.uri')).toBe(box.tokensUrl);
      expect(await firefox.signedInUser()).toBeUndefined();
    },
    STEP_MS,
  );

  test(
    'has the settings pane that the connection page names',
    async () => {
      const pane = await firefox.run(syncPaneTitle);
      const page = await firefox.browser.newPage();
      await page.goto(`${box.accountsUrl}/connect_another_device`);
      expect(await page.content()).toContain(`Open Settings, <em>${pane}</em>, and sign in.`);
    },
    STEP_MS,
  );

  test('contacts no external host', () => expect(firefox.refused).toEqual([]));
});
