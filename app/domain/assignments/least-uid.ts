/**
 * Lower bounds for new uids (the numeric user ids on storage nodes). They prevent a restored database from reusing
 * uids that were allocated after its backup.
 */

/**
 * The lower bound is the number of seconds since this date. MySQL-backed storage nodes accept only uids below 2^31,
 * which the bound reaches in 2094.
 */
const UID_EPOCH_MS = Date.UTC(2026, 0, 1);
/** Enough for a lost writer's uids of three months, or for reassigning every user at once. About 200 fit below 2^31. */
const UID_GAP = 10_000_000;
const UID_LIMIT = 2 ** 31;

/**
 * Returns the minimum uid for a new user. Storage nodes key data by uid, so reusing one would expose another user's
 * data. The result exceeds all earlier uids as long as fewer than one per second is allocated on average.
 * @param now ms since the epoch
 */
export function minNewUid(now: number): number {
  return Math.max(1, Math.floor((now - UID_EPOCH_MS) / 1000));
}

/**
 * Returns a uid that a lost database cannot have reached, even if it reassigned users in bulk.
 * @param lastUid the last uid that the surviving copy knows
 * @param now ms since the epoch
 */
export function uidAfterLoss(lastUid: number, now: number): number {
  const base = Math.max(lastUid, minNewUid(now));
  // Some storage nodes reject uids from 2^31, so the two databases share what is left below it.
  return base + (base < UID_LIMIT ? Math.min(UID_GAP, Math.floor((UID_LIMIT - base) / 2)) : UID_GAP);
}

/**
 * Like {@link uidAfterLoss}, but rises with the backup's age. A second restore of one backup therefore also skips the
 * uids that were assigned after the first, at up to one per second.
 * @param times in ms since the epoch
 */
export function uidAfterRestore(lastUid: number, times: { readonly backupAt: number; readonly now: number }): number {
  const ageSeconds = Math.max(0, Math.floor((times.now - times.backupAt) / 1000));
  return uidAfterLoss(lastUid + ageSeconds, times.now);
}
