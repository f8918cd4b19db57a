/** Erases the password history of a database that `restore` installs after the server may have run without it. */

import { DatabaseSync } from 'node:sqlite';
import { inTransaction } from '../../services/syncstorage/store/database.ts';
import { ERASE_ALL_HISTORIES } from '../../services/syncstorage/store/password-history/schema.ts';
import { readColumn } from './inspecting.ts';

/**
 * Users may have erased their history in the present database, or turned it off.
 * @returns false if the copy has no history, and so is unchanged
 */
export function erasePasswordHistory(copy: string, present: string): boolean {
  if (readColumn(copy, 'SELECT days FROM passwordHistorySettings').length === 0) return false;
  const ownersWithoutHistory = readColumn(present, 'SELECT owner FROM passwordHistoryAccounts WHERE NOT isEnabled');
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
