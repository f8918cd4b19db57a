/** Tests which saved passwords a restore keeps, and what it reports about them. */

import { execSync } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { beforeEach, describe, expect, test } from '@jest/globals';
import { createBatches, prepareBatchUpsert } from '../../../../app/services/syncstorage/sqlite/batches.ts';
import { openRecords } from '../../../../app/services/syncstorage/sqlite/database.ts';
import { memoryTmpdir } from '../../../../tools/rigs/memory-tmpdir.ts';
import {
  ANAS,
  command,
  fillRecords,
  GLOBAL,
  KEYS,
  META,
  PASSWORDS,
  record,
  syncIdIn,
} from '../../../support/cli/backups.ts';
import { makeStoppedBox, type StoppedBox } from '../../../support/cli/stopped-box.ts';
import { tempDir } from '../../../support/temp-dir.ts';
import { WRONG_SIZES } from '../../services/syncstorage/support/storage-service.ts';

const ADVICE = /^Tell your users: "Saved passwords can revert/m;
const BENS = { uid: 102, collection: 'passwords' };
const NOTHING = { records: 0, users: 0, usersWithOtherKeys: 0 };

let root: string;
let box: StoppedBox;
beforeEach(async () => {
  root = tempDir(memoryTmpdir());
  box = await makeStoppedBox(join(root, 'data'));
  fillRecords(box, 'ana');
});

const recordsFile = () => join(box.folder, 'records.sqlite');
const backUp = () => command('backup', join(root, 'backup.tar.gz'), '--data', box.folder);
const restore = (...options: string[]) =>
  command('restore', join(root, 'backup.tar.gz'), '--data', box.folder, ...options);
const report = async (...options: string[]) => JSON.parse((await restore('--json', ...options)).stdout);

function upload(payloads: Readonly<Record<string, string>>, target = PASSWORDS, time?: number): number {
  const changes = Object.entries(payloads).map(([id, payload]) => record(id, payload));
  return box.withRecords((records) => records.write(target, changes), time);
}

function query(sql: string) {
  using database = new DatabaseSync(recordsFile());
  return database.prepare(sql).all();
}

/** Includes expired records. */
function passwordsOf({ uid } = PASSWORDS): Record<string, unknown> {
  const rows = query(
    `SELECT id, payload FROM collections JOIN records ON collection = number WHERE uid = ${uid} AND name = 'passwords'`,
  );
  return Object.fromEntries(rows.map(({ id, payload }) => [id, payload]));
}

function addBen(): void {
  box.addSyncUser(BENS.uid, 'ben');
  upload({ global: JSON.stringify(GLOBAL) }, { ...BENS, collection: 'meta' });
  upload({ keys: 'keys of Ben' }, { ...BENS, collection: 'crypto' });
  upload({ bank: 'old' }, BENS);
}

