/** Opens the storage service's SQLite database for its single writer, and migrates the schema. */

import { DatabaseSync } from 'node:sqlite';
import { prepareCommitStep } from './commits.ts';
import { createDataDeletionsTable } from './data-deletions.ts';
import { PASSWORD_HISTORY_TABLES } from './password-history/schema.ts';
import { inTransaction } from './steps.ts';

export { inTransaction };

/** How long to block for another program's lock. The service does so only while it starts. */
const BUSY_TIMEOUT_MS = 5000;
const CACHE_KIB = 8192;
/** The write-ahead log is truncated to this size after a burst. */
export const WAL_SIZE_LIMIT_BYTES = 16_777_216;

/**
 * Schema migrations. Each runs once, in order, and must never change after it has run anywhere.
 *
 * A `users` row outlives the user's data, so that timestamps are never reused. Records reference their collection by a
 * number that is never reused either, so deleting a collection removes one row and leaves its records to the cleaner. A
 * payload that was never sent is stored as NULL and read as empty.
 *
 * Triggers maintain each collection's size, including expired records that are not yet deleted, so quota checks need no
 * scan. The indexes cover counting and sorting, so payloads are read only to be returned.
 */
export const MIGRATIONS: readonly string[] = [
  `CREATE TABLE addresses (address TEXT PRIMARY KEY) STRICT;
  CREATE TABLE users (uid INTEGER PRIMARY KEY, modified INTEGER NOT NULL) STRICT;
  CREATE TABLE collections (
    number INTEGER PRIMARY KEY AUTOINCREMENT, uid INTEGER NOT NULL, name TEXT NOT NULL, modified INTEGER NOT NULL,
    records INTEGER NOT NULL DEFAULT 0, bytes INTEGER NOT NULL DEFAULT 0, UNIQUE (uid, name)
  ) STRICT;
  CREATE TABLE deletedCollections (number INTEGER PRIMARY KEY) STRICT;
  CREATE TABLE records (
    collection INTEGER NOT NULL, id TEXT NOT NULL, modified INTEGER NOT NULL, sortindex INTEGER, expires INTEGER,
    payload TEXT
  ) STRICT;
  CREATE UNIQUE INDEX recordsById ON records (collection, id);
  CREATE INDEX recordsByTime ON records (collection, modified, id, expires);
  CREATE INDEX recordsByRank ON records (collection, ifnull(sortindex, -1000000000), id, expires, modified);
  CREATE INDEX recordsByEnd ON records (expires) WHERE expires IS NOT NULL;
  CREATE TRIGGER countAdded AFTER INSERT ON records BEGIN
    UPDATE collections SET records = records + 1, bytes = bytes + ifnull(octet_length(new.payload), 0)
    WHERE number = new.collection;
  END;
  CREATE TRIGGER countDeleted AFTER DELETE ON records BEGIN
    UPDATE collections SET records = records - 1, bytes = bytes - ifnull(octet_length(old.payload), 0)
    WHERE number = old.collection;
  END;
  CREATE TRIGGER countChanged AFTER UPDATE OF payload ON records
  WHEN octet_length(new.payload) IS NOT octet_length(old.payload) BEGIN
    UPDATE collections SET bytes = bytes + ifnull(octet_length(new.payload), 0) - ifnull(octet_length(old.payload), 0)
    WHERE number = new.collection;
  END;
  CREATE TABLE batches (
    id TEXT PRIMARY KEY, uid INTEGER NOT NULL, collection TEXT NOT NULL, startedAt INTEGER NOT NULL,
    records INTEGER NOT NULL, bytes INTEGER NOT NULL
  ) STRICT;
  CREATE INDEX batchesByStart ON batches (startedAt);
  CREATE INDEX batchesByUser ON batches (uid);
  CREATE TABLE batchRecords (
    batch TEXT NOT NULL, id TEXT NOT NULL, sortindex INTEGER, ttl INTEGER, payload TEXT, PRIMARY KEY (batch, id)
  ) STRICT;`,
  // batches.ts describes the states of a batch. `idBytes` sums the bytes of each record id beyond the first 16. The
  // health check writes to `probe`.
  `CREATE TABLE probe (id INTEGER PRIMARY KEY, filler BLOB NOT NULL) STRICT;
  ALTER TABLE batches ADD COLUMN state TEXT NOT NULL DEFAULT 'open';
  ALTER TABLE batches ADD COLUMN committedAt INTEGER;
  ALTER TABLE batches ADD COLUMN modified INTEGER;
  CREATE INDEX committedBatches ON batches (uid) WHERE state = 'committed';
  ALTER TABLE deletedCollections ADD COLUMN uid INTEGER;
  CREATE INDEX deletedCollectionsByUser ON deletedCollections (uid);
  ALTER TABLE batches ADD COLUMN idBytes INTEGER NOT NULL DEFAULT 0;
  ALTER TABLE collections ADD COLUMN idBytes INTEGER NOT NULL DEFAULT 0;
  UPDATE collections SET idBytes = (
    SELECT ifnull(sum(length(id) - 16), 0) FROM records WHERE collection = number AND length(id) > 16);
  CREATE TRIGGER countIdAdded AFTER INSERT ON records WHEN length(new.id) > 16 BEGIN
    UPDATE collections SET idBytes = idBytes + length(new.id) - 16 WHERE number = new.collection;
  END;
  CREATE TRIGGER countIdDeleted AFTER DELETE ON records WHEN length(old.id) > 16 BEGIN
    UPDATE collections SET idBytes = idBytes - length(old.id) + 16 WHERE number = old.collection;
  END;`,
  // See revoked-users.ts.
  'CREATE TABLE revokedUsers (uid INTEGER PRIMARY KEY, revokedAt INTEGER NOT NULL) STRICT;',
];

