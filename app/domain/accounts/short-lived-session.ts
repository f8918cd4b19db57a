/**
 * Short-lived sessions, which a login creates for one purpose: to pair a phone, or to open the password history. Their
 * expiry is derived from the stored record. Uses no Node APIs, because the pages' scripts import it.
 *
 * The access token of a password history session has the claim `password_history_at`. The token server copies it into
 * the Sync token, and the storage service requires it on its password history routes.
 */

import { MINUTE_MS } from '../../platform/durations.ts';
import { PASSWORD_HISTORY_SIGN_IN_MS, type ValidityPeriod } from '../../platform/time/validity-period.ts';

export const PAIRING_REASON = 'phone_pairing';
export const PASSWORD_HISTORY_REASON = 'password_history';

/** The `reason` of a login that creates a short-lived session. */
export type ShortLivedReason = typeof PAIRING_REASON | typeof PASSWORD_HISTORY_REASON;

/** Counted from the password, even if a second factor follows. */
export const SESSION_LIFETIME_MS: Readonly<Record<ShortLivedReason, number>> = {
  [PAIRING_REASON]: 5 * MINUTE_MS,
  [PASSWORD_HISTORY_REASON]: PASSWORD_HISTORY_SIGN_IN_MS,
};

const COMMON_PATHS = [
  '/v1/session/verify/totp',
  '/v1/session/verify/recoveryCode',
  '/v1/session/status',
  '/v1/session/destroy',
  '/v1/account/scoped-key-data',
];

/** The only routes that accept each kind of session. */
const ALLOWED_PATHS: Readonly<Record<ShortLivedReason, readonly string[]>> = {
  [PAIRING_REASON]: [
    ...COMMON_PATHS,
    '/v1/pairing',
    '/v1/pairing/request',
    '/v1/pairing/response',
    '/v1/oauth/authorization',
    '/v1/authorization',
  ],
  [PASSWORD_HISTORY_REASON]: [...COMMON_PATHS, '/v1/oauth/token', '/v1/token'],
};

export function isShortLivedReason(reason: string | null | undefined): reason is ShortLivedReason {
  return reason === PAIRING_REASON || reason === PASSWORD_HISTORY_REASON;
}

export function shortLivedPeriod(reason: ShortLivedReason, createdAt: number): ValidityPeriod {
  return { startsAt: createdAt, expiresAt: createdAt + SESSION_LIFETIME_MS[reason] };
}

/** Whether a short-lived session may authenticate a request. @param path relative to the public URL */
export function mayUseRoute(reason: ShortLivedReason, path: string): boolean {
  return ALLOWED_PATHS[reason].includes(path);
}
