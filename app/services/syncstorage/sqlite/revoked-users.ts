/**
 * Stores revocations until the affected tokens have expired. A uid is revoked when its account is deleted or its user
 * gets a new uid, which ends its uploads. A uid's earlier tokens are revoked by a new password, lock or sign-out.
 */

import type { DatabaseSync } from 'node:sqlite';
import { REVOCATION_RETENTION_MS } from '../../../domain/assignments/token-payload.ts';
import { toSyncTime } from '../times.ts';
import { inTransaction } from './database.ts';

const REVOCATION_RETENTION = toSyncTime(REVOCATION_RETENTION_MS);

export interface RevokedUsers {
  /** When the uid was last revoked, in hundredths of a second since the epoch, or 0. */
  revokedAt(uid: number): number;
  /** Revokes the uids and expires their uncommitted batches. */
  add(uids: readonly number[]): void;
  /** Tokens with an earlier `valid_at` are revoked. In ms since the epoch, or 0. */
  revokedBefore(uid: number): number;
  /** Raises `revokedBefore`. It never lowers it, so calls may be repeated or reordered. */
  revokeTokens(uid: number, before: number): void;
}

/** @param now hundredths of a second since the epoch */
export function createRevokedUsers(database: DatabaseSync, now: () => number): RevokedUsers {
  const find = database.prepare('SELECT revokedAt FROM revokedUsers WHERE uid = ?');
  const insert = database.prepare(
    'INSERT INTO revokedUsers VALUES (?1, ?2) ON CONFLICT (uid) DO UPDATE SET revokedAt = max(revokedAt, ?2)',
  );
  const prune = database.prepare('DELETE FROM revokedUsers WHERE revokedAt < ?');
  const expireBatches = database.prepare(
    "UPDATE batches SET startedAt = 0 WHERE uid = ? AND state IN ('open', 'filling')",
  );
  const raiseTime = database.prepare(
    'INSERT INTO revokedTokens VALUES (?1, ?2) ON CONFLICT (uid) DO UPDATE SET revokedBefore = max(revokedBefore, ?2)',
  );
  const pruneTimes = database.prepare('DELETE FROM revokedTokens WHERE revokedBefore / 10 < ?');
  const selectTimes = database.prepare('SELECT uid, revokedBefore FROM revokedTokens');
  const readTimes = () => new Map(selectTimes.all().map(({ uid, revokedBefore }) => [uid, Number(revokedBefore)]));
  /** Saves every request a query. It is reliable because this process is the only writer. */
  let times = readTimes();
  return {
    revokedBefore: (uid) => times.get(uid) ?? 0,
    revokeTokens: (uid, before) => {
      inTransaction(database, () => {
        pruneTimes.run(now() - REVOCATION_RETENTION);
        raiseTime.run(uid, before);
      });
      times = readTimes();
    },
    revokedAt: (uid) => Number(find.get(uid)?.['revokedAt'] ?? 0),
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
