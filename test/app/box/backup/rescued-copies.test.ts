/** Tests what a start, `backup` and `restore` do with the rescued copies in a stopped box's folder. */

import { execFileSync } from 'node:child_process';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { beforeEach, expect, jest, test } from '@jest/globals';
import { checkRecords } from '../../../../app/box/data-folder/data-checks.ts';
import { openDataFolder } from '../../../../app/box/data-folder/data-folder.ts';
import { toStartFailure } from '../../../../app/box/start-errors.ts';
import { createKeyring } from '../../../../app/services/dbwriter/keyring.ts';
import { memoryTmpdir } from '../../../../tools/rigs/memory-tmpdir.ts';
import { ANAS, command, record } from '../../../support/cli/backups.ts';
import { makeStoppedBox, type StoppedBox } from '../../../support/cli/stopped-box.ts';
import { testOnLinux } from '../../../support/linux-only.ts';
import { tempDir } from '../../../support/temp-dir.ts';
import { accountOf } from '../../storage/records.ts';

const TIME = '2027-01-02T15-04-05-678Z';
const RECORDS_COPY = `records.sqlite.rescued-${TIME}`;
const ACCOUNTS_COPY = `accounts.sqlite.rescued-${TIME}`;
const EARLIER = '2027-01-01T10:00:00.000Z';
const LATER = '2027-01-02T10:00:00.000Z';

let root: string;
let box: StoppedBox;
const at = (name: string) => join(box.folder, name);
const run = (...parameters: readonly string[]) => command(...parameters, '--data', box.folder);
const write = (uid: number, payload: string, time: string) =>
  box.withRecords((records) => records.write({ ...ANAS, uid }, [record('a', payload)]), Date.parse(time) / 10);
const storedPayload = () => box.withRecords((records) => records.record(ANAS, 'a')?.payload);
const readFiles = () =>
  Object.fromEntries(
    readdirSync(box.folder)
      .filter((name) => /\.sqlite(?!\.writer)/.test(name))
      .map((name) => [name, readFileSync(at(name)).toString('base64')]),
  );

/** Makes a copy that has a change which the database lacks. */
async function rescue(name: string, copyName: string, change: () => unknown): Promise<void> {
  copyFileSync(at(name), join(root, 'older'));
  await change();
  renameSync(at(name), at(copyName));
  renameSync(join(root, 'older'), at(name));
}
const rescueRecords = (copyName = RECORDS_COPY) =>
  rescue('records.sqlite', copyName, () => [write(101, 'new', LATER), write(102, 'new', LATER)]);
const rescueAccounts = () =>
  rescue('accounts.sqlite', ACCOUNTS_COPY, () => box.addAccount(accountOf(2, { createdAt: Date.parse(LATER) })));

/** @returns the warnings, or the exit code and message */
async function start() {
  try {
    const data = await openDataFolder(box.folder);
    data.unlock();
    return data.copyWarnings;
  } catch (error) {
    return toStartFailure(error) ?? error;
  }
}
const refusal = (text: string) => ({ exitCode: 78, message: expect.stringContaining(text) });

beforeEach(async () => {
  root = tempDir(memoryTmpdir());
  box = await makeStoppedBox(join(root, 'data'));
  const { uid } = await box.addAccount(accountOf(1));
  box.addSyncUser(101, uid);
  write(101, 'old', EARLIER);
});

test('every start exits with 78, and prints a command for each choice', async () => {
  await rescueRecords();
  expect(await start()).toEqual(refusal(`picl-idp restore ${at(RECORDS_COPY)} --data ${box.folder}\n`));
  expect(await start()).toEqual(refusal(`picl-idp restore --set-aside ${at(RECORDS_COPY)} --data ${box.folder}\n`));
});

