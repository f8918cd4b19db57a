/** Tests uncommon page states on one box with a test-controlled mail server. Slow because it uses a real browser. */

import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { SMTPServer } from 'smtp-server';
import { createAccountsClient } from '../../../app/client/client.ts';
import { hasBrowser } from '../../../tools/rigs/browser.ts';
import { accessibilityCases } from './accessibility-cases.ts';
import { firefoxCases } from './firefox-cases.ts';
import { newAddress, openPages, PASSWORD, STEP_MS } from './opened-pages.ts';
import { signInCases } from './sign-in-cases.ts';
import { syncDataCases } from './sync-data-cases.ts';

(hasBrowser() ? describe : describe.skip)('the pages', () => {
  const mails = { areTaken: true, taken: 0 };
  const mailServer = new SMTPServer({
    disabledCommands: ['STARTTLS', 'AUTH'],
    // Reject at MAIL FROM rather than on connect, because the service reuses connections.
    onMailFrom: (_address, _session, answer) =>
      answer(mails.areTaken ? null : Object.assign(new Error('closed'), { responseCode: 421 })),
    onData: (stream, _session, done) => {
      mails.taken += 1;
      stream.on('end', done).resume();
    },
  });
  beforeAll(() => new Promise<void>((resolve) => void mailServer.listen(0, '127.0.0.1', resolve)));
  const on = openPages(() => {
    const { port } = mailServer.server.address() as AddressInfo;
    return ['--smtp', `127.0.0.1:${port}`, '--sender', 'a@a.example'];
  });
  afterAll(() => new Promise<void>((resolve) => mailServer.close(() => resolve())));

  test(
    'report a failed verification email and resend it on request',
    async () => {
      Object.assign(mails, { areTaken: false, taken: 0 });
      await on.page.goto(`${on.accountsUrl}/?action=signup`);
      await on.signUp();
      const unsent = on.page.getByRole('alert').filter({ hasText: 'could not be sent yet' });
      await unsent.waitFor();
      mails.areTaken = true;
      await on.page.getByRole('button', { name: 'Resend email' }).click();
      await on.status('We are retrying now');
      await unsent.waitFor({ state: 'hidden' });
      expect(mails.taken).toBe(1);
    },
    STEP_MS,
  );

  test(
    'report a failed reset email and resend it on request',
    async () => {
      Object.assign(mails, { areTaken: false, taken: 0 });
      const email = newAddress();
      await createAccountsClient({ url: on.accountsUrl }).createAccount({
        email,
        password: PASSWORD,
        preVerified: true,
      });
      await on.page.goto(`${on.accountsUrl}/pages/reset_password?email=${email}`);
      const send = on.page.getByRole('button', { name: 'Send reset link' });
      await send.click();
      await on.status('a link is on its way');
      const unsent = on.page.getByRole('alert').filter({ hasText: 'could not be sent yet' });
      await unsent.waitFor();
      mails.areTaken = true;
      await send.click();
      await on.status('We are retrying now');
      await unsent.waitFor({ state: 'hidden' });
      expect(mails.taken).toBe(1);
    },
    STEP_MS,
  );

  firefoxCases(on);
  signInCases(on);
  syncDataCases(on);
  accessibilityCases(on);
});
