/** Tells most signed-in sessions from signed-out ones in constant memory, so that their requests need no query. */

import { SIGN_OUT_RETENTION_MS } from '../../domain/assignments/token-payload.ts';
import { toSyncTime } from './times.ts';

export const SIGN_OUT_RETENTION = toSyncTime(SIGN_OUT_RETENTION_MS);
/** 4 MiB of buckets. With 10,000 recent sign-outs, 1% of the other sessions share a bucket with one, and need a query. */
const BUCKET_HEX_DIGITS = 5;

/** Times are in hundredths of a second since the epoch. */
export interface SignOutFilter {
  add(sessionId: string, signedOutAt: number): void;
  /** False only if no sign-out of this session was added with a time after `cutoff`. */
  mayHave(sessionId: string, cutoff: number): boolean;
}

export function createSignOutFilter(): SignOutFilter {
  /** The time of each bucket's latest sign-out, in seconds. Session ids are hashes, so they spread evenly. */
  const buckets = new Uint32Array(16 ** BUCKET_HEX_DIGITS);
  const bucketOf = (sessionId: string) => Number.parseInt(sessionId.slice(0, BUCKET_HEX_DIGITS), 16);
  return {
    add: (sessionId, signedOutAt) => {
      const bucket = bucketOf(sessionId);
      buckets[bucket] = Math.max(buckets[bucket] ?? 0, Math.ceil(signedOutAt / 100));
    },
    mayHave: (sessionId, cutoff) => (buckets[bucketOf(sessionId)] ?? 0) * 100 > cutoff,
  };
}
