/** What the pages do and advise when the server applies a request, but its response is lost. */

import { describe, expect, test } from '@jest/globals';
import { createAccountsClient } from '../../../app/client/client.ts';
import { waitForLastEmail } from '../../../tools/prove/services/mailbox.ts';
import { enroll, totpCode } from '../../support/authenticator.ts';
import { simulateFirefox } from '../../support/simulated-firefox.ts';
import { newAddress, type OpenedPages, PASSWORD } from './opened-pages.ts';

const NEW_PASSWORD = { newPassword: 'the new password', again: 'the new password' };

export function lostResponseCases(on: OpenedPages): void {
  /** Loses the next successful response of each route. */
  const lose = async (...paths: string[]) => {
    const pending = new Set(paths.map((path) => `/v1/${path}`));
    await on.page.route(
      ({ pathname }) => pending.has(pathname),
      async (route) => {
        const response = await route.fetch();
        const isLost = response.ok() && pending.delete(new URL(response.url()).pathname);
        await (isLost ? route.abort() : route.fulfill({ response }));
      },
    );
  };
  const submit = async (fields: Readonly<Record<string, string>> = {}) => {
    for (const [name, value] of Object.entries(fields)) await on.page.locator(`[name=${name}]:visible`).fill(value);
    await on.page.locator('[type=submit]:visible').click();
  };
  const tryAgain = async (times = 1) => {
    for (let tries = 0; tries < times; tries += 1) {
      await on.status('Try again in a moment');
      await submit();
    }
  };
  const shownSecrets = async () => ((await on.page.locator('#secret:visible').textContent()) ?? '').split('\n');

  const newUser = async () => {
    const client = createAccountsClient({ url: on.accountsUrl });
    const email = newAddress();
    const session = await client.createAccount({ email, password: PASSWORD, preVerified: true, keys: true });
    const keys = await client.fetchKeys({ keyFetchToken: '', ...session });
    const { sessionToken } = session;
    const enrollWithOneCode = async () => {
      const [last, ...used] = (await enroll(client, sessionToken)).backupCodes;
      for (const code of used) await client.verifySessionCode(sessionToken, code);
      return last;
    };
    const expectSignIn = async (password: string, code = '') => {
      const next = await client.login({ email, password, keys: true });
      expect(await client.verifySessionCode(next.sessionToken, code)).toBe(true);
      expect(await client.fetchKeys({ keyFetchToken: '', ...next })).toEqual(keys);
    };
    return { client, email, sessionToken, keys, enrollWithOneCode, expectSignIn };
  };

  describe('loses responses:', () => {
    test.each(['totp/verify/recoveryCode', 'account/reset'])(
      'keeps kB and gets new codes in a reset with the last backup code, without the response to %s',
      async (path) => {
        const { client, email, sessionToken, keys, enrollWithOneCode, expectSignIn } = await newUser();
        const recoveryKey = await client.createRecoveryKey(sessionToken, keys);
        const code = await enrollWithOneCode();
        await client.sendForgotCode(email);
        // The setup sent ten notices.
        const { headers } = await waitForLastEmail(on.mailUrl, email, 11);
        await on.page.goto((headers['x-link'] ?? '').slice(0, -1));
        await lose('password/forgot/verify_code', 'recoveryKey/data', path);
        await submit(NEW_PASSWORD);
        await tryAgain();
        await submit({ code, recoveryKey });
        await tryAgain(2);
        await on.status('Your synced data is kept');
        await on.status('create new ones on your account page');
        await on.page.getByRole('link', { name: 'Your account' }).click();
        if (path === 'account/reset') {
          await submit({ email, password: NEW_PASSWORD.newPassword });
          await submit({ code });
        }
        await on.page.locator('#new-codes').click();
        await expectSignIn(NEW_PASSWORD.newPassword, (await shownSecrets())[0]);
      },
    );

    test('signs Firefox in, starting with the last backup code', async () => {
      const { email, enrollWithOneCode } = await newUser();
      const code = await enrollWithOneCode();
      const { query } = await simulateFirefox(on.context);
      await on.page.goto(`${on.accountsUrl}/?${query}`);
      await lose('account/login', 'session/verify/recoveryCode', 'account/keys', 'recoveryCodes');
      await submit({ email, password: PASSWORD });
      await tryAgain();
      await submit({ code });
      await tryAgain();
      await on.status('create new ones now');
      await on.page.locator('#new-codes').click();
      await on.status('Do not leave this page');
      await on.page.locator('#new-codes').click();
      const [newCode = ''] = await shownSecrets();
      await on.page.reload();
      await submit({ email, password: PASSWORD });
      await submit({ code: newCode });
      await on.status('Firefox is signed in');
    });

    test('sets up a second factor, replaces its codes and changes the password', async () => {
      const { email, expectSignIn } = await newUser();
      await on.page.goto(`${on.accountsUrl}/pages/`);
      await submit({ email, password: PASSWORD });
      await lose('totp/create', 'session/verify/totp', 'recoveryCodes');
      await on.page.locator('#add-totp').click();
      await submit({ password: PASSWORD });
      await tryAgain();
      await submit({ code: totpCode((await on.page.locator('#totp-secret:visible').textContent()) ?? '') });
      await tryAgain();
      const [code = ''] = await shownSecrets();
      await on.page.locator('#saved').click();

      await lose('recoveryCodes', 'password/change/finish');
      await on.page.locator('#new-codes').click();
      await submit({ code: 'AAAAAAAAAAAA', password: PASSWORD });
      await on.status('The code is incorrect');
      // After a wrong code, the next one goes to a new session.
      await Promise.all([on.page.waitForRequest(/\/v1\/account\/login/), submit({ code, password: PASSWORD })]);
      await tryAgain();
      const [newCode] = await shownSecrets();
      await on.page.locator('#saved').click();

      await on.page.locator('details:has(#change) summary').click();
      await submit({ oldPassword: PASSWORD, ...NEW_PASSWORD });
      await on.status('Try again in a moment');
      await submit({ newPassword: 'yet another password', again: 'yet another password' });
      await on.status('Your password is changed. It is the one from your earlier attempt');
      await expectSignIn(NEW_PASSWORD.newPassword, newCode);
    });
  });
}
