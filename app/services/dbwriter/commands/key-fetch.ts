/** The dbwriter command that exchanges a single-use key fetch token for the account's encrypted keys. */

import type { CommandInput, CommandOutcome } from '../../../dbwriter-protocol/table.ts';
import { openSecurity } from '../../../domain/accounts/security.ts';
import type { SecondFactor } from '../../../domain/accounts/totp.ts';
import { isExpiredShortLivedSession } from '../../../storage/live-tokens.ts';
import type { OneTimeToken } from '../../../storage/token-codec.ts';
import { readAccountWithSecrets } from './account-secrets.ts';
import type { CommandContext } from './context.ts';
import { authenticateOneTimeToken } from './proofs.ts';
import { removeUsedRecoveryKey } from './recovery-key.ts';

/**
 * Consumes the token and returns its key bundle. The outcome `unverified-account` means that the user has yet to verify
 * their email address or to pass the second factor. The token is then kept, so that the client can retry.
 */
export async function fetchKeys(
  context: CommandContext,
  input: CommandInput<'fetchKeys'>,
): Promise<CommandOutcome<'fetchKeys'>> {
  const { store, now } = context;
  const { request } = input;
  const auth = await authenticateOneTimeToken(context, 'fetchKeys', { kind: 'keyFetchToken', ...input });
  const bundle = auth?.token.bundle;
  if (auth === undefined || bundle === undefined) return { outcome: 'invalid-token' };
  if (!auth.account.verified) return { outcome: 'unverified-account' };

  const { token } = auth;
  const account = await readAccountWithSecrets(context, auth.account, request);
  if (account === undefined) return { outcome: 'invalid-token' };
  const { secondFactor } = openSecurity(account, context.keyring);
  if (bypassesSecondFactor(token, secondFactor)) return { outcome: 'invalid-token' };

  if (token.waitsFor !== undefined) {
    const session = await store.sessionWithAccount(token.waitsFor, request);
    // The session is stored only once the user passes the second factor.
    if (session === undefined) return { outcome: 'unverified-account' };
    const isRevoked = session.token.deadAt !== null;
    if (isRevoked || isExpiredShortLivedSession(session.token, now())) return { outcome: 'invalid-token' };
  }

  // The client has used the current password, so a recovery key that set this password is no longer needed.
  await removeUsedRecoveryKey(context, account, request);
  const isConsumed = await store.takeOneTimeToken('keyFetchToken', token.storedId, { deadAt: now() });
  return isConsumed ? { outcome: 'keys', bundle } : { outcome: 'invalid-token' };
}

/** Whether a key fetch token was issued without a check of the second factor that the account has now. */
function bypassesSecondFactor(
  { isPasswordOnly, createdAt }: OneTimeToken<'keyFetchToken'>,
  secondFactor: SecondFactor | undefined,
): boolean {
  if (secondFactor === undefined) return false;
  // The time alone would miss a token from a region that had not yet received the second factor. The flag alone would
  // miss a token from an older release, which never sets it.
  return isPasswordOnly || createdAt < secondFactor.enabledAt;
}
