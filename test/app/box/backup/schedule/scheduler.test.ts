/** Tests scheduled backups with a controlled clock. The real `backup` command runs in this process. */

import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { type BackupFolderOptions, openBackupFolder } from '../../../../../app/box/backup/schedule/backup-folder.ts';
import { createScheduler, type StartingScheduler } from '../../../../../app/box/backup/schedule/scheduler.ts';
import { createLogger } from '../../../../../app/platform/log/log.ts';
import { memoryTmpdir } from '../../../../../tools/rigs/memory-tmpdir.ts';
import { until } from '../../../../../tools/waiting.ts';
import { fileOf, unpack } from '../../../../releases/released.ts';
import { ANAS, command, damageOneAccount, fillRecords, record } from '../../../../support/cli/backups.ts';
import {
  makeStoppedBox,
  makeUnrelatedBox,
  type StoppedBox,
  stoppedBoxAt,
} from '../../../../support/cli/stopped-box.ts';
import { withFakeTimers } from '../../../../support/fake-timers.ts';
import { tempDir } from '../../../../support/temp-dir.ts';

jest.setTimeout(120_000);

let root: string;
let folder: string;
let box: StoppedBox;
let time: number;
let logged: string[];
let schedulers: StartingScheduler[];

const at = (localTime: string) => new Date(localTime).getTime();
const noticesOf = async (scheduler: StartingScheduler) =>
  (await scheduler.refreshStatus()).notices.map(({ kind }) => kind);
const files = () => readdirSync(folder).sort();

beforeEach(async () => {
  root = tempDir(memoryTmpdir());
  folder = join(root, 'backups');
  box = await makeStoppedBox(join(root, 'data'));
  fillRecords(box, 'ana');
  time = at('2027-03-01T12:00');
  logged = [];
  schedulers = [];
});
afterEach(() => Promise.all(schedulers.map((scheduler) => scheduler.stop())));

const writeArchive: BackupFolderOptions['writeArchive'] = async ({ dataFolder, file }) => {
  await command('backup', '--allow-damaged-accounts', '--data', dataFolder, file);
  await command('backup', '--allow-damaged-accounts', '--verify', file);
};

async function start(changes: Partial<BackupFolderOptions> = {}, overrides = {}): Promise<StartingScheduler> {
  const log = createLogger({ service: 'box', write: (line) => logged.push(JSON.parse(line).msg) });
  const options = { folder, dataFolder: box.folder, retention: { days: 1, weeks: 0 }, writeArchive, log, ...changes };
  const backups = await openBackupFolder(options);
  const scheduler = createScheduler({
    folder: { ...backups, ...overrides },
    omissions: [],
    log,
    formatCommand: (...parameters) => parameters.join(' '),
    now: () => time,
    uptime: () => ({ bootId: 'first', ms: time }),
    intervalMs: 1,
  });
  schedulers.push(scheduler);
  return scheduler;
}

/** Sets the clock, and waits for the attempt that is then due. */
async function reach(scheduler: StartingScheduler, newTime: number): Promise<void> {
  time = newTime;
  const hasEnded = () => {
    const { isRunning, last, failure, skippedAt } = scheduler.status();
    return !isRunning && (failure?.at ?? skippedAt ?? last?.madeAt) === time;
  };
  await until('a backup', hasEnded, { intervalMs: 1, timeoutMs: 20_000 });
}

async function backUp(scheduler: StartingScheduler, localTime: string): Promise<string> {
  time = at(localTime);
  scheduler.backUpNow();
  await reach(scheduler, time);
  return scheduler.status().last?.name ?? '';
}

