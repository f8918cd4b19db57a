/**
 * Records when a user chose "Delete synced data", so that restoring an earlier backup does not undo it. The storage itself
 * cannot tell: a device's wipe also empties it, and the next sync fills it again.
 */

import type { DatabaseSync } from 'node:sqlite';
import { inTransaction } from './steps.ts';

/** Not a migration, so that older releases still open the file. `deletedAt` is the timestamp of the deletion. */
export function createDataDeletionsTable(database: DatabaseSync): void {
  if (database.prepare("SELECT 1 FROM sqlite_schema WHERE name = 'dataDeletions'").get() !== undefined) return;
  // Up to 0.8.0, a restore took every empty storage for such a deletion. Those that are empty now keep that protection.
  const statements = `CREATE TABLE dataDeletions (uid INTEGER PRIMARY KEY, deletedAt INTEGER NOT NULL) STRICT;
    INSERT INTO dataDeletions SELECT uid, modified FROM users WHERE uid NOT IN (SELECT uid FROM collections)`;
  inTransaction(database, () => database.exec(statements));
}

export type NoteDataDeletion = (uid: number, deletedAt: number) => void;

/** A deletion also covers the owner's former uids, to which a restore of the accounts can return them. */
export function prepareDataDeletionNote(database: DatabaseSync): NoteDataDeletion {
  const upsert = database.prepare(
    `INSERT INTO dataDeletions
     SELECT uid, ?2 FROM (SELECT ?1 AS uid UNION SELECT uid FROM owners WHERE owner = (SELECT owner FROM owners WHERE uid = ?1))
     WHERE true ON CONFLICT (uid) DO UPDATE SET deletedAt = max(deletedAt, ?2)`,
  );
  return (uid, deletedAt) => void upsert.run(uid, deletedAt);
}
