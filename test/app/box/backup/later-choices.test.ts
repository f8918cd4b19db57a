/** Tests that a restore keeps a user's later choice of data types, and how its plan names accounts and addresses. */

import { copyFileSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, test } from '@jest/globals';
import { memoryTmpdir } from '../../../../tools/rigs/memory-tmpdir.ts';
import { ANAS, command, fillRecords, GLOBAL, META, PASSWORDS, record } from '../../../support/cli/backups.ts';
import { makeStoppedBox, type StoppedBox } from '../../../support/cli/stopped-box.ts';
import { tempDir } from '../../../support/temp-dir.ts';
import { accountOf } from '../../storage/records.ts';

const ANA = accountOf(1);
const BEN = accountOf(2);
const BENS = { uid: 102, collection: 'bookmarks' };

let root: string;
let box: StoppedBox;
const at = (name: string) => join(box.folder, name);
const restore = (file: string, ...options: string[]) => command('restore', file, '--data', box.folder, ...options);
const write = (target: typeof ANAS, id: string, payload: string) =>
  box.withRecords((records) => records.write(target, [record(id, payload)]));
const read = (target: typeof ANAS, id: string) => box.withRecords((records) => records.record(target, id)?.payload);
const readMeta = () => JSON.parse(read(META, 'global') ?? '');

async function backUp(name = 'backup'): Promise<string> {
  await command('backup', join(root, name), '--data', box.folder);
  return join(root, name);
}

async function backUpUnlisted(): Promise<string> {
  const file = await backUp();
  rmSync(at('backups'));
  return file;
}

function copy(name = 'records.sqlite'): string {
  mkdirSync(at('before-restore-1'));
  copyFileSync(at(name), at(`before-restore-1/${name}`));
  return at(`before-restore-1/${name}`);
}

function turnBookmarksOff(): void {
  box.withRecords((records) => records.deleteCollections(ANAS.uid, 'bookmarks'));
  write(META, 'global', JSON.stringify({ ...GLOBAL, engines: {}, declined: ['bookmarks', 'crypto'] }));
}

beforeEach(async () => {
  root = tempDir(memoryTmpdir());
  box = await makeStoppedBox(join(root, 'data'));
  for (const account of [ANA, BEN]) await box.addAccount(account);
  fillRecords(box, ANA.uid);
  write(PASSWORDS, 'bank', 'old');
  box.addSyncUser(BENS.uid, BEN.uid);
  write({ ...BENS, collection: 'meta' }, 'global', JSON.stringify(GLOBAL));
  write(BENS, 'a', 'of Ben');
});

describe.each([
  ['a backup', backUp],
  ['an unlisted backup', backUpUnlisted],
  ['a copy of the database', async () => copy()],
])('over %s', (_source, save) => {
  test('a data type that was turned off stays off, also at a second restore, and a newer password stays', async () => {
    const file = await save();
    turnBookmarksOff();
    write(PASSWORDS, 'bank', 'new');
    expect((await restore(file, '--yes')).stdout).toContain('stay off and are NOT restored (bookmarks)');
    await restore(file);
    expect([readMeta().engines, readMeta().declined]).toEqual([{}, ['bookmarks']]);
    expect([read(ANAS, 'a'), read(PASSWORDS, 'bank'), read(BENS, 'a')]).toEqual([undefined, 'new', 'of Ben']);
  });

  test('a data type that was turned on stays on', async () => {
    turnBookmarksOff();
    const file = await save();
    write(META, 'global', JSON.stringify(GLOBAL));
    await restore(file, '--yes');
    expect(readMeta()).toMatchObject({ engines: GLOBAL.engines, declined: ['crypto'] });
  });
});

test('a choice that only an earlier restore has brought back does not outlast a newer backup', async () => {
  turnBookmarksOff();
  const older = await backUp('older');
  write(META, 'global', JSON.stringify(GLOBAL));
  write(ANAS, 'a', 'synced again');
  const newer = await backUp('newer');
  rmSync(at('records.sqlite'));
  await restore(older);
  await restore(newer);
  expect(read(ANAS, 'a')).toBe('synced again');
});

test('a declined type is restored if devices that choose their own types still sync it', async () => {
  const file = await backUp();
  turnBookmarksOff();
  write(META, 'syncids', JSON.stringify({ version: 1, globalSyncID: GLOBAL.syncID, engines: GLOBAL.engines }));
  await restore(file);
  expect(read(ANAS, 'a')).toBe('sealed');
});

test('a copy leaves the data of a user who has joined since', async () => {
  const file = copy();
  box.addSyncUser(103, 'cem');
  write({ uid: 103, collection: 'passwords' }, 'bank', 'of Cem');
  await restore(file);
  expect(read({ uid: 103, collection: 'passwords' }, 'bank')).toBe('of Cem');
});

const moveAna = (address: string) => box.rows(`UPDATE accounts SET email = '${address}' WHERE uid = '${ANA.uid}'`);

test('two accounts that have had the same address are planned apart', async () => {
  const file = await backUp();
  await box.withAccounts((store) =>
    store.deleteAccount(BEN, { deadAt: Date.now(), onlyUnverified: false, events: [] }),
  );
  moveAna(BEN.email);
  expect(JSON.parse((await restore(file, '--dry-run', '--json')).stdout).plan.groups).toEqual({
    restored: { count: 1, users: [BEN.email] },
    deletedAccount: { count: 1, users: [`${BEN.email} (account ${BEN.uid})`] },
  });
});

test.each([
  ['a backup', backUpUnlisted],
  ['a copy', async () => copy('accounts.sqlite')],
])('the plan for %s names each address that goes back', async (_source, save) => {
  const file = await save();
  moveAna('new@example.org');
  expect((await restore(file, '--dry-run')).stdout).toContain(`goes back: new@example.org -> ${ANA.email}\n`);
  const { revertedAddresses } = JSON.parse((await restore(file, '--json', '--yes')).stdout);
  expect(revertedAddresses).toEqual([{ present: 'new@example.org', restored: ANA.email }]);
});
