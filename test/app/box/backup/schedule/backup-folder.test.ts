/** Tests which files the backup folder adds, counts and deletes. */

import {
  appendFileSync,
  existsSync,
  mkdirSync,
  promises,
  readdirSync,
  renameSync,
  rmSync,
  statfsSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { pino } from 'pino';
import type { BackupManifest } from '../../../../../app/box/backup/archive/manifest.ts';
import {
  type BackupFolder,
  type BackupFolderOptions,
  openBackupFolder,
} from '../../../../../app/box/backup/schedule/backup-folder.ts';
import { cancelOnLowSpace } from '../../../../../app/box/backup/schedule/free-space.ts';
import { listNotices } from '../../../../../app/box/backup/schedule/notices.ts';
import { memoryTmpdir } from '../../../../../tools/rigs/memory-tmpdir.ts';
import { backupId, writeStubArchive } from '../../../../support/cli/stub-archive.ts';
import { tempDir } from '../../../../support/temp-dir.ts';

const MIB = 1_048_576;

let folder: string;
let dataFolder: string;
let backups: BackupFolder;
let manifest: Partial<BackupManifest>;
let freeBytes: number;

const at = (name: string) => join(folder, name);
const files = () => readdirSync(folder).sort();

async function open(changes: Partial<BackupFolderOptions> = {}): Promise<void> {
  backups = await openBackupFolder({
    folder,
    dataFolder,
    retention: { days: 2, weeks: 0 },
    writeArchive: async ({ file }) => writeStubArchive(file, manifest),
    log: pino({ enabled: false }),
    ...changes,
  });
}

/** @returns the name of the backup, or '' if none was added */
async function addOn(day: number, changes: Partial<Parameters<BackupFolder['add']>[0]> = {}): Promise<string> {
  const madeAt = new Date(2027, 0, day, 12).getTime();
  const request = { madeAt, uptime: { bootId: 'first', ms: madeAt }, ...changes };
  return (await backups.add(request, new AbortController().signal))?.name ?? '';
}

async function notices(): Promise<string[]> {
  await backups.refresh();
  return listNotices(backups.history(), () => '').map(({ kind }) => kind);
}

beforeEach(async () => {
  dataFolder = tempDir(memoryTmpdir());
  folder = join(tempDir(memoryTmpdir()), 'backups');
  manifest = {};
  freeBytes = 1024 * MIB;
  const disk = statfsSync(dataFolder);
  const statfs = async () => ({ ...disk, blocks: 1, bsize: 1, bavail: freeBytes });
  jest.spyOn(promises, 'statfs').mockImplementation(statfs as unknown as typeof promises.statfs);
  await open();
});
afterEach(() => void jest.restoreAllMocks());

test('a new folder is private', () => expect(statSync(folder).mode & 0o777).toBe(0o700));

test("deletes its own expired backups and work folders, and no other server's", async () => {
  const others = ['.picl-idp-00000000-abcdef', 'picl-idp-2020-01-01T030000Z-aaaaaaaa.tar.gz'];
  for (const name of others) writeStubArchive(at(name));
  mkdirSync(at(`.picl-idp-${backups.history().serverId}-abcdef`));
  await addOn(1);
  const kept = [await addOn(2), await addOn(3)];
  expect(files()).toEqual([...others, ...kept]);
  expect(backups.history().backups.map(({ name }) => name)).toEqual(kept);
});

test.each<[string, (file: string) => void, string[]]>([
  ['removed', (file) => rmSync(file), []],
  ['emptied', (file) => writeFileSync(file, ''), ['changed']],
  ['extended by a byte', (file) => appendFileSync(file, 'x'), ['changed']],
])('a backup that was %s displaces no intact one, and is left alone', async (_name, damage, states) => {
  const intact = await addOn(1);
  damage(at(await addOn(2)));
  await addOn(3);
  expect(files()).toContain(intact);
  await addOn(4);
  await backups.refresh();
  expect(backups.list().backups.map(({ state }) => state)).toEqual(['verified', 'verified', ...states]);
});

test('a failed backup deletes nothing and leaves nothing, even with a shorter retention', async () => {
  const kept = [await addOn(1), await addOn(2)];
  await open({
    retention: { days: 1, weeks: 0 },
    writeArchive: async ({ file }) => {
      writeStubArchive(file);
      throw new Error('not verified');
    },
  });
  await expect(addOn(3)).rejects.toThrow('not verified');
  expect(files()).toEqual(kept);
});

test('incomplete backups displace no complete one, and are reported until a complete one follows', async () => {
  const complete = await addOn(1);
  manifest = { isIncomplete: true };
  const incomplete = [await addOn(2), await addOn(3), await addOn(4, { pendingMigrations: 'records 9' })];
  await backups.dismissNotices();
  expect([files(), await notices()]).toEqual([[complete, ...incomplete], ['incomplete']]);
  expect(incomplete[2]).toMatch(/Z-aaaaaaaa-incomplete-before-migration\.tar\.gz$/);
  manifest = {};
  await addOn(5);
  expect(await notices()).toEqual([]);
});

test('a clock that jumps ahead expires nothing', async () => {
  for (const day of [1, 2, 3]) await addOn(day, { uptime: { bootId: 'first', ms: day } });
  expect(files()).toHaveLength(3);
});

test("a backup takes neither the name of another server's file nor that of a missing backup", async () => {
  const foreign = await addOn(1);
  await open({ dataFolder: tempDir(memoryTmpdir()) });
  rmSync(at(await addOn(1)));
  await addOn(1);
  expect(files()).toEqual([foreign, foreign.replace('Z-', 'Z3-')]);
});

test.each(['notes.txt', '../picl-idp-a.tar.gz', 'picl-idp-a.tar.gz.txt'])(
  'a history that names %s is discarded',
  async (name) => {
    const history = { ...backups.history(), backups: [{ name, madeAt: 0, bytes: 0 }] };
    writeFileSync(join(dataFolder, 'scheduled-backups.json'), JSON.stringify(history));
    await open();
    expect(backups.history().backups).toEqual([]);
  },
);

test('a folder that has disappeared is not created again, and its backups are reported until they return', async () => {
  const name = await addOn(1);
  renameSync(folder, `${folder}.unmounted`);
  await open();
  await expect(addOn(2)).rejects.toThrow('ENOENT');
  expect(existsSync(folder)).toBe(false);
  mkdirSync(folder);
  await addOn(2);
  expect(await notices()).toEqual(['vanished']);
  renameSync(join(`${folder}.unmounted`, name), at(name));
  expect(await notices()).toEqual([]);
});

test('removed backups are reported once none is left, until the notice is dismissed', async () => {
  const first = await addOn(1);
  rmSync(at(await addOn(2)));
  expect(await notices()).toEqual([]);
  rmSync(at(first));
  expect(await notices()).toEqual(['vanished']);
  await backups.dismissNotices();
  expect(await notices()).toEqual([]);
});

test.each<[number, string, (file: string) => void, string[]]>([
  [0, "another server's backup", (file) => writeStubArchive(file), ['foreign']],
  [0, 'a backup with an unknown number of users', (file) => writeStubArchive(file, { users: undefined }), ['foreign']],
  [0, 'an unreadable backup', (file) => writeFileSync(file, 'x'), ['foreign']],
  [0, 'a backup without users', (file) => writeStubArchive(file, { users: 0 }), []],
  [0, 'its own backup', (file) => writeStubArchive(file, { id: backupId(1) }), []],
  [1, "another server's backup", (file) => writeStubArchive(file), []],
])(
  'a server with %i users that finds %s adds a backup only if it has nothing to report',
  async (users, _name, write, expected) => {
    writeFileSync(join(dataFolder, 'backups'), backupId(1));
    write(at('picl-idp-2020-01-01.tar.gz'));
    manifest = { users };
    await addOn(1);
    expect([await notices(), files().length]).toEqual([expected, expected.length === 0 ? 2 : 1]);
  },
);

describe('free space', () => {
  test('must hold both databases and their logs twice, and 128 MiB more', async () => {
    for (const name of ['accounts.sqlite', 'records.sqlite', 'records.sqlite-wal'])
      writeFileSync(join(dataFolder, name), 'x');
    freeBytes = 128 * MIB + 5;
    await expect(addOn(1)).rejects.toThrow('has 128 MiB free, and a backup needs 129 MiB');
    freeBytes += 1;
    expect([await addOn(1)]).toEqual(files());
  });

  test('below 64 MiB cancels a backup', async () => {
    freeBytes = 64 * MIB - 1;
    const controller = new AbortController();
    setImmediate(() => controller.abort(new Error('still watching')));
    await cancelOnLowSpace(folder, controller);
    expect(controller.signal.reason.message).toContain('was nearly full');
  });
});