test('restore shows both sides, installs the copy byte for byte, and can be undone', async () => {
  await rescueRecords();
  const before = readFiles();
  const { stdout } = await run('restore', at(RECORDS_COPY));
  expect(stdout).toMatch(new RegExp(`^copy +2 +${LATER} .*\npresent +1 +${EARLIER} `, 'm'));
  expect(readFiles()).toEqual({ 'accounts.sqlite': before['accounts.sqlite'], 'records.sqlite': before[RECORDS_COPY] });
  expect(await start()).toEqual([]);

  const [, replaced] = /The replaced files are in (\S+):/.exec(stdout) ?? [];
  expect(readFileSync(`${replaced}/records.sqlite`, 'base64')).toBe(before['records.sqlite']);
  const undone = await run('restore', `${replaced}/records.sqlite`);
  expect(undone.stdout).toContain('Present Sync data stays, because the copy has none (1 user)');
  expect(undone.stdout).toContain('Warning: the replaced database has a later write');
  expect(storedPayload()).toBe('old');
});

test("the present database's log is read without a write, and is moved aside with it", async () => {
  await rescueRecords();
  leaveLog();
  const { present, replaced } = JSON.parse((await run('restore', at(RECORDS_COPY), '--json')).stdout);
  expect(present).toMatchObject({ users: 1, lastWriteAt: '2027-01-01T11:00:00.000Z', problem: null });
  for (const suffix of ['', '-wal', '-shm']) {
    const moved = readFileSync(join(replaced, `records.sqlite${suffix}`));
    expect(moved.equals(readFileSync(join(root, `crashed${suffix}`)))).toBe(true);
  }
  expect(storedPayload()).toBe('new');
  await run('restore', join(replaced, 'records.sqlite'));
  expect(storedPayload()).toBe('only in the log');
});

test('--set-aside only renames the copy, which can still be restored', async () => {
  await rescueRecords();
  const { [RECORDS_COPY]: copy, ...others } = readFiles();
  await run('restore', '--set-aside', at(RECORDS_COPY));
  expect(readFiles()).toEqual({ ...others, [`records.sqlite.set-aside-${TIME}`]: copy });
  expect(await start()).toEqual([]);
  await run('restore', at(`records.sqlite.set-aside-${TIME}`));
  expect(storedPayload()).toBe('new');
});

/** Leaves a log beside the present database, as a crash or a copy of a running server's files does. */
function leaveLog(): void {
  const suffixes = ['', '-wal', '-shm'];
  {
    using crashed = new DatabaseSync(at('records.sqlite'));
    crashed.exec(`UPDATE users SET modified = ${Date.parse('2027-01-01T11:00:00Z') / 10}`);
    crashed.exec("UPDATE records SET payload = 'only in the log'");
    for (const suffix of suffixes) copyFileSync(at(`records.sqlite${suffix}`), join(root, `crashed${suffix}`));
  }
  for (const suffix of suffixes) copyFileSync(join(root, `crashed${suffix}`), at(`records.sqlite${suffix}`));
}

test('--set-aside keeps an untouched copy of a database that has a log, and says so', async () => {
  await rescueRecords();
  leaveLog();
  const before = readFiles();
  const { stdout } = await run('restore', '--set-aside', at(RECORDS_COPY));
  const [, kept = ''] = /An untouched copy of both is in (\S+)\.$/m.exec(stdout) ?? [];
  expect(storedPayload()).toBe('only in the log');
  for (const name of ['records.sqlite', 'records.sqlite-wal'])
    expect(readFileSync(join(kept, name), 'base64') === before[name]).toBe(true);
});

test('two restores in one millisecond each keep the files that they replace', async () => {
  await rescueAccounts();
  await rescueRecords();
  using _clock = jest.spyOn(Date, 'now').mockReturnValue(1_800_000_000_000);
  await run('restore', at(ACCOUNTS_COPY));
  await run('restore', at(RECORDS_COPY));
  expect(readdirSync(at('before-restore-1800000000000'))).toContain('accounts.sqlite');
  expect(readdirSync(at('before-restore-1800000000001'))).toContain('records.sqlite');
});