test('keeps seven daily and four weekly backups over two months, and the oldest can be restored', async () => {
  const scheduler = await start({ retention: { days: 7, weeks: 4 } });
  scheduler.startSchedule();
  await reach(scheduler, time);
  const dayByName = new Map<string, string>();
  while (scheduler.status().nextAt < at('2027-05-01T00:00')) {
    const { nextAt } = scheduler.status();
    const day = new Date(nextAt).toString().slice(0, 21);
    box.withRecords((records) => records.write(ANAS, [record('a', `written before ${day}`)]));
    await reach(scheduler, nextAt);
    dayByName.set(scheduler.status().last?.name ?? '', day);
  }
  expect(dayByName.size).toBe(60);
  const weeks = ['Mon Mar 29', 'Mon Apr 05', 'Mon Apr 12', 'Mon Apr 19'];
  const days = ['Sat Apr 24', 'Sun Apr 25', 'Mon Apr 26', 'Tue Apr 27', 'Wed Apr 28', 'Thu Apr 29', 'Fri Apr 30'];
  expect(files().map((name) => dayByName.get(name))).toEqual([...weeks, ...days].map((day) => `${day} 2027 03:00`));
  expect(scheduler.status()).toMatchObject({ count: 11, failure: undefined, isOverdue: false });

  const restored = stoppedBoxAt(join(root, 'restored'));
  await command('restore', join(folder, files()[0] ?? ''), '--data', restored.folder);
  const { payload } = restored.withRecords((records) => records.record(ANAS, 'a')) ?? {};
  expect(payload).toBe('written before Mon Mar 29 2027 03:00');
});

test('the start of the schedule logs the folder and the time zone, and warns about one that Node does not know', async () => {
  const environment = jest.replaceProperty(process, 'env', { ...process.env, TZ: '/missing' });
  const scheduler = await start().finally(() => environment.restore());
  scheduler.startSchedule();
  expect(logged).toEqual([
    `the backups are kept in ${scheduler.status().folder}`,
    `the nightly backup runs at 03:00 in the time zone ${scheduler.status().timeZone}`,
    expect.stringMatching(/^TZ: Node does not support "\/missing"/),
  ]);
});

test('after a restart, a backup is due only if a night has passed or none is left', async () => {
  const name = await backUp(await start(), '2027-03-01T12:00');
  time = at('2027-03-02T02:59');
  expect((await start()).status()).toEqual({
    folder,
    isRunning: false,
    last: { name, madeAt: at('2027-03-01T12:00'), bytes: statSync(join(folder, name)).size },
    failure: undefined,
    isOverdue: false,
    nextAt: at('2027-03-02T03:00'),
    timeZone: expect.stringMatching(/UTC[+-]\d\d:\d\d/),
    count: 1,
    retention: { days: 1, extrasMax: 3, deletedByNext: [name] },
    omissions: [],
    notices: [],
  });
  time = at('2027-03-02T08:00');
  expect((await start()).status().nextAt).toBe(time);
  time = at('2027-03-01T13:00');
  rmSync(join(folder, name));
  expect((await start()).status()).toMatchObject({ last: undefined, nextAt: time });
});

test('backups continue when the clock returns from the future', async () => {
  time = at('2099-01-01T12:00');
  const scheduler = await start();
  scheduler.startSchedule();
  await reach(scheduler, time);
  await reach(scheduler, at('2027-03-01T12:00'));
  expect(scheduler.status()).toMatchObject({ nextAt: at('2027-03-02T03:00'), isOverdue: false, count: 2 });
});

test('requests during a backup start no other', async () => {
  const scheduler = await start();
  scheduler.backUpNow();
  expect(scheduler.status().isRunning).toBe(true);
  scheduler.backUpNow();
  await reach(scheduler, time);
  expect(files()).toHaveLength(1);
});

test('a failed backup deletes nothing, leaves nothing, and is retried after an hour', async () => {
  const scheduler = await start();
  const name = await backUp(scheduler, '2027-03-01T12:00');
  const keyring = join(box.folder, 'secrets/sealing-keyring.json');
  renameSync(keyring, join(root, 'keyring'));
  scheduler.startSchedule();
  await reach(scheduler, at('2027-03-02T03:00'));
  expect(scheduler.status()).toMatchObject({
    failure: { reason: expect.stringContaining('sealing-keyring.json is missing') },
    isOverdue: false,
    nextAt: at('2027-03-02T04:00'),
  });
  await reach(scheduler, at('2027-03-02T14:01'));
  expect(scheduler.status().isOverdue).toBe(true);
  expect(files()).toEqual([name]);
  expect(logged.slice(3)).toEqual(['a backup failed', 'a backup is overdue', 'a backup failed']);

  renameSync(join(root, 'keyring'), keyring);
  await reach(scheduler, at('2027-03-02T15:01'));
  expect(scheduler.status()).toMatchObject({ failure: undefined, isOverdue: false, count: 1 });
});

