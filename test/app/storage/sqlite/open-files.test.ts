/** Both SQLite databases reject writes that the next start would not find, and wait for locks without blocking. */

import { execFileSync } from 'node:child_process';
import {
  copyFileSync,
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
} from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as wait } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { pino } from 'pino';
import { openRecords } from '../../../../app/services/syncstorage/sqlite/database.ts';
import { createSqliteStore } from '../../../../app/services/syncstorage/sqlite/store.ts';
import { findLostLog } from '../../../../app/storage/sqlite/damage.ts';
import { memoryTmpdir } from '../../../../tools/rigs/memory-tmpdir.ts';
import { eventually, until } from '../../../../tools/waiting.ts';
import { tempDir } from '../../../support/temp-dir.ts';
import { NODE, START, serveStore } from '../../services/syncstorage/support/storage-service.ts';
import { accountOf } from '../records.ts';
import { openEmbedded, openEmbeddedReader } from '../sql/temporary.ts';

interface Service {
  /** Adds one row to the table. @returns whether that was acknowledged */
  write(id: number): Promise<boolean>;
  ping(): Promise<unknown>;
  close(): Promise<unknown>;
}

let root: string;
let file: string;
let logged: string;
const log = pino(
  {},
  {
    write: (line: string) => {
      logged += line;
    },
  },
);

beforeEach(() => {
  root = tempDir(memoryTmpdir());
  mkdirSync(join(root, 'data'));
  symlinkSync('data', join(root, 'link'));
  file = join(root, 'link/test.sqlite');
  logged = '';
});

function openAccounts(): Service {
  const { createAccount, ping, close } = openEmbedded(file, { log });
  const write = (id: number) =>
    createAccount(accountOf(id), { replacesUid: undefined, events: [] }).then(
      () => true,
      () => false,
    );
  return { write, ping, close };
}

function openStorage(): Service {
  const options = { address: NODE, quotaBytes: undefined, now: () => START / 10, file, log };
  const { user, admin, close } = serveStore(createSqliteStore(openRecords(file), options), { ms: START }, {});
  const write = async (id: number) =>
    (await user(id)('PUT', '/storage/tabs/a', { body: { payload: 'x' } })).status === 200;
  return { write, ping: admin.ping, close };
}

function replaceByCopy(path: string): void {
  copyFileSync(path, `${path}.copy`);
  renameSync(`${path}.copy`, path);
}

function findRescuedCopies(): readonly string[] {
  const names = readdirSync(root, { recursive: true, encoding: 'utf8' });
  return names.filter((name) => name.includes('.rescued') && !name.startsWith('link/'));
}

