/** Resends the unlock email when a user enters a password for a locked account. */

import type { AccountsClient } from '../../../../client/client.ts';
import { UserFacingError } from './form.ts';
import { message } from './messages.ts';
import { isRejection, withPresentEmail } from './retries.ts';

/**
 * Runs a password-authenticated action. If the account is locked, resends the unlock link, because the original email
 * may be old.
 */
export async function withUnlockEmail<Result>(
  client: AccountsClient,
  user: { readonly email: string; readonly sessionToken?: string },
  action: () => Promise<Result>,
): Promise<Result> {
  try {
    return await action();
  } catch (error) {
    if (!isRejection(error, 'ACCOUNT_LOCKED')) throw error;
    const { email } = await withPresentEmail(client, user);
    const mailFailedAt = await resendUnlockLink(client, email);
    throw mailFailedAt === undefined ? error : new UserFacingError(message('lockedUnsent'));
  }
}

/** @returns the time at which the previous unlock email failed, if it did. */
async function resendUnlockLink(client: AccountsClient, email: string): Promise<number | undefined> {
  try {
    return (await client.sendUnlockCode(email)).mailFailedAt;
  } catch (error) {
    // The email limit is reached, so the mailbox already contains the link.
    if (isRejection(error, 'TOO_MANY_REQUESTS')) return undefined;
    throw error;
  }
}