/** Not a migration: older releases can ignore these tables, but would refuse a file with a higher schema version. */
const COMPATIBLE_TABLES = `
  CREATE TABLE IF NOT EXISTS revokedTokens (uid INTEGER PRIMARY KEY, revokedBefore INTEGER NOT NULL) STRICT;
  CREATE TABLE IF NOT EXISTS owners (uid INTEGER PRIMARY KEY, owner TEXT NOT NULL) STRICT;
  CREATE INDEX IF NOT EXISTS ownersByName ON owners (owner);
  CREATE TABLE IF NOT EXISTS leases (uid INTEGER PRIMARY KEY, lease TEXT NOT NULL) STRICT;
  CREATE TABLE IF NOT EXISTS signOuts (sessionId TEXT PRIMARY KEY, signedOutAt INTEGER NOT NULL) STRICT;
  CREATE INDEX IF NOT EXISTS signOutsByTime ON signOuts (signedOutAt);
  ${PASSWORD_HISTORY_TABLES}`;

/** The file was written by a newer release. Nothing was changed. */
export class RecordsRefused extends Error {
  override readonly name = 'RecordsRefused';
}

/**
 * Opens or creates the database.
 * @param finishesCommits whether to finish batch uploads that a crash or snapshot left partially applied. Finishing
 * needs disk space, so the service passes false in order to start on a full disk. It finishes each user's batch later.
 * @throws RecordsRefused, or a SQLite error
 */
export function openRecords(file: string, { finishesCommits = true } = {}): DatabaseSync {
  const database = new DatabaseSync(file, { timeout: BUSY_TIMEOUT_MS });
  try {
    // FULL makes acknowledged writes survive a host crash. Incremental vacuum releases the space of deleted records,
    // and must be enabled before the first table exists.
    database.exec(`PRAGMA auto_vacuum = INCREMENTAL; PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL;
      PRAGMA journal_size_limit = ${WAL_SIZE_LIMIT_BYTES}; PRAGMA cache_size = -${CACHE_KIB}`);
    migrate(database, file);
    database.exec(COMPATIBLE_TABLES);
    createDataDeletionsTable(database);
    if (finishesCommits) finishCommits(database);
    return database;
  } catch (error) {
    database.close();
    throw error;
  }
}

function finishCommits(database: DatabaseSync): void {
  const applyStep = prepareCommitStep(database);
  while (applyStep());
}

function migrate(database: DatabaseSync, file: string): void {
  const { user_version: schemaVersion } = database.prepare('PRAGMA user_version').get() as { user_version: number };
  if (schemaVersion > MIGRATIONS.length)
    throw new RecordsRefused(
      `${file} has schema ${schemaVersion}; this release supports versions up to ${MIGRATIONS.length}`,
    );
  for (const [index, migration] of MIGRATIONS.entries())
    if (index >= schemaVersion)
      inTransaction(database, () => database.exec(`${migration} PRAGMA user_version = ${index + 1}`));
}
