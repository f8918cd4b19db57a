/**
 * Stores revoked storage uids. A uid is revoked when its account is deleted or its user gets a new uid. Uploads to a
 * revoked uid are rejected until all its tokens have expired.
 */

import type { DatabaseSync } from 'node:sqlite';
import { inTransaction } from './database.ts';

/**
 * How long a revocation is stored, in hundredths of a second: the maximum token lifetime plus two hours for clock skew.
 */
const REVOCATION_RETENTION = (86_400 + 7200) * 100;

export interface RevokedUsers {
  has(uid: number): boolean;
  /** Revokes the uids and expires their open batches. */
  add(uids: readonly number[]): void;
}

/** @param now hundredths of a second since the epoch */
export function createRevokedUsers(database: DatabaseSync, now: () => number): RevokedUsers {
  const find = database.prepare('SELECT 1 FROM revokedUsers WHERE uid = ?');
  const insert = database.prepare('INSERT OR IGNORE INTO revokedUsers (uid, revokedAt) VALUES (?, ?)');
  const prune = database.prepare('DELETE FROM revokedUsers WHERE revokedAt < ?');
  const expireBatches = database.prepare("UPDATE batches SET startedAt = 0 WHERE uid = ? AND state = 'open'");
  return {
    has: (uid) => find.get(uid) !== undefined,
    add: (uids) =>
      inTransaction(database, () => {
        prune.run(now() - REVOCATION_RETENTION);
        for (const uid of uids) {
          insert.run(uid, now());
          expireBatches.run(uid);
        }
      }),
  };
}