testOnLinux('--set-aside works without room for a copy of the present database', async () => {
  const name = `${RECORDS_COPY}.partial`;
  await rescueRecords(name);
  leaveLog();
  const words = ['app/cli/picl-idp.ts', 'restore', '--set-aside', at(name), '--data', box.folder];
  const stdout = execFileSync('prlimit', ['--fsize=16384', process.execPath, ...words], { encoding: 'utf8' });
  expect(stdout).toMatch(/^present +\? +\? /m);
  expect(stdout).toContain('Copy both to another disk before you start the server');
  expect(readdirSync(box.folder).filter((entry) => entry.includes('restore'))).toEqual([]);
  expect(await start()).toEqual([]);
});

test.each([[[]], [['--set-aside']]])('restore %j works if the present database cannot be read', async (options) => {
  await rescueRecords();
  // Unlike a missing permission, this stops root too.
  rmSync(at('records.sqlite'));
  mkdirSync(at('records.sqlite'));
  expect((await run('restore', ...options, at(RECORDS_COPY))).stdout).toMatch(/^present +\? .*cannot be read/m);
  expect(existsSync(at(RECORDS_COPY))).toBe(false);
});

test('each copy of each database needs its own decision', async () => {
  const second = 'records.sqlite.rescued-2027-01-03T00-00-00-000Z';
  await rescueAccounts();
  await rescueRecords();
  await rescueRecords(second);
  expect(JSON.parse((await run('restore', at(ACCOUNTS_COPY), '--json')).stdout)).toMatchObject({
    database: 'accounts.sqlite',
    copy: { users: 2, lastWriteAt: LATER },
    present: { users: 1 },
    warnings: [expect.stringContaining(second)],
  });
  await run('restore', at(second));
  expect(await start()).toEqual(refusal(RECORDS_COPY));
  await run('restore', '--set-aside', at(RECORDS_COPY));
  expect(await start()).toEqual([]);
});

test.each([
  ['missing', () => rmSync(at('records.sqlite'))],
  ['damaged', () => writeFileSync(at('records.sqlite'), Buffer.alloc(8192, 1))],
])('a copy replaces a database that is %s', async (state, damage) => {
  await rescueRecords();
  damage();
  expect((await run('restore', at(RECORDS_COPY))).stdout).toMatch(new RegExp(`^present .* is ${state}`, 'm'));
  expect(storedPayload()).toBe('new');
});

test.each([
  ['cut off', RECORDS_COPY, () => truncateSync(at(RECORDS_COPY), 20_480), 'is damaged'],
  ['of the other database', RECORDS_COPY, () => copyFileSync(at('accounts.sqlite'), at(RECORDS_COPY)), 'is damaged'],
  ['incomplete', `${RECORDS_COPY}.partial`, () => undefined, 'not written completely'],
])('a copy that is %s stops the start, and can only be set aside', async (_state, name, damage, reason) => {
  await rescueRecords(name);
  damage();
  const before = readFiles();
  await expect(run('restore', at(name))).rejects.toThrow(reason);
  expect(readFiles()).toEqual(before);
  expect(await start()).toEqual(refusal(`--set-aside ${at(name)}`));
  await run('restore', '--set-aside', at(name));
  expect(await start()).toEqual([]);
});

test("accounts that the folder's keyring does not open are refused", async () => {
  await rescueAccounts();
  writeFileSync(at('secrets/sealing-keyring.json'), JSON.stringify(createKeyring()));
  const before = readFiles();
  await expect(run('restore', at(ACCOUNTS_COPY))).rejects.toThrow('it is from another data folder');
  expect(readFiles()).toEqual(before);
});

