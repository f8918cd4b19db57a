/** Tests that the passwords' dates are dropped after what the storage service has not seen. */

import { copyFileSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect, test } from '@jest/globals';
import { dropStaleDates } from '../../../../app/box/data-folder/stale-dates.ts';
import { memoryTmpdir } from '../../../../tools/rigs/memory-tmpdir.ts';
import { command } from '../../../support/cli/backups.ts';
import { makeStoppedBox } from '../../../support/cli/stopped-box.ts';
import { tempDir } from '../../../support/temp-dir.ts';

async function restoreAccounts(folder: string): Promise<void> {
  const copy = join(folder, 'before-restore-1/accounts.sqlite');
  mkdirSync(join(folder, 'before-restore-1'));
  copyFileSync(join(folder, 'accounts.sqlite'), copy);
  await command('restore', copy, '--data', folder);
}

test.each<[string, number, (folder: string) => unknown]>([
  ['an ordinary run', 1, (folder) => dropStaleDates(join(folder, 'records.sqlite'), true)],
  ['a run with another storage node', 0, (folder) => dropStaleDates(join(folder, 'records.sqlite'), false)],
  ['the restore of only the accounts', 0, restoreAccounts],
])('after %s, the next start leaves %i dates, and the one after it drops none', async (_what, expected, act) => {
  const box = await makeStoppedBox(join(tempDir(memoryTmpdir()), 'data'));
  box.withRecords(() => undefined);
  const file = join(box.folder, 'records.sqlite');
  const query = (sql: string) => {
    using database = new DatabaseSync(file);
    return database.prepare(sql).all();
  };
  const addDate = (id: string) =>
    query(`INSERT INTO passwordDates (owner, id, date, savedAt) VALUES ('ana', '${id}', 1, 1)`);
  addDate('bank');
  await act(box.folder);
  dropStaleDates(file, true);
  addDate('shop');
  dropStaleDates(file, true);
  expect(query('SELECT id FROM passwordDates')).toHaveLength(expected + 1);
});