describe('with passwords that were changed, deleted and added after the backup', () => {
  const BEFORE = { bank: 'old', mail: 'old', shop: 'old' };
  const AFTER = { bank: 'a longer one', mail: 'tombstone', shop: 'old', forum: 'added' };
  const NEWER = { records: 3, users: 1, usersWithOtherKeys: 0 };
  let createdAt: number;
  let changedAt: number;
  beforeEach(async () => {
    createdAt = upload(BEFORE);
    await backUp();
    // The clock is an hour ahead.
    changedAt = upload({ bank: 'a longer one', mail: 'tombstone', forum: 'added' }, PASSWORDS, createdAt + 360_000);
    upload({ a: 'renamed' }, ANAS);
  });

  test('--keep-passwords keeps them, and restores the other collections', async () => {
    expect(await report('--keep-passwords')).toMatchObject({
      savedPasswords: { outcome: 'kept', ...NEWER },
      warnings: [],
    });
    expect(passwordsOf()).toEqual(AFTER);
    box.withRecords((records) => {
      expect(records.record(ANAS, 'a')?.payload).toBe('sealed');
      expect(syncIdIn(records.record(META, 'global')?.payload)).not.toBe(GLOBAL.syncID);
    });
  });

  test('kept records have their own timestamps, in a later collection of the right size', async () => {
    await restore('--keep-passwords');
    box.withRecords((records) => {
      expect(['shop', 'bank'].map((id) => records.record(PASSWORDS, id)?.modified)).toEqual([createdAt, changedAt]);
      expect(records.collectionModified(PASSWORDS)).toBeGreaterThan(changedAt);
      expect(records.collectionModified(PASSWORDS)).toBe(records.userModified(PASSWORDS.uid));
    });
    expect(query(WRONG_SIZES)).toEqual([]);
  });

  test('--no-keep-passwords discards them without a warning', async () => {
    expect(await report('--no-keep-passwords')).toMatchObject({
      savedPasswords: { outcome: 'discarded', ...NEWER },
      warnings: [],
    });
    expect(passwordsOf()).toEqual(BEFORE);
  });

  test.each([[[]], [['--yes']]])('a script that passes %j keeps them', async (options) => {
    const { stdout, stderr } = await restore('--json', ...options);
    expect(JSON.parse(stdout)).toMatchObject({
      savedPasswords: { outcome: 'kept', ...NEWER },
      warnings: [],
    });
    expect([passwordsOf(), stderr]).toEqual([AFTER, '']);
  });

  test.each([
    ['--keep-passwords', 'ana: newer saved passwords stay'],
    ['--no-keep-passwords', 'ana: newer saved passwords are LOST, and deleted ones come back'],
  ])('with %s, the report states the result and gives the advice', async (option, line) => {
    const { stdout, stderr } = await restore(option);
    expect([stdout, stdout, stderr]).toEqual([expect.stringContaining(line), expect.stringMatching(ADVICE), '']);
  });

  test('a second restore keeps them again, and a third can still bring the deleted one back', async () => {
    await restore('--keep-passwords');
    await restore('--keep-passwords');
    expect(passwordsOf()).toEqual(AFTER);
    await restore('--no-keep-passwords');
    expect(passwordsOf()).toEqual(BEFORE);
  });

  test("once they are discarded, --keep-passwords finds none until the guide's commands are run", async () => {
    const { replaced } = await report('--no-keep-passwords');
    expect((await report('--keep-passwords')).savedPasswords.outcome).toBe('none-to-keep');
    const guide = readFileSync('docs/self-hosting/backups.md', 'utf8');
    const [, commands = ''] = /#### Change your choice\n.*?`(npx .*?)`/s.exec(guide) ?? [];
    const program = `"${process.execPath}" "${process.cwd()}/app/cli/picl-idp.ts"`;
    const script = commands.replaceAll('before-restore-TIME', basename(replaced)).replace('npx picl-idp', program);
    execSync(script, { cwd: root });
    expect(passwordsOf()).toEqual(AFTER);
  });

  test('they are kept even if the folder does not list the backup', async () => {
    rmSync(join(box.folder, 'backups'));
    expect(await report('--yes')).toMatchObject({ savedPasswords: { outcome: 'kept', ...NEWER } });
    expect(passwordsOf()).toEqual(AFTER);
  });

  test('they are kept even if the accounts are restored too', async () => {
    rmSync(join(box.folder, 'accounts.sqlite'));
    expect(await report('--keep-passwords')).toMatchObject({ accounts: 'restored' });
    expect(passwordsOf()).toEqual(AFTER);
  });

  test.each([
    ['is missing', () => rmSync(recordsFile()), 'unreadable', 'records.sqlite was missing, damaged'],
    ['is too new', () => query('PRAGMA user_version = 99'), 'unreadable', 'changed by a newer release'],
  ])('if the current database %s, --keep-passwords says why it has no effect', async (_what, lose, outcome, why) => {
    lose();
    const { savedPasswords, warnings } = await report('--keep-passwords');
    expect(savedPasswords).toEqual({ outcome, ...NOTHING });
    expect(warnings.at(-1)).toMatch(new RegExp(`^Warning: --keep-passwords had no effect, because .*${why}`));
    expect(passwordsOf()).toEqual(BEFORE);
  });

  test('a restore into a new folder gives the advice, and no warning about the option', async () => {
    rmSync(box.folder, { recursive: true });
    const { stdout } = await restore();
    expect(stdout).toMatch(ADVICE);
    expect(stdout).not.toContain('--keep-passwords');
  });
});

test.each([
  ['were replaced', () => upload({ keys: 'new keys' }, KEYS)],
  ['are missing', () => box.withRecords((records) => records.deleteCollections(KEYS.uid, 'crypto'))],
])("if one user's keys %s, only the other's passwords are kept", async (_what, changeKeys) => {
  addBen();
  upload({ bank: 'old' });
  await backUp();
  changeKeys();
  for (const target of [PASSWORDS, BENS]) upload({ bank: 'new' }, target);
  expect(await report('--keep-passwords')).toMatchObject({
    savedPasswords: { outcome: 'kept', records: 1, users: 1, usersWithOtherKeys: 1 },
    warnings: [expect.stringMatching(/of 1 user cannot be kept, because their Sync keys differ/)],
  });
  expect([passwordsOf(), passwordsOf(BENS)]).toEqual([{ bank: 'old' }, { bank: 'new' }]);
});

