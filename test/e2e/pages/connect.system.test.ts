/** Tests the page for connecting a device in Chromium: at a public URL, and on a box with `--accounts`. */

import { readFileSync } from 'node:fs';
import { afterAll, afterEach, beforeAll, describe, expect, jest, test } from '@jest/globals';
import axe from 'axe-core';
import { type FastifyInstance, fastify } from 'fastify';
import type { Browser, Page } from 'playwright-core';
import { encodeQR } from 'qr';
import { createConnectPage } from '../../../app/box/external-accounts/connect-page.ts';
import { readPages, registerPages } from '../../../app/services/webhead/pages/pages.ts';
import { buildPages } from '../../../cli/release/pages.ts';
import { startBox, type TestBox } from '../../../tools/rigs/box.ts';
import { hasBrowser, problemsIn, startBrowser } from '../../../tools/rigs/browser.ts';
import { type AccountsStandIn, startAccountsStandIn } from '../../support/accounts-stand-in.ts';
import { fixedPorts } from '../../support/ports.ts';
import { tempDir } from '../../support/temp-dir.ts';
import { findViolations } from './accessibility-cases.ts';

jest.setTimeout(120_000);

const PUBLIC_URL = 'https://synchronization.of.a.household.example.test';
const TOKENS_URL = `${PUBLIC_URL}/1.0/sync/1.5`;
const LANGUAGES = [
  { locale: 'en-US', language: 'en', title: 'Connect a device' },
  { locale: 'pt-BR', language: 'pt-BR', title: 'Conectar um dispositivo' },
];
const NO_DNS = '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1';

const qrCodeOf = (url: string) => encodeQR(url, 'data-url', { border: 4, scale: 4 });
const urlCodesOn = (page: Page) =>
  page
    .locator('.url-code img')
    .evaluateAll((images: HTMLImageElement[]) => images.map((image) => image.naturalWidth > 0 && image.src));
const preferencesOn = (page: Page) => page.locator('ol ul li').allTextContents();

