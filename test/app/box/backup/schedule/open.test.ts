/** Tests how a box sets up its scheduled backups. */

import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, jest, test } from '@jest/globals';
import { pino } from 'pino';
import type { BackupFolderOptions } from '../../../../../app/box/backup/schedule/backup-folder.ts';
import { loadBoxConfig } from '../../../../../app/box/options/options.ts';
import { tempDir } from '../../../../support/temp-dir.ts';

let dataFolder: string;
let folderOptions: BackupFolderOptions;
const writeVerifiedArchive = jest.fn();

jest.doMock('../../../../../app/box/backup/schedule/backup-process.ts', () => ({ writeVerifiedArchive }));
jest.doMock('../../../../../app/box/backup/schedule/backup-folder.ts', () => ({
  openBackupFolder: (options: BackupFolderOptions) => {
    folderOptions = options;
    return { history: () => ({ backups: [] }) };
  },
}));

async function open(folder: string, ...options: string[]) {
  const { openBackups } = await import('../../../../../app/box/backup/schedule/open.ts');
  const config = loadBoxConfig({
    parameters: ['--data', dataFolder, '--backups', folder, ...options],
    environment: {},
  });
  return openBackups({
    config,
    release: '',
    environment: {},
    startedBy: '',
    output: { log: pino({ enabled: false }) },
  });
}

beforeEach(() => {
  dataFolder = tempDir();
  writeVerifiedArchive.mockReset();
});

test.each([
  [[], { days: 7, weeks: 4 }],
  [['--backup-days', '30', '--backup-weeks', '0'], { days: 30, weeks: 0 }],
])('the options %j give the retention %j', async (options, retention) => {
  await open(tempDir(), ...options);
  expect(folderOptions.retention).toEqual(retention);
});

test('a link into the data folder is refused', async () => {
  const link = join(tempDir(), 'link');
  mkdirSync(join(dataFolder, 'nightly'));
  symlinkSync(join(dataFolder, 'nightly'), link);
  await expect(open(link)).rejects.toThrow('leads into the data folder');
});

test.each(['accounts.sqlite', 'records.sqlite'])(
  'losing %s fails the running backup, and no other starts',
  async (name) => {
    writeFileSync(join(dataFolder, name), '');
    const scheduler = await open(tempDir());
    scheduler?.startSchedule();
    await scheduler?.stop();
    writeVerifiedArchive.mockImplementationOnce(() => rmSync(join(dataFolder, name)));

    const write = () => folderOptions.writeArchive({ dataFolder, file: '', signal: new AbortController().signal });
    await expect(write()).rejects.toThrow(`${name}: deleted or replaced while in use`);
    await expect(write()).rejects.toThrow(`${name}: deleted or replaced while in use`);
    expect(writeVerifiedArchive).toHaveBeenCalledTimes(1);
  },
);
