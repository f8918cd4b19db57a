/** Creates the accounts, tokens and codes that the region failure tests need, before a fault is injected. */

import type { AccountsClient } from '../../../app/client/client.ts';
import { retryRequest, signUpWithRetries } from './client.ts';
import { type ReceivedMail, waitForEmails, waitForLastEmail } from './mailbox.ts';
import type { Services } from './services.ts';

export const PASSWORD = 'a password for the proof';
export const NEXT_PASSWORD = 'another password for the proof';
const ERRNO_WRONG_PASSWORD = 103;
const ERRNO_INVALID_TOKEN = 110;
const ERRNO_LOCKED = 121;

/**
 * The fixtures for one case of the failure matrix (`cases.ts`). Each destructive operation has a separate account or
 * token.
 */
export interface MatrixFixtures {
  /** Makes the emails of this fixture set unique. */
  readonly key: string;
  readonly unchanged: Account;
  /** A second session of the `unchanged` account, for the sign-out operation. */
  readonly spareToken: string;
  readonly keyFetchToken: string;
  readonly unwrapBkey: Uint8Array;
  readonly unverified: Account & { readonly code: string };
  readonly toChangePassword: Account;
  readonly withResetCode: Account & { readonly forgotToken: string; readonly code: string };
  readonly withResetToken: Account & { readonly accountResetToken: string };
  readonly toDelete: Account;
  readonly toLock: Account;
  readonly locked: Account & { readonly code: string };
  readonly signedOutToken: string;
  /** A session token from before a password change. */
  readonly outdatedToken: string;
  /** A valid password reset token, which the test submits with a wrong code. */
  readonly wrongForgotToken: string;
}

interface Account {
  readonly email: string;
  readonly uid: string;
  readonly sessionToken: string;
}

/** Creates all fixtures through one region's services. */
export async function createMatrixFixtures(
  services: Pick<Services, 'mailUrl'>,
  client: AccountsClient,
  key: string,
): Promise<MatrixFixtures> {
  const account = (name: string) => createVerifiedAccount(client, `${name}-${key}@example.org`);
  const [
    unchanged,
    unverified,
    toChangePassword,
    withResetCode,
    withResetToken,
    toDelete,
    toLock,
    locked,
    outdated,
    wrongCodeAccount,
  ] = await Promise.all([
    account('steady'),
    createUnverifiedAccount(services, client, `unverified-${key}@example.org`),
    account('changing'),
    account('forgetful'),
    account('resetting'),
    account('doomed'),
    account('lockable'),
    account('locked'),
    account('outdated'),
    account('guesser'),
  ]);
  const login = ({ email }: Account, keys = false) =>
    retryRequest(() => client.login({ email, password: PASSWORD, keys }));
  const [spareSession, signedOut, resetCode, accountResetToken, unlockCode, wrongCodeReset] = await Promise.all([
    login(unchanged, true),
    login(unchanged),
    requestForgotCode(services, client, withResetCode.email),
    // A failed request may have consumed the code, so each retry requests a new one.
    retryRequest(async () => {
      const { forgotToken, code } = await requestForgotCode(services, client, withResetToken.email);
      return client.verifyForgotCode(forgotToken, code);
    }),
    lockAndGetUnlockCode(services, client, locked),
    retryRequest(() => client.sendForgotCode(wrongCodeAccount.email)),
  ]);
  await retryRequest(() => client.destroySession(signedOut.sessionToken), {
    errno: ERRNO_INVALID_TOKEN,
    fallback: async () => undefined,
  });
  await retryRequest(
    () => client.changePassword({ email: outdated.email, oldPassword: PASSWORD, newPassword: NEXT_PASSWORD }),
    { errno: ERRNO_WRONG_PASSWORD, fallback: () => client.login({ email: outdated.email, password: NEXT_PASSWORD }) },
  );
  return {
    key,
    unchanged,
    spareToken: spareSession.sessionToken,
    keyFetchToken: spareSession.keyFetchToken ?? '',
    unwrapBkey: spareSession.unwrapBkey,
    unverified,
    toChangePassword,
    withResetCode: { ...withResetCode, ...resetCode },
    withResetToken: { ...withResetToken, accountResetToken },
    toDelete,
    toLock,
    locked: { ...locked, code: unlockCode },
    signedOutToken: signedOut.sessionToken,
    outdatedToken: outdated.sessionToken,
    wrongForgotToken: wrongCodeReset.passwordForgotToken,
  };
}

export async function createVerifiedAccount(client: AccountsClient, email: string): Promise<Account> {
  const { uid, sessionToken } = await signUpWithRetries(client, { email, password: PASSWORD, preVerified: true });
  return { email, uid, sessionToken };
}

export async function createUnverifiedAccount(
  { mailUrl }: Pick<Services, 'mailUrl'>,
  client: AccountsClient,
  email: string,
) {
  const { uid, sessionToken } = await signUpWithRetries(client, { email, password: PASSWORD });
  const mail = await waitForMailContaining(uid, { mailUrl, email });
  return { email, uid, sessionToken, code: mail.headers['x-verify-code'] ?? '' };
}

export async function requestForgotCode({ mailUrl }: Pick<Services, 'mailUrl'>, client: AccountsClient, email: string) {
  const { passwordForgotToken } = await retryRequest(() => client.sendForgotCode(email));
  const mail = await waitForMailContaining(passwordForgotToken, { mailUrl, email });
  return { forgotToken: passwordForgotToken, code: mail.headers['x-recovery-code'] ?? '' };
}

async function lockAndGetUnlockCode(
  { mailUrl }: Pick<Services, 'mailUrl'>,
  client: AccountsClient,
  { email }: Account,
): Promise<string> {
  await retryRequest(() => client.lockAccount({ email, password: PASSWORD }), {
    errno: ERRNO_LOCKED,
    fallback: async () => undefined,
  });
  await retryRequest(() => client.sendUnlockCode(email));
  const mail = await waitForLastEmail(mailUrl, email);
  return mail.headers['x-unlock-code'] ?? '';
}

/**
 * Waits for the email whose link contains an id or token. Retried requests may have sent other emails, in any order.
 */
async function waitForMailContaining(
  id: string,
  { mailUrl, email }: { mailUrl: string; email: string },
): Promise<ReceivedMail> {
  for (let count = 1; ; count += 1) {
    const mail = (await waitForEmails(mailUrl, email, count)).find(({ text }) => text.includes(id));
    if (mail !== undefined) return mail;
  }
}
