/** Reads the Sync data of a stopped box in pages. */

import { existsSync } from 'node:fs';
import { DatabaseSync, type SQLInputValue } from 'node:sqlite';
import { checkRecords } from '../../../app/box/data-folder/data-checks.ts';
import { ID_BYTE_COST, RECORD_OVERHEAD_BYTES } from '../../../app/services/syncstorage/rules.ts';
import { readAddresses } from '../../../app/services/syncstorage/sqlite/addresses.ts';
import { MIGRATIONS, openRecords } from '../../../app/services/syncstorage/sqlite/database.ts';
import { assertNoGaps, recordsGaps } from '../../../app/storage/sqlite/completeness.ts';
import { lockExclusively } from '../../../app/storage/sqlite/damage.ts';

/** The rows of each kind. Times are in hundredths of a second since the epoch, but `revokedBefore` is in ms. */
export interface SyncRows {
  readonly uids: Readonly<Record<'uid' | 'modified' | 'revokedAt' | 'revokedBefore', number>> & {
    readonly owner: string | null;
  };
  readonly collections: { readonly uid: number; readonly name: string; readonly modified: number };
  readonly records: {
    readonly uid: number;
    /** The collection's name. */
    readonly name: string;
    readonly id: string;
    readonly modified: number;
    readonly sortindex: number | null;
    readonly expires: number | null;
    readonly payload: string | null;
  };
}

export type SyncKind = keyof SyncRows;
export type SyncExport = ReturnType<typeof openSyncExport>;

const PAGE_ROWS = 1000;
/** With one more record of the largest size, and doubled by escaping, a page still fits into a MySQL packet. */
const PAGE_BYTES = 2_097_152;
/** Besides its payload, a record sends its key and times, and returns them with a hash for the verification. */
const RECORD_TRANSFER_BYTES = 200;
const SQLITE_BUSY = 5;

/** `first` sorts before every key. `moved` has the selected uids. */
const SCANS: Readonly<Record<SyncKind, { key: string; first: SQLInputValue[]; columns: string; from: string }>> = {
  uids: {
    key: 'moved.uid',
    first: [0],
    columns: `moved.uid, ifnull(modified, 0) AS modified, ifnull(revokedAt, 0) AS revokedAt,
      ifnull(revokedBefore, 0) AS revokedBefore, owner`,
    from: `moved LEFT JOIN users USING (uid) LEFT JOIN revokedUsers USING (uid) LEFT JOIN revokedTokens USING (uid)
      LEFT JOIN owners USING (uid)`,
  },
  collections: {
    key: 'number',
    first: [0],
    columns: 'uid, name, modified',
    from: 'collections CROSS JOIN moved USING (uid)',
  },
  records: {
    key: 'collection, id',
    first: [0, ''],
    // As text, a payload could be cut off at a NUL character.
    columns: 'uid, name, id, r.modified, sortindex, expires, CAST(payload AS BLOB) AS payload',
    from: 'records r CROSS JOIN collections ON number = collection CROSS JOIN moved USING (uid)',
  },
};

/**
 * Migrates the database, finishes its committed batches, and keeps other processes out until `cleanup` runs.
 * @param file undefined if the source is not a box. The export is then empty, as for a box without built-in storage.
 */
export function openSyncExport(file: string | undefined, cleanup: AsyncDisposableStack) {
  const database = cleanup.use(openRecords(file !== undefined && isUsable(file) ? file : ':memory:'));
  lock(database);
  database.exec('CREATE TEMP TABLE moved (uid INTEGER PRIMARY KEY)');
  const select = database.prepare('INSERT OR IGNORE INTO moved VALUES (?)');
  const valueFrom = (text: string, ...values: number[]) => database.prepare(text).get(...values)?.['value'];
  return {
    /** The current and former URLs of the box's storage node. */
    addresses: readAddresses(database),
    /** Every upload and deletion changes this, because it raises its user's timestamp. */
    version: String(valueFrom('SELECT CAST(ifnull(sum(modified), 0) AS TEXT) AS value FROM users')),
    /** Adds a uid to the export. */
    select: (uid: number) => void select.run(uid),
    countRows: () =>
      Number(
        valueFrom(`SELECT (SELECT count(*) FROM moved) + total(1 + records) AS value FROM ${SCANS.collections.from}`),
      ),
    /** The bytes that copying and verifying all uids would transfer. */
    estimateBytes: () =>
      Number(valueFrom(`SELECT total(bytes + records * ${RECORD_TRANSFER_BYTES}) AS value FROM collections`)),
    countUidsOver: (quotaBytes: number) =>
      Number(
        valueFrom(
          `SELECT count(*) AS value FROM (SELECT 1 FROM ${SCANS.collections.from} GROUP BY uid
           HAVING sum(bytes + records * ${RECORD_OVERHEAD_BYTES} + idBytes * ${ID_BYTE_COST}) > ?)`,
          quotaBytes,
        ),
      ),
    pages: <K extends SyncKind>(kind: K, after?: string) => readPages(database, kind, after),
  };
}

/** Yields non-empty pages. `position` is the `after` that continues behind a page. */
function* readPages<K extends SyncKind>(database: DatabaseSync, kind: K, after: string | undefined) {
  const { key, first, columns, from } = SCANS[kind];
  const statement = database.prepare(
    `SELECT json_array(${key}) AS rowKey, ${columns} FROM ${from}
     WHERE (${key}) > (${first.map(() => '?')}) ORDER BY ${key} LIMIT ${PAGE_ROWS}`,
  );
  let position = after ?? JSON.stringify(first);
  for (;;) {
    const rows: unknown[] = [];
    let bytes = 0;
    for (const { rowKey, ...row } of statement.iterate(...(JSON.parse(position) as SQLInputValue[]))) {
      const payload = row['payload'] as Uint8Array | null | undefined;
      rows.push(payload ? { ...row, payload: Buffer.from(payload).toString() } : row);
      position = String(rowKey);
      bytes += payload?.length ?? 0;
      if (bytes >= PAGE_BYTES) break;
    }
    if (rows.length === 0) return;
    yield { rows: rows as SyncRows[K][], position };
  }
}

/** @returns false if the built-in storage service has never run. @throws Error if the file is lost, damaged or in use. */
function isUsable(file: string): boolean {
  checkRecords(file);
  if (!existsSync(file)) return false;
  assertNoGaps(file, recordsGaps(file, MIGRATIONS));
  using database = new DatabaseSync(file);
  lock(database);
  return true;
}

/** A storage service that runs without its box holds no lock on the data folder, but this one conflicts with it. */
function lock(database: DatabaseSync): void {
  try {
    lockExclusively(database);
  } catch (cause) {
    if ((cause as { errcode?: number }).errcode !== SQLITE_BUSY) throw cause;
    throw new Error(`${database.location()} is open in another process: stop the storage service first`, { cause });
  }
}
