/** Page tests with a simulated Firefox, including its failure modes. */

import { beforeEach, describe, expect, test } from '@jest/globals';
import { createAccountsClient } from '../../../app/client/client.ts';
import { until } from '../../../tools/waiting.ts';
import { type SimulatedFirefox, simulateFirefox } from '../../support/simulated-firefox.ts';
import { newAddress, type OpenedPages, PASSWORD, STEP_MS } from './opened-pages.ts';

export function firefoxCases(on: OpenedPages): void {
  const client = () => createAccountsClient({ url: on.accountsUrl });

  describe('opened by Firefox', () => {
    let firefox: SimulatedFirefox;
    let email: string;
    /** The test's own session. Any other session belongs to the page or to Firefox. */
    let sessionToken = '0'.repeat(64);
    beforeEach(async () => {
      firefox = await simulateFirefox(on.context);
      // Password hashing is slow, so create a new account only if the previous test revoked this session.
      const attached = await client()
        .attachedClients(sessionToken)
        .catch(() => undefined);
      if (attached === undefined) {
        email = newAddress();
        ({ sessionToken } = await client().createAccount({ email, password: PASSWORD, preVerified: true }));
      }
      for (const each of attached ?? [])
        if (!each.isCurrentSession) await client().endAttachedClient(sessionToken, each);
    });

    const commands = () => firefox.told.map(({ command }) => command.replace('fxaccounts:', ''));
    const signIn = async () => {
      await on.page.locator('#sign-in [name=email]').fill(email);
      await on.page.locator('#sign-in [name=password]').fill(PASSWORD);
      await on.page.keyboard.press('Enter');
    };
    /** The page offers the engines once Firefox has responded. */
    const firefoxDetected = () => on.page.locator('#engines:not([hidden])').waitFor({ state: 'attached' });
    /** Gives Firefox an existing session. */
    const haveSession = async () => {
      const session = await client().login({ email, password: PASSWORD });
      firefox.user = { email, uid: session.uid, sessionToken: session.sessionToken };
    };
    /** Redeems the code that Firefox received. */
    const redeemed = async (): Promise<unknown> => {
      const { code, state, action, services } = firefox.told.at(-1)?.data ?? {};
      const asked = new URLSearchParams(firefox.query);
      expect({ state, action, services }).toEqual({
        state: asked.get('state'),
        action: 'signin',
        services: { sync: {} },
      });
      const answer = await fetch(`${on.accountsUrl}/v1/token`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({
          grant_type: 'authorization_code',
          client_id: asked.get('client_id'),
          code,
          code_verifier: firefox.verifier,
        }),
      });
      return answer.json();
    };
    const sessionsEnd = () =>
      until('one session is left', async () => (await client().attachedClients(sessionToken)).length <= 1, {
        intervalMs: 100,
      });

    test(
      'sign in again on request even if Firefox has a session',
      async () => {
        await haveSession();
        await on.page.goto(`${on.accountsUrl}/?${firefox.query}`, { waitUntil: 'networkidle' });
        expect(await on.page.locator('section:visible h1').textContent()).toBe('Sign in');
        expect(await on.page.locator('#sign-in [name=email]').inputValue()).toBe(email);
        await signIn();
        await on.status('Firefox is signed in');
        expect(commands().slice(-4)).toEqual(['login', 'oauth_flow_begin', 'oauth_login', 'change_password']);
      },
      STEP_MS,
    );

    test.each([
      ['signed out', 'You are signed out.'],
      ['deleted', 'Your account is deleted.'],
    ])(
      'show no sign-in form after the account is %s',
      async (how, said) => {
        await haveSession();
        await on.page.goto(`${on.accountsUrl}/settings?context=oauth_webchannel_v1`);
        if (how === 'deleted') {
          await on.page.getByText('Delete this account').first().click();
          await on.page.locator('#destroy').getByLabel('Password').fill(PASSWORD);
          await on.page.keyboard.press('Enter');
        } else await on.page.getByRole('button', { name: 'Sign out', exact: true }).click();
        await on.status(`${said} To sign in, begin in the settings of Firefox.`);
        expect(commands().at(-1)).toBe(how === 'deleted' ? 'delete' : 'logout');
        expect(await on.page.locator('form:visible').count()).toBe(0);
      },
      STEP_MS,
    );

    test(
      'refer the user to Firefox settings and create no session after a sign-out elsewhere',
      async () => {
        await on.page.goto(`${on.accountsUrl}/?${firefox.query}`, { waitUntil: 'networkidle' });
        firefox.isClosed = true;
        await signIn();
        await on.status('To sign in, begin in the settings of Firefox.');
        await on.status(`autoconfig.uri in about:config) to exactly this URL, and restart Firefox: ${on.accountsUrl}`);
        expect(await client().attachedClients(sessionToken)).toHaveLength(1);
      },
      STEP_MS,
    );

    test.each([
      ['revoke the new session if Firefox rejects the account', 'login'],
      ['keep the session if Firefox accepts the account but rejects the code', 'oauth_login'],
    ])(
      '%s',
      async (_what, command) => {
        firefox.failsAt.add(`fxaccounts:${command}`);
        await on.page.goto(`${on.accountsUrl}/?${firefox.query}`);
        await signIn();
        await on.status('That did not work');
        expect(commands().at(-1)).toBe(command);
        if (command === 'login') await sessionsEnd();
        else expect(await client().attachedClients(sessionToken)).toHaveLength(2);
      },
      STEP_MS,
    );

    test(
      'confirm a password change even if a later step fails',
      async () => {
        const change = async (oldPassword: string, newPassword: string) => {
          await on.page.locator('#change [name=oldPassword]').fill(oldPassword);
          for (const name of ['newPassword', 'again'])
            await on.page.locator(`#change [name=${name}]`).fill(newPassword);
          await on.page.keyboard.press('Enter');
        };
        await haveSession();
        await on.page.goto(`${on.accountsUrl}/settings`);
        await on.page.getByText('Change password').first().click();
        firefox.failsAt.add('fxaccounts:change_password');
        await change(PASSWORD, 'the second password');
        await on.status('Your password is changed. Firefox was not updated and may ask you to sign in again.');
        firefox.failsAt.clear();
        await on.context.route('**/attached_clients', (route) => route.fulfill({ status: 400, json: { errno: 107 } }));
        await change('the second password', 'the third password');
        await on.status('Your password is changed. Your device list could not be refreshed.');
        await client().login({ email, password: 'the third password' });
      },
      STEP_MS,
    );

    test.each(['android', 'ios'] as const)(
      'sign in mobile Firefox (%s) without waiting for acknowledgments',
      async (kind) => {
        await on.openAnew();
        firefox = await simulateFirefox(on.context, kind);
        await on.page.goto(`${on.accountsUrl}/authorization?action=email&${firefox.query}`);
        await firefoxDetected();
        await signIn();
        // A page that waited for a response from the phone would show an error instead.
        await on.status('Firefox is signed in');
        expect(commands().slice(-3)).toEqual(['fxa_status', 'login', 'oauth_login']);
        expect(await redeemed()).toMatchObject({ refresh_token: expect.any(String), keys_jwe: expect.any(String) });
      },
      STEP_MS,
    );

    describe('without a channel in the first page', () => {
      /** How often the page has been requested. */
      let loads: number;
      /** Opens the page with its timers stopped. The default user agent is a computer's, as on a tablet. */
      const open = async (
        kind: 'android' | 'desktop',
        { path, userAgent }: { path?: string; userAgent?: string } = {},
      ) => {
        await on.openAnew();
        firefox = await simulateFirefox(on.context, kind);
        firefox.isSilent = true;
        if (userAgent !== undefined)
          await on.context.addInitScript(
            (value) => Object.defineProperty(navigator, 'userAgent', { value }),
            userAgent,
          );
        loads = 0;
        on.page.on('request', (request) => {
          if (request.isNavigationRequest()) loads += 1;
        });
        await on.page.clock.install({ time: 0 });
        await on.page.clock.pauseAt(3_600_000);
        await on.page.goto(on.accountsUrl + (path ?? `/authorization?${firefox.query}`));
        await until('the first query is lost', () => firefox.lost === 1);
      };
      const awaitReload = () => Promise.all([on.page.waitForEvent('load'), on.page.clock.runFor(2000)]);
      /** Lets the page's query time out, and restarts its timers. */
      const timeOut = async () => {
        await on.page.clock.runFor(15_000);
        await on.page.clock.resume();
      };

      test(
        'reload on Android, and sign in',
        async () => {
          await open('android');
          firefox.isSilent = false;
          await awaitReload();
          await firefoxDetected();
          await timeOut();
          await signIn();
          await on.status('Firefox is signed in');
          expect(loads).toBe(2);
          expect(await redeemed()).toMatchObject({ keys_jwe: expect.any(String) });
        },
        STEP_MS,
      );

      test(
        'reload the account settings on Android, whose URL names no client',
        async () => {
          const userAgent = 'Mozilla/5.0 (Android 16; Mobile; rv:156.0) Gecko/156.0 Firefox/156.0';
          await open('android', { path: '/settings?context=oauth_webchannel_v1', userAgent });
          await haveSession();
          firefox.isSilent = false;
          await awaitReload();
          await on.page.getByRole('heading', { name: 'Your account' }).waitFor();
        },
        STEP_MS,
      );

      test(
        'reload only once, then advise a reload, and ask again at the next attempt',
        async () => {
          await open('android');
          await awaitReload();
          await on.page.clock.runFor(15_000);
          await signIn();
          await until('the third query is lost', () => firefox.lost === 3);
          await timeOut();
          await on.status('Firefox did not respond. Reload this page');
          firefox.isSilent = false;
          await signIn();
          await on.status('Firefox is signed in');
          expect(loads).toBe(2);
        },
        STEP_MS,
      );

      test(
        'do not reload on a computer, and ask again at the first attempt',
        async () => {
          await open('desktop');
          await timeOut();
          firefox.isSilent = false;
          await signIn();
          await on.status('Firefox is signed in');
          expect(loads).toBe(1);
        },
        STEP_MS,
      );

      test(
        'do not reload during a sign-in whose own query was answered',
        async () => {
          await open('android');
          firefox.isSilent = false;
          await signIn();
          await until('Firefox has the code', () => commands().includes('oauth_login'));
          await timeOut();
          await on.status('Firefox is signed in');
          expect(loads).toBe(1);
        },
        STEP_MS,
      );
    });

    test(
      'sign in Thunderbird with keys for its own Sync scope',
      async () => {
        await on.openAnew();
        firefox = await simulateFirefox(on.context, 'thunderbird');
        await on.page.goto(`${on.accountsUrl}/?${firefox.query}`, { waitUntil: 'networkidle' });
        await signIn();
        await on.status('Firefox is signed in');
        expect(commands().slice(-3)).toEqual(['login', 'oauth_flow_begin', 'oauth_login']);
        expect(await redeemed()).toMatchObject({
          scope: new URLSearchParams(firefox.query).get('scope'),
          keys_jwe: expect.any(String),
        });
      },
      STEP_MS,
    );
  });
}
