/** Adds long collections to a SQLite file, and users to any server, for benchmarks of large databases. */

import { forEachConcurrent } from '../../../app/platform/concurrency/for-each-concurrent.ts';
import { openRecords } from '../../../app/services/syncstorage/sqlite/database.ts';
import { COMMIT_AND_FLUSH, collectionSize, type SampleUsers } from '../../loadtest/fill-records.ts';
import { COLLECTION_NAMES, generateRecords } from '../../loadtest/sample-records.ts';
import type { StorageEndpoint } from './endpoint.ts';
import { buildUploadBodies, uploadAll } from './first-sync.ts';

const BATCH_RECORDS = 10_000;
const UPLOADERS = 4;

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
export async function uploadUsers(endpoint: StorageEndpoint, { users, recordsEach }: SampleUsers): Promise<void> {
  const uploads = COLLECTION_NAMES.map((name) => ({
    name,
    bodies: buildUploadBodies(collectionSize(name, recordsEach)),
  }));
  await forEachConcurrent(
    Array.from({ length: users }, (_, index) => index + 1),
    { atOnce: UPLOADERS },
    async (uid) => {
      for (const { name, bodies } of uploads) await uploadAll(endpoint, uid, bodies, name);
    },
  );
}
