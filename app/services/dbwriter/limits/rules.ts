/** Rate limit rules, and the pure functions that update their fixed-window counters. */

import type { LimitedAction } from '../../../dbwriter-protocol/limit-commands.ts';
import type { Mail } from '../../../mail/mail.ts';
import { HOUR_MS, MINUTE_MS } from '../../../platform/durations.ts';
import type { LimitRecord } from '../../../storage/records.ts';

export interface LimitRule {
  /** The number of hits allowed per window. */
  readonly hitsMax: number;
  readonly windowMs: number;
  readonly blockMs: number;
}

const perQuarterHour = (hitsMax: number): LimitRule => ({ hitsMax, windowMs: 15 * MINUTE_MS, blockMs: 15 * MINUTE_MS });

/** Account status checks from one IP address. */
export const STATUS_RULE = perQuarterHour(5);
/**
 * A generous limit for actions that users perform by hand. Some limit is needed, because each action stores a temporary
 * row.
 */
export const MANUAL_ACTION_RULE = perQuarterHour(100);
/**
 * Wrong passwords for one account from one IP address. Failures are counted after the attempt, so the third failure
 * blocks the fourth attempt.
 */
export const BAD_LOGIN_RULE = perQuarterHour(2);
/**
 * Wrong passwords from one site (an IPv4 address or IPv6 /48) across all accounts. The 100th failure blocks the next
 * attempt.
 */
export const SITE_FAILURES_RULE = perQuarterHour(99);
/** Sign-ups that replace an unverified account. Each replacement invalidates the links already emailed to the user. */
export const REPLACEMENT_RULE = perQuarterHour(2);
/** Changes to an unverified account (password change or deletion), which also invalidate emailed links. */
export const UNVERIFIED_CHANGE_RULE = perQuarterHour(3);
/** Password changes started with the correct password. Each invalidates the user's reset links and sends an email. */
export const PASSWORD_CHANGE_RULE = perQuarterHour(5);
/**
 * Failures for one email address from any client. Exceeding this locks the account until the user unlocks it by email.
 */
export const LOCKOUT_RULE: LimitRule = { hitsMax: 20, windowMs: 3 * HOUR_MS, blockMs: 0 };
/** The lockout counter resets after this long without a failure. */
export const LOCKOUT_IDLE_RESET_MS = 15 * MINUTE_MS;
/** After an unlock or a reset, the account is not locked again for this long. */
export const RECOVERY_MS = HOUR_MS;
/** A temporary block that applies instead of the lock during the recovery period. */
export const RECOVERY_LOCKOUT_RULE: LimitRule = { ...LOCKOUT_RULE, blockMs: LOCKOUT_IDLE_RESET_MS };
/**
 * How long the service remembers that it sent a client another spelling of the email address to retry with. Clients
 * retry immediately, but a busy service may delay the retry.
 */
export const SPELLING_HINT_MS = 5 * MINUTE_MS;
export const BAN_MS = 24 * HOUR_MS;
/** How long a device's further sign-ins cause no email. Cassandra keeps four SSTables of counters for each day of it. */
export const KNOWN_DEVICE_MS = 7 * 24 * HOUR_MS;

/** The kind of email that each action sends. */
export const MAIL_KIND_BY_ACTION: Readonly<Partial<Record<LimitedAction, Mail['kind']>>> = {
  accountCreate: 'verify-email',
  recoveryEmailResendCode: 'verify-email',
  passwordForgotSendCode: 'reset-password',
  passwordForgotResendCode: 'reset-password',
  accountUnlockResendCode: 'unlock-account',
};

/**
 * The per-site limit for each action that sends email. 100 lets three school classes sign up at once behind one IP
 * address.
 */
export const SITE_RULE_BY_ACTION: Readonly<Partial<Record<LimitedAction, LimitRule>>> = Object.fromEntries(
  Object.keys(MAIL_KIND_BY_ACTION).map((action) => [action, perQuarterHour(100)]),
);

export const UNVERIFIED_CHANGE_ACTIONS: ReadonlySet<LimitedAction> = new Set(['accountDestroy', 'passwordChange']);

/** Actions that need a session. */
export const SESSION_ACTIONS: ReadonlySet<LimitedAction> = new Set([
  'createAuthorizationCode',
  'sendDeviceCommand',
  'notifyDevices',
  'changeSecurity',
]);

/** Actions that check a password. */
export const PASSWORD_ACTIONS: ReadonlySet<LimitedAction> = new Set([
  'accountLogin',
  'accountDestroy',
  'passwordChange',
]);

/**
 * Counts one hit. A window starts at its first hit, and hits during a block are ignored.
 * @returns the updated record, which is blocked if this hit exceeded the limit.
 */
export function countHit(
  record: LimitRecord | undefined,
  { rule, now }: { rule: LimitRule; now: number },
): LimitRecord {
  if (record !== undefined && record.blockedUntil > now) return record;
  const isSameWindow =
    record !== undefined && record.blockedUntil === 0 && now - record.windowStartedAt < rule.windowMs;
  const hits = isSameWindow ? record.hits + 1 : 1;
  const windowStartedAt = isSameWindow ? record.windowStartedAt : now;
  if (hits > rule.hitsMax) {
    const blockedUntil = now + rule.blockMs;
    return { hits, windowStartedAt, blockedUntil, expiresAt: blockedUntil };
  }
  return { hits, windowStartedAt, blockedUntil: 0, expiresAt: windowStartedAt + rule.windowMs };
}

/** Returns a rule that allows one more hit, so that a client can retry with another spelling of the email address. */
export function withExtraHit(rule: LimitRule): LimitRule {
  return { ...rule, hitsMax: rule.hitsMax + 1 };
}

/** Undoes one hit. Does not lift an active block. */
export function undoHit(record: LimitRecord | undefined, now: number): LimitRecord | undefined {
  if (record === undefined || record.blockedUntil > now) return record;
  return record.hits > 1 ? { ...record, hits: record.hits - 1 } : undefined;
}

/** Returns the remaining block time in whole seconds, or 0 if not blocked. */
export function blockedSeconds(record: LimitRecord | undefined, now: number): number {
  return record === undefined || record.blockedUntil <= now ? 0 : Math.ceil((record.blockedUntil - now) / 1000);
}
