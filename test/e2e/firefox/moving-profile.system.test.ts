/** Follows the guide that moves a Firefox profile from one accounts service to another. */

import { afterAll, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { startBox, type TestBox } from '../../../tools/rigs/box.ts';
import { hasFirefox, startFirefox, type TestFirefox } from '../../../tools/rigs/firefox.ts';
import {
  FIREFOX_WAIT,
  signIn,
  signUp,
  startSyncingFirefox,
  submitForm,
  syncs,
} from '../../../tools/rigs/syncing-firefox.ts';
import { until } from '../../../tools/waiting.ts';
import { dataOf } from '../../app/services/syncstorage/support/firefox-data.ts';
import { tempDir } from '../../support/temp-dir.ts';

jest.setTimeout(240_000);

declare const ChromeUtils: { importESModule(name: string): Record<string, { prototype: object }> };
declare const Services: { prompt: object; prefs: { setBoolPref(name: string, value: boolean): void } };
declare const gSync: { openConnectAnotherDevice(entryPoint: string): Promise<void> };

const ANA = { email: 'ana@example.org', password: 'a long password' };
const BOOKMARK = { title: 'The tide tables', url: 'https://tides.example/lisbon' };
const LOGIN = { origin: 'https://tides.example', username: 'ana', password: 'high water' };

/** Makes Firefox act as if it had several profiles, and answers its prompt with the merge button, or else Cancel. */
function actAsUserWithSeveralProfiles(): void {
  const { FxAccountsWebChannelHelpers } = ChromeUtils.importESModule(
    'resource://gre/modules/FxAccountsWebChannel.sys.mjs',
  );
  Object.assign(FxAccountsWebChannelHelpers?.prototype ?? {}, {
    _selectableProfilesEnabled: () => true,
    _getCurrentProfileName: () => 'Work',
    _getAllProfiles: async () => [],
  });
  Services.prompt = { confirmEx: (...parameters: string[]) => (/merge/i.test(parameters[4] ?? '') ? 0 : 1) };
}

(hasFirefox() ? describe : describe.skip)('a profile that has synced with another server', () => {
  let former: TestBox;
  let box: TestBox;
  let firefox: TestFirefox;
  beforeAll(async () => {
    [former, box] = await Promise.all([startBox(), startBox()]);
    await Promise.all([signUp(former, ANA), signUp(box, ANA)]);
  });
  afterAll(async () => {
    await firefox?.stop();
    await Promise.all([former?.stop(), box?.stop()]);
  });

  test('keeps its data, once the user sets the preference that the refused merge names', async () => {
    const profileFolder = tempDir();
    firefox = await startFirefox({ accountsUrl: former.accountsUrl, profileFolder });
    await signIn(firefox, ANA);
    await firefox.addBookmark(BOOKMARK);
    await dataOf(firefox).saveLogin(LOGIN);
    await syncs(firefox);
    await firefox.signOut();
    await until('signed out', async () => (await firefox.signedInUser()) === undefined, FIREFOX_WAIT);
    await firefox.stop();

    firefox = await startFirefox({ accountsUrl: box.accountsUrl, profileFolder });
    await firefox.run(actAsUserWithSeveralProfiles);
    const page = await firefox.openSignIn();
    await submitForm(page, 'sign-in', ANA);
    const refusal = await page
      .locator('#status.refused')
      .map((status) => status.textContent)
      .wait();
    const [preference = ''] = /browser\.[\w.-]+/.exec(refusal ?? '') ?? [];
    await firefox.run((name: string) => Services.prefs.setBoolPref(name, true), preference);
    await submitForm(page, 'sign-in', ANA);
    await syncs(firefox);

    const other = await startSyncingFirefox(box, ANA);
    try {
      await syncs(other);
      expect(await other.bookmarks()).toContainEqual(BOOKMARK);
      expect(await dataOf(other).passwords(LOGIN.origin)).toEqual([LOGIN.password]);
    } finally {
      await other.stop();
    }
  });

  test('gets instructions from Connect another device', async () => {
    await firefox.run(() => gSync.openConnectAnotherDevice('preferences'));
    const target = await firefox.browser.waitForTarget((each) => each.url().includes('/connect_another_device'));
    const url = (await target.page())?.locator('#server-url').map((element) => element.textContent);
    expect(await url?.wait()).toBe(box.accountsUrl);
  });
});
