/** Erases the password history of a database that `restore` installs after the server may have run without it. */

import { rmSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { SIDE_FILE_SUFFIXES } from '../../box/data-folder/layout.ts';
import { inTransaction } from '../../services/syncstorage/store/database.ts';
import { ERASE_ALL_HISTORIES } from '../../services/syncstorage/store/password-history/schema.ts';
import { copyDatabase, hasLog, readColumn } from './inspecting.ts';

/**
 * Users may have erased their history in the present database, or turned it off.
 * @returns false if the copy has no history, and so is unchanged
 */
export async function erasePasswordHistory(copy: string, present: string): Promise<boolean> {
  if (readColumn(copy, 'SELECT days FROM passwordHistorySettings').length === 0) return false;
  const ownersWithoutHistory = await readOffSwitches(present, `${copy}.present`);
  using database = new DatabaseSync(copy);
  const turnOff = database.prepare(
    'INSERT INTO passwordHistoryAccounts (owner, isEnabled, erasedAt) VALUES (?, 0, 0) ON CONFLICT DO UPDATE SET isEnabled = 0',
  );
  inTransaction(database, () => {
    database.exec(ERASE_ALL_HISTORIES);
    for (const owner of ownersWithoutHistory) turnOff.run(owner);
  });
  return true;
}

/**
 * After a crash, the latest switches are in the write-ahead log, which can only be read in a temporary copy at
 * `scratch`. If that copy fails, the database file alone must do, because its damage must not prevent the restore.
 */
async function readOffSwitches(file: string, scratch: string): Promise<readonly string[]> {
  const query = 'SELECT owner FROM passwordHistoryAccounts WHERE NOT isEnabled';
  if (!hasLog(file)) return readColumn(file, query);
  try {
    await copyDatabase(file, scratch);
    return readColumn(scratch, query);
  } catch {
    return readColumn(file, query);
  } finally {
    for (const suffix of ['', ...SIDE_FILE_SUFFIXES]) rmSync(scratch + suffix, { force: true });
  }
}
