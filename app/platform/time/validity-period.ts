/** Expires credentials that last only minutes. Those that it remembers stay expired if the clock is set back. Uses no Node APIs. */

/** Instances keep their clocks much closer than this. */
const CLOCK_SKEW_MS = 60_000;
/** Beyond this, the oldest credential is forgotten, and only its period applies. */
const CREDENTIALS_MAX = 5000;

export const PASSWORD_HISTORY_SIGN_IN_MS = 600_000;

/** Times are ms since the epoch. */
export interface ValidityPeriod {
  readonly startsAt: number;
  readonly expiresAt: number;
}

/** A start in the future means that the clock was set back. */
export function isWithinPeriod({ startsAt, expiresAt }: ValidityPeriod, now: number): boolean {
  return now >= startsAt - CLOCK_SKEW_MS && now < expiresAt;
}

/** Returns whether the credential with this id has expired. Once true, it stays true. */
export type ExpiryCheck = (id: string, period: ValidityPeriod) => boolean;

/**
 * The system clock alone would accept an expired credential again whenever it is set back into the period. This check
 * therefore also gives each credential a deadline on the monotonic clock. A restart loses those deadlines, so a
 * credential from before the start counts as expired.
 *
 * It cannot tell a credential that it does not remember from a new one with the same period. Setting the clock back
 * therefore revives one that this process never saw, saw before a restart, or has forgotten. A token with a shorter
 * lifetime than its session expires by the system clock alone, but this check still ends it with its session.
 */
export function createExpiryCheck(now: () => number, monotonicNow = () => performance.now()): ExpiryCheck {
  const deadlines = new Map<string, number>();
  const monotonicStart = monotonicNow();
  let startedAt = now();
  return (id, period) => {
    const time = now();
    const elapsedMs = monotonicNow() - monotonicStart;
    // The start moves back with the clock, so that new credentials still work.
    startedAt = Math.min(startedAt, time - elapsedMs);
    const deadline = deadlines.get(id) ?? elapsedMs + period.expiresAt - time;
    const isExpired = elapsedMs >= deadline || period.startsAt < startedAt || !isWithinPeriod(period, time);
    deadlines.set(id, isExpired ? 0 : deadline);
    if (deadlines.size > CREDENTIALS_MAX) deadlines.delete(deadlines.keys().next().value ?? id);
    return isExpired;
  };
}

/** Checks the tokens of a password history sign-in as one credential, so that minting more of them displaces no other. */
export function createSignInCheck(now: () => number): (user: string, startsAt: number) => boolean {
  const isExpired = createExpiryCheck(now);
  return (user, startsAt) =>
    isExpired(`${user} ${startsAt}`, { startsAt, expiresAt: startsAt + PASSWORD_HISTORY_SIGN_IN_MS });
}