test("deletes neither another server's backups nor the operator's files", async () => {
  const other = await makeStoppedBox(join(root, 'other'));
  const othersBackup = await backUp(await start({ dataFolder: other.folder }), '2027-03-01T12:00');
  const scheduler = await start();
  const replaced = await backUp(scheduler, '2027-03-01T12:00');
  const foreign = ['.picl-idp-00000000-abcdef', 'picl-idp-2020-01-01T030000Z-00000000.tar.gz', replaced];
  for (const name of foreign) writeFileSync(join(folder, name), 'not ours');
  await backUp(scheduler, '2027-03-02T12:00');
  const newest = await backUp(scheduler, '2027-03-03T12:00');
  expect(files()).toEqual([othersBackup, ...foreign, newest].sort());
});

test.each(['{', '{"serverId":"0123abcd","backups":[{"name":"../notes","madeAt":0,"bytes":0}]}'])(
  'with the damaged record %s, backups continue and nothing is deleted',
  async (content) => {
    const first = await backUp(await start(), '2027-03-01T12:00');
    writeFileSync(join(box.folder, 'scheduled-backups.json'), content);
    const second = await backUp(await start(), '2027-03-02T12:00');
    expect(files()).toEqual([first, second]);
    expect(logged).toContainEqual(expect.stringContaining('scheduled-backups.json is unusable'));
  },
);

test('a folder that has disappeared fails the backups but not the start, and is used again once it is back', async () => {
  await backUp(await start(), '2027-03-01T12:00');
  renameSync(folder, join(root, 'unmounted'));
  const scheduler = await start();
  await backUp(scheduler, '2027-03-02T03:00');
  expect(scheduler.status().failure?.reason).toBe(
    `${folder} cannot be used: it does not exist (ENOENT); check the path`,
  );
  expect(existsSync(folder)).toBe(false);

  mkdirSync(folder);
  await backUp(scheduler, '2027-03-02T04:00');
  expect(logged).toContainEqual(expect.stringContaining(`All earlier backups have vanished from ${folder}`));

  rmSync(folder, { recursive: true });
  renameSync(join(root, 'unmounted'), folder);
  const newest = await backUp(scheduler, '2027-03-02T05:00');
  expect(files()).toEqual([newest]);
});

test('a start with another folder removes the work folder that a crash left in the previous one', async () => {
  const name = await backUp(await start(), '2027-03-01T12:00');
  const { serverId } = JSON.parse(readFileSync(join(box.folder, 'scheduled-backups.json'), 'utf8'));
  mkdirSync(join(folder, `.picl-idp-${serverId}-abcdef`));
  await start({ folder: join(root, 'new') });
  expect(files()).toEqual([name]);
});

test("a manual backup does not report the server's record as left out", async () => {
  await backUp(await start(), '2027-03-01T12:00');
  const { stdout } = await command('backup', '--json', '--data', box.folder, join(root, 'manual.tar.gz'));
  expect(JSON.parse(stdout).leftOut).toEqual([]);
});

test('a folder that does not respond is a failure until it does', async () => {
  const response = Promise.withResolvers<void>();
  const scheduler = await start({}, { refresh: () => response.promise });
  await withFakeTimers(async (advance) => {
    const status = scheduler.refreshStatus();
    await advance(5000);
    expect((await status).failure).toBeUndefined();
    await advance(60_000);
    expect(scheduler.status().failure?.reason).toBe(`${folder} does not respond: check its disk or share`);
  });
  response.resolve();
  expect((await scheduler.refreshStatus()).failure).toBeUndefined();
});

test('warns once if the file system lets others read the archives', async () => {
  const scheduler = await start({
    writeArchive: (request) => writeArchive(request).then(() => chmodSync(request.file, 0o755)),
  });
  const warnings = () => logged.filter((line) => line.startsWith('Others may be able to read'));
  await backUp(scheduler, '2027-03-01T12:00');
  expect(warnings()).toEqual([]);
  chmodSync(folder, 0o755);
  await backUp(scheduler, '2027-03-02T12:00');
  await backUp(scheduler, '2027-03-03T12:00');
  expect(warnings()).toHaveLength(1);
});

