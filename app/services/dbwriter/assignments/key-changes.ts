/**
 * Limits how often a Sync user can announce a new encryption key, because each change uses up a uid and leaves an entry
 * to purge. The limit only delays a change: the current key, and a change that the issuer confirms, always work.
 */

import { LRUCache } from 'lru-cache';
import type { UserClaims } from '../../../domain/assignments/decide-user.ts';
import { createRateLimit } from '../../../platform/concurrency/rate-limit.ts';
import type { Assignment } from '../../../storage/assignment-ports.ts';
import { StoreUnavailable } from '../../../storage/errors.ts';

/** Beyond this many users, the least recent one starts afresh. */
const USERS_MAX = 2000;
/** A real user gets a new key only from a password reset. */
const LIMIT = { burst: 20, perMinute: 0.1, keysMax: USERS_MAX };

/** @throws StoreUnavailable, so that the client gets 503 and retries. After a 401, Firefox would ask for a sign-in. */
export type CheckKeyChange = (email: string, stored: Assignment, claims: UserClaims) => void;

/** @param now a clock in ms */
export function createKeyChangeLimit(now: () => number): CheckKeyChange {
  const limit = createRateLimit({ ...LIMIT, now });
  /** The uid that each user was last allowed to leave. Retries and concurrent devices thus count as one change. */
  const leftUids = new LRUCache<string, number>({ max: USERS_MAX });
  return (email, stored, claims) => {
    const isNewKey = claims.clientState !== stored.clientState;
    // The issuer signs the generation, and each one admits a single change.
    const isConfirmed = claims.generation > stored.generation;
    if (!isNewKey || isConfirmed || leftUids.get(email) === stored.uid) return;
    if (limit.take(email) > 0)
      throw new StoreUnavailable(`the user of Sync uid ${stored.uid} changes keys too often, and must wait`);
    leftUids.set(email, stored.uid);
  };
}
