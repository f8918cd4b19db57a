/**
 * A time-based lower bound for new uids, so that a database restored from a backup does not reuse uids allocated after
 * that backup.
 */

/**
 * 2026-01-01. MySQL-backed storage servers require uids below 2^31, which the seconds since this date reach in 2094.
 */
const UID_EPOCH_MS = Date.UTC(2026, 0, 1);

/**
 * Returns the minimum uid for a new user. Storage servers key data by uid, so reusing one would expose another user's
 * data. The result exceeds all earlier uids as long as fewer than one per second is allocated on average.
 * @param now ms since the epoch
 */
export function leastUid(now: number): number {
  return Math.max(1, Math.floor((now - UID_EPOCH_MS) / 1000));
}
