/** Bulk-loads Sync records of long-time users, for benchmarks of large databases. */

import { openRecords } from '../../../app/services/syncstorage/store/database.ts';
import type { StorageEndpoint } from './endpoint.ts';
import { buildUploadBodies, uploadAll } from './first-sync.ts';
import { COLLECTION_NAMES, generateRecords } from './records.ts';

/** Each collection's share of a typical user's records. */
const COLLECTION_SHARES: Readonly<Record<string, number>> = {
  history: 0.7,
  bookmarks: 0.2,
  passwords: 0.05,
  forms: 0.05,
};
const BATCH_RECORDS = 10_000;
const USERS_PER_TRANSACTION = 50;
/**
 * Commits, and then flushes the file to disk with one synchronous write and a checkpoint. Otherwise the service's first
 * checkpoint would have to flush all the seeded data.
 */
const COMMIT_AND_FLUSH =
  'COMMIT; PRAGMA synchronous = FULL; INSERT OR REPLACE INTO probe (id, filler) VALUES (1, randomblob(16)); PRAGMA wal_checkpoint(TRUNCATE)';

interface Population {
  readonly users: number;
  readonly recordsEach: number;
}

/** Adds users with about `recordsEach` records each. The data is not durable until this function returns. */
export function fillRecords(file: string, { users, recordsEach }: Population): void {
  const database = openRecords(file);
  database.exec('PRAGMA synchronous = OFF; PRAGMA cache_size = -262144');
  const addUser = database.prepare('INSERT INTO users (uid, modified) VALUES (?, ?)');
  const addCollection = database.prepare('INSERT INTO collections (number, uid, name, modified) VALUES (?, ?, ?, ?)');
  const addRecord = database.prepare(
    'INSERT INTO records (collection, id, modified, sortindex, payload) VALUES (?, ?, ?, ?, ?)',
  );
  const records = generateRecords(0, recordsEach);
  const nowCentiseconds = Math.floor(Date.now() / 10);
  for (let user = 0; user < users; user += 1) {
    if (user % USERS_PER_TRANSACTION === 0) database.exec(user === 0 ? 'BEGIN' : 'COMMIT; BEGIN');
    addUser.run(user + 1, nowCentiseconds);
    for (const [index, name] of COLLECTION_NAMES.entries()) {
      const collectionId = user * COLLECTION_NAMES.length + index + 1;
      addCollection.run(collectionId, user + 1, name, nowCentiseconds);
      const collectionRecords = records.slice(0, collectionSize(name, recordsEach));
      for (const { id, sortindex, payload } of collectionRecords)
        addRecord.run(collectionId, id, nowCentiseconds, sortindex, payload);
    }
  }
  database.exec(COMMIT_AND_FLUSH);
  database.close();
}

/**
 * Adds a collection as if uploaded in batches of 10,000, with one timestamp per batch. Every second record has no
 * sortindex.
 */
export function fillCollection(
  file: string,
  { uid, name, records }: { readonly uid: number; readonly name: string; readonly records: number },
): void {
  using database = openRecords(file);
  database.exec('PRAGMA synchronous = OFF; PRAGMA cache_size = -262144; BEGIN');
  const nowCentiseconds = Math.floor(Date.now() / 10);
  const insertedCollection = database
    .prepare('INSERT INTO collections (uid, name, modified) VALUES (?, ?, ?)')
    .run(uid, name, nowCentiseconds);
  const addRecord = database.prepare(
    'INSERT INTO records (collection, id, modified, sortindex, payload) VALUES (?, ?, ?, ?, ?)',
  );
  for (let offset = 0; offset < records; offset += BATCH_RECORDS) {
    const batch = generateRecords(offset, Math.min(BATCH_RECORDS, records - offset));
    for (const [index, { id, sortindex, payload }] of batch.entries())
      addRecord.run(
        insertedCollection.lastInsertRowid,
        id,
        nowCentiseconds - records + offset,
        index % 2 === 0 ? null : sortindex,
        payload,
      );
  }
  database.exec(COMMIT_AND_FLUSH);
}

/** Adds the same users as `fillRecords` through the protocol, which works with any server and database. */
export async function uploadUsers(endpoint: StorageEndpoint, { users, recordsEach }: Population): Promise<void> {
  const uploads = COLLECTION_NAMES.map((name) => ({
    name,
    bodies: buildUploadBodies(collectionSize(name, recordsEach)),
  }));
  for (let uid = 1; uid <= users; uid += 1)
    for (const { name, bodies } of uploads) await uploadAll(endpoint, uid, bodies, name);
}

function collectionSize(name: string, userRecords: number): number {
  return Math.max(1, Math.floor(userRecords * (COLLECTION_SHARES[name] ?? 0)));
}
