/** Tests that restored Sync records make every device perform a full sync. */

import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import {
  deleteOtherAddresses,
  readAddresses,
  saveCurrentAddress,
} from '../../../../app/services/syncstorage/sqlite/addresses.ts';
import { openRecords } from '../../../../app/services/syncstorage/sqlite/database.ts';
import { ANAS, command, fillRecords, GLOBAL, KEYS, META, record, syncIdIn } from '../../../support/cli/backups.ts';
import { makeStoppedBox, type StoppedBox, stoppedBoxAt, testFolder } from '../../../support/cli/stopped-box.ts';

let folder: Awaited<ReturnType<typeof testFolder>>;
let box: StoppedBox;
beforeEach(async () => {
  folder = await testFolder();
  box = await makeStoppedBox(join(folder.path, 'data'));
  fillRecords(box, 'ana');
});
afterEach(() => folder.remove());

const backUp = () => command('backup', join(folder.path, 'box.tar.gz'), '--data', box.folder);
const restore = (to = box.folder) => command('restore', join(folder.path, 'box.tar.gz'), '--data', to);

function run(statement: string) {
  using records = openRecords(join(box.folder, 'records.sqlite'));
  return records.prepare(statement).all();
}

test('a restore replaces the global sync id and advances the collection timestamps', async () => {
  await backUp();
  // Write with a clock that is an hour ahead.
  const known = box.withRecords(
    (records) => records.write(ANAS, [record('c', 'later')]),
    Math.floor(Date.now() / 10) + 360_000,
  );
  const unchanged = box.withRecords((records) => records.record(ANAS, 'a')?.modified);
  await restore();
  box.withRecords((records) => {
    const [bookmarks, crypto, meta] = records.collections(101);
    const time = records.userModified(101);
    expect(time).toBeGreaterThan(known);
    expect([bookmarks?.modified, crypto?.modified, meta?.modified]).toEqual([time, time, time]);
    const global = records.record(META, 'global');
    expect(JSON.parse(global?.payload ?? '')).toEqual({ ...GLOBAL, syncID: expect.stringMatching(/^[\w-]{12}$/) });
    expect(syncIdIn(global?.payload)).not.toBe(GLOBAL.syncID);
    // Mobile clients discard their state unless these records have the same timestamp as their collections.
    expect([global?.modified, records.record(KEYS, 'keys')?.modified]).toEqual([time, time]);
    // Ordinary records keep their timestamps, which devices use to resolve conflicts.
    expect(records.record(ANAS, 'a')?.modified).toBe(unchanged);
    expect(records.record(ANAS, 'c')).toBeUndefined();
  });
});

test('a restore updates the global sync id in meta/syncids', async () => {
  const engines = { history: { version: 1, syncID: 'hhhhhhhhhhhh' } };
  const syncIds = { version: 1, globalSyncID: GLOBAL.syncID, engines };
  box.withRecords((records) => records.write(META, [record('syncids', JSON.stringify(syncIds))]));
  await backUp();
  await restore();
  box.withRecords((records) => {
    const globalSyncID = syncIdIn(records.record(META, 'global')?.payload);
    expect(JSON.parse(records.record(META, 'syncids')?.payload ?? '')).toEqual({ ...syncIds, globalSyncID });
  });
});

test('data that a user deleted after the backup is restored only into a new folder', async () => {
  await backUp();
  const deletedAt = box.deleteSyncedData(101);
  expect((await restore()).stdout).toMatch(/deleted the account after the backup \(1 user\)/);
  box.withRecords((records) => {
    expect(records.collections(101)).toEqual([]);
    expect(records.userModified(101)).toBe(deletedAt);
  });
  const other = stoppedBoxAt(join(folder.path, 'other'));
  await restore(other.folder);
  expect(other.withRecords((records) => records.record(ANAS, 'a')?.payload)).toBe('sealed');
});

test("a lease comes from the same database as its user's data", async () => {
  // The account of 103 is deleted, and 102 first syncs after the backup.
  run("INSERT INTO leases VALUES (101, 'backup'), (102, 'backup'), (103, 'backup')");
  await backUp();
  box.addSyncUser(102, 'bo');
  box.withRecords((records) => records.write({ ...META, uid: 102 }, [record('global', '{}')]));
  run("UPDATE leases SET lease = 'current'");
  await restore();
  expect(run('SELECT uid, lease FROM leases')).toEqual([
    { uid: 101, lease: 'backup' },
    { uid: 102, lease: 'current' },
  ]);
});

test('a lost records database is not mistaken for a deletion by the user', async () => {
  await backUp();
  await rm(join(box.folder, 'records.sqlite'));
  box.withRecords((records) => records.collections(101));
  expect((await restore()).stdout).not.toMatch(/Sync data stays/);
  expect(box.withRecords((records) => records.record(ANAS, 'a')?.payload)).toBe('sealed');
});

test('data that was uploaded after a deletion but before the backup is restored', async () => {
  box.deleteSyncedData(101);
  box.withRecords((records) => {
    records.write(META, [record('global', JSON.stringify(GLOBAL))]);
    records.write(ANAS, [record('d', 'sent anew')]);
  });
  await backUp();
  await restore();
  expect(box.withRecords((records) => records.record(ANAS, 'd')?.payload)).toBe('sent anew');
});

test.each([
  ['kept', ['https://new.example']],
  ['lost', ['https://old.example', 'https://new.example']],
])('after a move, with accounts that are %s, the storage node has the addresses %j', async (accounts, addresses) => {
  const open = () => openRecords(join(box.folder, 'records.sqlite'));
  const moveTo = (address: string) => {
    using records = open();
    saveCurrentAddress(records, address);
    deleteOtherAddresses(records, address);
  };
  moveTo('https://old.example');
  await backUp();
  moveTo('https://new.example');
  if (accounts === 'lost') await rm(join(box.folder, 'accounts.sqlite'));
  await restore();
  using records = open();
  expect(readAddresses(records)).toEqual(addresses);
});
