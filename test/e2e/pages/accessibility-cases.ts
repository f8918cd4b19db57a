/** Runs axe-core on every view, in both color schemes and in a narrow window. */

import { beforeEach, describe, expect, test } from '@jest/globals';
import axe, { type AxeResults } from 'axe-core';
import { createAccountsClient } from '../../../app/client/client.ts';
import { simulateFirefox } from '../../support/simulated-firefox.ts';
import { newAddress, type OpenedPages, PASSWORD, STEP_MS } from './opened-pages.ts';
import { syncingDevice } from './sync-data-cases.ts';

const DISPLAYS = [
  { colorScheme: 'light', width: 1280 },
  // Equivalent to 1280 pixels at 400% zoom. See WCAG 2.2, 1.4.10
  { colorScheme: 'dark', width: 320 },
] as const;

/** Returns one line per violation in the current view. */
export async function findViolations(on: Pick<OpenedPages, 'page'>): Promise<readonly string[]> {
  const found: string[] = [];
  for (const { colorScheme, width } of DISPLAYS) {
    await on.page.emulateMedia({ colorScheme });
    await on.page.setViewportSize({ width, height: 800 });
    const { violations } = await on.page.evaluate<AxeResults>(
      `axe.run({ rules: { 'target-size': { enabled: true } } })`,
    );
    for (const { id, nodes } of violations)
      found.push(
        ...nodes.map(({ html, failureSummary }) => `${colorScheme}, ${width} px, ${id}: ${html} ${failureSummary}`),
      );
    if (await on.page.evaluate('document.documentElement.scrollWidth > innerWidth'))
      found.push(`${width} px is too narrow`);
  }
  return found;
}

export function accessibilityCases(on: OpenedPages): void {
  describe('have no axe-core violations', () => {
    // The pages' CSP blocks injected script tags, but not the driver's init scripts.
    beforeEach(() => on.context.addInitScript({ content: axe.source }));

    test.each(['reset_password', 'v1/complete_reset_password', 'v1/verify_email', 'v1/complete_unlock_account'])(
      'on /pages/%s, including its error state',
      async (path) => {
        await on.page.goto(`${on.accountsUrl}/pages/${path}?email=nobody@example.org`);
        expect(await findViolations(on)).toEqual([]);
        for (const field of await on.page.locator('[type=password]:visible').all()) await field.fill(PASSWORD);
        await on.page.locator('[type=submit]:visible').click();
        await on.page.locator('#status.refused').waitFor();
        expect(await findViolations(on)).toEqual([]);
      },
      STEP_MS,
    );

    test.each(['en-US', 'pt-BR'])(
      'on the page for connecting a device in %s, which has no steps for phones at a loopback URL',
      async (locale) => {
        await on.openAnew({ locale });
        await on.context.addInitScript({ content: axe.source });
        await on.page.goto(`${on.accountsUrl}/connect_another_device?email=ana%40example.org&uid=1`);
        expect(await findViolations(on)).toEqual([]);
        expect(await on.page.locator('#server-url').textContent()).toBe(on.accountsUrl);
        expect(await on.page.locator('ol').count()).toBe(1);
        expect(await on.page.locator('.url-code').count()).toBe(0);
      },
      STEP_MS,
    );

    test(
      'during sign-up from Firefox and while awaiting verification',
      async () => {
        await simulateFirefox(on.context);
        await on.page.goto(`${on.accountsUrl}/?context=oauth_webchannel_v1&action=signup`);
        await on.page.getByRole('group', { name: 'What to sync' }).waitFor();
        expect(await findViolations(on)).toEqual([]);
        await on.signUp();
        await on.page.getByRole('heading', { name: 'Confirm your email' }).waitFor();
        expect(await findViolations(on)).toEqual([]);
      },
      STEP_MS,
    );

    test(
      'on the sign-in form and the fully expanded account page',
      async () => {
        const email = newAddress();
        const client = createAccountsClient({ url: on.accountsUrl });
        const { sessionToken } = await client.createAccount({ email, password: PASSWORD, preVerified: true });
        await client.putDevice(sessionToken, { name: 'My laptop', type: 'desktop' });
        await (await syncingDevice(client, sessionToken, on.tokensUrl))('tabs', 1000);
        await on.page.goto(`${on.accountsUrl}/pages/`);
        expect(await findViolations(on)).toEqual([]);
        await on.shown().getByLabel('Email').fill(email);
        await on.shown().getByLabel('Password').fill(PASSWORD);
        await on.page.keyboard.press('Enter');
        await on.page.getByRole('button', { name: 'Sign out: My laptop' }).waitFor();
        await on.page.locator('#deletion').waitFor();
        for (const summary of await on.page.locator('summary').all()) await summary.click();
        expect(await findViolations(on)).toEqual([]);
      },
      STEP_MS,
    );
  });
}
