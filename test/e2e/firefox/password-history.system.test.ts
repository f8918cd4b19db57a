/** Real Firefox deletes and overwrites logins, and the user restores them on the password history page. */

import { expect, jest, test } from '@jest/globals';
import { startBox } from '../../../tools/rigs/box.ts';
import { hasFirefox, startFirefox, type TestFirefox } from '../../../tools/rigs/firefox.ts';
import { FIREFOX_WAIT, signIn, signUp, submitForm, syncs } from '../../../tools/rigs/syncing-firefox.ts';
import { until } from '../../../tools/waiting.ts';
import { dataOf } from '../../app/services/syncstorage/support/firefox-data.ts';

jest.setTimeout(600_000);

const ANA = { email: 'ana@example.org', password: 'the account password' };
const DELETED = Array.from({ length: 50 }, (_, index) => `https://site${index}.example`);
const OVERWRITTEN = 'https://overwritten.example';

/** Turns on the Rust logins store, which phones use too. ESR 153 ignores this, and keeps its JSON store. */
const PREFERENCES = { 'signon.storage.rust.enabled': true };
const RUST_VERSION_MIN = 157;

interface Engine {
  readonly overrideTelemetryName?: string;
}
declare const ChromeUtils: {
  importESModule(name: string): { readonly Service: { readonly engineManager: { get(name: string): Engine } } };
};
declare const Services: {
  readonly appinfo: { readonly version: string };
  readonly logins: { getAllLogins(): Promise<Record<'guid' | 'origin' | 'username' | 'password', string>[]> };
};

/** Runs inside Firefox, which also stores the account's own credentials as a login. */
async function readLogins(): Promise<string[]> {
  const logins = (await Services.logins.getAllLogins()).filter(({ origin }) => origin.startsWith('https:'));
  return logins.map(({ guid, origin, username, password }) => [origin, username, password, guid].join(' ')).sort();
}

/** Runs inside Firefox. */
function readEngine(): { version: number; isRust: boolean } {
  const { engineManager } = ChromeUtils.importESModule('resource://services-sync/service.sys.mjs').Service;
  const isRust = engineManager.get('passwords').overrideTelemetryName === 'rust-logins';
  return { version: Number.parseInt(Services.appinfo.version, 10), isRust };
}

async function syncInTurn(...devices: readonly TestFirefox[]): Promise<void> {
  for (const device of devices) await syncs(device);
}

(hasFirefox() ? test : test.skip)('three profiles end with the logins from before the mistake', async () => {
  await using cleanup = new AsyncDisposableStack();
  const box = await startBox({ parameters: ['--password-history', '30'], isInMemory: true });
  cleanup.defer(async () => void (await box.stop()));
  await signUp(box, ANA);
  const openProfile = async () => {
    const firefox = await startFirefox({ accountsUrl: box.accountsUrl, preferences: PREFERENCES });
    cleanup.defer(firefox.stop);
    await signIn(firefox, ANA);
    await syncs(firefox);
    await dataOf(firefox).syncOnlyOnRequest();
    const { version, isRust } = await firefox.run(readEngine);
    expect({ version, isRust }).toEqual({ version, isRust: version >= RUST_VERSION_MIN });
    return firefox;
  };
  const first = await openProfile();
  const second = await openProfile();
  const offline = await openProfile();

  for (const origin of [...DELETED, OVERWRITTEN])
    await dataOf(first).saveLogin({ origin, username: 'ana', password: `right-${origin}` });
  await syncInTurn(first, second, offline);
  const before = await first.run(readLogins);
  expect(before).toHaveLength(51);
  expect(await offline.run(readLogins)).toEqual(before);

  for (const origin of DELETED) await dataOf(first).deleteLogin(origin);
  await dataOf(first).changePassword(OVERWRITTEN, 'wrong');
  await syncInTurn(first, second);
  expect(await second.run(readLogins)).toEqual([expect.stringContaining(`${OVERWRITTEN} ana wrong `)]);

  const page = await first.browser.newPage();
  await page.goto(`${box.accountsUrl}/pages/password_history`);
  await submitForm(page, 'history-password', ANA);
  const textOf = (selector: string) => page.$eval(selector, ({ textContent }) => textContent ?? '');
  for (const [kind, message] of Object.entries({ deleted: '50 logins are restored', changed: '1 login is restored' })) {
    await page.waitForSelector('#history-refresh:enabled', { visible: true });
    await page.locator(`h3[id^=${kind}] + button`).click();
    await until(message, async () => (await textOf('#status')).includes(message), FIREFOX_WAIT);
  }

  await syncInTurn(second, offline, first, second, offline);
  for (const device of [first, second, offline]) {
    expect(await device.run(readLogins)).toEqual(before);
    expect(device.refused).toEqual([]);
  }

  // The user types two deleted logins again, wrongly, and deletes one guess on a single device.
  const [retyped = '', deletedAgain = ''] = DELETED;
  for (const origin of [retyped, deletedAgain]) await dataOf(first).deleteLogin(origin);
  await syncInTurn(first, second, offline);
  for (const origin of [retyped, deletedAgain])
    await dataOf(first).saveLogin({ origin, username: 'ana', password: 'guess' });
  await syncInTurn(first, second, offline);
  await dataOf(first).deleteLogin(deletedAgain);
  await syncs(first);
  await page.locator('#history-refresh').click();
  await page.waitForSelector('h3[id^=savedAgain]');
  for (const kind of ['savedAgain', 'deleted']) {
    await page.waitForSelector('#history-refresh:enabled', { visible: true });
    const oldest = (await page.$$(`h3[id^=${kind}] + button`)).at(-1);
    await oldest?.click();
    await page.waitForFunction((button) => !button?.isConnected, {}, oldest);
  }

  await syncInTurn(second, offline, first, second, offline);
  const withoutIds = (logins: readonly string[]) => logins.map((login) => login.replace(/ \S+$/, ''));
  for (const device of [first, second, offline])
    expect(withoutIds(await device.run(readLogins))).toEqual(withoutIds(before));
});