test('the backup of 0.7.0 counts, and expires', async () => {
  rmSync(box.folder, { recursive: true });
  unpack(fileOf('0fb4384', 'data.tar.gz'), root);
  cpSync(fileOf('0fb4384', 'nightly'), folder, { recursive: true });
  const scheduler = await start();
  const released = 'picl-idp-2027-01-02T103113Z-127-0-0-1-a8b27ecc.tar.gz';
  expect(scheduler.status()).toMatchObject({ last: { name: released }, notices: [] });
  await backUp(scheduler, '2027-01-04T12:00');
  const name = await backUp(scheduler, '2027-01-05T12:00');
  expect(files()).toEqual([name]);
});

describe('on the folders of 0.6.0', () => {
  const released = 'picl-idp-2027-01-01T013611Z-7a47ab03.tar.gz';
  beforeEach(() => {
    rmSync(box.folder, { recursive: true });
    unpack(fileOf('a597e2b', 'data.tar.gz'), root);
    cpSync(fileOf('a597e2b', 'nightly'), folder, { recursive: true });
  });

  test('the backup of that release counts, and expires', async () => {
    const scheduler = await start();
    expect(scheduler.status()).toMatchObject({ last: { name: released }, notices: [] });
    await backUp(scheduler, '2027-01-02T12:00');
    const name = await backUp(scheduler, '2027-01-03T12:00');
    expect(name).toMatch(/^picl-idp-2027-01-0\dT\d{6}Z-127-0-0-1-[0-9a-f]{8}\.tar\.gz$/);
    expect(files()).toEqual([name]);
  });

  test('a damaged account marks the backups, which stop no migration and expire no complete one', async () => {
    damageOneAccount(box);
    const scheduler = await start();
    time = at('2027-01-02T11:00');
    await scheduler.backUpBefore(['accounts 99']);
    await backUp(scheduler, '2027-01-02T12:00');
    const name = await backUp(scheduler, '2027-01-03T12:00');
    expect(name).toMatch(/-incomplete\.tar\.gz$/);
    expect(files()).toEqual([released, expect.stringMatching(/-incomplete-before-migration\.tar\.gz$/), name]);
    await expect(command('backup', '--verify', join(folder, name))).rejects.toThrow('does not open 1 of 14 accounts');
    await scheduler.dismissNotices();
    expect(await noticesOf(await start())).toEqual(['incomplete']);

    box.rows('UPDATE accounts SET deadAt = 1 WHERE uid = (SELECT min(uid) FROM accounts WHERE deadAt IS NULL)');
    await backUp(scheduler, '2027-01-04T12:00');
    expect(await noticesOf(scheduler)).toEqual([]);
  });

  test('an encrypted value of another type counts as a damaged account', async () => {
    box.rows(
      'UPDATE accounts SET sealedSecrets = CAST(sealedSecrets AS BLOB) WHERE uid = (SELECT min(uid) FROM accounts)',
    );
    expect(await backUp(await start(), '2027-01-02T12:00')).toMatch(/-incomplete\.tar\.gz$/);
  });

  test('a keyring that opens no account fails the backup', async () => {
    box.rows("UPDATE accounts SET sealedSecrets = 'x'");
    const scheduler = await start();
    await backUp(scheduler, '2027-01-02T12:00');
    expect(scheduler.status().failure?.reason).toContain('does not open 14 of 14 accounts');
    expect(files()).toEqual([released]);
  });
});

