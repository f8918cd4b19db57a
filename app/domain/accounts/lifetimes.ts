/** Token lifetimes. Refresh tokens, key fetch tokens and ordinary sessions have no maximum age. */

import { DAY_MS, MINUTE_MS } from '../../platform/durations.ts';
import type { BearerTokenKind, TokenKind } from './tokens.ts';

/** Maximum age in ms. An older token is treated as unknown. */
export const TOKEN_LIFETIME_MS = {
  accountResetToken: 15 * MINUTE_MS,
  passwordChangeToken: 15 * MINUTE_MS,
  passwordForgotToken: 60 * MINUTE_MS,
  // The page hands the code to the browser immediately, but a user may take a while to reopen an app.
  authorizationCode: 10 * MINUTE_MS,
  pendingSession: 15 * MINUTE_MS,
  refreshToken: Number.POSITIVE_INFINITY,
  keyFetchToken: Number.POSITIVE_INFINITY,
  sessionToken: Number.POSITIVE_INFINITY,
} as const satisfies Record<TokenKind | BearerTokenKind | 'pendingSession', number>;

/** The longest lifetime of a certificate. Access tokens have a shorter one. */
export const CERTIFICATE_LIFETIME_MS_MAX = DAY_MS;

/** How long a device command stays queued for its target device. */
export const DEVICE_COMMAND_LIFETIME_MS = 30 * DAY_MS;

/** Undelivered email is retried for four days, as mail servers do. @see RFC 5321, 4.5.4.1 */
export const MAIL_LIFETIME_MS = 4 * DAY_MS;

/**
 * The initial value of `tries` that the API reports for a password forgot token. The count is only informational,
 * because the 128-bit code cannot be guessed anyway. Wrong codes never revoke the token. If they did, an attacker who
 * requested the token could send wrong codes to invalidate the link in the user's mailbox.
 */
export const FORGOT_CODE_TRIES = 3;

/**
 * Returns a token's remaining lifetime in whole seconds, or 0 if it has expired.
 * @param token `createdAt` is in ms since the epoch.
 */
export function ttlSeconds(kind: TokenKind, token: { createdAt: number }, now: number): number {
  return Math.max(0, Math.ceil((TOKEN_LIFETIME_MS[kind] - (now - token.createdAt)) / 1000));
}

export function isTokenExpired(
  kind: keyof typeof TOKEN_LIFETIME_MS,
  token: { createdAt: number },
  now: number,
): boolean {
  return now - token.createdAt >= TOKEN_LIFETIME_MS[kind];
}

/**
 * Whether a session has expired through inactivity. Sessions with a registered device are exempt.
 * @param session `lastAccessAt` is in ms since the epoch.
 */
export function isSessionIdle(
  session: { lastAccessAt: number; deviceId: string | null },
  { now, maxIdleMs }: { now: number; maxIdleMs: number },
): boolean {
  return session.deviceId === null && now - session.lastAccessAt > maxIdleMs;
}
