/** Tests that a restore keeps the present password history, through a storage service that is stopped and started. */

import { randomBytes } from 'node:crypto';
import { copyFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { beforeEach, expect, test } from '@jest/globals';
import {
  decryptRecord,
  encryptRecord,
  importKeyBundle,
  readPasswordKeys,
} from '../../../../app/services/webhead/pages/browser/password-history/encryption.ts';
import { memoryTmpdir } from '../../../../tools/rigs/memory-tmpdir.ts';
import { command, GLOBAL } from '../../../support/cli/backups.ts';
import { makeStoppedBox, type StoppedBox } from '../../../support/cli/stopped-box.ts';
import { tempDir } from '../../../support/temp-dir.ts';
import { HISTORY, type HistoryUser, historyUser } from '../../services/syncstorage/support/password-history.ts';
import { openStorageService, START } from '../../services/syncstorage/support/storage-service.ts';

let root: string;
let box: StoppedBox;
let clock: { ms: number };
const recordsFile = () => join(box.folder, 'records.sqlite');
const backUp = () => command('backup', join(root, 'backup.tar.gz'), '--data', box.folder);
const restore = async (file = join(root, 'backup.tar.gz'), ...options: string[]) =>
  JSON.parse((await command('restore', file, '--data', box.folder, '--json', ...options)).stdout);
const saveMeta = (user: HistoryUser) =>
  user.device('PUT', '/storage/meta/global', { body: { payload: JSON.stringify(GLOBAL) } });

async function serve<Value>(step: (ana: HistoryUser, ben: HistoryUser) => Promise<Value>): Promise<Value> {
  clock.ms += 1000;
  const service = openStorageService({ file: recordsFile(), passwordHistoryDays: 30, clock });
  while (await service.admin.clean());
  return step(historyUser(service, 101, 'ana'), historyUser(service, 102, 'ben')).finally(service.close);
}
const listVersions = () => serve(async (ana, ben) => [await ana.payloads(), await ben.payloads()]);

beforeEach(async () => {
  root = tempDir(memoryTmpdir());
  box = await makeStoppedBox(join(root, 'data'));
  clock = { ms: START };
  box.addSyncUser(101, 'ana');
  box.addSyncUser(102, 'ben');
  await serve(async (ana, ben) => {
    for (const user of [ana, ben]) await saveMeta(user);
    await ben.save('a', 'first of Ben', 'second of Ben');
  });
});

test('versions from before and after a key change decrypt after a restore and a restart', async () => {
  const syncKey = await importKeyBundle(randomBytes(64));
  const startAfresh = async (user: HistoryUser, ...passwords: string[]) => {
    const pair = [randomBytes(32), randomBytes(32)];
    const key = await importKeyBundle(Buffer.concat(pair));
    await user.device('DELETE', '/storage');
    await saveMeta(user);
    await user.saveKeys(await encryptRecord({ default: pair.map((half) => half.toString('base64')) }, syncKey, false));
    for (const password of passwords) await user.save('a', await encryptRecord({ password }, key, false));
  };
  await serve((ana) => startAfresh(ana, 'one', 'two'));
  await backUp();
  await serve((ana) => startAfresh(ana, 'three', 'four'));
  await restore();

  const decrypted = await serve(async (ana) => {
    const { keys, versions } = await ana.list();
    const { payload } = Object((await ana.device('GET', '/storage/crypto/keys')).json);
    const bundles = await Promise.all([payload, ...keys].map((text) => readPasswordKeys(text, syncKey)));
    return Promise.all(versions.map((version) => decryptRecord(version.payload, bundles.flat())));
  });
  expect(decrypted).toEqual([{ password: 'three' }, { password: 'two' }, { password: 'one' }]);
});

test('a version that was erased after the backup does not return, and the history stays complete', async () => {
  await serve((ana) => ana.save('a', 'erased', 'kept'));
  await backUp();
  const { since } = await serve(async (ana) => {
    await ana.page('DELETE', HISTORY);
    await ana.save('a', 'current');
    return ana.list();
  });
  await restore();
  expect(await listVersions()).toEqual([['kept'], ['first of Ben']]);
  expect(await serve((ana) => ana.list())).toMatchObject({ since });
});

test('the history survives putting the replaced database back', async () => {
  await backUp();
  const { replaced } = await restore();
  await serve((ana) => ana.save('a', 'after the restore', 'current'));
  expect(await restore(join(replaced, 'records.sqlite'))).toMatchObject({
    warnings: [],
    plan: { groups: { historyKept: { users: ['ana', 'ben'] } } },
  });
  expect(await listVersions()).toEqual([['after the restore'], ['first of Ben']]);
});

test('a folder that is older than the backup keeps only the histories that were not erased since', async () => {
  await serve((ana) => ana.save('a', 'erased', 'current'));
  copyFileSync(recordsFile(), join(root, 'older'));
  await serve((ana) => ana.page('DELETE', HISTORY));
  await backUp();
  copyFileSync(join(root, 'older'), recordsFile());
  rmSync(join(box.folder, 'backups'));
  expect((await restore(undefined, '--yes')).plan).toMatchObject({
    present: 'intact',
    isFolderNewer: false,
    groups: { historyKept: { users: ['ben'] }, historyLost: { users: ['ana'] } },
  });
  expect(await listVersions()).toEqual([[], ['first of Ben']]);
});

test.each([
  ['an older release had to erase it', 'INSERT INTO passwordHistoryGaps VALUES (101, 1)'],
  ['its uid has another owner in the backup', "UPDATE owners SET owner = 'eva' WHERE uid = 101"],
])('a history does not stay if %s', async (_name, sql) => {
  await serve((ana) => ana.save('a', 'old', 'current'));
  await backUp();
  {
    using database = new DatabaseSync(recordsFile());
    database.exec(sql);
  }
  await restore();
  expect(await listVersions()).toEqual([[], ['first of Ben']]);
});