describe('vanished backups', () => {
  /** Exchanges the disk's contents with those of the folder below its mount point. */
  function toggleMount(): void {
    mkdirSync(`${folder}.hidden`, { recursive: true });
    renameSync(folder, `${folder}.swap`);
    renameSync(`${folder}.hidden`, folder);
    renameSync(`${folder}.swap`, `${folder}.hidden`);
  }

  test('are reported each time, through new backups and restarts, until they return', async () => {
    let scheduler = await start();
    await backUp(scheduler, '2027-03-01T12:00');
    for (const localTime of ['2027-03-02T12:00', '2027-03-03T12:00']) {
      toggleMount();
      expect(await noticesOf(scheduler)).toEqual(['vanished']);
      await backUp(scheduler, localTime);
      scheduler = await start();
      expect(await noticesOf(scheduler)).toEqual(['vanished']);
      toggleMount();
      expect(await noticesOf(scheduler)).toEqual([]);
    }
  });

  test('can be dismissed while the server runs, which does not cover the next loss', async () => {
    const scheduler = await start();
    for (const localTime of ['2027-03-01T12:00', '2027-03-02T12:00']) {
      rmSync(join(folder, await backUp(scheduler, localTime)));
      expect(await noticesOf(scheduler)).toEqual(['vanished']);
      const { stdout } = await command('backup', '--dismiss', '--data', box.folder);
      expect(stdout).toBe('Dismissed the notice about vanished backups.\n');
      expect(await noticesOf(scheduler)).toEqual([]);
      expect(await noticesOf(await start())).toEqual([]);
    }
  });

  test('are not reported if one remains, or if the operator names another folder', async () => {
    const scheduler = await start();
    const first = await backUp(scheduler, '2027-03-01T12:00');
    await backUp(scheduler, '2027-03-01T12:00');
    rmSync(join(folder, first));
    expect(await noticesOf(scheduler)).toEqual([]);
    expect(await noticesOf(await start({ folder: join(root, 'new') }))).toEqual([]);
  });
});

describe('a damaged backup', () => {
  test('is reported through a restart and its replacement, until it is moved away', async () => {
    const retention = { days: 7, weeks: 0 };
    const scheduler = await start({ retention });
    const intact = await backUp(scheduler, '2027-03-01T12:00');
    const damaged = await backUp(scheduler, '2027-03-01T13:00');
    writeFileSync(join(folder, damaged), 'cut short');
    const message = `The newest backup, ${damaged}, is damaged: its size has changed since it was written. Check the disk of ${folder}, and move each damaged file out of that folder, because it can stop a restore. To leave it there, run \`backup --dismiss\`.`;
    const expected = { last: { name: intact }, nextAt: at('2027-03-01T14:00'), notices: [{ message }] };
    expect(await scheduler.refreshStatus()).toMatchObject(expected);
    expect(logged.at(-1)).toBe(message);

    const restarted = await start({ retention });
    expect(restarted.status()).toMatchObject(expected);
    await backUp(restarted, '2027-03-01T14:00');
    expect(restarted.status()).toMatchObject({
      nextAt: at('2027-03-02T03:00'),
      notices: [{ message: expect.stringContaining(`The backup ${damaged} is damaged`) }],
    });
    renameSync(join(folder, damaged), join(root, damaged));
    expect(await noticesOf(restarted)).toEqual([]);
  });

  test('has not vanished if it is the only one, and its dismissal does not cover the next', async () => {
    const scheduler = await start();
    for (const localTime of ['2027-03-01T12:00', '2027-03-02T12:00']) {
      writeFileSync(join(folder, await backUp(scheduler, localTime)), '');
      expect(await noticesOf(scheduler)).toEqual(['damaged']);
      const { stdout } = await command('backup', '--dismiss', '--data', box.folder);
      expect(stdout).toBe('Dismissed the notice about damaged backups.\n');
      expect(await noticesOf(await start())).toEqual([]);
    }
  });
});

test("a file in the folder's place is reported and logged once, also by a start, and no backup has vanished", async () => {
  const scheduler = await start();
  await backUp(scheduler, '2027-03-01T12:00');
  renameSync(folder, `${folder}.away`);
  writeFileSync(folder, '');
  const reason = `${folder} cannot be used: a file is in the place of a folder (ENOTDIR); check the path`;
  const expected = { failure: { kind: 'folder', reason }, notices: [] };
  expect(await scheduler.refreshStatus()).toMatchObject(expected);

  logged = [];
  const restarted = await start();
  expect(restarted.status()).toMatchObject(expected);
  expect(await restarted.refreshStatus()).toMatchObject(expected);
  rmSync(folder);
  renameSync(`${folder}.away`, folder);
  expect(await restarted.refreshStatus()).toMatchObject({ failure: undefined, count: 1 });
  expect(logged).toEqual([`${folder} is unusable`, `${folder} is usable again`]);
});

