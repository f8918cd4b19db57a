/**
 * A baseline worker for the Sync storage benchmarks. It writes records directly to SQLite, with the tables, pragmas and
 * transactions that the storage service uses.
 */

import type { DatabaseSync } from 'node:sqlite';
import { openRecords } from '../../../app/services/syncstorage/sqlite/database.ts';
import { journalStatementsInMemory } from '../../../app/services/syncstorage/sqlite/steps.ts';
import { generateRecords, type SampleRecord } from '../../loadtest/sample-records.ts';
import { handleParentRequests } from '../parent-requests.ts';

export interface SqliteBaselineWork {
  readonly file: string;
  /** The number of users. `users` and `records` must be the same in every request for one file. */
  readonly users: number;
  /** The number of records per user, which are written in one transaction. */
  readonly records: number;
  /** Rewrites the records for this long. If unset, writes them once. */
  readonly ms?: number;
}

/** The open database and its generated records, reused between requests. */
let cached:
  | { readonly file: string; readonly recordsByUser: RecordsByUser; readonly write: ReturnType<typeof prepareWrite> }
  | undefined;
type RecordsByUser = readonly (readonly SampleRecord[])[];

handleParentRequests(async ({ file, users, records, ms = 0 }: SqliteBaselineWork) => {
  if (cached?.file !== file) {
    const recordsByUser = Array.from({ length: users }, (_, user) => generateRecords(user * records, records));
    cached = { file, recordsByUser, write: prepareWrite(openRecords(file)) };
  }
  const startedAt = performance.now();
  let count = 0;
  while (count < users || performance.now() - startedAt < ms) {
    const user = count % users;
    cached.write(user + 1, cached.recordsByUser[user] ?? []);
    count += 1;
  }
  return { perSecond: (1000 * count) / (performance.now() - startedAt) };
});

function prepareWrite(database: DatabaseSync): (user: number, records: readonly SampleRecord[]) => void {
  journalStatementsInMemory(database);
  const setUser = database.prepare('INSERT OR REPLACE INTO users (uid, modified) VALUES (?, ?)');
  const setCollection = database.prepare(
    'INSERT OR REPLACE INTO collections (number, uid, name, modified) VALUES (?1, ?1, ?2, ?3)',
  );
  const setRecord = database.prepare(
    `INSERT INTO records (collection, id, modified, sortindex, payload) VALUES (?, ?, ?, ?, ?) ON CONFLICT (collection, id)
     DO UPDATE SET modified = excluded.modified, sortindex = excluded.sortindex, payload = excluded.payload`,
  );
  return (user, records) => {
    const time = Date.now();
    database.exec('BEGIN IMMEDIATE');
    setUser.run(user, time);
    setCollection.run(user, 'bookmarks', time);
    for (const { id, sortindex, payload } of records) setRecord.run(user, id, time, sortindex, payload);
    database.exec('COMMIT');
  };
}