test("Sync data of another server's users is refused, and that of this server's users is not", async () => {
  const setOwner = (name: string, owner: string) => {
    using database = new DatabaseSync(at(name));
    database.prepare('INSERT OR REPLACE INTO owners VALUES (101, ?)').run(owner);
  };
  await rescueRecords();
  setOwner('records.sqlite', accountOf(1).uid);
  setOwner(RECORDS_COPY, accountOf(2).uid);
  const before = readFiles();
  await expect(run('restore', at(RECORDS_COPY))).rejects.toThrow('it is from another server');
  expect(readFiles()).toEqual(before);
  setOwner(RECORDS_COPY, accountOf(1).uid);
  await run('restore', at(RECORDS_COPY));
  expect(storedPayload()).toBe('new');
});

test('the copy of a linked database is found beside its target, and the link stays', async () => {
  await rescueRecords();
  const target = join(root, 'disk/sync.db');
  mkdirSync(join(root, 'disk'));
  renameSync(at('records.sqlite'), target);
  renameSync(at(RECORDS_COPY), `${target}.rescued-${TIME}`);
  symlinkSync(target, at('records.sqlite'));
  expect(await start()).toEqual(refusal(`restore ${target}.rescued-${TIME}`));
  await run('restore', `${target}.rescued-${TIME}`);
  expect([readlinkSync(at('records.sqlite')), storedPayload(), await start()]).toEqual([target, 'new', []]);
});

test('the records of a box on Cassandra can be restored', async () => {
  await rescueRecords();
  rmSync(at('accounts.sqlite'));
  mkdirSync(at('ring/data'), { recursive: true });
  await run('restore', at(RECORDS_COPY));
  expect(storedPayload()).toBe('new');
});

test('neither command runs beside a server', async () => {
  const { unlock } = await openDataFolder(box.folder);
  await rescueRecords();
  await expect(run('restore', at(RECORDS_COPY))).rejects.toThrow('stop it first');
  await expect(run('restore', '--set-aside', at(RECORDS_COPY))).rejects.toThrow('stop it first');
  unlock();
});

test('no backup is made until the copy is restored', async () => {
  await rescueRecords();
  const archive = join(root, 'backup.tar.gz');
  await expect(run('backup', archive)).rejects.toThrow(`${at(RECORDS_COPY)} may have newer data`);
  expect(existsSync(archive)).toBe(false);
  await run('restore', at(RECORDS_COPY));
  await run('backup', archive);
});

test('a folder with nothing but copies gets its secrets from a backup, and its data from the copies', async () => {
  const archive = join(root, 'backup.tar.gz');
  await run('backup', archive);
  await rescueAccounts();
  await rescueRecords();
  for (const name of readdirSync(box.folder)) if (!name.includes('.rescued-')) rmSync(at(name), { recursive: true });
  expect(await start()).toEqual(refusal(ACCOUNTS_COPY));
  await expect(run('restore', at(ACCOUNTS_COPY))).rejects.toThrow('Restore a backup first');
  expect((await run('restore', archive)).stdout).toContain(`restore ${at(RECORDS_COPY)}`);
  for (const name of [ACCOUNTS_COPY, RECORDS_COPY]) await run('restore', at(name));
  expect([await start(), storedPayload(), box.rows('SELECT uid FROM accounts').length]).toEqual([[], 'new', 2]);
});

test("the guide's command moves a database aside, and leaves its rescued copy", async () => {
  await rescueRecords();
  for (const name of ['records.sqlite.expected', 'records.sqlite-wal']) writeFileSync(at(name), '');
  const guide = readFileSync('docs/self-hosting/data-folder.md', 'utf8');
  const [, script = ''] = /### Move a database aside.*?```sh\n(.*?)```/s.exec(guide) ?? [];
  execFileSync('sh', ['-ec', script], { cwd: box.folder });
  const [aside = '', ...rest] = readdirSync(box.folder).filter((name) => name.startsWith('records'));
  expect(rest).toEqual([RECORDS_COPY]);
  expect(readdirSync(at(aside))).toEqual(['records.sqlite', 'records.sqlite-wal', 'records.sqlite.expected']);
  expect(() => checkRecords(at('records.sqlite'))).not.toThrow();
});
