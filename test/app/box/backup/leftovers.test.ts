/** Tests the cleanup of temporary folders, which contain keys, after a backup or restore is killed. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cp, mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { lockWorkFolder } from '../../../../app/box/backup/contents/work-folders.ts';
import { openDataFolder } from '../../../../app/box/data-folder/data-folder.ts';
import { command, fillRecords } from '../../../support/cli/backups.ts';
import { makeStoppedBox, type StoppedBox, testFolder } from '../../../support/cli/stopped-box.ts';

let folder: Awaited<ReturnType<typeof testFolder>>;
let box: StoppedBox;
beforeEach(async () => {
  folder = await testFolder();
  box = await makeStoppedBox(join(folder.path, 'data'));
  fillRecords(box, 'ana');
});
afterEach(() => folder.remove());

const backUp = (name: string) => command('backup', join(folder.path, name), '--data', box.folder);
const workFolders = async () => (await readdir(folder.path)).filter((name) => name.startsWith('.'));

test('a backup removes the work folder of a killed backup', async () => {
  const parameters = ['cli/picl-idp.ts', 'backup', join(folder.path, 'monday.tar.gz'), '--data', box.folder];
  const killed = spawn(process.execPath, parameters);
  const ended = once(killed, 'exit');
  while ((await workFolders()).length === 0) await sleep(1);
  killed.kill('SIGKILL');
  await ended;
  expect(await workFolders()).toHaveLength(1);
  await backUp('monday.tar.gz');
  expect(await workFolders()).toEqual([]);
});

test('a backup keeps unrelated folders and those of running backups', async () => {
  const stale = '.monday.tar.gz.0123abcd';
  const running = '.tuesday.tar.gz.0123abcd';
  const unrelated = '.others.0123abcd';
  for (const name of [stale, running, unrelated]) await mkdir(join(folder.path, name));
  lockWorkFolder(join(folder.path, stale))();
  const unlock = lockWorkFolder(join(folder.path, running));
  await backUp('tuesday.tar.gz');
  expect((await workFolders()).sort()).toEqual([unrelated, running]);
  unlock();
  await backUp('wednesday.tar.gz');
  expect(await workFolders()).toEqual([unrelated]);
});

test.each([
  ['restore', () => command('restore', join(folder.path, 'box.tar.gz'), '--data', box.folder)],
  ['start of the box', async () => (await openDataFolder(box.folder)).unlock()],
])('the next %s removes an uncommitted staging folder', async (_what, next) => {
  await backUp('box.tar.gz');
  await cp(join(box.folder, 'secrets'), join(box.folder, 'restore.4711/secrets'), { recursive: true });
  await next();
  expect((await readdir(box.folder)).filter((name) => name.startsWith('restore'))).toEqual([]);
});
