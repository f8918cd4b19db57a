/**
 * Records when a user chose "Delete synced data" or deleted their account, so that a restore does not undo it. The
 * storage itself cannot tell: a device's wipe also empties it, and the next sync fills it again.
 */

import type { DatabaseSync } from 'node:sqlite';
import { inTransaction } from './steps.ts';

/**
 * Not a migration, so that older releases still open the file. Like `users`, the table has at most one row for each uid.
 *
 * `deletedAt` is the timestamp of the deletion. Releases up to 0.8.0 recorded none, so `emptiedAt` has the timestamp of a
 * storage that was empty at the upgrade, whether its user deleted it or a device wiped it.
 */
export function createDataDeletionsTable(database: DatabaseSync): void {
  if (database.prepare("SELECT 1 FROM sqlite_schema WHERE name = 'dataDeletions'").get() !== undefined) return;
  const statements = `CREATE TABLE dataDeletions (
      uid INTEGER PRIMARY KEY, deletedAt INTEGER NOT NULL DEFAULT 0, emptiedAt INTEGER NOT NULL DEFAULT 0
    ) STRICT;
    INSERT INTO dataDeletions (uid, emptiedAt) SELECT uid, modified FROM users WHERE uid NOT IN (SELECT uid FROM collections)`;
  inTransaction(database, () => database.exec(statements));
}

export type NoteDataDeletion = (uid: number, deletedAt: number) => void;

/** A deletion also covers the owner's former uids, to which a restore of the accounts can return them. */
export function prepareDataDeletionNote(database: DatabaseSync): NoteDataDeletion {
  const upsert = database.prepare(
    `INSERT INTO dataDeletions (uid, deletedAt)
     SELECT uid, ?2 FROM (SELECT ?1 AS uid UNION SELECT uid FROM owners WHERE owner = (SELECT owner FROM owners WHERE uid = ?1))
     WHERE true ON CONFLICT (uid) DO UPDATE SET deletedAt = max(deletedAt, ?2)`,
  );
  return (uid, deletedAt) => void upsert.run(uid, deletedAt);
}

/** Returns a test of whether a uid's deletion is recorded, and nothing has been stored since. */
export function prepareDataDeletionCheck(database: DatabaseSync): (uid: number) => boolean {
  const select = database.prepare(
    `SELECT 1 FROM dataDeletions JOIN users USING (uid) WHERE uid = ?1 AND deletedAt >= modified
     AND NOT EXISTS (SELECT 1 FROM collections WHERE uid = ?1) AND NOT EXISTS (SELECT 1 FROM batches WHERE uid = ?1)`,
  );
  return (uid) => select.get(uid) !== undefined;
}
