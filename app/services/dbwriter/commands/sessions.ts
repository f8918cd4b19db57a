/**
 * The dbwriter commands that sign in, record session activity, sign out, and return the account's keys for a single-use
 * token.
 */

import { storedTokenId } from '../../../domain/accounts/sealing.ts';
import { openSecurity } from '../../../domain/accounts/security.ts';
import {
  isExpiredShortLivedSession,
  isShortLivedReason,
  shortLivedReason,
} from '../../../domain/accounts/short-lived-session.ts';
import type { SecondFactor } from '../../../domain/accounts/totp.ts';
import { parseUserAgent } from '../../../domain/accounts/user-agent.ts';
import type { AccountWriter, CommandInput, CommandOutcome } from '../../../storage/commands/table.ts';
import type { RequestContext } from '../../../storage/commands/values.ts';
import { isPending, type LiveToken } from '../../../storage/live-tokens.ts';
import type { AccountEvent, AccountRecord, OneTimeTokenRecord } from '../../../storage/records.ts';
import { loginEvents } from './account-events.ts';
import { authenticatePassword, readAccountWithSecrets } from './account-secrets.ts';
import { type CommandContext, sendNotice } from './context.ts';
import { makeRoomForSignIn } from './credential-limits.ts';
import { tryPutDevice } from './devices.ts';
import { issuePendingSession, issueSession, parseKeyFetchToken, storeCredential } from './new-tokens.ts';
import { raiseGenerationAfterRestore } from './operator-actions.ts';
import { authenticateOneTimeToken, authenticateSession, authenticateSignIn } from './proofs.ts';
import { removeUsedRecoveryKey } from './recovery-key.ts';
import { signOutTarget } from './sign-out.ts';

type SessionCommands = Pick<AccountWriter, 'login' | 'touchSession' | 'destroySession' | 'fetchKeys'>;

export function createSessions(context: CommandContext): SessionCommands {
  const { store, now } = context;
  return {
    login: async (input) => {
      const auth = await authenticatePassword(context, input);
      if (auth.outcome !== 'correct-password') return auth;
      const account = await raiseGenerationAfterRestore(context, auth.account);
      const { wantsKeys, service, reason = 'signin', request, device, password } = input;
      const serviceInEvent = reason === 'signin' ? service : undefined;
      const origin = isShortLivedReason(reason) ? reason : undefined;
      // After a password reset, the recovery key is kept until the user signs in with the new password. A
      // `password_check` does not count, because the reset page sends it by itself after a lost response. The user may
      // not know yet that the reset succeeded, and would lose their data in a second reset without the key.
      if (reason !== 'password_check') await removeUsedRecoveryKey(context, account, request);
      const hasSecondFactor = openSecurity(account, context.keyring).secondFactor !== undefined;
      const keyOptions = { secrets: auth.secrets, wrapwrapKey: password.wrapwrapKey, isPasswordOnly: !hasSecondFactor };
      const keys = wantsKeys ? keyOptions : undefined;
      if (hasSecondFactor) {
        // The service is kept for the login event, which is published only after the second factor.
        const session = await issuePendingSession(context, {
          account,
          keys,
          payload: origin ?? serviceInEvent ?? null,
        });
        return { outcome: 'pending-session', session };
      }
      const events = await prepareSignIn(context, account, { service: serviceInEvent, request });
      const { clientFields, storedId } = await issueSession(context, {
        account,
        request,
        keys,
        events,
        origin,
        passwordOnlyAt: now(),
      });
      if (origin === undefined) await tryPutDevice(context, { uid: account.uid, sessionStoredId: storedId, device });
      return { outcome: 'session', verified: account.verified, session: clientFields };
    },

    touchSession: async ({ proof, isForSync = false, request }) => {
      const auth = await authenticateSession(context, 'touchSession', { proof, request });
      if (auth === undefined) return { outcome: 'invalid-token' };
      const { token, account } = auth;
      const activity = { lastAccessAt: now(), userAgent: request.userAgent };
      await store.touchSession(token.storedId, isForSync ? { ...activity, syncedAt: activity.lastAccessAt } : activity);
      if (account.locale === null && request.acceptLanguage !== null)
        await store.backfillLocale(account, request.acceptLanguage);
      return { outcome: 'touched' };
    },

    destroySession: (input) => destroySession(context, input),
    fetchKeys: (input) => fetchKeys(context, input),
  };
}

async function destroySession(
  context: CommandContext,
  { proof, otherTokenId, request }: CommandInput<'destroySession'>,
): Promise<CommandOutcome<'destroySession'>> {
  const { store, now } = context;
  const auth = await authenticateSignIn(context, 'destroySession', { proof, request });
  if (auth === undefined) return { outcome: 'invalid-token' };
  const { token, account } = auth;
  const storedId = otherTokenId === undefined ? token.storedId : storedTokenId(otherTokenId);
  const mayDestroyOthers = !isPending(token) && shortLivedReason(token) === undefined;
  if (storedId !== token.storedId && !mayDestroyOthers) return { outcome: 'invalid-token' };
  if (isPending(token)) {
    const isConsumed = await store.takeOneTimeToken(token.kind, storedId, { deadAt: now() });
    return { outcome: isConsumed ? 'destroyed' : 'invalid-token' };
  }
  if (storedId === token.storedId) {
    // Revoke only the session, because a client may discard it and keep using its refresh token.
    await store.killSession(storedId, { deadAt: now() });
    return { outcome: 'destroyed' };
  }
  const target = await store.sessionWithAccount(storedId, request);
  if (target === undefined || target.token.uid !== account.uid) return { outcome: 'invalid-token' };
  const wasRevoked = target.token.deadAt !== null;
  // Sign out even a revoked session, because credentials that were issued from it may still be valid.
  await signOutTarget(context, { token, account }, target.token);
  return { outcome: wasRevoked ? 'invalid-token' : 'destroyed' };
}

