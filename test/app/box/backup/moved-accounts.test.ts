/** `picl-idp restore` with a backup from before the accounts moved to another store. */

import { mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { packFiles } from '../../../../app/box/backup/archive/archive.ts';
import { writeManifest } from '../../../../app/box/backup/archive/manifest.ts';
import { ANAS, command, fillRecords, record } from '../../../support/cli/backups.ts';
import { makeStoppedBox, makeUnrelatedBox, type StoppedBox, testFolder } from '../../../support/cli/stopped-box.ts';
import { accountOf } from '../../storage/records.ts';

let folder: Awaited<ReturnType<typeof testFolder>>;
let box: StoppedBox;
let file: string;
beforeEach(async () => {
  folder = await testFolder();
  file = join(folder.path, 'box.tar.gz');
  box = await makeStoppedBox(join(folder.path, 'data'));
  fillRecords(box, (await box.addAccount(accountOf(1))).uid);
});
afterEach(() => folder.remove());

const at = (name: string) => join(box.folder, name);
const restore = async (...options: string[]) =>
  JSON.parse((await command('restore', file, '--data', box.folder, '--json', ...options)).stdout);

/** Writes a backup as a box on MySQL does, with a user list instead of the accounts. */
async function backUpOnMysql(owner = accountOf(1).uid): Promise<void> {
  const id = 'a'.repeat(32);
  await writeFile(at('backups'), `${id}\n`);
  await writeFile(
    at('mysql-users.json'),
    JSON.stringify({ accounts: 1, unopenedAccounts: 0, owners: [[ANAS.uid, owner]] }),
  );
  const secrets = (await readdir(at('secrets'))).map((name) => `secrets/${name}`);
  const names = ['backups', 'mysql-users.json', 'records.sqlite', ...secrets];
  await writeManifest(box.folder, { id, madeAt: 0, names, hasLocalAccounts: true });
  await writeFile(file, packFiles(box.folder, { names: [...names, 'contents.json'], onBytes: () => undefined }));
}

test.each([
  ['restores the Sync data of the same user', 1, 'sealed'],
  ['gives no user the Sync data of another', 2, undefined],
])('after a move from MySQL to SQLite, a backup %s', async (_what, owner, payload) => {
  await backUpOnMysql(accountOf(owner).uid);
  box.withRecords((records) => records.write(ANAS, [record('a', 'overwritten')]));
  expect(await restore()).toMatchObject({ accounts: 'kept' });
  expect(box.withRecords((records) => records.record(ANAS, 'a')?.payload)).toBe(payload);
});

test('a backup without accounts is refused, with advice, where no current accounts can be read', async () => {
  await backUpOnMysql();
  await expect(restore('--mysql', at('mysql.json'))).rejects.toThrow('omit --mysql');
  await writeFile(at('accounts.sqlite'), 'damaged');
  await expect(restore()).rejects.toThrow('first restore a backup that has accounts');
  await rm(at('accounts.sqlite'));
  await mkdir(at('ring/data'), { recursive: true });
  await expect(restore()).rejects.toThrow(/accounts in Cassandra.*store move/);
  box = await makeUnrelatedBox(join(folder.path, 'other'));
  await expect(restore()).rejects.toThrow('belongs to another box');
});

test.each([
  ['the same accounts', 'kept', 1],
  ['other accounts', 'restored', 2],
])('with %s in a new SQLite file, the accounts are %s', async (_what, accounts, number) => {
  await command('backup', file, '--data', box.folder);
  await rm(at('accounts.sqlite'));
  await box.addAccount(accountOf(number));
  expect(await restore()).toMatchObject({ accounts });
});
