/** Tests which off switches of the password history an installed copy of the records database gets. */

import { copyFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect, test } from '@jest/globals';
import { readColumn } from '../../../../app/cli/backup/inspecting.ts';
import { erasePasswordHistory } from '../../../../app/cli/backup/password-history.ts';
import { PASSWORD_HISTORY_TABLES } from '../../../../app/services/syncstorage/store/password-history/schema.ts';
import { tempDir } from '../../../support/temp-dir.ts';

/** Leaves a copy with a history, and a present database whose last off switch is only in its write-ahead log. */
function crashedFolder() {
  const folder = tempDir();
  const copy = join(folder, 'copy');
  const present = join(folder, 'present');
  const running = join(tempDir(), 'running');
  using database = new DatabaseSync(running);
  database.exec(`PRAGMA journal_mode = WAL; ${PASSWORD_HISTORY_TABLES};
    INSERT INTO passwordHistorySettings VALUES (1, 30, 0); PRAGMA wal_checkpoint(TRUNCATE)`);
  copyFileSync(running, copy);
  database.exec(`INSERT INTO passwordHistoryAccounts VALUES ('ana', 0, 0); PRAGMA wal_checkpoint(TRUNCATE);
    INSERT INTO passwordHistoryAccounts VALUES ('ben', 0, 0)`);
  for (const suffix of ['', '-wal']) copyFileSync(running + suffix, present + suffix);
  return { folder, copy, present };
}

const offSwitchesOf = (file: string) =>
  readColumn(file, 'SELECT owner FROM passwordHistoryAccounts WHERE NOT isEnabled ORDER BY owner');

test('an off switch from just before a crash is kept, and no temporary file remains', async () => {
  const { folder, copy, present } = crashedFolder();
  expect(await erasePasswordHistory(copy, present)).toBe(true);
  expect(offSwitchesOf(copy)).toEqual(['ana', 'ben']);
  expect(readdirSync(folder).sort()).toEqual(['copy', 'present', 'present-wal']);
});

test('a damaged present database does not prevent the erasure', async () => {
  const { copy, present } = crashedFolder();
  writeFileSync(present, 'not a database'.repeat(1000));
  expect(await erasePasswordHistory(copy, present)).toBe(true);
  expect(readColumn(copy, 'SELECT days FROM passwordHistorySettings')).toEqual([]);
});
