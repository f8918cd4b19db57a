/** Bulk-loads the Sync records of long-time users into a SQLite file. */

import { openRecords } from '../../app/services/syncstorage/sqlite/database.ts';
import { COLLECTION_NAMES, generateRecords } from './sample-records.ts';

/** Each collection's share of a typical user's records. */
const COLLECTION_SHARES: Readonly<Record<string, number>> = {
  history: 0.7,
  bookmarks: 0.2,
  passwords: 0.05,
  forms: 0.05,
};
const USERS_PER_TRANSACTION = 50;
/**
 * Commits, and then flushes the file to disk with one synchronous write and a checkpoint. Otherwise the service's first
 * checkpoint would have to flush all the seeded data.
 */
export const COMMIT_AND_FLUSH =
  'COMMIT; PRAGMA synchronous = FULL; INSERT OR REPLACE INTO probe (id, filler) VALUES (1, randomblob(16)); PRAGMA wal_checkpoint(TRUNCATE)';

export interface SampleUsers {
  readonly users: number;
  readonly recordsEach: number;
}

/** Adds users with about `recordsEach` records each. The data is not durable until this function returns. */
export async function fillRecords(
  file: string,
  { users, recordsEach }: SampleUsers,
  afterUser?: (done: number) => Promise<void>,
): Promise<void> {
  using database = openRecords(file);
  database.exec(`PRAGMA journal_mode = MEMORY; PRAGMA synchronous = OFF; PRAGMA cache_size = -262144;
    PRAGMA temp_store = MEMORY; CREATE TEMP TABLE sample (id TEXT, sortindex INTEGER, payload TEXT)`);
  const addSample = database.prepare('INSERT INTO sample VALUES (?, ?, ?)');
  for (const { id, sortindex, payload } of generateRecords(0, recordsEach)) addSample.run(id, sortindex, payload);
  const addUser = database.prepare('INSERT INTO users (uid, modified) VALUES (?, ?)');
  const addCollection = database.prepare('INSERT INTO collections (number, uid, name, modified) VALUES (?, ?, ?, ?)');
  const addRecords = database.prepare(
    'INSERT INTO records (collection, id, modified, sortindex, payload) SELECT ?, id, ?, sortindex, payload FROM sample LIMIT ?',
  );
  const nowCentiseconds = Math.floor(Date.now() / 10);
  for (let user = 0; user < users; user += 1) {
    if (user % USERS_PER_TRANSACTION === 0) database.exec(user === 0 ? 'BEGIN' : 'COMMIT; BEGIN');
    addUser.run(user + 1, nowCentiseconds);
    for (const [index, name] of COLLECTION_NAMES.entries()) {
      const collectionId = user * COLLECTION_NAMES.length + index + 1;
      addCollection.run(collectionId, user + 1, name, nowCentiseconds);
      addRecords.run(collectionId, nowCentiseconds, collectionSize(name, recordsEach));
    }
    await afterUser?.(user + 1);
  }
  database.exec('COMMIT; PRAGMA journal_mode = WAL; BEGIN');
  database.exec(COMMIT_AND_FLUSH);
}

export function collectionSize(name: string, userRecords: number): number {
  return Math.max(1, Math.floor(userRecords * (COLLECTION_SHARES[name] ?? 0)));
}
