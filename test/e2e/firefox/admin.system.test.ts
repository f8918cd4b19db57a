/** An operator runs a new server from the admin page in a real Firefox, without any command, and its users sync. */

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, jest, test } from '@jest/globals';
import type { Page } from 'puppeteer-core';
import { SYNC_SCOPE } from '../../../app/domain/oauth/scopes.ts';
import { startBox, type TestBox } from '../../../tools/rigs/box.ts';
import { hasFirefox, startFirefox, type TestFirefox } from '../../../tools/rigs/firefox.ts';
import { FIREFOX_WAIT, signIn, signUp, submitForm, syncs } from '../../../tools/rigs/syncing-firefox.ts';
import { until } from '../../../tools/waiting.ts';
import { printedAdminUrl } from '../../support/admin.ts';
import { tempDir } from '../../support/temp-dir.ts';

jest.setTimeout(180_000);

const ANA = { email: 'ana@example.org', password: 'the first password' };
const BOOKMARK = { title: 'The tide tables', url: 'https://tides.example/lisbon' };

const textOf = (page: Page, selector: string) => page.$eval(selector, ({ textContent }) => textContent ?? '');
const shows = (page: Page, selector: string, text: RegExp) =>
  until(`${text} in ${selector}`, async () => text.test(await textOf(page, selector)), FIREFOX_WAIT);

async function press(page: Page, label: string, within = 'main'): Promise<void> {
  await page.bringToFront();
  await page.locator(`${within} button::-p-text(${label})`).click();
}

async function openAdminPage(firefox: TestFirefox, box: TestBox): Promise<Page> {
  const page = await firefox.browser.newPage();
  await page.goto(printedAdminUrl(box));
  await press(page, 'Show the token');
  await shows(page, '#token', /\w{64}/);
  await submitForm(page, 'sign-in', { token: await textOf(page, '#token') });
  await shows(page, '#health', /All checks pass/);
  return page;
}

(hasFirefox() ? describe : describe.skip)('an operator with only a browser', () => {
  const running: { stop(): Promise<unknown> }[] = [];
  const track = <Process extends (typeof running)[number]>(started: Process) => {
    running.push(started);
    return started;
  };
  afterEach(async () => {
    for (const started of running.splice(0).reverse()) await started.stop();
  });

  test('invites a user, sees their storage, backs up, and locks them out of Sync', async () => {
    const backups = join(tempDir(), 'backups');
    const box = track(
      await startBox({ parameters: ['--admin', '--backups', backups, '--no-mail', '--sign-up', 'closed'] }),
    );
    const firefox = track(await startFirefox({ accountsUrl: box.accountsUrl }));
    const admin = await openAdminPage(firefox, box);
    await submitForm(admin, 'invite', { email: ANA.email });
    await shows(admin, 'dialog', /Give this link/);
    const link = await textOf(admin, 'dialog .secret');
    await press(admin, 'Close');
    await shows(admin, '#users', /Invited · the link works until .*\d:\d\d\s[AP]M0\skB stored/);

    const invitation = await firefox.browser.newPage();
    await invitation.goto(link);
    await submitForm(invitation, 'reset', { newPassword: ANA.password, again: ANA.password });
    await shows(invitation, '#status', /password is set/);
    await firefox.addBookmark(BOOKMARK);
    await signIn(firefox, ANA);
    await syncs(firefox);

    await press(admin, 'Refresh');
    await shows(admin, '#users', /Active · last used.*off · no recovery key[1-9]\d*\skB stored/);
    await press(admin, 'Back up now');
    await shows(admin, '#status', /written and verified/);
    expect(readdirSync(backups)).toContainEqual(expect.stringMatching(/^picl-idp-.*\.tar\.gz$/));
    await press(admin, 'Manage');
    await press(admin, 'Lock', 'dialog');
    await shows(admin, 'dialog', /Lock ana@example.org\?/);
    await admin.locator('dialog .danger').click();
    await shows(admin, '#status', /locked and signed out/);
    // Firefox resets its sync status when it drops the credentials, so the status would not show the failure.
    await until(
      'a rejected sync',
      async () => {
        await firefox.sync();
        return /"service":"syncstorage".*"statusCode":401.*the token is revoked/.test(box.logs());
      },
      FIREFOX_WAIT,
    );
    await until(
      'the loss of the Sync key',
      async () => !(SYNC_SCOPE in ((await firefox.signedInUser())?.scopedKeys ?? {})),
      FIREFOX_WAIT,
    );
  });

  test('admits a rejected user of external accounts with one click', async () => {
    const accounts = track(await startBox());
    const server = track(await startBox({ parameters: ['--admin', '--accounts', accounts.accountsUrl] }));
    await signUp(accounts, ANA);
    const firefox = track(await startFirefox({ accountsUrl: accounts.accountsUrl, foundBy: server.dataFolder }));
    await signIn(firefox, ANA);
    await until(
      'the rejection',
      async () => {
        const { login } = await firefox.sync();
        return login !== 'success.login' && server.logs().includes('rejected a user');
      },
      FIREFOX_WAIT,
    );
    const admin = await openAdminPage(firefox, server);
    await shows(admin, '#rejected', /from 127\.0\.0\.1.*Firefox/);
    expect(await textOf(admin, '#rejected strong')).toBe((await firefox.signedInUser())?.uid);
    await press(admin, 'Allow', '#rejected');
    await shows(admin, '#status', /: allowed$/);
    await syncs(firefox);
    await press(admin, 'Refresh');
    await shows(admin, '#users', /May sync · last sync .*\d:\d\d\s[AP]M[1-9]\d*\skB stored/);
  });
});
