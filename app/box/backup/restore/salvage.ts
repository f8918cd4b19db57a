/** Copies the saved passwords, and what a restore needs in order to keep them, out of a damaged Sync database. */

import type { DatabaseSync } from 'node:sqlite';
import { inTransaction, MIGRATIONS, openRecords } from '../../../services/syncstorage/sqlite/database.ts';
import { isFullDiskError } from '../archive/disk.ts';

const COLLECTIONS = "('meta', 'crypto', 'passwords')";
/** Either index finds a collection's records, so one of them may be damaged. */
const RECORD_INDEXES = ['recordsById', 'recordsByTime'];

const copyPasswords = (index: string) => `
  INSERT INTO main.users SELECT * FROM damaged.users;
  INSERT INTO main.collections (number, uid, name, modified)
    SELECT number, uid, name, modified FROM damaged.collections NOT INDEXED WHERE name IN ${COLLECTIONS};
  INSERT INTO main.records SELECT records.*
    FROM main.collections CROSS JOIN damaged.records AS records INDEXED BY ${index} ON collection = number;
  INSERT INTO main.batches SELECT * FROM damaged.batches WHERE state = 'committed' AND collection IN ${COLLECTIONS};
  INSERT INTO main.batchRecords SELECT sent.* FROM main.batches CROSS JOIN damaged.batchRecords AS sent ON batch = batches.id`;
/** SQLite reports neither a missing index entry, nor zeros in the last page of a long payload. */
const FIND_SILENT_DAMAGE = `
  SELECT 1 FROM main.collections AS copy JOIN damaged.collections AS original USING (number)
    WHERE (copy.records, copy.bytes) <> (original.records, original.bytes)
  UNION ALL SELECT 1 FROM main.records WHERE instr(CAST(payload AS BLOB), x'00') LIMIT 1`;
/** Each is copied if it is readable. */
const OPTIONAL_TABLES = [
  'addresses',
  'owners',
  'leases',
  'dataDeletions',
  'revokedUsers',
  'revokedTokens',
  'signOuts',
  'passwordHistoryAccounts',
];

/**
 * Creates an intact database at `target`, with the collections `meta`, `crypto` and `passwords` of all users.
 * @returns false if any of their records cannot be read
 */
export function salvagePasswords(source: string, target: string): boolean {
  {
    using database = openRecords(target);
    if (!attempt(() => database.prepare('ATTACH ? AS damaged').run(source))) return false;
    const copyWith = (index: string) => attempt(() => inTransaction(database, () => copyAndCheck(database, index)));
    if (!RECORD_INDEXES.some(copyWith)) return false;
    for (const table of OPTIONAL_TABLES)
      attempt(() => database.exec(`INSERT INTO main.${table} SELECT * FROM damaged.${table} ORDER BY rowid`));
  }
  // This applies the committed batches.
  openRecords(target).close();
  return true;
}

function copyAndCheck(database: DatabaseSync, index: string): void {
  const version = Number(database.prepare('PRAGMA damaged.user_version').get()?.['user_version']);
  if (version > MIGRATIONS.length) throw new Error(`schema ${version} is unknown`);
  database.exec(copyPasswords(index));
  if (database.prepare(FIND_SILENT_DAMAGE).get() !== undefined) throw new Error('records are missing or damaged');
}

/** Damage can cause nearly any error, such as a missing table or a violated constraint. @returns whether none occurred */
function attempt(step: () => unknown): boolean {
  try {
    step();
    return true;
  } catch (error) {
    if (isFullDiskError(error)) throw error;
    return false;
  }
}
