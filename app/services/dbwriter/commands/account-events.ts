/** Builds the account events that the dbwriter publishes to other services, such as the token server. */

import type { AccountEvent, AccountRecord } from '../../../storage/records.ts';

/** The service that is notified of logins. */
const EVENT_SERVICE = 'sync';

export function verifiedEvent(
  { uid, email, locale }: Pick<AccountRecord, 'uid' | 'email' | 'locale'>,
  at: number,
): AccountEvent {
  return { kind: 'verified', uid, at, details: { email, locale } };
}

/** Returns a `verified` event, unless the account was already verified. */
export function verificationEvents(
  account: Pick<AccountRecord, 'uid' | 'email' | 'locale' | 'verified'>,
  at: number,
): readonly AccountEvent[] {
  return account.verified ? [] : [verifiedEvent(account, at)];
}

/** Returns a `login` event if the service subscribes to logins. */
export function loginEvents(
  { uid, email }: Pick<AccountRecord, 'uid' | 'email'>,
  {
    service,
    deviceCount,
    userAgent,
    at,
  }: { service: string | undefined; deviceCount: number; userAgent: string | null; at: number },
): readonly AccountEvent[] {
  return service === EVENT_SERVICE
    ? [{ kind: 'login', uid, at, details: { service, email, deviceCount, userAgent } }]
    : [];
}

export function passwordEvent(
  kind: 'reset' | 'passwordChange',
  { uid, generation }: Pick<AccountRecord, 'uid' | 'generation'>,
  at: number,
): AccountEvent {
  return { kind, uid, at, details: { generation } };
}

/** Revokes the tokens of older generations, as a password change does. It is not journaled. */
export function signOutEvent({ uid, generation }: Pick<AccountRecord, 'uid' | 'generation'>, at: number): AccountEvent {
  return { kind: 'passwordChange', uid, at, details: { generation, reason: 'sign-out' } };
}

export function deleteEvent(uid: string, at: number): AccountEvent {
  return { kind: 'delete', uid, at, details: {} };
}
