/** Gives the users of a local box the Sync data that regions/traffic.ts assumes. */

import { statfs } from 'node:fs/promises';
import { DatabaseSync } from 'node:sqlite';
import { setImmediate } from 'node:timers/promises';
import { openDataFolder } from '../../../app/box/data-folder/data-folder.ts';
import { minNewUid } from '../../../app/domain/assignments/least-uid.ts';
import { openRecords } from '../../../app/services/syncstorage/sqlite/database.ts';
import { openSqlite } from '../../../app/storage/sql/dialect/sqlite.ts';
import { migrateToLatest } from '../../../app/storage/sql/migrate.ts';
import { ASSUMPTIONS } from '../../../regions/traffic.ts';
import { fillRecords } from '../fill-records.ts';
import type { RunContext } from './target.ts';

/** What one of the sample records takes in the table and its indexes. */
const DISK_BYTES_PER_RECORD = 850;
/** The lowest new uid grows with the clock, and must not reach the filled uids during a run. */
const UID_MARGIN_MS = 7 * 86_400_000;

/**
 * Stores the data. Call it before the box starts, and the returned function afterwards: a starting box skips all uids
 * that have data, so only then can the data move to the uids that it hands out next.
 * @throws if the data would take more than half of the free disk space
 */
export async function fillSyncData(dataDir: string, users: number, context: RunContext): Promise<() => void> {
  const { log, progress, signal, defer } = context;
  const { storedBytesPerUser } = ASSUMPTIONS;
  // A box refuses a folder that has Sync data but no secrets or accounts database.
  const { sqliteFile, recordsFile, unlock } = await openDataFolder(dataDir);
  unlock();
  const { database, close } = openSqlite({ file: sqliteFile, readOnly: false });
  await migrateToLatest(database).finally(close);
  const lastUid = minNewUid(Date.now() + UID_MARGIN_MS);
  using accounts = new DatabaseSync(sqliteFile);
  accounts.exec(
    `DELETE FROM sqlite_sequence WHERE name = 'users'; INSERT INTO sqlite_sequence VALUES ('users', ${lastUid})`,
  );

  const { bavail, bsize } = await statfs(dataDir);
  const usersMax = Math.floor((bavail * bsize) / 2 / storedBytesPerUser);
  if (users > usersMax)
    throw new Error(
      `--fill: got ${users} accounts, allowed: ${usersMax}, whose data takes half of the free disk space`,
    );
  log(`storing ${((users * storedBytesPerUser) / 1e9).toFixed(1)} GB of Sync data`);
  const recordsEach = Math.ceil(storedBytesPerUser / DISK_BYTES_PER_RECORD);
  await fillRecords(recordsFile, { users, recordsEach }, async (done) => {
    progress(`filled ${done} users`);
    await setImmediate(undefined, { signal });
  });
  defer(async () => {
    using records = openRecords(recordsFile);
    const active = records.prepare("SELECT 1 FROM owners JOIN collections USING (uid) WHERE name = 'bookmarks'").all();
    log(`${active.length} of the users with Sync data were active`);
  });
  return () => {
    using records = openRecords(recordsFile);
    records.exec(`UPDATE users SET uid = uid + ${lastUid}; UPDATE collections SET uid = uid + ${lastUid}`);
  };
}
