/** Tests that a backup has no bytes of password versions, and keeps everything else. */

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { gunzipSync } from 'node:zlib';
import { expect, test } from '@jest/globals';
import { compactRecords } from '../../../../app/box/backup/create/compact-records.ts';
import { openRecords } from '../../../../app/services/syncstorage/sqlite/database.ts';
import {
  DATE_GUARDS,
  ERASE_ALL_HISTORIES,
} from '../../../../app/services/syncstorage/sqlite/password-history/schema.ts';
import { command, fillRecords } from '../../../support/cli/backups.ts';
import { makeStoppedBox } from '../../../support/cli/stopped-box.ts';
import { tempDir } from '../../../support/temp-dir.ts';

/** Two users' versions, which share their pages. */
const VERSIONS = `
  INSERT INTO passwordHistories (number, uid) VALUES (1, 101), (2, 102);
  WITH RECURSIVE numbers(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < 80)
  INSERT INTO passwordVersions
  SELECT 1 + n % 2, 0, n, 1, 2, 2, 700, format('%s-%d-%.500c', iif(n % 2, 'ben', 'ana'), n, 'x') FROM numbers`;

test.each([
  ['nothing is erased', ''],
  ['an erasure awaits the cleaner', 'UPDATE passwordHistories SET uid = NULL WHERE number = 1'],
  ['the cleaner has removed a history', 'DELETE FROM passwordVersions WHERE history = 1'],
  ['all histories are erased', ERASE_ALL_HISTORIES],
])('if %s, a backup has no versions', async (_name, erasure) => {
  const folder = tempDir();
  const box = await makeStoppedBox(join(folder, 'data'));
  fillRecords(box, 'ana');
  {
    using database = new DatabaseSync(join(box.folder, 'records.sqlite'));
    database.exec(`${VERSIONS}; ${erasure}`);
  }
  const file = join(folder, 'backup.tar.gz');
  await command('backup', file, '--data', box.folder);
  const content = gunzipSync(readFileSync(file)).toString('latin1');
  expect(content.match(/(ana|ben)-\d+-x/g)).toBeNull();
  expect(content).toContain('sealed keys');
});

test.each([
  ['has dates', `${DATE_GUARDS}; INSERT INTO passwordDates VALUES ('ana', 'dated-login', 1, 1, NULL)`],
  ['is from 0.10.0, without their table', 'DROP TABLE passwordDates'],
])('if the database %s, its compacted copy has no dates', async (_name, statements) => {
  const folder = tempDir();
  const file = join(folder, 'records.sqlite');
  {
    using database = openRecords(file);
    database.exec(`INSERT INTO passwordHistorySettings VALUES (1, 30, 1); ${statements}`);
  }
  expect(await compactRecords(folder, { print: () => undefined })).toBe(true);
  expect(readFileSync(file, 'latin1')).not.toContain('dated-login');
});

test('a copy without the tables of the history keeps its rows, schema version and incremental vacuum', async () => {
  const folder = tempDir();
  const file = join(folder, 'records.sqlite');
  {
    using database = new DatabaseSync(file);
    database.exec(`PRAGMA auto_vacuum = INCREMENTAL; PRAGMA journal_mode = WAL; PRAGMA user_version = 3;
      CREATE TABLE records (payload TEXT); INSERT INTO records VALUES ('kept')`);
  }
  expect(await compactRecords(folder, { print: () => undefined })).toBe(true);
  using database = new DatabaseSync(file);
  const query = 'SELECT * FROM records, pragma_user_version, pragma_auto_vacuum';
  expect(database.prepare(query).all()).toEqual([{ payload: 'kept', user_version: 3, auto_vacuum: 2 }]);
});

test('a rebuild that fails leaves the copy as it was, and no partial file', async () => {
  const folder = tempDir();
  const file = join(folder, 'records.sqlite');
  {
    using database = new DatabaseSync(file);
    database.exec('CREATE TABLE records (payload TEXT)');
  }
  const before = readFileSync(file);
  writeFileSync(`${file}.new`, 'SQLite does not overwrite this');
  expect(await compactRecords(folder, { print: () => undefined })).toBe(false);
  expect([readdirSync(folder), readFileSync(file)]).toEqual([['records.sqlite'], before]);
});
