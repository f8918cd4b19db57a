/** Real Firefox downloads the connect page's files, and is configured by nothing else. */

import { appendFileSync, copyFileSync, cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { externalPreferences } from '../../../app/box/external-accounts/firefox-preferences.ts';
import { autoConfigFiles } from '../../../app/platform/firefox/firefox-preferences.ts';
import { startBox, type TestBox } from '../../../tools/rigs/box.ts';
import { hasFirefox, startFirefox, type TestFirefox } from '../../../tools/rigs/firefox.ts';
import { FIREFOX_WAIT, signIn, signUp, syncs } from '../../../tools/rigs/syncing-firefox.ts';
import { until } from '../../../tools/waiting.ts';
import { fixedPorts } from '../../support/ports.ts';
import { tempDir } from '../../support/temp-dir.ts';

jest.setTimeout(240_000);

declare const Services: {
  dirsvc: { get(name: string, type: unknown): { path: string } };
  prefs: { getIntPref(name: string, fallback: number): number };
};
declare const Ci: { nsIFile: unknown };
declare const ChromeUtils: { importESModule(name: string): { Weave: { Service: { storageURL: string } } } };

const ANA = { email: 'ana@example.org', password: 'a long password' };
const FILE_NAMES = ['user.js', 'autoconfig.js', 'firefox.cfg'];

(hasFirefox() ? describe : describe.skip)("the connect page's files", () => {
  const installation = tempDir();
  const script = join(installation, 'firefox.cfg');
  const downloads = { local: tempDir(), external: tempDir() };
  const boxes = {} as Record<keyof typeof downloads, TestBox>;
  let program: string;
  let firefox: TestFirefox;

  async function download(pageUrl: string, folder: string): Promise<void> {
    const preferences = {
      'browser.download.folderList': 2,
      'browser.download.dir': folder,
      'browser.download.alwaysOpenPanel': false,
    };
    firefox = await startFirefox({ accountsUrl: pageUrl, userJs: '', preferences });
    const page = await firefox.browser.newPage();
    await page.goto(`${pageUrl}/connect_another_device`);
    for (const summary of await page.$$('summary')) await summary.click();
    for (const name of FILE_NAMES) {
      await page.locator(`a[download="${name}"]`).click();
      const file = join(folder, name);
      await until(`the download of ${name}`, () => existsSync(file) && readFileSync(file).length > 0, FIREFOX_WAIT);
    }
  }

  beforeAll(async () => {
    boxes.local = await startBox();
    const { port, options } = await fixedPorts();
    const address = [...options, '--url', `http://127.0.0.1:${port}/sync`];
    boxes.external = await startBox({
      parameters: ['--accounts', boxes.local.accountsUrl, '--sign-up', 'open', ...address],
    });
    await signUp(boxes.local, ANA);
    await download(boxes.local.accountsUrl, downloads.local);
    await firefox.stop();
    await download(boxes.external.accountsUrl, downloads.external);
    // AutoConfig changes the installation, so it gets a copy without links to the system's files.
    const systemProgram = await firefox.run(() => Services.dirsvc.get('XREExeF', Ci.nsIFile).path);
    cpSync(dirname(systemProgram), installation, { recursive: true, dereference: true, filter: existsSync });
    program = join(installation, basename(systemProgram));
    await firefox.stop();
  });
  afterEach(() => firefox?.stop());
  afterAll(() => Promise.all(Object.values(boxes).map((box) => box.stop())));

  function installAutoConfig(folder: string): void {
    copyFileSync(join(folder, 'autoconfig.js'), join(installation, 'defaults/pref/autoconfig.js'));
    copyFileSync(join(folder, 'firefox.cfg'), script);
  }

  const startWithAutoConfig = () => startFirefox({ accountsUrl: boxes.local.accountsUrl, program, userJs: '' });

  async function expectSyncWith({ storageUrl }: TestBox): Promise<void> {
    await signIn(firefox, ANA);
    await syncs(firefox);
    expect(await firefox.storageUrl()).toMatch(`${storageUrl}/1.5/`);
  }

  const pairingVersion = () => firefox.run(() => Services.prefs.getIntPref('identity.fxaccounts.pairing.version', 0));

  async function signOut(): Promise<void> {
    await firefox.signOut();
    await until('the reset', async () => (await firefox.preference('services.sync.username')) === '', FIREFOX_WAIT);
  }

  describe.each(['local', 'external'] as const)('with %s accounts', (mode) => {
    test('user.js makes Firefox sync with the server', async () => {
      const userJs = readFileSync(join(downloads[mode], 'user.js'), 'utf8');
      firefox = await startFirefox({ accountsUrl: boxes.local.accountsUrl, userJs });
      await expectSyncWith(boxes[mode]);
      expect(await pairingVersion()).toBe(1);
    });

    test('AutoConfig makes Firefox sync with the server, also after a sign-out', async () => {
      installAutoConfig(downloads[mode]);
      firefox = await startWithAutoConfig();
      await expectSyncWith(boxes[mode]);
      await signOut();
      await expectSyncWith(boxes[mode]);
      expect(await pairingVersion()).toBe(1);
    });
  });

  test('AutoConfig for Mozilla accounts survives a sign-out', async () => {
    const { accountsUrl } = boxes.local;
    const preferences = {
      ...externalPreferences({ accounts: 'mozilla', tokensUrl: boxes.external.tokensUrl }),
      // The local box replaces Mozilla as the built-in accounts server, for which Firefox runs no discovery.
      'identity.fxaccounts.allowHttp': true,
      'identity.fxaccounts.remote.root': accountsUrl,
      'identity.fxaccounts.auth.uri': `${accountsUrl}/v1`,
      'identity.fxaccounts.remote.oauth.uri': `${accountsUrl}/v1`,
      'identity.fxaccounts.remote.profile.uri': `${accountsUrl}/profile/v1`,
    };
    for (const { path, text } of autoConfigFiles(preferences)) writeFileSync(join(installation, path), text);
    firefox = await startWithAutoConfig();
    await expectSyncWith(boxes.external);
    await signOut();
    await expectSyncWith(boxes.external);
  });

  test('AutoConfig runs in the sandbox', async () => {
    installAutoConfig(downloads.local);
    appendFileSync(script, 'defaultPref("test.services", typeof Services);\n');
    firefox = await startWithAutoConfig();
    expect(await firefox.preference('test.services')).toBe('undefined');
  });
});
