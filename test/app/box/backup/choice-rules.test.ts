/** Tests each rule by which a restore chooses from a folder. `choosing.test.ts` runs the command on real archives. */

import { mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { beforeEach, expect, test } from '@jest/globals';
import { type BackupManifest, BackupRefused } from '../../../../app/box/backup/archive/manifest.ts';
import { chooseArchive, type Inspection } from '../../../../app/box/backup/restore/choose-archive.ts';
import { backupId, writeStubArchive } from '../../../support/cli/stub-archive.ts';
import { tempDir } from '../../../support/temp-dir.ts';

const MADE_AT = Date.UTC(2027, 0, 10, 12);
const COMPLETE: Inspection = { users: 1, state: 'complete' };

let folder: string;

beforeEach(() => {
  folder = tempDir();
  writeStubArchive(join(folder, 'first.tgz'), { id: backupId(1), madeAt: MADE_AT });
});

function addSecond(fields: Partial<BackupManifest> = {}, earlierIds: readonly string[] = []): void {
  writeStubArchive(join(folder, 'second.tgz'), { id: backupId(2), madeAt: MADE_AT + 1, ...fields }, earlierIds);
}

async function choose(second: Inspection | Error = COMPLETE): Promise<string> {
  const inspect = async (file: string) => {
    if (basename(file) === 'first.tgz') return COMPLETE;
    if (second instanceof Error) throw second;
    return second;
  };
  return basename(await chooseArchive(folder, { inspect, currentServerId: undefined, warn: () => undefined }));
}

test.each([
  ['is newer', 'second.tgz', {}, []],
  ['is older', 'first.tgz', { madeAt: MADE_AT - 1 }, []],
  ['has an earlier time, but lists the first', 'second.tgz', { madeAt: 0 }, [backupId(1)]],
  ['has a new URL, and lists the first', 'second.tgz', { serverUrl: 'https://new.example' }, [backupId(1)]],
  ['has no users', 'first.tgz', { users: 0, serverId: 'bbbbbbbb' }, []],
])('if a second backup %s, %s is chosen', async (_name, chosen, fields, earlierIds) => {
  addSecond(fields, earlierIds);
  expect(await choose()).toBe(chosen);
});

test('a backup is skipped if only its contents show that it has no users', async () => {
  addSecond({ users: undefined });
  expect(await choose({ ...COMPLETE, users: 0 })).toBe('first.tgz');
});

test.each<[string, Partial<BackupManifest>, Inspection | Error, string]>([
  ['has another server id', { serverId: 'bbbbbbbb' }, COMPLETE, 'several servers'],
  ['has another URL', { serverUrl: 'https://other.example' }, COMPLETE, 'several servers'],
  ['is marked as incomplete', { isIncomplete: true }, COMPLETE, 'is incomplete'],
  ['turns out to be incomplete', {}, { users: 1, state: 'incomplete' }, 'is incomplete'],
  ['is damaged', {}, new BackupRefused('damaged'), 'is unusable'],
])('both backups are listed, and none is chosen, if the newer one %s', async (_name, fields, inspection, reason) => {
  addSecond(fields);
  await expect(choose(inspection)).rejects.toThrow(new RegExp(`${reason}.*second\\.tgz.*first\\.tgz`, 's'));
});

test('an unreadable backup is skipped only if its name has an earlier day', async () => {
  writeFileSync(join(folder, 'picl-idp-2027-01-09.tgz'), 'damaged');
  expect(await choose()).toBe('first.tgz');
  writeFileSync(join(folder, 'picl-idp-2027-01-10.tgz'), 'damaged');
  await expect(choose()).rejects.toThrow('may be the newest backup');
});

test.each([
  ['second.tar', gunzipSync],
  ['second.tar.gz', gunzipSync],
  ['second.tar.gz.gz', gzipSync],
])('a newer backup that a download has turned into %s is chosen', async (name, change) => {
  addSecond();
  writeFileSync(join(folder, name), change(readFileSync(join(folder, 'second.tgz'))));
  rmSync(join(folder, 'second.tgz'));
  expect(await choose()).toBe(name);
});

test('a newer backup that was repacked or unpacked is named, unless its original is there too', async () => {
  const stem = join(folder, 'picl-idp-2027-01-11');
  writeFileSync(`${stem}.tar.gz.sha256`, '');
  expect(await choose()).toBe('first.tgz');
  writeFileSync(`${stem}.tar.zst`, '');
  mkdirSync(stem);
  writeFileSync(join(stem, 'contents.json'), '');
  await expect(choose()).rejects.toThrow(/11 is unusable: it was unpacked.*zst is unusable: it was repacked/s);
  addSecond();
  renameSync(join(folder, 'second.tgz'), `${stem}.tar.gz`);
  expect(await choose()).toBe('picl-idp-2027-01-11.tar.gz');
});

test('an unreadable backup without a date in its name is not skipped', async () => {
  addSecond({ id: 'damaged' });
  await expect(choose()).rejects.toThrow('may be the newest backup');
});
