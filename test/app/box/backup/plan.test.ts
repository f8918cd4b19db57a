/** Tests the plan that a restore prints, `--dry-run`, and restores over a damaged Sync database. */

import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { beforeEach, describe, expect, jest, test } from '@jest/globals';
import { memoryTmpdir } from '../../../../tools/rigs/memory-tmpdir.ts';
import { ANAS, command, fillRecords, GLOBAL, PASSWORDS, record, syncIdIn } from '../../../support/cli/backups.ts';
import { makeStoppedBox, type StoppedBox } from '../../../support/cli/stopped-box.ts';
import { tempDir } from '../../../support/temp-dir.ts';
import { accountOf } from '../../storage/records.ts';

const PAGE_BYTES = 4096;
const TIME = '2027-01-02T15-04-05-678Z';

let root: string;
let box: StoppedBox;
let email: string;
const at = (name: string) => join(box.folder, name);
const archive = () => join(root, 'backup.tar.gz');
const backUp = () => command('backup', archive(), '--data', box.folder);
const restore = (...options: string[]) => command('restore', archive(), '--data', box.folder, ...options);
const write = (target: typeof ANAS, id: string, payload: string) =>
  box.withRecords((records) => records.write(target, [record(id, payload)]));
const read = (target: typeof ANAS, id: string) => box.withRecords((records) => records.record(target, id)?.payload);

function change(sql: string, name = 'records.sqlite'): void {
  using database = new DatabaseSync(at(name));
  database.exec(sql);
}