describe.each([
  ['accounts', openAccounts],
  ['records', openStorage],
])('the %s', (table, open) => {
  let service: Service;
  beforeEach(async () => {
    service = open();
    await eventually(service.ping);
    expect(await service.write(1)).toBe(true);
  });
  afterEach(() => service.close());

  async function stop(): Promise<void> {
    await service.close();
    service = { ...service, close: async () => undefined };
  }

  async function restart(): Promise<void> {
    await stop();
    service = open();
    await eventually(service.ping);
  }

  /** Puts the copy that the log names in place, and adds one row. */
  async function restartFromRescuedCopy(): Promise<void> {
    await stop();
    const [, copy = ''] = [...logged.matchAll(/A complete copy is saved as (\S+)\. /g)].at(-1) ?? [];
    expect(statSync(copy).mode & 0o777).toBe(0o600);
    renameSync(copy, file);
    for (const suffix of ['-wal', '-shm']) rmSync(file + suffix, { force: true });
    expect(findRescuedCopies()).toEqual([]);
    service = open();
    await eventually(service.ping);
    expect(await service.write(9)).toBe(true);
  }

  async function countAfterCrash(): Promise<unknown> {
    cpSync(join(root, 'data'), join(root, 'crashed'), { recursive: true });
    const copy = join(root, 'crashed/test.sqlite');
    expect(await findLostLog(copy)).toBeUndefined();
    using database = new DatabaseSync(copy);
    expect(database.prepare('PRAGMA integrity_check').get()?.['integrity_check']).toBe('ok');
    return database.prepare(`SELECT count(*) AS count FROM ${table}`).get()?.['count'];
  }

  test.each([
    ['the log is replaced', replaceByCopy, ['-wal']],
    ['the index is replaced', replaceByCopy, ['-shm']],
    ['all files are replaced', replaceByCopy, ['', '-wal', '-shm']],
    ['the log is deleted', rmSync, ['-wal']],
    ['the index is deleted', rmSync, ['-shm']],
    ['the log and the index are deleted', rmSync, ['-wal', '-shm']],
  ])('acknowledge no write once %s, and keep earlier ones', async (_name, damage, suffixes) => {
    for (const suffix of suffixes) damage(file + suffix);
    expect([await service.write(2), await service.write(2), await service.write(3)]).toEqual([false, false, false]);
    await expect(service.ping()).rejects.toThrow('deleted or replaced');
    expect(logged).toMatch(/test\.sqlite.*restart the server/);
    // The write that revealed the damage may be stored.
    expect([1, 2]).toContain(await countAfterCrash());
  });

  test('acknowledge no write once the database is replaced, and keep earlier ones in the copy', async () => {
    replaceByCopy(file);
    expect([await service.write(2), await service.write(3)]).toEqual([false, false]);
    await expect(service.ping()).rejects.toThrow('deleted or replaced');
    await restartFromRescuedCopy();
    // The write that revealed the damage may be stored.
    expect([2, 3]).toContain(await countAfterCrash());
  });

  function replaceByOther(): void {
    {
      using other = new DatabaseSync(`${file}.other`);
      other.exec(`PRAGMA journal_mode = WAL; CREATE TABLE ${table} (id); INSERT INTO ${table} VALUES (1), (2), (3)`);
    }
    renameSync(`${file}.other`, file);
  }

  test('leave no log that a crash would apply to their replacement', async () => {
    replaceByOther();
    await until('the copy', () => logged.includes('A complete copy is saved'));
    expect(await countAfterCrash()).toBe(3);
  });

  test('leave no log beside their replacement while another program reads them', async () => {
    using backup = new DatabaseSync(file, { readOnly: true });
    backup.exec('BEGIN; SELECT count(*) FROM sqlite_schema');
    replaceByOther();
    await until('the copy', () => logged.includes('A complete copy is saved'));
    expect(await countAfterCrash()).toBe(3);
  });

  test('move their log aside before they copy, and keep it if the copy fails', async () => {
    let namesDuringCopy: readonly string[] = [];
    const { prepare } = DatabaseSync.prototype;
    const spy = jest.spyOn(DatabaseSync.prototype, 'prepare').mockImplementation(function (this: DatabaseSync, sql) {
      if (!sql.startsWith('VACUUM')) return prepare.call(this, sql);
      namesDuringCopy = readdirSync(join(root, 'data'));
      throw new Error('database or disk is full');
    });
    replaceByCopy(file);
    await stop().finally(() => spy.mockRestore());
    expect(namesDuringCopy).toContain('test.sqlite');
    expect(namesDuringCopy).not.toContain('test.sqlite-wal');
    const [, moved = ''] = /Its write-ahead log is now (\S+),/.exec(logged) ?? [];
    renameSync(moved, `${file}-wal`);
    expect(await countAfterCrash()).toBe(1);
  });

  test.each([
    ['is their first since a restart', restart],
    [
      'starts their log again',
      async () => {
        using other = new DatabaseSync(file);
        other.exec('PRAGMA wal_checkpoint(RESTART)');
      },
    ],
  ])('recognize their log if the write that finds the replacement %s', async (_name, prepare) => {
    await prepare();
    replaceByOther();
    expect(await service.write(2)).toBe(false);
    expect(logged).toContain('A complete copy is saved');
    expect(await countAfterCrash()).toBe(3);
  });

  test('resume with their log if the original is moved back', async () => {
    using backup = new DatabaseSync(file, { readOnly: true });
    backup.exec('BEGIN; SELECT count(*) FROM sqlite_schema');
    renameSync(file, join(root, 'original'));
    await until('the copy', () => logged.includes('A complete copy is saved'));
    renameSync(join(root, 'original'), file);
    await eventually(service.ping);
    expect(await service.write(2)).toBe(true);
    expect(readdirSync(join(root, 'data')).filter((name) => /moved|rescued/.test(name))).toEqual([]);
    expect(await countAfterCrash()).toBe(2);
  });

  /** Takes a snapshot whose second row is only in its log, and lets the service go on to a third. */
  async function takeSnapshot({ restarts }: { restarts: boolean }): Promise<void> {
    expect(await service.write(2)).toBe(true);
    execFileSync('cp', ['-r', join(root, 'data'), join(root, 'snapshot')]);
    expect(await service.write(3)).toBe(true);
    if (restarts) await restart();
    // The service looks at its log once a second.
    else await wait(1100);
  }
  const copySnapshotIn = () =>
    execFileSync('sh', ['-ec', 'mv data/test.sqlite original; cp snapshot/test.sqlite* data'], { cwd: root });
  const isSnapshotsLog = () => readFileSync(`${file}-wal`).equals(readFileSync(join(root, 'snapshot/test.sqlite-wal')));

  test.each([
    ['an earlier run', true],
    ['this run', false],
  ])('leave a log of %s alone that is copied into theirs, and call no copy complete', async (_name, restarts) => {
    await takeSnapshot({ restarts });
    copySnapshotIn();
    await until('the check', () => logged.includes('deleted or replaced'));
    await stop();
    expect(isSnapshotsLog()).toBe(true);
    expect(findRescuedCopies()).toEqual([expect.stringMatching(/\.partial$/)]);
    expect(await countAfterCrash()).toBe(2);
  });

  test('do not apply a log that was copied into theirs to the original, even if that is moved back', async () => {
    await takeSnapshot({ restarts: true });
    copySnapshotIn();
    await until('the check', () => logged.includes('deleted or replaced'));
    const original = execFileSync('cat', [join(root, 'original')]);
    renameSync(join(root, 'original'), file);
    await expect(service.ping()).rejects.toThrow('deleted or replaced while in use');
    await stop();
    expect([isSnapshotsLog(), readFileSync(file).equals(original)]).toEqual([true, true]);
  });

  test('commit nothing to the replacement right after a restart of their service', async () => {
    for (const suffix of ['', '-wal', '-shm']) replaceByCopy(file + suffix);
    await stop();
    service = open();
    expect(await service.write(2)).toBe(false);
    expect(await countAfterCrash()).toBe(1);
  });

  test('accept no write after a restart of their service while a copy is pending', async () => {
    for (const suffix of ['', '-wal', '-shm']) replaceByCopy(file + suffix);
    await stop();
    service = open();
    await expect(service.ping()).rejects.toThrow(/the store cannot be opened|may have newer data/);
    expect(await service.write(2)).toBe(false);
    await until('the reason', () => logged.includes('may have newer data'));
    expect(findRescuedCopies()).toHaveLength(1);
  });

  test('leave an empty file if no copy can be saved, and replace it with a copy when they stop', async () => {
    const { prepare } = DatabaseSync.prototype;
    const spy = jest.spyOn(DatabaseSync.prototype, 'prepare').mockImplementation(function (this: DatabaseSync, sql) {
      if (sql.startsWith('VACUUM')) throw new Error('database or disk is full');
      return prepare.call(this, sql);
    });
    replaceByCopy(file);
    await until('the failure', () => logged.includes('No copy could be saved')).finally(() => spy.mockRestore());
    expect(findRescuedCopies()).toEqual([expect.stringMatching(/\.partial$/)]);
    await restartFromRescuedCopy();
    expect(await countAfterCrash()).toBe(2);
  });

  test('are saved without a request if an older log replaces theirs', async () => {
    copyFileSync(`${file}-wal`, join(root, 'older'));
    expect(await service.write(2)).toBe(true);
    renameSync(join(root, 'older'), `${file}-wal`);
    await until('the checkpoint', () => logged.includes('All earlier writes are saved'));
    expect(await countAfterCrash()).toBe(2);
  });

  test("are saved from a deleted log once a backup's snapshot ends", async () => {
    using backup = new DatabaseSync(file, { readOnly: true });
    backup.exec('BEGIN; SELECT count(*) FROM sqlite_schema');
    expect(await service.write(2)).toBe(true);
    await service.ping();
    rmSync(`${file}-wal`);
    await until('the warning', () => logged.includes('not yet saved'));
    backup.exec('COMMIT');
    await until('the checkpoint', () => logged.includes('All earlier writes are saved'));
    expect(await countAfterCrash()).toBe(2);
  });

  test('are rescued if a compacted copy replaces only the database', async () => {
    {
      using other = new DatabaseSync(file, { readOnly: true });
      other.prepare('VACUUM INTO ?').run(`${file}.copy`);
    }
    expect(await service.write(2)).toBe(true);
    renameSync(`${file}.copy`, file);
    await until('the copy', () => logged.includes('A complete copy is saved'));
    await restartFromRescuedCopy();
    expect(await countAfterCrash()).toBe(3);
  });

  test('are rescued if copies of their files arrive one by one, the log first', async () => {
    cpSync(join(root, 'data'), join(root, 'copy'), { recursive: true });
    for (const suffix of ['-wal', '-shm', '']) {
      renameSync(join(root, `copy/test.sqlite${suffix}`), file + suffix);
      await until('the check', () => logged.includes(`test.sqlite${suffix}: deleted or replaced`));
    }
    await restartFromRescuedCopy();
    expect(await countAfterCrash()).toBe(2);
  });

  test('are rescued by a stop if the first attempt has failed', async () => {
    rmSync(join(root, 'data'), { recursive: true });
    await until('the failure', () => logged.includes('No copy could be saved'));
    mkdirSync(join(root, 'data'));
    await restartFromRescuedCopy();
    expect(await countAfterCrash()).toBe(2);
  });

  test('are saved by a stop right after their log is deleted, despite an idle reader', async () => {
    using reader = new DatabaseSync(file, { readOnly: true });
    reader.exec('SELECT count(*) FROM sqlite_schema');
    for (const suffix of ['-wal', '-shm']) rmSync(file + suffix);
    await stop();
    expect(await countAfterCrash()).toBe(1);
    expect(logged).toContain('All earlier writes are saved');
  });

  test('are rescued by a stop while a snapshot keeps them in a deleted log', async () => {
    using backup = new DatabaseSync(file, { readOnly: true });
    backup.exec('BEGIN; SELECT count(*) FROM sqlite_schema');
    expect(await service.write(2)).toBe(true);
    for (const suffix of ['-wal', '-shm']) rmSync(file + suffix);
    await restartFromRescuedCopy();
    expect(await countAfterCrash()).toBe(3);
  });

  test('count as damaged if their log is emptied, although the next write restores its size', async () => {
    const { size } = statSync(`${file}-wal`);
    truncateSync(`${file}-wal`);
    await service.write(2);
    expect(statSync(`${file}-wal`).size).toBeGreaterThanOrEqual(size);
    expect(await findLostLog(file)).toContain('missing or damaged');
  });

  test('accept no write while a link leads to a copy of their folder', async () => {
    const linkTo = (name: string) => {
      symlinkSync(name, join(root, 'new'));
      renameSync(join(root, 'new'), join(root, 'link'));
    };
    cpSync(join(root, 'data'), join(root, 'copy'), { recursive: true });
    linkTo('copy');
    expect(await service.write(2)).toBe(false);
    linkTo('data');
    await eventually(service.ping);
    expect(await service.write(3)).toBe(true);
    expect(findRescuedCopies()).toEqual([]);
  });

  test('leave the event loop running while writes wait for a lock', async () => {
    using other = new DatabaseSync(file);
    other.exec('BEGIN IMMEDIATE');
    const writes = Promise.all([2, 3, 4].map(service.write));
    expect(await Promise.race([writes, wait(100, 'waiting')])).toBe('waiting');
    other.exec('COMMIT');
    expect(await writes).toEqual([true, true, true]);
  });

  /** Another program that has the lock, and takes it again each time that the service has just found it free. */
  function competeForLock(times: number) {
    const other = new DatabaseSync(file);
    const { exec } = DatabaseSync.prototype;
    other.exec('BEGIN IMMEDIATE');
    let wins = 0;
    const spy = jest.spyOn(DatabaseSync.prototype, 'exec').mockImplementation(function (this: DatabaseSync, sql) {
      const isProbe = sql === 'BEGIN IMMEDIATE; ROLLBACK';
      if (isProbe && other.isTransaction) other.exec('COMMIT');
      exec.call(this, sql);
      if (!isProbe || wins === times) return;
      other.exec('BEGIN IMMEDIATE');
      wins += 1;
    });
    return {
      wins: () => wins,
      [Symbol.dispose]: () => {
        spy.mockRestore();
        other.close();
      },
    };
  }

  test('keep waiting if another program takes the released lock first', async () => {
    using other = competeForLock(2);
    expect(await service.write(2)).toBe(true);
    expect(other.wins()).toBe(2);
  });

  test('reject a write if another program always takes the released lock first', async () => {
    using _other = competeForLock(Number.POSITIVE_INFINITY);
    expect(await service.write(2)).toBe(false);
  });

  test('are unhealthy until a lasting lock is released', async () => {
    using other = new DatabaseSync(file);
    other.exec('BEGIN IMMEDIATE');
    expect(await service.write(2)).toBe(false);
    await service.ping().catch((err: unknown) => log.error({ err }));
    expect(logged).toContain('test.sqlite is locked by another program');
    other.exec('COMMIT');
    await service.ping();
    expect(await service.write(2)).toBe(true);
  });
});

test('a reader of replaced accounts fails, even if no writer notices', async () => {
  const writer = openAccounts();
  await eventually(writer.ping).finally(writer.close);
  const reader = openEmbeddedReader(file);
  await reader.ping();
  replaceByCopy(file);
  await eventually(() => expect(reader.ping()).rejects.toThrow('deleted or replaced')).finally(reader.close);
});
