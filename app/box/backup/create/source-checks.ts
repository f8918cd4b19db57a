/** Refuses to back up the data folder of a box if the backup would lack data. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { lockForWriting, readClosedNotice } from '../../../storage/sql/dialect/sqlite.ts';
import { findLostLog } from '../../../storage/sqlite/damage.ts';
import { describePendingCopy, findPendingCopy } from '../../../storage/sqlite/rescued-copies.ts';
import { ACCOUNTS_FILE, DATABASES, RECORDS_FILE, refuseBrokenLink } from '../../data-folder/layout.ts';
import { isRestoreInterrupted } from '../../data-folder/replacing.ts';
import { usesMysql } from '../contents/mysql.ts';

/** @throws Error unless the folder holds the complete data of a box that uses SQLite or MySQL */
export async function checkSourceFolder(folder: string): Promise<void> {
  if (isRestoreInterrupted(folder))
    throw new Error(`a restore into ${folder} was interrupted: start the box to complete it`);
  refuseRescuedDatabases(folder);
  for (const name of DATABASES) {
    refuseBrokenLink(join(folder, name));
    // SQLite would silently ignore a lost write-ahead log, and with it the latest commits.
    const lostLogMessage = await findLostLog(join(folder, name));
    if (lostLogMessage !== undefined) throw new Error(lostLogMessage);
  }
  refuseLostRecords(folder);
  if (!usesMysql(folder)) checkAccountsAreInSqlite(folder);
}

/**
 * Fails if a database was deleted or replaced while the box had it open. The box then saves a "rescued copy", which is
 * pending until the operator restores it or sets it aside. Until then, the file in the database's place may lack
 * acknowledged writes, and must not become the newest backup.
 */
export function refuseRescuedDatabases(folder: string): void {
  for (const file of DATABASES.map((name) => join(folder, name))) {
    const copy = findPendingCopy(file);
    if (copy !== undefined) throw new Error(`no backup was made, because ${describePendingCopy(file, copy)}`);
  }
}

/** Fails if the database of Sync records is missing although the folder has had one. */
function refuseLostRecords(folder: string): void {
  const recordsFile = join(folder, RECORDS_FILE);
  // The box writes the `.expected` marker once it has a storage service.
  const hadRecords = existsSync(`${recordsFile}-wal`) || existsSync(`${recordsFile}.expected`);
  if (hadRecords && !existsSync(recordsFile))
    throw new Error(
      `${recordsFile} is missing, so a backup would have no Sync data: put it back first, or see "Missing or damaged files" in docs/self-hosting/data-folder.md`,
    );
}

function checkAccountsAreInSqlite(folder: string): void {
  const accountsFile = join(folder, ACCOUNTS_FILE);
  const hasSqlite = existsSync(accountsFile);
  const hasCassandra = existsSync(join(folder, 'ring'));
  // A box that has been run with both stores may have a stale SQLite database.
  const usesCassandra = hasCassandra && (!hasSqlite || isRunningWithoutSqlite(folder));
  // `picl-idp store move` leaves this notice when it closes the database to move the accounts to another store.
  const closedNotice = readClosedNotice(accountsFile);

  if (closedNotice !== undefined) throw new Error(closedNotice);
  if (usesCassandra)
    throw new Error(`the box on ${folder} has its accounts in Cassandra, and only those in SQLite can be backed up`);
  if (hasSqlite) return;
  if (existsSync(join(folder, 'secrets'))) throw new Error(`${accountsFile} is missing: put it back first`);
  throw new Error(`no box has run on ${folder}: specify the data folder with --data`);
}

/** Whether a box is running on the folder, but has not locked the SQLite accounts database. */
function isRunningWithoutSqlite(folder: string): boolean {
  // BOX_BACKUPS is set if a box with nightly backups has started this command. Such a box never uses Cassandra, but would
  // seem to during the backup before a migration, when it has not yet locked the accounts database.
  if (process.env['BOX_BACKUPS']) return false;
  const isBoxRunning = isLocked(join(folder, 'box'));
  return isBoxRunning && !isLocked(join(folder, ACCOUNTS_FILE));
}

/** Tests a writer lock by taking it for a moment. Any failure counts as locked. */
function isLocked(path: string): boolean {
  try {
    const unlock = lockForWriting(path);
    unlock();
    return false;
  } catch {
    return true;
  }
}
