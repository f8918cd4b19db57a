/** The dbwriter command that exchanges a single-use key fetch token for the account's encrypted keys. */

import type { CommandInput, CommandOutcome } from '../../../dbwriter-protocol/table.ts';
import { openSecurity } from '../../../domain/accounts/security.ts';
import { isExpiredShortLivedSession } from '../../../domain/accounts/short-lived-session.ts';
import type { SecondFactor } from '../../../domain/accounts/totp.ts';
import { readAccountWithSecrets } from './account-secrets.ts';
import type { CommandContext } from './context.ts';
import { parseKeyFetchToken } from './new-tokens.ts';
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
  if (auth === undefined || auth.token.payload === null) return { outcome: 'invalid-token' };
  if (!auth.account.verified) return { outcome: 'unverified-account' };

  const { token } = auth;
  const { bundle, waitsFor, isPasswordOnly } = parseKeyFetchToken(token);
  const account = await readAccountWithSecrets(context, auth.account, request);
  if (account === undefined) return { outcome: 'invalid-token' };
  const { secondFactor } = openSecurity(account, context.keyring);
  if (bypassesSecondFactor({ isPasswordOnly, createdAt: token.createdAt }, secondFactor))
    return { outcome: 'invalid-token' };

  // `waitsFor` is the stored id of a session that must be valid for the token to work. It is set if the sign-in needs a
  // second factor, or if its session expires within minutes.
  if (waitsFor !== undefined) {
    const session = await store.sessionWithAccount(waitsFor, request);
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

interface IssuedToken {
  /** True if the region that issued the token knew of no second factor. */
  readonly isPasswordOnly: boolean;
  readonly createdAt: number;
}

/** Whether a key fetch token was issued without a check of the second factor that the account has now. */
function bypassesSecondFactor(
  { isPasswordOnly, createdAt }: IssuedToken,
  secondFactor: SecondFactor | undefined,
): boolean {
  if (secondFactor === undefined) return false;
  // The time alone would miss a token from a region that had not yet received the second factor. The flag alone would
  // miss a token from an older release, which never sets it.
  return isPasswordOnly || createdAt < secondFactor.enabledAt;
}
