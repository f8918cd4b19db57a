/** `picl-idp backup` succeeds only with data that can be restored, and `--verify` applies the same checks to a file. */

import { existsSync } from 'node:fs';
import { mkdir, open, readdir, readFile, rm, stat, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { packFiles, readManifest } from '../../../../app/box/backup/archive/archive.ts';
import { writeManifest } from '../../../../app/box/backup/archive/manifest.ts';
import { parseDestination, writeArchive } from '../../../../app/box/backup/create/destination.ts';
import { checkSourceFolder } from '../../../../app/box/backup/create/source-checks.ts';
import { createKeyring } from '../../../../app/services/dbwriter/keyring.ts';
import { MIGRATIONS } from '../../../../app/services/syncstorage/sqlite/database.ts';
import { command, fillRecords } from '../../../support/cli/backups.ts';
import { makeStoppedBox, type StoppedBox, testFolder } from '../../../support/cli/stopped-box.ts';
import { accountOf } from '../../storage/records.ts';

const KEYRING = 'secrets/sealing-keyring.json';
const SIGNING = 'secrets/token-signing.json';
const PAGE_BYTES = 4096;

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
const backUp = () => command('backup', file, '--data', box.folder);
const restore = (to: string) => command('restore', file, '--data', to, '--json');
const failure = (pattern: RegExp) => ({ code: 1, stdout: '', stderr: expect.stringMatching(pattern) });

async function zeroLastPage(name: string): Promise<void> {
  const handle = await open(at(name), 'r+');
  await handle.write(Buffer.alloc(PAGE_BYTES), 0, PAGE_BYTES, (await handle.stat()).size - PAGE_BYTES);
  await handle.close();
}

function execute(name: string, sql: string): void {
  const database = new DatabaseSync(at(name));
  database.exec(sql);
  database.close();
}

/** Archives the folder without any check, as release 0.2.0 did. */
async function packUnchecked(): Promise<void> {
  const secrets = (await readdir(at('secrets'))).map((name) => `secrets/${name}`);
  const names = ['accounts.sqlite', 'records.sqlite', ...secrets];
  await writeManifest(box.folder, { id: 'a'.repeat(32), madeAt: 0, names, hasLocalAccounts: true });
  await writeFile(file, packFiles(box.folder, { names: [...names, 'contents.json'], onBytes: () => undefined }));
}

test.each<[string, () => unknown, RegExp]>([
  ['a damaged page of the accounts', () => zeroLastPage('accounts.sqlite'), /accounts\.sqlite is damaged/],
  ['a damaged page of the records', () => zeroLastPage('records.sqlite'), /records\.sqlite is damaged/],
  ['emptied records', () => writeFile(at('records.sqlite'), ''), /records\.sqlite is damaged: it is empty/],
  [
    'records of the next release',
    () => execute('records.sqlite', `PRAGMA user_version = ${MIGRATIONS.length + 1}`),
    /records\.sqlite has the schema of a newer release/,
  ],
  [
    'accounts of the next release',
    () => execute('accounts.sqlite', "INSERT INTO kysely_migration VALUES ('9999-next', '9999')"),
    /accounts\.sqlite has the schema of a newer release/,
  ],
  ['a view in a database', () => execute('accounts.sqlite', 'CREATE VIEW v AS SELECT 1'), /not a database of picl/],
  ['incomplete accounts', () => execute('accounts.sqlite', 'DROP TABLE devices'), /lacks table devices/],
  ['incomplete records', () => execute('records.sqlite', 'DROP TABLE addresses'), /lacks table addresses/],
])(
  'a folder with %s is not backed up, and its archive is neither verified nor restored',
  async (_what, damage, reason) => {
    await damage();
    await expect(backUp()).rejects.toMatchObject(failure(reason));
    expect(await readdir(folder.path)).toEqual(['data']);
    await packUnchecked();
    await expect(command('backup', '--verify', file)).rejects.toMatchObject(failure(reason));
    const other = join(folder.path, 'other');
    await expect(restore(other)).rejects.toMatchObject(failure(reason));
    expect(existsSync(join(other, 'accounts.sqlite'))).toBe(false);
  },
);

async function linkToMissingVolume(name: string): Promise<void> {
  await rm(at(name), { force: true });
  await symlink(join(folder.path, 'volume', name), at(name));
}

test.each<[string, () => unknown, RegExp]>([
  ['no keyring', () => rm(at(KEYRING)), /sealing-keyring\.json is missing/],
  ["another box's keyring", () => writeFile(at(KEYRING), JSON.stringify(createKeyring())), /does not open 1 of 1/],
  ['a keyring on a missing volume', () => linkToMissingVolume(KEYRING), /sealing-keyring\.json.* is missing/],
  ['no node secrets', () => rm(at(SIGNING)), /token-signing\.json is missing/],
  ['damaged node secrets', () => writeFile(at(SIGNING), '{'), /token-signing\.json is damaged/],
  [
    'a damaged certificate',
    () => mkdir(at('https'), { recursive: true }).then(() => writeFile(at('https/certificate.pem'), 'x')),
    /certificate\.pem is damaged/,
  ],
  ['an empty allow list', () => writeFile(at('secrets/allowed-users.json'), ''), /allowed-users\.json is damaged/],
])('a folder with %s is backed up with an error, and its archive fails verification', async (_what, damage, reason) => {
  await damage();
  await expect(backUp()).rejects.toMatchObject(failure(new RegExp(`was written to .*${reason.source}`)));
  expect(await readManifest(file)).toMatchObject({ isIncomplete: true });
  await expect(command('backup', '--verify', '--allow-damaged-accounts', file)).rejects.toMatchObject(failure(reason));
});

test.each<[string, () => unknown, RegExp]>([
  ['a truncated secret', () => writeFile(at('secrets/webhead-dbwriter.json'), '{'), /dbwriter\.json is damaged/],
  ['damaged signing keys', () => writeFile(at('secrets/key-set.json'), '{'), /was written .*key-set\.json is damaged/],
  ['certificates on a missing volume', () => linkToMissingVolume('https'), /was written .*https cannot be read/],
])('a folder with %s is backed up with an error, but its archive would start', async (_what, damage, reason) => {
  await damage();
  await expect(backUp()).rejects.toMatchObject(failure(reason));
  expect(await command('backup', '--verify', file)).toMatchObject({ code: 0 });
});

test('a folder whose records link to a missing volume is not backed up', async () => {
  await linkToMissingVolume('records.sqlite');
  await expect(backUp()).rejects.toMatchObject(failure(/is a link to .*volume.*, which does not exist/));
});

test.each(['records.sqlite.expected', 'records.sqlite-wal'])(
  'a folder that has only %s is not backed up',
  async (name) => {
    await writeFile(at(name), '');
    await rm(at('records.sqlite'));
    await expect(backUp()).rejects.toMatchObject(failure(/records\.sqlite is missing/));
  },
);

test('a backup of a box without a storage service says that it has no Sync data', async () => {
  await rm(at('records.sqlite'));
  expect((await backUp()).stdout).toMatch(/no Sync data\. Users whose data is on other storage nodes: 1\./);
  const warnings = [expect.stringContaining('no Sync data')];
  for (const parameters of [
    ['--verify', file],
    [`${file}.2`, '--data', box.folder],
  ])
    expect(JSON.parse((await command('backup', ...parameters, '--json')).stdout)).toMatchObject({ warnings });
});

test('with an account that the keyring does not open, the backup fails but is kept for the other accounts', async () => {
  await box.withAccounts((store) => store.createAccount(accountOf(2), { replacesUid: undefined, events: [] }));
  await expect(backUp()).rejects.toMatchObject(failure(/was written to .* does not open 1 of 2 accounts/));
  await expect(command('backup', '--verify', file)).rejects.toMatchObject(failure(/does not open 1 of 2/));
  expect(await command('backup', '--verify', '--allow-damaged-accounts', file)).toMatchObject({ code: 0 });
  expect(await readManifest(file)).toMatchObject({ users: 2, isIncomplete: true });
  const warnings = [expect.stringMatching(/cannot sign in: 1\./)];
  expect(JSON.parse((await restore(box.folder)).stdout)).toMatchObject({ accounts: 'kept', warnings });
});

test.each([
  ['security record', "sealedSecurity = 'lost.00.1'"],
  ['verification code', "sealedEmailCode = 'lost.00'"],
  ['unlock code', "lockedAt = 1, sealedUnlockCode = 'lost.00'"],
])('a %s that does not decrypt fails backup and verification, and causes no rollback', async (_value, change) => {
  await backUp();
  execute('accounts.sqlite', `UPDATE accounts SET ${change}`);
  const warnings = [expect.stringMatching(/cannot sign in: 1\./)];
  expect(JSON.parse((await restore(box.folder)).stdout)).toMatchObject({ accounts: 'kept', warnings });
  await rm(file);
  await expect(backUp()).rejects.toMatchObject(failure(/was written to .* does not open 1 of 1 accounts/));
  await expect(command('backup', '--verify', file)).rejects.toMatchObject(failure(/does not open 1 of 1/));
});

test('the verification code of a verified account need not decrypt', async () => {
  execute('accounts.sqlite', "UPDATE accounts SET verified = 1, sealedEmailCode = 'lost.00'");
  expect(await backUp()).toMatchObject({ code: 0 });
});

/** Leaves the files as a crash does, with a commit only in the write-ahead log. */
async function crash(name: string): Promise<void> {
  const files = ['', '-wal', '-shm'].map((suffix) => at(name + suffix));
  const database = new DatabaseSync(at(name));
  database.exec('PRAGMA application_id = 1');
  const contents = await Promise.all(files.map((path) => readFile(path)));
  database.close();
  for (const [index, path] of files.entries()) await writeFile(path, contents[index] ?? '');
}

test('accounts that have lost their write-ahead log are not backed up or kept, even after a refused restore', async () => {
  await backUp();
  await crash('accounts.sqlite');
  await rm(at('accounts.sqlite-wal'));
  await expect(command('backup', `${file}.2`, '--data', box.folder)).rejects.toMatchObject(failure(/-wal is missing/));
  await expect(command('restore', file, '--data', box.folder, '--keep-accounts')).rejects.toMatchObject({ code: 1 });
  expect(JSON.parse((await restore(box.folder)).stdout)).toMatchObject({ accounts: 'restored' });
});

test('after a crash, a refused restore does not make a write-ahead log seem lost', async () => {
  await backUp();
  await rm(at('backups'));
  await crash('records.sqlite');
  await expect(command('restore', file, '--data', box.folder, '--keep-accounts')).rejects.toMatchObject({ code: 1 });
  expect(await command('backup', `${file}.2`, '--data', box.folder)).toMatchObject({ code: 0 });
});

test('a restore replaces incomplete databases', async () => {
  await backUp();
  execute('accounts.sqlite', 'DROP TABLE devices');
  execute('records.sqlite', 'DROP TABLE addresses');
  expect(JSON.parse((await restore(box.folder)).stdout)).toMatchObject({ accounts: 'restored' });
});

test('verification reports what a backup has, and needs no data folder', async () => {
  await backUp();
  await rm(box.folder, { recursive: true });
  const { stdout } = await command('backup', '--verify', file, '--json');
  const summary = { accounts: 1, unopenedAccounts: 0, syncUsers: 1, hasRecords: true, warnings: [] };
  expect(JSON.parse(stdout)).toEqual({ file, madeAt: expect.stringMatching(/Z$/), ...summary });
  expect((await command('backup', '--verify', file)).stdout).toMatch(/can be restored\..* accounts: 1; Sync users: 1/);
});

test('an unchecked backup without its keyring is restored once the folder has a copy of that', async () => {
  const keyring = await readFile(at(KEYRING));
  await rm(at(KEYRING));
  await packUnchecked();
  const other = join(folder.path, 'other');
  await expect(restore(other)).rejects.toMatchObject(failure(/no usable secrets\/sealing-keyring\.json: put a copy/));
  await mkdir(join(other, 'secrets'));
  await writeFile(join(other, KEYRING), keyring);
  expect(JSON.parse((await restore(other)).stdout)).toMatchObject({
    accounts: 'restored',
    warnings: [expect.stringMatching(/^Two-step authentication.* went back.* had leaked works again/)],
  });
  expect((await stat(join(other, 'accounts.sqlite'))).size).toBeGreaterThan(0);
});

test('a backup is recognized after a power failure cut off the id before it', async () => {
  await writeFile(at('backups'), '0123');
  await backUp();
  expect(JSON.parse((await restore(box.folder)).stdout)).toMatchObject({ accounts: 'kept' });
});

test('a deleted account is neither counted nor decrypted', async () => {
  await box.withAccounts((store) => store.createAccount(accountOf(2), { replacesUid: undefined, events: [] }));
  execute('accounts.sqlite', `UPDATE accounts SET deadAt = 1 WHERE uid = '${accountOf(2).uid}'`);
  await backUp();
  expect(await readManifest(file)).toMatchObject({ users: 1, isIncomplete: false });
});

test('without accounts, each allowed or still assigned user counts once', async () => {
  execute('accounts.sqlite', 'DELETE FROM accounts; UPDATE users SET nodeid = 0');
  box.addSyncUser(102, 'ana');
  box.addSyncUser(103, 'ben');
  await writeFile(at('secrets/allowed-users.json'), '{"uids":["ben","eva"]}');
  await backUp();
  expect(await readManifest(file)).toMatchObject({ users: 3 });
});

test.each<[string, () => unknown, string]>([
  [
    'records without their write-ahead log',
    () => crash('records.sqlite').then(() => rm(at('records.sqlite-wal'))),
    '-wal is missing',
  ],
  [
    'a rescued copy',
    () => writeFile(at('accounts.sqlite.rescued-2027-01-02T15-04-05-678Z'), 'x'),
    'may have newer data',
  ],
  ['no accounts file', () => rm(at('accounts.sqlite')), 'is missing: put it back first'],
])('a folder with %s is refused before anything is copied', async (_what, damage, reason) => {
  await damage();
  await expect(checkSourceFolder(box.folder)).rejects.toThrow(reason);
});

test.each([
  ['file', () => writeFile(file, 'precious')],
  ['broken link', () => symlink('missing', file)],
])('a %s that appears at the destination during a backup is not overwritten', async (_what, create) => {
  async function* archive() {
    await create();
    yield Buffer.of(0);
  }
  const options = { workFolder: folder.path, s3: undefined };
  await expect(writeArchive(archive(), parseDestination(file), options)).rejects.toThrow('will not be overwritten');
});

test('a restore from a folder refuses an incomplete backup whose manifest does not say so', async () => {
  await writeFile(at(SIGNING), '{');
  await packUnchecked();
  await expect(command('restore', folder.path, '--data', box.folder)).rejects.toThrow('is incomplete');
});

test.each([
  ['records.sqlite', 18],
  ['records.sqlite', 47],
  ['accounts.sqlite', 18],
  ['accounts.sqlite', 47],
])(
  '%s with a flipped bit in byte %i of its header is not backed up, and a restore replaces it',
  async (name, offset) => {
    await backUp();
    const content = await readFile(at(name));
    content.writeUInt8(content.readUInt8(offset) ^ 8, offset);
    await writeFile(at(name), content);
    await expect(command('backup', `${file}.2`, '--data', box.folder)).rejects.toThrow(`${name} is damaged`);
    await command('restore', file, '--data', box.folder);
    expect(await command('backup', `${file}.2`, '--data', box.folder)).toMatchObject({ code: 0 });
  },
);
