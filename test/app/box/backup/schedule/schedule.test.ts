/** Tests when a backup is due, and what a failed one means for the status and for a migration. Times are local. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { mock } from 'node:test';
import { expect, jest, test } from '@jest/globals';
import { pino } from 'pino';
import type { BackupFolder } from '../../../../../app/box/backup/schedule/backup-folder.ts';
import { writeVerifiedArchive } from '../../../../../app/box/backup/schedule/backup-process.ts';
import type { WrittenBackup } from '../../../../../app/box/backup/schedule/history.ts';
import { isBackupOverdue, nextAttemptAt } from '../../../../../app/box/backup/schedule/schedule.ts';
import { createScheduler } from '../../../../../app/box/backup/schedule/scheduler.ts';
import { hasProblem } from '../../../../../app/box/backup/schedule/status.ts';
import { pendingSqliteMigrations } from '../../../../../app/box/data-folder/pending-migrations.ts';
import { loadBoxConfig } from '../../../../../app/box/options/options.ts';
import { HOUR_MS } from '../../../../../app/platform/durations.ts';
import { MIGRATIONS, openRecords } from '../../../../../app/services/syncstorage/sqlite/database.ts';
import { memoryTmpdir } from '../../../../../tools/rigs/memory-tmpdir.ts';
import { stoppedBoxAt } from '../../../../support/cli/stopped-box.ts';
import { tempDir } from '../../../../support/temp-dir.ts';

const log = pino({ enabled: false });
const at = (dayAndTime: string) => new Date(`2027-01-${dayAndTime}`).getTime();
const NOW = at('10T12:00');
const backupAt = (madeAt: number): WrittenBackup => ({ name: 'picl-idp-a.tar.gz', madeAt, bytes: 1 });
const configOf = (...parameters: string[]) => loadBoxConfig({ parameters, environment: {} });

function schedulerWith(backups: readonly WrittenBackup[]) {
  const add = jest.fn<BackupFolder['add']>(async () => backupAt(NOW));
  const folder: BackupFolder = {
    path: '/backups',
    isDefault: false,
    outlook: () => ({ days: 7, extrasMax: 3, deletedByNext: [] }),
    history: () => ({ serverId: 'aaaaaaaa', backups }),
    list: () => ({ backups: [], omitted: 0 }),
    refresh: async () => undefined,
    checkForForeignBackups: async () => false,
    dismissNotices: async () => undefined,
    add,
  };
  const uptime = () => ({ bootId: 'first', ms: 0 });
  return {
    add,
    scheduler: createScheduler({ folder, omissions: [], log, formatCommand: () => '', now: () => NOW, uptime }),
  };
}

test.each([
  ['no attempt', undefined, undefined, NOW],
  ['a backup just before 03:00', at('10T03:00') - 1, undefined, NOW],
  ['a backup at 03:00', at('10T03:00'), undefined, at('11T03:00')],
  ['a backup just now', NOW, undefined, at('11T03:00')],
  ['a backup in the future', NOW + 1, undefined, NOW],
  ['a failure', at('10T03:00'), at('10T11:30'), at('10T12:30')],
  ['a failure in the future', at('10T03:00'), NOW + 1, NOW],
])(
  'the next attempt is due at once, in the next night or an hour after a failure: %s',
  (_name, succeededAt, failedAt, dueAt) => {
    expect(nextAttemptAt(NOW, { succeededAt, failedAt })).toBe(dueAt);
  },
);

test('a backup is overdue after 26 hours, also if the clock was set back', () => {
  const ages = [26 * HOUR_MS, 26 * HOUR_MS + 1, -26 * HOUR_MS - 1];
  expect(ages.map((age) => isBackupOverdue(NOW, NOW - age))).toEqual([false, true, true]);
});

test.each<[string, boolean, WrittenBackup]>([
  ['is present', false, backupAt(NOW)],
  ['was removed', true, { ...backupAt(NOW), missing: 'ignored' }],
  ['is incomplete', true, { ...backupAt(NOW), name: 'picl-idp-incomplete.tar.gz' }],
])('if the only recent backup %s, the monitor reports a problem: %s', (_name, expected, recent) => {
  expect(hasProblem(schedulerWith([backupAt(at('01T03:00')), recent]).scheduler.status())).toBe(expected);
});

test('a failed backup stops a migration, and is a problem until one succeeds', async () => {
  const { scheduler, add } = schedulerWith([backupAt(NOW)]);
  add.mockRejectedValueOnce(new Error('disk full'));
  await scheduler.backUpBefore([]);
  await expect(scheduler.backUpBefore(['a'])).rejects.toThrow('the backup before it failed: disk full');
  expect([hasProblem(scheduler.status()), scheduler.status().nextAt]).toEqual([true, at('10T13:00')]);
  await scheduler.backUpBefore(['a', 'b']);
  expect(hasProblem(scheduler.status())).toBe(false);
  expect(add.mock.calls.map(([request]) => request.pendingMigrations)).toEqual(['a', 'a, b']);
});

test.each([
  ['10T02:59', 1],
  ['10T03:00', 0],
])('after a backup on day %s, the poll at noon starts %i more', async (madeAt, count) => {
  const { scheduler, add } = schedulerWith([backupAt(at(madeAt))]);
  mock.timers.enable({ apis: ['setInterval'] });
  try {
    scheduler.startSchedule();
    mock.timers.tick(10_000);
    await scheduler.stop();
  } finally {
    mock.timers.reset();
  }
  expect(add).toHaveBeenCalledTimes(count);
});

test('only one backup runs at a time, and a stop cancels it', async () => {
  const { scheduler, add } = schedulerWith([]);
  scheduler.backUpNow();
  scheduler.backUpNow();
  await scheduler.stop();
  expect(add.mock.calls.map(([, signal]) => signal.aborted)).toEqual([true]);
});

test('a database that is one migration behind needs a backup first', async () => {
  const box = stoppedBoxAt(tempDir(memoryTmpdir()));
  const files = { sqliteFile: join(box.folder, 'accounts.sqlite'), recordsFile: join(box.folder, 'records.sqlite') };
  const pending = () => pendingSqliteMigrations(files, configOf('--data', box.folder));
  await box.withAccounts((store) => store.ping());
  using records = openRecords(files.recordsFile);
  expect(pending()).toEqual([]);

  records.exec(`PRAGMA user_version = ${MIGRATIONS.length - 1}`);
  const [last] = box.rows(
    'DELETE FROM kysely_migration WHERE name = (SELECT max(name) FROM kysely_migration) RETURNING name',
  );
  expect(pending()).toEqual([`accounts ${last?.['name']}`, `records ${MIGRATIONS.length}`]);
});

test('a backup fails if its archive does not pass verification', async () => {
  const dataFolder = tempDir();
  const program = join(dataFolder, 'program.cjs');
  writeFileSync(program, "process.exit(process.argv.includes('--verify') ? 1 : 0)");
  const request = { dataFolder, file: join(dataFolder, 'a.tar.gz'), signal: new AbortController().signal };
  await expect(writeVerifiedArchive(program, request)).rejects.toThrow('the backup process exited with 1');
});
