/** Tests the default folder of the nightly backups. */

import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from '@jest/globals';
import { pino } from 'pino';
import { defaultBackupFolder } from '../../../../../app/box/backup/schedule/default-folder.ts';
import { openBackups } from '../../../../../app/box/backup/schedule/open.ts';
import { loadBoxConfig } from '../../../../../app/box/options/options.ts';
import { tempDir } from '../../../../support/temp-dir.ts';

let dataFolder: string;
let folder: string;

beforeEach(() => {
  dataFolder = join(tempDir(), 'data');
  folder = `${dataFolder}-backups`;
  mkdirSync(dataFolder);
});

async function open(environment = {}) {
  const parameters = ['--data', dataFolder, '--url', 'https://sync.example.org', '--no-mail', '--backup-days', '3'];
  const config = loadBoxConfig({ parameters, environment });
  const output = { log: pino({ enabled: false }) };
  const backups = await openBackups({ config, release: '', environment, startedBy: '', output });
  if (backups === undefined) throw new Error('backups are off');
  return backups;
}

test('is a private folder beside the data folder, whose path may end in a slash', async () => {
  expect(await (await open()).refreshStatus()).toMatchObject({ folder, failure: undefined });
  expect(statSync(folder).mode & 0o777).toBe(0o700);
  expect(defaultBackupFolder(`${dataFolder}/`, {}).path).toBe(folder);
});

test('is ignored by a Git repository that contains it', async () => {
  await open();
  writeFileSync(join(folder, 'picl-idp.tar.gz'), 'keys');
  const git = (...words: string[]) => execFileSync('git', words, { cwd: join(folder, '..'), encoding: 'utf8' });
  git('init', '--quiet');
  expect(git('status', '--porcelain')).toBe('?? data/\n');
});

test.each([
  ['a file', () => writeFileSync(folder, ''), 'To use another folder, set --backups'],
  ['a link into the data folder', () => symlinkSync(dataFolder, folder), 'leads into the data folder'],
  ['a link to a missing disk', () => symlinkSync(`${dataFolder}-disk`, folder), 'target is missing'],
])('%s in its place fails the status until it is removed', async (_name, damage, reason) => {
  damage();
  const backups = await open();
  expect((await backups.refreshStatus()).failure?.reason).toContain(reason);
  rmSync(folder);
  expect((await backups.refreshStatus()).failure).toBeUndefined();
});

test('a volume that is not mounted gets no backup, and stops no migration', async () => {
  const volume = tempDir();
  const backups = await open({ PICL_IDP_BACKUP_VOLUME: volume });
  await backups.backUpBefore(['accounts 99']);
  expect(backups.status().failure?.reason).toContain(`${volume} is not mounted`);
  expect(readdirSync(volume)).toEqual([]);
});
