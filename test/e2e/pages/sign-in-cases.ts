/** The reasons that the page gives for a failed sign-in, and signing out everywhere else. */

import { beforeAll, describe, expect, test } from '@jest/globals';
import { createAccountsClient } from '../../../app/client/client.ts';
import { SERVICE_ERRORS } from '../../../app/domain/accounts/service-errors.ts';
import { simulateFirefox } from '../../support/simulated-firefox.ts';
import { newAddress, type OpenedPages, PASSWORD, STEP_MS } from './opened-pages.ts';

const AUTHORIZATION = {
  client_id: 'a2270f727f45f648',
  scope: 'profile',
  state: 'state',
  code_challenge: 'c'.repeat(43),
  code_challenge_method: 'S256',
};

export function signInCases(on: OpenedPages): void {
  const client = () => createAccountsClient({ url: on.accountsUrl });

  describe('at a sign-in', () => {
    const email = newAddress();
    beforeAll(() => client().createAccount({ email, password: PASSWORD, preVerified: true }), STEP_MS);

    const signIn = async (query = '') => {
      await on.page.goto(`${on.accountsUrl}/authorization?${query}`);
      await on.page.locator('#sign-in [name=email]').fill(email);
      await on.page.locator('#sign-in [name=password]').fill(PASSWORD);
      await on.page.keyboard.press('Enter');
    };
    /** @returns the outcome that the page shows as a failure */
    const refusal = () => on.page.locator('#status.refused').textContent();

    test.each<[Record<string, string | undefined>, string]>([
      [{ client_id: '0'.repeat(16) }, 'does not know the app'],
      [{ scope: 'https://example.org/unknown' }, 'asks for access that this server does not allow'],
      [{ code_challenge: undefined }, 'with PKCE'],
      [{ acr_values: 'AAL2' }, 'requires more than a password'],
      [{ state: undefined }, 'missing or invalid value: state'],
      [{ scope: '', keys_jwk: 'broken' }, 'missing or invalid value: keys_jwk'],
    ])(
      'explain why a request with %p is rejected',
      async (changes, reason) => {
        const parameters = Object.entries({ ...AUTHORIZATION, ...changes }).filter(([, value]) => value !== undefined);
        await signIn(String(new URLSearchParams(parameters)));
        if ('keys_jwk' in changes) await on.page.getByRole('button', { name: 'Allow' }).click();
        expect(await refusal()).toContain(reason);
      },
      STEP_MS,
    );

    test.each([
      ['INVALID_TIMESTAMP', 'Check the date and time'],
      ['INVALID_SIGNATURE', 'Its public URL or its proxy'],
      ['REQUEST_BLOCKED', 'The server refused the request: The request was blocked'],
      ['UNSPECIFIED', 'Try again in a moment'],
    ] as const)(
      'explain the error %s',
      async (code, reason) => {
        const error = SERVICE_ERRORS[code];
        await on.page.route('**/v1/account/login', (route) => route.fulfill({ status: error.statusCode, json: error }));
        await signIn();
        expect(await refusal()).toContain(reason);
      },
      STEP_MS,
    );

    test(
      'ask for HTTPS when Firefox does not respond to an insecure page',
      async () => {
        const firefox = await simulateFirefox(on.context);
        firefox.isClosed = true;
        await on.context.addInitScript("Object.defineProperty(window, 'isSecureContext', { value: false })");
        await signIn(firefox.query);
        expect(await refusal()).toContain('Open this page at its https address');
      },
      STEP_MS,
    );

    test(
      'report the device limit and show the device list',
      async () => {
        const firefox = await simulateFirefox(on.context);
        await on.page.route('**/v1/account/devices', (route) => route.fulfill({ json: Array(500).fill({}) }));
        await signIn(firefox.query);
        expect(await refusal()).toContain('the account has too many');
        expect(await on.page.locator('#clients').isVisible()).toBe(true);
      },
      STEP_MS,
    );

    test(
      'offer to sign out everywhere else, and stay signed in',
      async () => {
        const { sessionToken } = await client().login({ email, password: PASSWORD });
        await client().putDevice(sessionToken, { name: 'My laptop', type: 'desktop' });
        await signIn();
        const button = on.page.getByRole('button', { name: 'Sign out everywhere else' });
        await button.click();
        await on.status('All other devices and apps are signed out.');
        await expect(client().sessionStatus(sessionToken)).rejects.toMatchObject({ errno: 110 });
        expect(await on.page.locator('#clients li').allTextContents()).toEqual(['Chrome on LinuxThis device']);
        expect(await button.isVisible()).toBe(false);
      },
      STEP_MS,
    );
  });
}
