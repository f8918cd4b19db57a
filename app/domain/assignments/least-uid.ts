/**
 * A time-based lower bound for new uids (the numeric user ids on Sync storage nodes). It prevents a restored database
 * from reusing uids that were allocated after its backup.
 */

/**
 * The lower bound is the number of seconds since this date. MySQL-backed storage servers accept only uids below 2^31,
 * which the bound reaches in 2094.
 */
const UID_EPOCH_MS = Date.UTC(2026, 0, 1);

/**
 * Returns the minimum uid for a new user. Storage servers key data by uid, so reusing one would expose another user's
 * data. The result exceeds all earlier uids as long as fewer than one per second is allocated on average.
 * @param now ms since the epoch
 */
export function minNewUid(now: number): number {
  return Math.max(1, Math.floor((now - UID_EPOCH_MS) / 1000));
}
