/**
 * End-to-end tests of the pages, following email links from the inbox. Slow because they use Chromium and real scrypt.
 */

import { createHash, randomBytes } from 'node:crypto';
import { beforeEach, describe, expect, test } from '@jest/globals';
import axe from 'axe-core';
import type { Page } from 'playwright-core';
import { createAccountsClient } from '../../../app/client/client.ts';
import { waitForEmails } from '../../../tools/prove/services/mailbox.ts';
import { hasBrowser } from '../../../tools/rigs/browser.ts';
import { findViolations } from './accessibility-cases.ts';
import { lostResponseCases } from './lost-response-cases.ts';
import { newAddress, openPages, PASSWORD, STEP_MS } from './opened-pages.ts';
import { securityCases } from './security-cases.ts';

/** A relying service that signs its users in through OAuth. */
const NOTES = {
  id: '0123456789abcdef',
  name: 'Notes',
  redirectUri: 'https://notes.example/signed-in',
  scope: 'profile',
};
const PRESSES_MAX = 3;
const PRESS_MS_MAX = 5000;

(hasBrowser() ? describe : describe.skip)('a user in a browser', () => {
  const pages = openPages(() => ['--oauth-clients', JSON.stringify([NOTES])]);
  /** The active tab. */
  let page: Page;
  beforeEach(() => {
    ({ page } = pages);
  });

  const client = () => createAccountsClient({ url: pages.accountsUrl });
  const shown = () => page.locator('section:not([hidden])');
  const status = (text: string, on: Page = page) => on.getByRole('status').filter({ hasText: text }).waitFor();

  /** Opens the newest matching email in the inbox and follows its link. */
  const followMail = async (email: string, subject: string, link: string): Promise<Page> => {
    // The inbox refreshes every few seconds, which can swallow a click, so retry.
    let isOpen = false;
    for (let presses = 1; !isOpen; presses += 1) {
      if (presses > PRESSES_MAX) throw new Error('the mail does not open');
      await page.goto(pages.mailUrl);
      await page.getByRole('row', { name: email }).getByRole('link', { name: subject }).first().click();
      const opening = page.waitForURL('**/message/*', { timeout: presses < PRESSES_MAX ? PRESS_MS_MAX : STEP_MS });
      isOpen = await opening.then(
        () => true,
        () => false,
      );
    }
    const [opened] = await Promise.all([
      pages.context.waitForEvent('page'),
      page.frameLocator('iframe').getByRole('link', { name: link, exact: true }).click(),
    ]);
    return opened;
  };

  test('is redirected from another host name to the public URL, keeping the query', async () => {
    const { origin, port } = new URL(pages.accountsUrl);
    await page.goto(`http://localhost:${port}/pages/reset_password?email=me%40example.org`);
    await page.waitForURL(`${origin}/pages/reset_password`);
    expect(await page.getByRole('textbox').inputValue()).toBe('me@example.org');
  });

  test('shows a password on request, and hides it again when the form is submitted', async () => {
    await page.goto(`${pages.accountsUrl}/?action=signup`);
    const types = () =>
      shown()
        .getByLabel('New password')
        .evaluateAll((inputs) => inputs.map((input) => input.getAttribute('type')));
    await shown().getByRole('button', { name: 'Show password' }).click();
    expect(await types()).toEqual(['text', 'text']);
    await shown().getByRole('button', { name: 'Hide password' }).click();
    expect(await types()).toEqual(['password', 'password']);
    await shown().getByRole('button', { name: 'Show password' }).click();
    await pages.signUp();
    await page.getByRole('heading', { name: 'Confirm your email' }).waitFor();
    expect(await page.locator('#sign-up [type=password]').count()).toBe(2);
  });

  test(
    'signs up and activates the account from the emailed link',
    async () => {
      const email = newAddress();
      await page.goto(`${pages.accountsUrl}/`);
      await page.getByRole('button', { name: 'Create an account' }).click();
      await shown().getByLabel('Email').fill(email);
      await shown().getByLabel('New password', { exact: true }).fill(PASSWORD);
      await shown().getByLabel('New password again').fill(PASSWORD);
      await page.keyboard.press('Enter');
      await page.getByRole('heading', { name: 'Confirm your email' }).waitFor();
      await page.reload();
      await shown().getByText(email).waitFor();
      const waiting = page;
      page = await pages.context.newPage();

      const verify = await followMail(email, 'Verify your Firefox Account', 'Activate now');
      await verify.getByRole('button', { name: 'Activate now' }).waitFor();
      // The code is removed from the address bar, and loading the page does not consume it.
      expect(verify.url()).toBe(`${pages.accountsUrl}/pages/v1/verify_email`);
      expect((await client().login({ email, password: PASSWORD })).verified).toBe(false);
      await verify.keyboard.press('Enter');
      await status('Your account is active', verify);
      expect((await client().login({ email, password: PASSWORD })).verified).toBe(true);
      // The waiting page continues automatically.
      await waiting.getByRole('heading', { name: 'Your account' }).waitFor();
    },
    STEP_MS,
  );

  test(
    'signs up with a non-ASCII address and trailing space, and sees an error for an invalid address',
    async () => {
      const name = `j\u00fcrgen.${randomBytes(6).toString('hex')}`;
      await page.goto(`${pages.accountsUrl}/`);
      await page.getByRole('button', { name: 'Create an account' }).click();
      await shown().getByLabel('Email').fill(name);
      await shown().getByLabel('New password', { exact: true }).fill(PASSWORD);
      await shown().getByLabel('New password again').fill(PASSWORD);
      await page.keyboard.press('Enter');
      await status('Enter a valid email address');
      await shown().getByLabel('Email').fill(`${name}@b\u00fccher.example `);
      await page.keyboard.press('Enter');
      await page.getByRole('heading', { name: 'Confirm your email' }).waitFor();
      const { sessionToken } = await client().login({ email: `${name}@xn--bcher-kva.example`, password: PASSWORD });
      expect((await client().emailStatus(sessionToken)).email).toBe(`${name}@b\u00fccher.example`);
    },
    STEP_MS,
  );

  test(
    'resets the password by email, which invalidates the old one',
    async () => {
      const email = newAddress();
      await client().createAccount({ email, password: PASSWORD, preVerified: true });
      await page.goto(`${pages.accountsUrl}/pages/reset_password`);
      await page.getByLabel('Email').fill(email);
      await page.getByRole('button', { name: 'Send reset link' }).click();
      await status('Check your inbox');

      const reset = await followMail(email, 'Reset your Firefox Account password', 'Reset password');
      await reset.getByLabel('New password', { exact: true }).fill('the new password');
      await reset.getByLabel('New password again').fill('another password');
      await reset.getByRole('button', { name: 'Set password' }).click();
      await status('The two passwords differ', reset);
      await reset.getByLabel('New password again').fill('the new password');
      await reset.getByRole('button', { name: 'Set password' }).click();
      await status('Your new password is set', reset);
      await expect(client().login({ email, password: PASSWORD })).rejects.toMatchObject({ errno: 103 });
      expect((await client().login({ email, password: 'the new password' })).verified).toBe(true);
    },
    STEP_MS,
  );

  test(
    'unlocks an account by email',
    async () => {
      const email = newAddress();
      await client().createAccount({ email, password: PASSWORD, preVerified: true });
      await client().lockAccount({ email, password: PASSWORD });
      await expect(client().login({ email, password: PASSWORD })).rejects.toMatchObject({ errno: 121 });
      await page.goto(`${pages.accountsUrl}/pages/`);
      await shown().getByLabel('Email').fill(email);
      await shown().getByLabel('Password').fill(PASSWORD);
      await page.keyboard.press('Enter');
      await status('Check your inbox for the unlock link');
      const unlock = await followMail(email, 'Re-verify your Firefox Account', 'Unlock account');
      await unlock.getByRole('button', { name: 'Unlock account' }).click();
      await status('Your account is unlocked', unlock);
      expect((await client().login({ email, password: PASSWORD })).verified).toBe(true);
    },
    STEP_MS,
  );

  test(
    'stays signed in across reloads, signs out a device, changes the password and deletes the account',
    async () => {
      const email = newAddress();
      const { sessionToken } = await client().createAccount({ email, password: PASSWORD, preVerified: true });
      await client().putDevice(sessionToken, { name: 'My laptop', type: 'desktop' });
      await page.goto(`${pages.accountsUrl}/pages/`);
      await shown().getByLabel('Email').fill(email);
      await page.locator('#sign-in').getByLabel('Password').fill('not the password');
      await page.keyboard.press('Enter');
      await status('The password is incorrect');
      await page.locator('#sign-in').getByLabel('Password').fill(PASSWORD);
      await page.keyboard.press('Enter');
      await page.getByRole('heading', { name: 'Your account' }).waitFor();
      await page.reload();
      await page.locator('#clients').waitFor();
      expect(await page.locator('#clients strong').allTextContents()).toEqual(['My laptop', 'Chrome on Linux']);
      await page.getByRole('button', { name: 'Sign out: My laptop, node · Last active' }).click();
      await status('That device or app is signed out.');
      expect(await page.locator('#status').textContent()).toBe('That device or app is signed out.');
      await expect(client().sessionStatus(sessionToken)).rejects.toMatchObject({ errno: 110 });
      expect(await page.getByRole('listitem').allTextContents()).toEqual(['Chrome on LinuxThis device']);
      const other = await pages.context.newPage();
      await other.goto(`${pages.accountsUrl}/pages/`);
      await other.getByRole('heading', { name: 'Sign in' }).waitFor();
      await other.close();

      await page.getByText('Change password').first().click();
      await page.getByLabel('Current password').fill(PASSWORD);
      await shown().getByLabel('New password', { exact: true }).fill('the new password');
      await shown().getByLabel('New password again').fill('the new password');
      await page.getByRole('button', { name: 'Change password' }).click();
      await status('Your password is changed');
      await page.reload();

      await page.getByText('Delete this account').first().click();
      await page.locator('#destroy').getByLabel('Password').fill('the new password');
      await page.getByRole('button', { name: 'Delete this account' }).click();
      await status('Your account is deleted');
      expect(await page.evaluate('sessionStorage.length')).toBe(0);
      expect(await client().accountExists(email)).toBe(false);
    },
    STEP_MS,
  );

  /** Signs up in another tab, which then waits for the link. */
  const signUpInAnotherTab = async (email: string) => {
    const tab = await pages.context.newPage();
    await tab.goto(`${pages.accountsUrl}/?action=signup`);
    await tab.locator('#sign-up').getByLabel('Email').fill(email);
    for (const input of await tab.locator('#sign-up [type=password]').all()) await input.fill(PASSWORD);
    await tab.keyboard.press('Enter');
    await tab.getByRole('heading', { name: 'Confirm your email' }).waitFor();
    await tab.close();
  };
  const activate = async (link = '', password = PASSWORD) => {
    await page.goto(link);
    await page.getByRole('button', { name: 'Activate now' }).click();
    await page.getByLabel('Password').fill(password);
    await page.keyboard.press('Enter');
  };

  test(
    'needs the password to activate an address that was signed up with two passwords, even in the same browser',
    async () => {
      const email = newAddress();
      await client().createAccount({ email, password: "a stranger's password" });
      await waitForEmails(pages.mailUrl, email, 1);
      await signUpInAnotherTab(email);
      const [replaced, contested] = await waitForEmails(pages.mailUrl, email, 2);
      await page.goto(replaced?.headers['x-link'] ?? '');
      await page.getByRole('button', { name: 'Activate now' }).click();
      await status('a newer one has replaced it');
      await activate(contested?.headers['x-link'], "a stranger's password");
      await status('The password is incorrect');
      await page.getByLabel('Password').fill(PASSWORD);
      await page.keyboard.press('Enter');
      await status('Your account is active');
      expect((await client().login({ email, password: PASSWORD })).verified).toBe(true);
      expect(await page.evaluate('localStorage.length')).toBe(0);
    },
    STEP_MS,
  );

  test(
    "cannot activate a stranger's sign-up with its link, or with the password of another account",
    async () => {
      const strangers = { email: newAddress(), password: "a stranger's password" };
      const own = newAddress();
      await client().createAccount(strangers);
      await signUpInAnotherTab(own);
      const [mail] = await waitForEmails(pages.mailUrl, strangers.email, 1);
      await activate(mail?.headers['x-link']);
      await status('The password is incorrect');
      await page.getByLabel('Email').fill(own);
      await page.keyboard.press('Enter');
      await status('a newer one has replaced it');
      expect((await client().login(strangers)).verified).toBe(false);
    },
    STEP_MS,
  );

  test(
    'sees an error for an incomplete or invalid link',
    async () => {
      await page.goto(`${pages.accountsUrl}/pages/v1/verify_email?uid=abcd`);
      await page.getByRole('button', { name: 'Activate now' }).click();
      await status('This link is incomplete');
      const email = newAddress();
      const { uid } = await client().createAccount({ email, password: PASSWORD });
      await waitForEmails(pages.mailUrl, email, 1);
      await activate(`${pages.accountsUrl}/pages/v1/verify_email?uid=${uid}&code=${'0'.repeat(32)}&email=${email}`);
      await status('This link is not valid any more');
    },
    STEP_MS,
  );

  test(
    'gets a link instead of a redirect, and only to the allowed domain',
    async () => {
      const email = newAddress();
      await client().createAccount({ email, password: PASSWORD, redirectTo: 'https://support.firefox.com/after?a=1' });
      const [mail] = await waitForEmails(pages.mailUrl, email, 1);
      const link = new URL(mail?.headers['x-link'] ?? '');
      await activate(link.href);
      await status('Your account is active');
      const onward = page.getByRole('link', { name: 'Continue to support.firefox.com' });
      expect(await onward.getAttribute('href')).toBe('https://support.firefox.com/after?a=1');
      expect(page.url()).toBe(`${pages.accountsUrl}/pages/v1/verify_email`);

      for (const redirectTo of ['https://firefox.com.example.org/', 'javascript:alert(1)']) {
        link.searchParams.set('redirectTo', redirectTo);
        await page.goto(link.href);
        await page.getByRole('button', { name: 'Activate now' }).click();
        await status('Your account is active');
        expect(await page.locator('#onward').isVisible()).toBe(false);
        expect(await page.locator('#onward').getAttribute('href')).toBeNull();
      }
    },
    STEP_MS,
  );

  test(
    'is prompted to sign in, with keyboard focus set, after another device revokes the session',
    async () => {
      const email = newAddress();
      const { sessionToken } = await client().createAccount({ email, password: PASSWORD, preVerified: true });
      const signIn = async () => {
        await shown().getByLabel('Email').fill(email);
        await page.locator('#sign-in').getByLabel('Password').fill(PASSWORD);
        await page.keyboard.press('Enter');
        await page.getByRole('heading', { name: 'Your account' }).waitFor();
      };
      const endIt = async () => {
        const [session, ...more] = (await client().attachedClients(sessionToken)).filter(
          (each) => !each.isCurrentSession,
        );
        if (session === undefined || more.length > 0) throw new Error('the page must have the one other session');
        await client().endAttachedClient(sessionToken, session);
      };
      await page.goto(`${pages.accountsUrl}/pages/`);
      await signIn();
      expect(await page.locator('#signed-in h1').evaluate((title) => title === document.activeElement)).toBe(true);
      await endIt();
      await page.getByRole('button', { name: 'Sign out', exact: true }).focus();
      await page.keyboard.press('Enter');
      await status('You were signed out');
      expect(await page.locator('#sign-in [name=email]').evaluate((field) => field === document.activeElement)).toBe(
        true,
      );

      // The same happens after a reload or on returning to the tab.
      for (const look of [
        () => page.reload(),
        () => page.evaluate(`document.dispatchEvent(new Event('visibilitychange'))`),
      ]) {
        await signIn();
        await endIt();
        await look();
        await status('You were signed out');
      }
    },
    STEP_MS,
  );

  test(
    'signs in to a relying service, which gets the code only with consent and at its registered URI',
    async () => {
      const email = newAddress();
      const { uid } = await client().createAccount({ email, password: PASSWORD, preVerified: true });
      await pages.context.route('https://notes.example/**', (route) => route.fulfill({ body: 'notes' }));
      const verifier = randomBytes(32).toString('base64url');
      const asked = {
        client_id: NOTES.id,
        scope: 'profile',
        state: 'of the notes',
        response_type: 'code',
        code_challenge: createHash('sha256').update(verifier).digest('base64url'),
        code_challenge_method: 'S256',
      };
      const signIn = async (query: Readonly<Record<string, string>>) => {
        await page.goto(`${pages.accountsUrl}/authorization?${new URLSearchParams(query)}`);
        await shown().getByLabel('Email').fill(email);
        await page.locator('#sign-in').getByLabel('Password').fill(PASSWORD);
        await page.keyboard.press('Enter');
      };
      await signIn({ ...asked, redirect_uri: 'https://elsewhere.example/' });
      await status('a return address that is not registered');
      await pages.context.addInitScript({ content: axe.source });
      await signIn(asked);
      await shown().getByText('Notes (notes.example)').waitFor();
      await shown().getByText('Your profile, such as your email address').waitFor();
      await shown().getByText('until you sign this app out').waitFor();
      expect(await findViolations(pages)).toEqual([]);
      await page.getByRole('button', { name: 'Deny' }).click();
      await page.waitForURL('https://notes.example/signed-in?error=access_denied&state=of+the+notes');
      await signIn(asked);
      await page.getByRole('button', { name: 'Allow' }).click();
      await page.waitForURL('https://notes.example/**');
      const { searchParams } = new URL(page.url());
      expect(searchParams.get('state')).toBe('of the notes');
      const redeemed = await fetch(`${pages.accountsUrl}/v1/token`, {
        method: 'POST',
        body: new URLSearchParams({
          grant_type: 'authorization_code',
          client_id: NOTES.id,
          code: searchParams.get('code') ?? '',
          code_verifier: verifier,
        }),
      });
      const { access_token: token } = (await redeemed.json()) as { access_token: string };
      const headers = { authorization: `Bearer ${token}` };
      const profile = await fetch(`${pages.accountsUrl}/profile/v1/profile`, { headers });
      expect(await profile.json()).toMatchObject({ uid, email });
    },
    STEP_MS,
  );

  securityCases(pages);
  lostResponseCases(pages);

  test(
    'sees Portuguese pages if the browser requests them',
    async () => {
      await pages.openAnew({ locale: 'pt-BR' });
      ({ page } = pages);
      await page.goto(`${pages.accountsUrl}/pages/v1/verify_email`);
      expect(await page.locator('html').getAttribute('lang')).toBe('pt-BR');
      await page.getByRole('button', { name: 'Ativar agora' }).click();
      await status('Este link está incompleto');
    },
    STEP_MS,
  );
});