test('a collection that the backup lacks is created, with the timestamp of its user', async () => {
  await backUp();
  const addedAt = upload({ 'an-id-of-more-than-16-bytes': 'added' });
  await restore('--keep-passwords');
  expect(passwordsOf()).toEqual({ 'an-id-of-more-than-16-bytes': 'added' });
  const userModified = box.withRecords((records) => records.userModified(PASSWORDS.uid));
  expect(userModified).toBeGreaterThan(addedAt);
  expect(query("SELECT modified, records, bytes, idBytes FROM collections WHERE name = 'passwords'")).toEqual([
    { modified: userModified, records: 1, bytes: 5, idBytes: 11 },
  ]);
});

test("if the current collection was deleted, the backup's is restored", async () => {
  upload({ bank: 'old' });
  await backUp();
  upload({ bank: 'new' });
  box.withRecords((records) => records.deleteCollections(PASSWORDS.uid, 'passwords'));
  expect(await report('--keep-passwords')).toMatchObject({ savedPasswords: { outcome: 'none-to-keep', ...NOTHING } });
  expect(passwordsOf()).toEqual({ bank: 'old' });
});

test("a collection that was uploaded again under another engine id is merged with the backup's", async () => {
  const withEngine = (syncID: string) => JSON.stringify({ ...GLOBAL, engines: { passwords: { version: 1, syncID } } });
  upload({ global: withEngine('first') }, META);
  upload({ bank: 'old', shop: 'old' });
  await backUp();
  box.withRecords((records) => records.deleteCollections(PASSWORDS.uid, 'passwords'));
  upload({ global: withEngine('second') }, META);
  upload({ bank: 'new' });
  await restore('--keep-passwords');
  expect(passwordsOf()).toEqual({ bank: 'new', shop: 'old' });
});

test("a current record that has expired, or is older than the backup's, is not kept", async () => {
  const start = upload({ bank: 'first' });
  await backUp();
  const olderBackup = readFileSync(join(root, 'backup.tar.gz'));
  upload({ bank: 'second', shop: 'old' });
  rmSync(join(root, 'backup.tar.gz'));
  await backUp();
  writeFileSync(join(root, 'older.tar.gz'), olderBackup);
  await command('restore', join(root, 'older.tar.gz'), '--data', box.folder, '--no-keep-passwords');
  const changes = [
    { ...record('shop', 'expired'), ttl: 1 },
    { ...record('mail', 'expires later'), ttl: 86_400 },
  ];
  box.withRecords((records) => records.write(PASSWORDS, changes), start - 1000);
  await restore('--keep-passwords');
  expect(passwordsOf()).toEqual({ bank: 'second', shop: 'old', mail: 'expires later' });
  expect(query("SELECT expires FROM records WHERE id = 'mail'")).toEqual([{ expires: start - 1000 + 8_640_000 }]);
});

test('a committed batch that was not yet applied is kept, and an open one is not', async () => {
  upload({ bank: 'old' });
  await backUp();
  const stage = (id: string) => {
    using database = openRecords(recordsFile());
    const batch = createBatches(database, () => Math.floor(Date.now() / 10)).start(PASSWORDS);
    prepareBatchUpsert(database)(batch, [record(id, 'from a batch')]);
    return batch;
  };
  stage('shop');
  const committed = stage('bank');
  box.withRecords((records) => records.commitBatch(PASSWORDS, committed));
  expect(passwordsOf()).toEqual({ bank: 'old' });
  await restore('--keep-passwords');
  expect(passwordsOf()).toEqual({ bank: 'from a batch' });
});

test.each([
  ['has deleted their Sync data', () => box.deleteSyncedData(PASSWORDS.uid)],
  ['no longer has this storage', () => box.rows('UPDATE users SET nodeid = 0')],
])('a user who %s gets no password back', async (_what, leave) => {
  upload({ bank: 'old' });
  await backUp();
  upload({ bank: 'new' });
  leave();
  expect(await report('--keep-passwords')).toMatchObject({ savedPasswords: NOTHING, warnings: [] });
  expect(query('SELECT name FROM collections')).toEqual([]);
});

test('a user who first synced after the backup keeps all passwords, even with --no-keep-passwords', async () => {
  await backUp();
  addBen();
  expect(await report('--no-keep-passwords')).toMatchObject({ savedPasswords: NOTHING });
  expect(passwordsOf(BENS)).toEqual({ bank: 'old' });
});

test('a backup without Sync data gives no advice', async () => {
  rmSync(recordsFile());
  await backUp();
  const { stdout } = await restore('--keep-passwords');
  expect(stdout).toContain('--keep-passwords had no effect, because the backup has no Sync data');
  expect(stdout).not.toMatch(ADVICE);
});