(hasBrowser() ? describe : describe.skip)('the connect page', () => {
  const pagesFolder = tempDir();
  let browser: Browser;
  let problems: readonly string[] = [];
  beforeAll(async () => {
    buildPages({ root: process.cwd(), folder: pagesFolder });
    browser = await startBrowser({ args: ['--no-sandbox', '--disable-dev-shm-usage', NO_DNS] });
  });
  afterAll(() => browser?.close());
  afterEach(async () => {
    for (const context of browser.contexts()) await context.close();
    expect(problems).toEqual([]);
  });

  /** @param app responds to the page's requests, in place of the network */
  async function openPage(url: string, locale: string, app?: FastifyInstance): Promise<Page> {
    const context = await browser.newContext({ locale });
    problems = problemsIn(context);
    await context.addInitScript({ content: axe.source });
    if (app !== undefined)
      await context.route('**', async (route) => {
        const response = await app.inject({ url: route.request().url(), headers: { 'accept-language': locale } });
        const headers = response.headers as Record<string, string>;
        await route.fulfill({ status: response.statusCode, headers, body: response.rawPayload });
      });
    const page = await context.newPage();
    await page.goto(url);
    return page;
  }

  async function expectUsable(page: Page, { language, title }: (typeof LANGUAGES)[number]): Promise<void> {
    expect(await page.locator('html').getAttribute('lang')).toBe(language);
    expect(await page.locator('h1').textContent()).toBe(title);
    // The page has this width only if its CSP admits the style sheet.
    expect(await page.locator('main').evaluate((main) => getComputedStyle(main).maxWidth)).toBe('672px');
    expect(await page.locator(':is(ol, img, .url):visible').count()).toBe(0);
    for (const summary of await page.locator('summary').all()) await summary.press('Enter');
    expect(await page.locator('pre:visible').count()).toBe(3);
    expect(await findViolations({ page })).toEqual([]);
  }

  /** Downloads each file, and checks that the page shows the same text. @returns the texts by file name */
  async function downloadFiles(page: Page): Promise<Record<string, string>> {
    const files: Record<string, string> = {};
    for (const link of await page.locator('a[download]').all()) {
      const [download] = await Promise.all([page.waitForEvent('download'), link.click()]);
      files[download.suggestedFilename()] = readFileSync(await download.path(), 'utf8');
    }
    expect(await page.locator('pre').allTextContents()).toEqual(Object.values(files));
    return files;
  }

  describe.each(LANGUAGES)('at a public URL, in $locale', (texts) => {
    async function openExternal(accounts: string): Promise<Page> {
      const app = fastify().get('/', await createConnectPage({ accounts, tokensUrl: TOKENS_URL }, pagesFolder));
      const page = await openPage(PUBLIC_URL, texts.locale, app);
      await expectUsable(page, texts);
      expect(await urlCodesOn(page)).toEqual([qrCodeOf(TOKENS_URL), qrCodeOf(TOKENS_URL)]);
      return page;
    }
    const phoneValuesOn = (page: Page) => page.locator(':is(#device-android, #device-ios) ol code').allTextContents();

    test('has steps for phones with local accounts, and a QR code that holds only the URL', async () => {
      const app = fastify();
      registerPages(app, {
        pages: await readPages(pagesFolder),
        publicUrl: PUBLIC_URL,
        redirectDomain: 'example.test',
      });
      const url = `${PUBLIC_URL}/connect_another_device?email=ana%40example.org&uid=1`;
      const page = await openPage(url, texts.locale, app);
      await expectUsable(page, texts);
      expect(await page.locator('ol').count()).toBe(3);
      expect(await urlCodesOn(page)).toEqual([qrCodeOf(PUBLIC_URL), qrCodeOf(PUBLIC_URL)]);
      await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
      await page.locator('#device-android [data-copy]').click();
      await page.locator('#status').getByText('URL').waitFor();
      expect(await page.evaluate(() => navigator.clipboard.readText())).toBe(PUBLIC_URL);
    });

    test("shows only the chosen device's steps, no QR code until asked, and unbroken names at 390 px", async () => {
      const app = fastify();
      const pages = await readPages(pagesFolder);
      registerPages(app, { pages, publicUrl: PUBLIC_URL, redirectDomain: 'example.test', hasPairing: true });
      const page = await openPage(`${PUBLIC_URL}/connect_another_device`, texts.locale, app);
      await page.setViewportSize({ width: 390, height: 800 });
      await page.locator('#device-android > summary').press('Enter');
      const visible = (selector: string) => page.locator(`${selector}:visible`).count();
      expect([await visible('ol'), await visible('a[href$="/pair"]'), await visible('img')]).toEqual([1, 1, 0]);
      await page.locator('#device-computer > summary').press('Enter');
      const heights = await page
        .locator('#device-computer ol code')
        .evaluateAll((names) => names.map((name) => name.clientHeight));
      expect(new Set(heights).size).toBe(1);
    });

    test('offers files that set only the accounts server, whose URL may have a path, and the pairing version', async () => {
      const publicUrl = `${PUBLIC_URL}/sync`;
      const app = fastify();
      registerPages(app, { pages: await readPages(pagesFolder), publicUrl, redirectDomain: 'example.test' });
      const page = await openPage(`${PUBLIC_URL}/connect_another_device`, texts.locale, app);
      await expectUsable(page, texts);
      const args = `("identity.fxaccounts.autoconfig.uri", "${publicUrl}");\n`;
      const pin = '("identity.fxaccounts.pairing.version", 1);\n';
      expect(await page.locator('#device-computer ol').first().textContent()).toMatch(/pairing\.version (to|como) 1,/);
      expect(await downloadFiles(page)).toEqual({
        'user.js': `user_pref${args}user_pref${pin}`,
        'autoconfig.js': `pref("general.config.filename", "firefox.cfg");
pref("general.config.obscure_value", 0);
pref("general.config.sandbox_enabled", true);
`,
        'firefox.cfg': `// Firefox skips the first line.\ndefaultPref${args}defaultPref${pin}`,
      });
    });

    test('names only the token server preference with Mozilla accounts', async () => {
      const page = await openExternal('mozilla');
      expect(await preferencesOn(page)).toEqual([`identity.sync.tokenserver.uri = ${TOKENS_URL}`]);
      expect(await phoneValuesOn(page)).toEqual([PUBLIC_URL, 'https://accounts.firefox.com']);
      expect(await downloadFiles(page)).toMatchObject({
        'user.js': `user_pref("identity.sync.tokenserver.uri", "${TOKENS_URL}");\n`,
        'firefox.cfg': `// Firefox skips the first line.\ndefaultPref("identity.sync.tokenserver.uri", "${TOKENS_URL}");\n`,
      });
    });

    test('names both servers with the accounts of another picl-idp', async () => {
      const page = await openExternal('https://id.example.test');
      expect(await preferencesOn(page)).toEqual([
        'identity.fxaccounts.autoconfig.uri = https://id.example.test',
        'identity.fxaccounts.pairing.version = 1',
        `services.sync.tokenServerURI = ${TOKENS_URL}`,
      ]);
      expect(await phoneValuesOn(page)).toEqual(['https://id.example.test', PUBLIC_URL, 'https://id.example.test']);
    });
  });

  describe.each(['', '/sync'])('of a box with --accounts and the path prefix "%s"', (prefix) => {
    let accounts: AccountsStandIn;
    let box: TestBox;
    let url: string;
    beforeAll(async () => {
      accounts = await startAccountsStandIn();
      const { port, options: ports } = await fixedPorts();
      url = `http://127.0.0.1:${port}${prefix}`;
      box = await startBox({ parameters: ['--accounts', accounts.url, '--url', url, ...ports] });
    });
    afterAll(async () => {
      await box?.stop();
      await accounts?.stop();
    });

    test.each(LANGUAGES)('is at the root and at the path that Firefox opens, in $locale', async (texts) => {
      const page = await openPage(url, texts.locale);
      await expectUsable(page, texts);
      for (const path of ['', '/', '/connect_another_device?email=ana%40example.org']) {
        await page.goto(url + path);
        expect(await preferencesOn(page)).toEqual([
          `identity.fxaccounts.autoconfig.uri = ${accounts.url}`,
          'identity.fxaccounts.allowHttp = true',
          'identity.fxaccounts.pairing.version = 1',
          `services.sync.tokenServerURI = ${url}/1.0/sync/1.5`,
        ]);
        expect(await page.locator('.url-code, #device-phone ol').count()).toBe(0);
        expect(await page.locator('#device-phone code').textContent()).toBe(`${url}/1.0/sync/1.5`);
      }
    });

    test.each(['*/*', 'application/json'])('leaves the JSON at the root to clients that accept %s', async (accept) => {
      const response = await fetch(`${url}/`, { headers: { accept } });
      expect(await response.json()).toEqual({ accounts: accounts.url, tokensUrl: `${url}/1.0/sync/1.5` });
      expect(response.headers.get('vary')).toBe('accept, accept-language');
    });
  });
});
