/** TTLs of Cassandra rows, in seconds. A revocation marker always outlives the rows that it revokes. */

import { DEVICE_COMMAND_LIFETIME_MS, MAIL_LIFETIME_MS, TOKEN_LIFETIME_MS } from '../../domain/accounts/lifetimes.ts';
import { DAY_SECONDS, HOUR_SECONDS, MINUTE_SECONDS } from '../../platform/durations.ts';
import type { OneTimeTokenKind } from '../records.ts';

/**
 * TTL of a session and its device, from creation or last use (recorded at most hourly). Sessions without a device have
 * a shorter idle timeout, which readers enforce. That timeout cannot be a TTL: a writer that has not yet seen a
 * session's new device would set the short TTL, and the session would expire early.
 */
export const SESSION_SECONDS = 400 * DAY_SECONDS;

/**
 * TTL of the revocation markers of sessions and devices. It exceeds the session TTL by the longest plausible network
 * partition. A session that is renewed in a region without the marker therefore still expires before the marker does.
 */
export const REVOCATION_SECONDS = 500 * DAY_SECONDS;

/**
 * Minimum retention of a deleted account's row. It exceeds the retention of backups, from which a node could restore
 * the live account. This is not a TTL: live accounts never expire, so a replica that missed the deletion would
 * resurrect the account once the marker expired.
 */
export const DELETED_ACCOUNT_SECONDS = 40 * DAY_SECONDS;

/** TTL of a message between devices. */
export const DEVICE_COMMAND_SECONDS = DEVICE_COMMAND_LIFETIME_MS / 1000;

/** TTL of a queued email and its status: the retry period plus one hour. */
export const MAIL_SECONDS = MAIL_LIFETIME_MS / 1000 + HOUR_SECONDS;

/** How long an expired token's row is retained, so that requests for it can be rejected without a cross-region read. */
const EXPIRED_RETENTION_SECONDS = 2 * DAY_SECONDS;

/** TTL of a pending uid-to-email entry. It is longer than any account creation takes. */
export const PENDING_ENTRY_SECONDS = DAY_SECONDS;

/** In Cassandra, a TTL of 0 means no expiry. */
export const NO_EXPIRY_SECONDS = 0;

/** Event retention, which lets a consumer catch up after a month of downtime. */
export const EVENT_SECONDS = 31 * DAY_SECONDS;

/** Maximum TTL of a rate limit counter. */
const LIMIT_SECONDS_MAX = 366 * DAY_SECONDS;

/**
 * TTL of a one-time token and of its used marker. The marker is written later, so it expires last. A key fetch token
 * has no fixed lifetime and uses the session idle timeout.
 */
export function oneTimeTokenSeconds(kind: OneTimeTokenKind, { idleMs }: { idleMs: number }): number {
  const lifetimeMs = kind === 'keyFetchToken' ? idleMs : TOKEN_LIFETIME_MS[kind];
  return Math.ceil(lifetimeMs / 1000) + EXPIRED_RETENTION_SECONDS;
}

/** TTL of a rate limit counter: the time until it expires, plus one minute for clock skew. */
export function limitSeconds(record: { readonly expiresAt: number }, now: number): number {
  const secondsLeft = Math.ceil((record.expiresAt - now) / 1000);
  return Math.min(LIMIT_SECONDS_MAX, Math.max(0, secondsLeft) + MINUTE_SECONDS);
}
