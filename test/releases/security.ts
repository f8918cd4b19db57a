/** Checks a fixture's second factor, backup codes, recovery key and lock through the public API. */

import { expect } from '@jest/globals';
import { createAccountsClient, type Session } from '../../app/client/client.ts';
import { waitForEmails } from '../../tools/prove/services/mailbox.ts';
import type { TestBox } from '../../tools/rigs/box.ts';
import { eventually } from '../../tools/waiting.ts';
import { totpCode } from '../support/authenticator.ts';
import type { FixtureSecurity } from './released.ts';

/** Works once on each copy of the data, because it uses up codes and resets the password. */
export async function expectSecurity(box: TestBox, expected: FixtureSecurity): Promise<void> {
  const { user, kB, totpSecret, usedBackupCode, backupCodes, recoveryKey, locked } = expected;
  const [resetCode = '', signInCode = ''] = backupCodes;
  const client = createAccountsClient({ url: box.accountsUrl });
  const keysOf = (session: Session) => client.fetchKeys({ keyFetchToken: '', ...session });
  await expect(client.login(locked)).rejects.toMatchObject({ errno: 121 });

  const session = await client.login({ ...user, keys: true });
  expect(await client.verifySessionCode(session.sessionToken, usedBackupCode)).toBe(false);
  await expect(keysOf(session)).rejects.toMatchObject({ errno: 104 });
  expect(await client.verifySessionCode(session.sessionToken, totpCode(totpSecret))).toBe(true);
  expect(await keysOf(session)).toMatchObject({ kB });
  expect(await client.securityStatus(session.sessionToken)).toMatchObject({ backupCodes: backupCodes.length });

  const { email } = user;
  const { passwordForgotToken } = await client.sendForgotCode(email);
  const code = await eventually(async () => {
    const [found] = (await waitForEmails(box.mailUrl, email, 1)).flatMap(
      ({ headers }) => headers['x-recovery-code'] ?? [],
    );
    if (found === undefined) throw new Error(`${email} received no reset code`);
    return found;
  });
  const { accountResetToken } = await client.startReset(passwordForgotToken, code);
  expect(await client.verifyResetCode(accountResetToken, resetCode)).toBe(true);
  await client.resetAccount({ accountResetToken, email, newPassword: 'recovered pässword', recoveryKey });

  const recovered = await client.login({ email, password: 'recovered pässword', keys: true });
  expect(await client.verifySessionCode(recovered.sessionToken, signInCode)).toBe(true);
  expect(await keysOf(recovered)).toMatchObject({ kB });
}
