/** Tests that a box, a dbwriter and `migrate` reject a SQLite file that has lost part of its schema. */

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { beforeEach, expect, test } from '@jest/globals';
import { checkSchemas, writeRecordsMarker } from '../../../../app/box/data-folder/data-checks.ts';
import { type DataFolder, openDataFolder } from '../../../../app/box/data-folder/data-folder.ts';
import { toStartFailure } from '../../../../app/box/start-errors.ts';
import { migrateCommand } from '../../../../app/cli/migrate.ts';
import { memoryTmpdir } from '../../../../tools/rigs/memory-tmpdir.ts';
import { record } from '../../../support/cli/backups.ts';
import { runInProcess } from '../../../support/cli/picl-idp.ts';
import { makeStoppedBox } from '../../../support/cli/stopped-box.ts';
import { tempDir } from '../../../support/temp-dir.ts';
import { openEmbedded } from '../sql/temporary.ts';

let data: DataFolder;
beforeEach(async () => {
  const box = await makeStoppedBox(join(tempDir(memoryTmpdir()), 'data'));
  box.withRecords((records) => records.write({ uid: 1, collection: 'tabs' }, [record('a', 'sealed')]));
  data = await openDataFolder(box.folder);
  data.unlock();
  writeRecordsMarker(data.recordsFile);
}, 60_000);

const start = () => checkSchemas(data, { store: 'sqlite', needsRecords: true }).then(() => 'started', toStartFailure);
const refusal = (gap: string) => ({
  exitCode: 78,
  message: expect.stringContaining(`is incomplete: it lacks ${gap}.`),
});

function execute(file: string, statement: string): void {
  const database = new DatabaseSync(file);
  database.exec(statement);
  database.close();
}

test.each([
  ['DROP TABLE users', 'table users'],
  ['ALTER TABLE accounts DROP COLUMN sealedSecurity', 'column accounts.sealedSecurity'],
  ['DROP TABLE kysely_migration', 'its migration history'],
])('rejects the accounts after %s', async (statement, gap) => {
  expect(await start()).toBe('started');
  execute(data.sqliteFile, statement);
  expect(await start()).toEqual(refusal(gap));
  const { stderr } = await runInProcess(
    [migrateCommand()],
    ['migrate', '--store', 'sqlite', '--file', data.sqliteFile],
  );
  expect(stderr).toContain(`it lacks ${gap}.`);
  const store = openEmbedded(data.sqliteFile);
  await expect(store.ping().finally(store.close)).rejects.toThrow('the store cannot be opened');
});

test.each([
  ['DROP TABLE batchRecords', 'table batchRecords'],
  ['DROP TRIGGER countAdded', 'trigger countAdded'],
  ['PRAGMA user_version = 0', 'its migration history'],
])('rejects the Sync records after %s', async (statement, gap) => {
  execute(data.recordsFile, statement);
  expect(await start()).toEqual(refusal(gap));
});

test.each(['sqliteFile', 'recordsFile'] as const)('a used folder rejects a %s without tables', async (name) => {
  rmSync(data[name]);
  execute(data[name], 'PRAGMA journal_mode = WAL');
  expect(await start()).toEqual(refusal('all tables'));
});
