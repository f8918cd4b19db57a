/**
 * Compares the saved passwords of a restored records database with the current ones, and copies those that are newer.
 *
 * A deleted password is an encrypted record like any other, so it is copied too. In the SQL, `main` is the restored
 * database and `newer` is the current one.
 */

import type { DatabaseSync } from 'node:sqlite';
import { inTransaction, openRecords } from '../../services/syncstorage/store/database.ts';

export interface RecordsFiles {
  /** The backup's database, after `prepareRestoredRecords`. */
  readonly file: string;
  /** The data folder's database. Its committed batches must have been applied. */
  readonly newerFile: string;
  /** Hundredths of a second since the epoch. */
  readonly now: number;
}

export interface NewerPasswords {
  /** The number of records that can be kept. */
  readonly records: number;
  /** The number of users who have such records. */
  readonly users: number;
  /** The number of users whose newer records cannot be kept, because the restored keys would not decrypt them. */
  readonly usersWithOtherKeys: number;
}

export function countNewerPasswords(files: RecordsFiles): NewerPasswords {
  using database = openCompared(files);
  const counts = database.prepare(COUNT_NEWER).get();
  return {
    records: Number(counts?.['records']),
    users: Number(counts?.['users']),
    usersWithOtherKeys: Number(counts?.['usersWithOtherKeys']),
  };
}

/** The records keep their timestamps, which devices use to resolve conflicts. */
export function copyNewerPasswords(files: RecordsFiles): void {
  using database = openCompared(files);
  inTransaction(database, () => database.exec(`${ADD_MISSING_COLLECTIONS}; ${COPY_NEWER}`));
}

/** Opens both databases, and lists the newer records in the temporary table `candidates`. */
function openCompared({ file, newerFile, now }: RecordsFiles): DatabaseSync {
  const database = openRecords(file);
  try {
    database.prepare('ATTACH ? AS newer').run(newerFile);
    database.prepare(LIST_NEWER).run(now);
    return database;
  } catch (error) {
    database.close();
    throw error;
  }
}

const keysIn = (schema: 'main' | 'newer', uid: string) =>
  `SELECT payload FROM ${schema}.collections JOIN ${schema}.records ON collection = number
    WHERE uid = ${uid} AND name = 'crypto' AND id = 'keys'`;
/** Users without restored collections get no data back, so they are left out. An expired record counts as absent. */
const LIST_NEWER = `CREATE TEMP TABLE candidates AS
  WITH sources AS MATERIALIZED (
    SELECT uid, number, ifnull((${keysIn('main', 'source.uid')}) = (${keysIn('newer', 'source.uid')}), 0) AS hasSameKeys
    FROM newer.collections AS source WHERE name = 'passwords' AND uid IN (SELECT uid FROM main.collections))
  SELECT sources.uid, hasSameKeys, currentRecord.rowid AS sourceRow
  FROM sources CROSS JOIN newer.records AS currentRecord ON currentRecord.collection = sources.number
  LEFT JOIN main.collections AS target ON target.uid = sources.uid AND target.name = 'passwords'
  LEFT JOIN main.records AS restored ON restored.collection = target.number AND restored.id = currentRecord.id
  WHERE currentRecord.modified > ifnull(restored.modified, -1) AND (currentRecord.expires IS NULL OR currentRecord.expires > ?)`;
const COUNT_NEWER = `SELECT count(*) FILTER (WHERE hasSameKeys) AS records,
  count(DISTINCT uid) FILTER (WHERE hasSameKeys) AS users,
  count(DISTINCT uid) FILTER (WHERE NOT hasSameKeys) AS usersWithOtherKeys FROM candidates`;
/** The user's timestamp, which the restored collections share, is already later than every current record. */
const ADD_MISSING_COLLECTIONS = `INSERT INTO main.collections (uid, name, modified)
  SELECT uid, 'passwords', modified FROM main.users WHERE uid IN (SELECT uid FROM candidates WHERE hasSameKeys)
  ON CONFLICT (uid, name) DO NOTHING`;
/** `INSERT OR REPLACE` would skip the triggers that subtract a replaced record from its collection's size. */
const COPY_NEWER = `INSERT INTO main.records (collection, id, modified, sortindex, expires, payload)
  SELECT target.number, id, currentRecord.modified, sortindex, expires, payload
  FROM candidates CROSS JOIN newer.records AS currentRecord ON currentRecord.rowid = sourceRow
  JOIN main.collections AS target ON target.uid = candidates.uid AND target.name = 'passwords' WHERE hasSameKeys
  ON CONFLICT (collection, id) DO UPDATE SET modified = excluded.modified, sortindex = excluded.sortindex,
    expires = excluded.expires, payload = excluded.payload`;
