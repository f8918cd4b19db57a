/** Erases the password history of a database that `restore` installs after the server may have run without it. */

import { DatabaseSync } from 'node:sqlite';
import { inTransaction } from '../../services/syncstorage/store/database.ts';
import {
  ERASE_ALL_HISTORIES,
  PASSWORD_HISTORY_TABLES,
} from '../../services/syncstorage/store/password-history/schema.ts';
import { readColumn, readWithLog } from './inspecting.ts';

/**
 * Returns the owners who have turned their history off. After a crash, the latest switches are in the write-ahead log.
 * The file is also read without its log, because that may be damaged or belong to another database.
 * @param scratch a free path for a temporary copy
 */
export async function readOffSwitches(file: string, scratch: string): Promise<readonly string[]> {
  const query = 'SELECT owner FROM passwordHistoryAccounts WHERE NOT isEnabled';
  const withoutLog = readColumn(file, query);
  try {
    return await readWithLog(file, scratch, (path) => {
      const turnedOn = new Set(readColumn(path, 'SELECT owner FROM passwordHistoryAccounts WHERE isEnabled'));
      const turnedOff = new Set([...withoutLog, ...readColumn(path, query)]);
      return [...turnedOff].filter((owner) => !turnedOn.has(owner));
    });
  } catch {
    // A database that cannot be copied must not prevent its replacement.
    return withoutLog;
  }
}

/**
 * Erases all versions in the copy, because users may have erased them since, and applies the present off switches.
 * @returns whether the copy had a history
 */
export function erasePasswordHistory(copy: string, ownersWithoutHistory: readonly string[]): boolean {
  const hasHistory = readColumn(copy, 'SELECT days FROM passwordHistorySettings').length > 0;
  if (!hasHistory && ownersWithoutHistory.length === 0) return false;
  using database = new DatabaseSync(copy);
  // A copy from an older release lacks the tables.
  database.exec(PASSWORD_HISTORY_TABLES);
  const turnOff = database.prepare(
    'INSERT INTO passwordHistoryAccounts (owner, isEnabled, erasedAt) VALUES (?, 0, 0) ON CONFLICT DO UPDATE SET isEnabled = 0',
  );
  inTransaction(database, () => {
    database.exec(ERASE_ALL_HISTORIES);
    for (const owner of ownersWithoutHistory) turnOff.run(owner);
  });
  return hasHistory;
}