/** Lock files are left out: a dry run creates missing ones, because removing a lock file is not safe. */
function readFolder(): Record<string, string> {
  const files = readdirSync(box.folder, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  const contents = files.map(({ parentPath, name }) => [name, readFileSync(join(parentPath, name), 'base64')] as const);
  return Object.fromEntries(contents.filter(([name]) => !name.endsWith('.writer')));
}

/** Leaves the change only in the write-ahead log, as a crash does. */
function crashAfter(sql: string): void {
  const suffixes = ['', '-wal', '-shm'];
  {
    using crashed = new DatabaseSync(at('records.sqlite'));
    crashed.exec(sql);
    for (const suffix of suffixes) copyFileSync(at(`records.sqlite${suffix}`), join(root, `crashed${suffix}`));
  }
  for (const suffix of suffixes) copyFileSync(join(root, `crashed${suffix}`), at(`records.sqlite${suffix}`));
}

const CHANGE_PASSWORD = "UPDATE records SET payload = 'new', modified = modified + 1 WHERE id = 'bank'";

beforeEach(async () => {
  root = tempDir(memoryTmpdir());
  box = await makeStoppedBox(join(root, 'data'));
  const account = await box.addAccount(accountOf(1));
  ({ email } = account);
  fillRecords(box, account.uid);
  write(PASSWORDS, 'bank', 'old');
});

describe('--dry-run', () => {
  test.each([
    ['is current', () => change(CHANGE_PASSWORD)],
    ['has a log', () => crashAfter(CHANGE_PASSWORD)],
    ['is from 0.8.0', () => change(`${CHANGE_PASSWORD}; DROP TABLE dataDeletions`)],
    ['needs a migration', () => change(`${CHANGE_PASSWORD}; DROP TABLE revokedUsers; PRAGMA user_version = 2`)],
  ])('prints the plan of the real run, and changes no file if the database %s', async (_state, prepare) => {
    await backUp();
    prepare();
    // This removes the empty log that the backup has left.
    box.rows('SELECT 1 FROM users');
    const before = readFolder();
    const { stdout } = await restore('--dry-run', '--keep-passwords');
    const plan = `Plan:
  The present accounts stay.
  Sync data comes from the backup (1 user):
    ${email}: newer saved passwords stay
`;
    expect(stdout).toContain(`${plan}This was a dry run: nothing was changed.`);
    expect(readFolder()).toEqual(before);
    expect((await restore('--keep-passwords')).stdout).toContain(plan);
    expect(read(PASSWORDS, 'bank')).toBe('new');
  });

  test('leaves an empty database file empty', async () => {
    await backUp();
    writeFileSync(at('records.sqlite'), '');
    await restore('--dry-run');
    expect(readFileSync(at('records.sqlite'))).toHaveLength(0);
  });

  test('leaves an interrupted restore alone', async () => {
    await backUp();
    mkdirSync(at('restore.ready'));
    writeFileSync(at('restore.ready/backups'), 'staged');
    await expect(restore('--dry-run')).rejects.toThrow('has an interrupted restore');
    expect(readdirSync(at('restore.ready'))).toEqual(['backups']);
  });

  test('leaves no new data folder behind', async () => {
    await backUp();
    const { stdout } = await command('restore', archive(), '--data', join(root, 'new/data'), '--dry-run');
    expect(stdout).toContain('The accounts come from the backup.');
    expect(existsSync(join(root, 'new'))).toBe(false);
  });

  test.each([[[]], [['--set-aside']]])('with %j leaves a rescued copy where it is', async (options) => {
    const copy = at(`records.sqlite.rescued-${TIME}`);
    copyFileSync(at('records.sqlite'), copy);
    const before = readFolder();
    const { stdout } = await command('restore', copy, '--data', box.folder, '--dry-run', ...options);
    expect(stdout).toMatch(/^present .*\nThis was a dry run/m);
    expect(readFolder()).toEqual(before);
  });
});

test('without space for a copy of an outdated database, the restore stops instead of migrating it', async () => {
  await backUp();
  change('DROP TABLE dataDeletions');
  // The file is sparse, and SQLite ignores what follows its last page.
  truncateSync(at('records.sqlite'), 2 ** 40);
  await expect(restore()).rejects.toThrow('start the server once and stop it');
  expect(() => change('SELECT * FROM dataDeletions')).toThrow('no such table');
});

test('damaged accounts whose uids are out of order do not stop the restore', async () => {
  await backUp();
  for (const uid of [102, 103]) box.addSyncUser(uid, `last-${uid}`);
  const bytes = readFileSync(at('accounts.sqlite'));
  const [{ pageno } = {}] = box.rows("SELECT pageno FROM dbstat WHERE name = 'users'");
  const page = bytes.subarray((Number(pageno) - 1) * PAGE_BYTES);
  page.writeUInt8(1, page.readUInt16BE(12) + 1);
  writeFileSync(at('accounts.sqlite'), bytes);
  expect((await restore()).stdout).toContain('The accounts come from the backup.');
});

test('the data that stays is written to the staged database only once', async () => {
  await backUp();
  box.addSyncUser(102, 'ben');
  write({ uid: 102, collection: 'history' }, 'large', 'x'.repeat(2_000_000));
  let sideBytes = 0;
  const { exec } = DatabaseSync.prototype;
  using _spy = jest.spyOn(DatabaseSync.prototype, 'exec').mockImplementation(function (this: DatabaseSync, sql) {
    exec.call(this, sql);
    for (const suffix of ['-wal', '-journal'])
      sideBytes = Math.max(sideBytes, statSync(`${this.location()}${suffix}`, { throwIfNoEntry: false })?.size ?? 0);
  });
  await restore();
  expect(read({ uid: 102, collection: 'history' }, 'large')).toHaveLength(2_000_000);
  expect(sideBytes).toBeLessThan(1_000_000);
});

test('the plan names ten of 3,000 users, and only a dry run with --json names all', async () => {
  await backUp();
  const uids = 'WITH RECURSIVE uids (uid) AS (SELECT 1001 UNION ALL SELECT uid + 1 FROM uids WHERE uid < 4000)';
  change(`${uids} INSERT INTO collections (uid, name, modified) SELECT uid, 'tabs', 1 FROM uids`);
  const columns = 'uid, service, email, generation, client_state, created_at, nodeid';
  change(
    `${uids} INSERT INTO users (${columns}) SELECT uid, 1, uid || '@a', 5, 'aa', 5, 1 FROM uids`,
    'accounts.sqlite',
  );
  const joined = async (...options: string[]) =>
    JSON.parse((await restore('--json', ...options)).stdout).plan.groups.joinedLater;

  expect((await joined('--dry-run')).users).toHaveLength(3000);
  expect((await restore('--dry-run')).stdout).toMatch(/\(3000 users\):\n {4}1001, .*, 1010, and 2990 more\n/);
  expect(await joined()).toMatchObject({ count: 3000, users: { length: 10 } });
});

describe('over a damaged Sync database', () => {
  const BENS = { uid: 102, collection: 'passwords' };
  /** Zeroes the page that has the last occurrence of the text. */
  function zeroPageWith(text: string): void {
    const bytes = readFileSync(at('records.sqlite'));
    const start = Math.floor(bytes.lastIndexOf(text) / PAGE_BYTES) * PAGE_BYTES;
    writeFileSync(at('records.sqlite'), bytes.fill(0, start, start + PAGE_BYTES));
  }

  beforeEach(async () => {
    await backUp();
    write(PASSWORDS, 'bank', 'new');
    box.addSyncUser(BENS.uid, 'ben');
    write({ ...BENS, collection: 'meta' }, 'global', JSON.stringify(GLOBAL));
    write(BENS, 'bank', 'of Ben');
    for (const id of 'bcdefg') write(ANAS, id, `bookmark ${id}`.repeat(300));
  });

  test("the passwords are kept if the damage is elsewhere, and a new user's devices upload the rest again", async () => {
    zeroPageWith('bookmark e');
    expect((await restore('--dry-run')).stdout).toContain(
      'Only the present saved passwords stay, because the backup has none',
    );
    const { savedPasswords, plan } = JSON.parse((await restore('--keep-passwords', '--json')).stdout);
    expect([savedPasswords.outcome, plan.present]).toEqual(['kept', 'salvaged']);
    expect([read(PASSWORDS, 'bank'), read(BENS, 'bank'), read(ANAS, 'b')]).toEqual(['new', 'of Ben', undefined]);
    expect(syncIdIn(read({ ...BENS, collection: 'meta' }, 'global'))).toMatch(/^(?!a{12})[\w-]{12}$/);
  });

  test.each([
    ['a page of passwords is damaged', () => zeroPageWith('of Ben')],
    ['it is not a database', () => writeFileSync(at('records.sqlite'), 'x'.repeat(5000))],
    [
      'the end of a long password is zeroed too',
      () => {
        write(BENS, 'long', `${'x'.repeat(6000)}the end`);
        for (const text of ['the end', 'bookmark e']) zeroPageWith(text);
      },
    ],
    [
      'its log is lost',
      () => {
        crashAfter(CHANGE_PASSWORD);
        rmSync(at('records.sqlite-wal'));
      },
    ],
  ])('if %s, --keep-passwords changes nothing, and the default continues', async (_name, damage) => {
    damage();
    const before = readFolder();
    await expect(restore('--keep-passwords')).rejects.toThrow('pass --no-keep-passwords');
    // This removes the empty log that reading the accounts has left.
    box.rows('SELECT 1 FROM users');
    expect(readFolder()).toEqual(before);
    expect((await restore()).stdout).toContain('damaged. All of it is LOST');
    expect(read(PASSWORDS, 'bank')).toBe('old');
  });
});
