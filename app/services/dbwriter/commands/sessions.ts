/** Assembles the dbwriter's session commands, and implements the two that record activity and sign out. */

import type { AccountWriter, CommandInput, CommandOutcome } from '../../../dbwriter-protocol/table.ts';
import { storedTokenId } from '../../../domain/accounts/sealing.ts';
import { isPending, type SignInRecord } from '../../../storage/live-tokens.ts';
import { shortLivedReason } from '../../../storage/token-codec.ts';
import type { CommandContext } from './context.ts';
import { fetchKeys } from './key-fetch.ts';
import { authenticateSession, authenticateSignIn } from './proofs.ts';
import { login } from './sign-in.ts';
import { signOutTarget } from './sign-out.ts';

type SessionCommands = Pick<AccountWriter, 'login' | 'touchSession' | 'destroySession' | 'fetchKeys'>;

export function createSessions(context: CommandContext): SessionCommands {
  return {
    login: (input) => login(context, input),
    touchSession: (input) => touchSession(context, input),
    destroySession: (input) => destroySession(context, input),
    fetchKeys: (input) => fetchKeys(context, input),
  };
}

/**
 * Records the last use of the session that signed `proof`, which is the client's original request. Also sets the
 * account's locale if it has none.
 */
async function touchSession(
  context: CommandContext,
  { proof, isForSync = false, request }: CommandInput<'touchSession'>,
): Promise<CommandOutcome<'touchSession'>> {
  const { store, now } = context;
  const auth = await authenticateSession(context, 'touchSession', { proof, request });
  if (auth === undefined) return { outcome: 'invalid-token' };
  const { token, account } = auth;
  const activity = { lastAccessAt: now(), userAgent: request.userAgent };
  await store.touchSession(token.storedId, isForSync ? { ...activity, syncedAt: activity.lastAccessAt } : activity);
  if (account.locale === null && request.acceptLanguage !== null)
    await store.backfillLocale(account, request.acceptLanguage);
  return { outcome: 'touched' };
}

/** Signs out the session that signed `proof`, or the account's session with `otherTokenId` if that is given. */
async function destroySession(
  context: CommandContext,
  { proof, otherTokenId, request }: CommandInput<'destroySession'>,
): Promise<CommandOutcome<'destroySession'>> {
  // Unlike `authenticateSession`, this also accepts a pending session, which still waits for the second factor.
  const auth = await authenticateSignIn(context, 'destroySession', { proof, request });
  if (auth === undefined) return { outcome: 'invalid-token' };
  const { token, account } = auth;
  const targetId = otherTokenId === undefined ? token.storedId : storedTokenId(otherTokenId);
  const isOwnSession = targetId === token.storedId;
  if (isOwnSession) return destroyOwnSession(context, token);

  // A short-lived session serves only to pair a phone or to open the password history.
  const isShortLived = shortLivedReason(token) !== undefined;
  if (isPending(token) || isShortLived) return { outcome: 'invalid-token' };

  const target = await context.store.sessionWithAccount(targetId, request);
  if (target === undefined || target.token.uid !== account.uid) return { outcome: 'invalid-token' };
  const wasRevoked = target.token.deadAt !== null;
  // Sign out even a revoked session, because this also revokes the credentials that were issued from it.
  await signOutTarget(context, { token, account }, target.token);
  return { outcome: wasRevoked ? 'invalid-token' : 'destroyed' };
}

/** Revokes the caller's session by setting `deadAt`, the time of revocation. */
async function destroyOwnSession(
  { store, now }: CommandContext,
  token: SignInRecord,
): Promise<CommandOutcome<'destroySession'>> {
  if (isPending(token)) {
    // A pending session is stored as a one-time token, so consuming it revokes it.
    const isConsumed = await store.takeOneTimeToken(token.kind, token.storedId, { deadAt: now() });
    return { outcome: isConsumed ? 'destroyed' : 'invalid-token' };
  }
  // Revoke only the session, because a client may discard it and keep using its refresh token.
  await store.killSession(token.storedId, { deadAt: now() });
  return { outcome: 'destroyed' };
}
