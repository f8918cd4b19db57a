/**
 * Signs a user in with their password. The result is one of three kinds of session:
 * - An ordinary session.
 * - A short-lived session, which expires within minutes and serves only the login's `reason`: to pair a phone, or to
 *   open the password history.
 * - A pending session, if the account has a second factor. It becomes one of the other two when the user enters a code.
 */

import type { CommandInput, CommandOutcome } from '../../../dbwriter-protocol/table.ts';
import type { RequestContext } from '../../../dbwriter-protocol/values.ts';
import { openSecurity } from '../../../domain/accounts/security.ts';
import { isShortLivedReason } from '../../../domain/accounts/short-lived-session.ts';
import type { LiveToken } from '../../../storage/live-tokens.ts';
import type { AccountEvent, AccountRecord } from '../../../storage/records.ts';
import type { OneTimeToken, SessionOrigin } from '../../../storage/token-codec.ts';
import { loginEvents } from './account-events.ts';
import { authenticatePassword } from './account-secrets.ts';
import type { CommandContext } from './context.ts';
import { makeRoomForSignIn } from './credential-limits.ts';
import { tryPutDevice } from './devices.ts';
import { notifyOfNewDevice } from './new-device-notice.ts';
import { issuePendingSession, issueSession, storeCredential } from './new-tokens.ts';
import { raiseGenerationAfterRestore } from './operator-actions.ts';
import { removeUsedRecoveryKey } from './recovery-key.ts';

export async function login(context: CommandContext, input: CommandInput<'login'>): Promise<CommandOutcome<'login'>> {
  const { wantsKeys, service, reason = 'signin', request, device, password } = input;
  const auth = await authenticatePassword(context, input);
  if (auth.outcome !== 'correct-password') return auth;
  // Restoring a backup can lower the account's generation number, and token servers would then reject the new session.
  const account = await raiseGenerationAfterRestore(context, auth.account);

  // After a password reset, the recovery key is kept until the user signs in with the new password. A `password_check`
  // does not count, because the reset page sends it by itself after a lost response. The user may not know yet that the
  // reset succeeded, and would lose their data in a second reset without the key.
  if (reason !== 'password_check') await removeUsedRecoveryKey(context, account, request);

  const hasSecondFactor = openSecurity(account, context.keyring).secondFactor !== undefined;
  const keyOptions = { secrets: auth.secrets, wrapwrapKey: password.wrapwrapKey, isPasswordOnly: !hasSecondFactor };
  const keys = wantsKeys ? keyOptions : undefined;
  const isShortLived = isShortLivedReason(reason);
  // Only a plain sign-in publishes a login event, which names the service.
  const serviceInEvent = reason === 'signin' ? service : undefined;

  if (hasSecondFactor) {
    const session = await issuePendingSession(context, {
      account,
      keys,
      reason: isShortLived ? reason : undefined,
      service: serviceInEvent,
    });
    return { outcome: 'pending-session', session };
  }

  const events = await prepareSignIn(context, account, { service: serviceInEvent, request });
  const { clientFields, storedId } = await issueSession(context, {
    account,
    request,
    keys,
    events,
    origin: isShortLived ? { kind: 'shortLivedLogin', reason } : undefined,
    // Like `isPasswordOnly` for the keys, this marks a session that passed no second factor. The account may have one
    // that has not reached this region yet.
    passwordOnlyAt: context.now(),
  });
  if (!isShortLived) await tryPutDevice(context, { uid: account.uid, sessionStoredId: storedId, device });
  return { outcome: 'session', verified: account.verified, session: clientFields };
}

/**
 * Turns a pending session into a session with the same token, after the user has passed the second factor.
 * @returns false if this is a retry, and the session that the first attempt stored has been revoked since
 */
export async function completePendingSession(
  context: CommandContext,
  { account, token }: LiveToken<OneTimeToken<'pendingSession'>>,
  { request, isRetry }: { readonly request: RequestContext; readonly isRetry: boolean },
): Promise<boolean> {
  const { store, now } = context;
  const { kind, storedId, sealedHawkKey, reason, service } = token;
  const existing = isRetry ? await store.sessionWithAccount(storedId, request) : undefined;
  if (existing === undefined) {
    const events = await prepareSignIn(context, account, { service, request });
    // A short-lived session's lifetime starts when the password was checked. An ordinary session starts now, because it
    // may change security settings only shortly after `createdAt`. That way, a user who was slow to find their last
    // backup code can still create new ones.
    const createdAt = reason === undefined ? now() : token.createdAt;
    const origin: SessionOrigin | undefined = reason && { kind: 'shortLivedLogin', reason };
    const credential = { storedId, sealedHawkKey, clientId: null, scope: null, createdAt, origin };
    await storeCredential(context, account, { credential, request, events });
  }
  // Consume the pending token last, because the client needs it to retry after a failure.
  await store.takeOneTimeToken(kind, storedId, { deadAt: now() });
  const isRevoked = existing !== undefined && existing.token.deadAt !== null;
  return !isRevoked;
}

/**
 * Evicts old credentials if the account has too many, and emails the user if the device is new.
 * @returns the events to store with the new session
 */
async function prepareSignIn(
  context: CommandContext,
  account: AccountRecord,
  { service, request }: { readonly service: string | undefined; readonly request: RequestContext },
): Promise<readonly AccountEvent[]> {
  // The devices are only counted for the login event, and there is no such event without a service.
  const readingDevices = service === undefined ? [] : context.store.devicesOf(account);
  const evicting = makeRoomForSignIn(context, account);
  const notifying = notifyOfNewDevice(context, account, request);
  const [devices] = await Promise.all([readingDevices, evicting, notifying]);
  return loginEvents(account, {
    service,
    deviceCount: devices.length,
    userAgent: request.userAgent,
    at: context.now(),
  });
}