test('names the manual backup that the next one deletes', async () => {
  const scheduler = await start();
  const names = [];
  for (const hour of ['03', '10', '11', '12']) {
    expect(scheduler.status().retention.deletedByNext).toEqual([]);
    names.push(await backUp(scheduler, `2027-03-01T${hour}:00`));
  }
  expect(scheduler.status().retention.deletedByNext).toEqual([names[1]]);
  names.push(await backUp(scheduler, '2027-03-01T13:00'));
  expect(files()).toEqual(names.toSpliced(1, 1));
});

describe('a server without users', () => {
  async function loseDataFolder(): Promise<StartingScheduler> {
    rmSync(box.folder, { recursive: true });
    await makeUnrelatedBox(box.folder);
    const scheduler = await start();
    await scheduler.checkForForeignBackups();
    return scheduler;
  }

  test('adds no backup beside foreign ones, and reports them until a restore, even after a sign-up', async () => {
    const name = await backUp(await start(), '2027-03-01T12:00');
    const scheduler = await loseDataFolder();
    expect(scheduler.status().notices).toMatchObject([{ message: expect.stringContaining(`\`restore ${folder}\``) }]);
    await backUp(scheduler, '2027-03-05T03:00');
    expect(files()).toEqual([name]);
    expect(scheduler.status()).toMatchObject({ failure: undefined, isOverdue: false, nextAt: at('2027-03-06T03:00') });

    fillRecords(box, 'ben');
    await backUp(scheduler, '2027-03-06T03:00');
    expect(files()).toHaveLength(2);
    expect(await noticesOf(await start())).toEqual(['foreign']);
    await command('restore', join(folder, name), '--data', box.folder, '--yes');
    expect((await start()).status()).toMatchObject({ notices: [], last: undefined });
  });

  test('keeps a dismissal, and backs up once a uid is allowed', async () => {
    await backUp(await start(), '2027-03-01T12:00');
    await (await loseDataFolder()).dismissNotices();
    const scheduler = await start();
    await backUp(scheduler, '2027-03-02T03:00');
    expect(scheduler.status()).toMatchObject({ notices: [], count: 0 });
    writeFileSync(join(box.folder, 'secrets/allowed-users.json'), JSON.stringify({ uids: ['a'.repeat(32)] }));
    await backUp(scheduler, '2027-03-03T03:00');
    expect(scheduler.status().count).toBe(1);
  });

  test('ignores unrelated files, and backups without users', async () => {
    await backUp(await loseDataFolder(), '2027-03-01T12:00');
    writeFileSync(join(folder, 'picl-idp-0.6.0.tar.gz'), 'not a backup');
    expect(files()).toHaveLength(2);
    expect(await noticesOf(await loseDataFolder())).toEqual([]);
  });
});

test('the list marks an incomplete backup, drops expired and removed ones, and is bounded', async () => {
  rmSync(box.folder, { recursive: true });
  unpack(fileOf('a597e2b', 'data.tar.gz'), root);
  const scheduler = await start();
  const backUpAt = async (localTime: string) => {
    time = at(localTime);
    scheduler.backUpNow();
    await until('the backup', () => !scheduler.status().isRunning);
  };
  await backUpAt('2027-03-01T12:00');
  await backUpAt('2027-03-02T12:00');
  damageOneAccount(box);
  await backUpAt('2027-03-02T13:00');
  const [complete = '', incomplete] = files();
  expect(scheduler.list().backups).toMatchObject([
    { name: incomplete, state: 'incomplete', written: { madeAt: at('2027-03-02T13:00') } },
    { name: complete, state: 'verified' },
  ]);
  rmSync(join(folder, complete));
  for (let number = 100; number < 250; number += 1) writeFileSync(join(folder, `${number}.tgz`), '');
  await scheduler.refreshStatus();
  const { backups, omitted } = scheduler.list();
  expect([backups.length, omitted, backups[0]?.name, backups[1]]).toEqual([
    100,
    51,
    incomplete,
    { name: '249.tgz', state: 'unknown' },
  ]);
});