async function fetchKeys(
  context: CommandContext,
  signedRequest: CommandInput<'fetchKeys'>,
): Promise<CommandOutcome<'fetchKeys'>> {
  const { store, now } = context;
  const auth = await authenticateOneTimeToken(context, 'fetchKeys', { kind: 'keyFetchToken', ...signedRequest });
  if (auth === undefined || auth.token.payload === null) return { outcome: 'invalid-token' };
  if (!auth.account.verified) return { outcome: 'unverified-account' };
  const { bundle, waitsFor, isPasswordOnly } = parseKeyFetchToken(auth.token);
  const account = await readAccountWithSecrets(context, auth.account, signedRequest.request);
  if (account === undefined) return { outcome: 'invalid-token' };
  const { secondFactor } = openSecurity(account, context.keyring);
  if (bypassesSecondFactor({ isPasswordOnly, createdAt: auth.token.createdAt }, secondFactor))
    return { outcome: 'invalid-token' };
  if (waitsFor !== undefined) {
    const session = await store.sessionWithAccount(waitsFor, signedRequest.request);
    // The session is stored only once the user passes the second factor. Until then, the token is kept for a retry.
    if (session === undefined) return { outcome: 'unverified-account' };
    if (session.token.deadAt !== null || isExpiredShortLivedSession(session.token, now()))
      return { outcome: 'invalid-token' };
  }
  // The client has used the current password, so a recovery key that set this password is no longer needed.
  await removeUsedRecoveryKey(context, account, signedRequest.request);
  const isConsumed = await store.takeOneTimeToken('keyFetchToken', auth.token.storedId, { deadAt: now() });
  return isConsumed ? { outcome: 'keys', bundle } : { outcome: 'invalid-token' };
}

/** Whether a key fetch token was issued without a check of the second factor that the account has now. */
function bypassesSecondFactor(
  { isPasswordOnly, createdAt }: { readonly isPasswordOnly: boolean; readonly createdAt: number },
  secondFactor: SecondFactor | undefined,
): boolean {
  if (secondFactor === undefined) return false;
  // The time alone would miss a token from a region that had not yet received the second factor. The flag alone would
  // miss a token from an older release, which never sets it.
  return isPasswordOnly || createdAt < secondFactor.enabledAt;
}

/** Turns a pending session into a session with the same token. @returns false if that session is revoked */
export async function completePendingSession(
  context: CommandContext,
  { account, token }: LiveToken<OneTimeTokenRecord>,
  { request, isRetry }: { readonly request: RequestContext; readonly isRetry: boolean },
): Promise<boolean> {
  const { store, now } = context;
  const { kind, storedId, sealedHawkKey } = token;
  const existing = isRetry ? await store.sessionWithAccount(storedId, request) : undefined;
  if (existing === undefined) {
    const origin = shortLivedReason(token);
    const service = origin === undefined ? (token.payload ?? undefined) : undefined;
    const events = await prepareSignIn(context, account, { service, request });
    // A session may change security settings only shortly after its `createdAt` (see `isRecentSignIn`). Count from now,
    // not from the password, so that a user who was slow to find their last backup code can still create new ones.
    // Only a short-lived session counts from the password.
    const start = origin === undefined ? { createdAt: now() } : { createdAt: token.createdAt, origin };
    const credential = { storedId, sealedHawkKey, clientId: null, scope: null, ...start };
    await storeCredential(context, account, { credential, request, events });
  }
  // Consume the pending token last, because the client needs it to retry after a failure.
  await store.takeOneTimeToken(kind, storedId, { deadAt: now() });
  // On a retry, the session that the first attempt stored may have been revoked in the meantime.
  const isRevoked = existing !== undefined && existing.token.deadAt !== null;
  return !isRevoked;
}

/** Makes room for a session, and tells the user if the device is new. @returns the events to store with the session */
async function prepareSignIn(
  context: CommandContext,
  account: AccountRecord,
  { service, request }: { readonly service: string | undefined; readonly request: RequestContext },
): Promise<readonly AccountEvent[]> {
  const [devices] = await Promise.all([
    // The devices are only counted for the login event, and there is no such event without a service.
    service === undefined ? [] : context.store.devicesOf(account),
    makeRoomForSignIn(context, account),
    notifyOfNewDevice(context, account, request),
  ]);
  return loginEvents(account, {
    service,
    deviceCount: devices.length,
    userAgent: request.userAgent,
    at: context.now(),
  });
}

/** Emails the user if this combination of browser, operating system and address has not signed in recently. */
export async function notifyOfNewDevice(
  context: CommandContext,
  account: AccountRecord,
  request: RequestContext,
): Promise<void> {
  const { clientAddress } = request;
  const device = describeDevice(request);
  if (await context.limits.isNewDevice({ uid: account.uid, clientAddress, device }))
    await sendNotice(context, account, { kind: 'new-sign-in', detail: device });
}

/** Returns a description such as "Firefox, Linux, 192.0.2.1". */
export function describeDevice({ clientAddress, userAgent }: RequestContext): string {
  const { program, system } = parseUserAgent(userAgent ?? '');
  return [program, system, clientAddress].filter(Boolean).join(', ');
}
