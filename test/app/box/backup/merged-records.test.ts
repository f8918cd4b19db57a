/** Tests what a restore takes from the backup's Sync database and from the newer one, with several users in each. */

import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from '@jest/globals';
import { openRecords } from '../../../../app/services/syncstorage/sqlite/database.ts';
import { createStorageWriter } from '../../../../app/services/syncstorage/sqlite/writer.ts';
import { memoryTmpdir } from '../../../../tools/rigs/memory-tmpdir.ts';
import { record, restoreRecords } from '../../../support/cli/backups.ts';
import { tempDir } from '../../../support/temp-dir.ts';

const NOW = 5000;
const FINISHED = '{"syncID":"old","engines":{}}';
const UNFINISHED = '{"syncID":"old"}';

let file: string;
let newerFile: string;

/** @param payloads by `UID/COLLECTION/ID`. Each user's timestamps count up from 1. */
function change(path: string, payloads: Readonly<Record<string, string>>, sql = ''): void {
  using database = openRecords(path);
  const writer = createStorageWriter(database, () => 1);
  for (const [key, payload] of Object.entries(payloads)) {
    const [uid, collection = '', id = ''] = key.split('/');
    writer.write({ uid: Number(uid), collection }, [record(id, payload)]);
  }
  database.exec(sql);
}

function rows(sql: string): string[] {
  using database = openRecords(file);
  return database
    .prepare(sql)
    .all()
    .map((row) => Object.values(row).join(' '));
}

const payloadsOf = (name: string) =>
  rows(
    `SELECT uid, payload FROM collections JOIN records ON collection = number WHERE name = '${name}' ORDER BY uid, id`,
  );
const restore = (assignedUids = [1, 2]) =>
  restoreRecords({ file, newerFile, keepsAccounts: true, keepsPasswords: true, assignedUids, now: NOW });

beforeEach(() => {
  const folder = tempDir(memoryTmpdir());
  file = join(folder, 'backup.sqlite');
  newerFile = join(folder, 'newer.sqlite');
  change(file, { '1/meta/global': FINISHED, '1/tabs/a': 'old', '2/meta/global': FINISHED, '2/tabs/a': 'old' });
  copyFileSync(file, newerFile);
});

test('new users keep their own data and owner, and uids that are no longer assigned get no data', () => {
  change(file, {}, "INSERT INTO owners VALUES (1, 'ana'), (3, 'earlier')");
  change(
    newerFile,
    { '1/tabs/a': 'new', '3/tabs/a': 'three', '3/forms/b': 'form', '4/tabs/b': 'four', '5/tabs/a': 'five' },
    "INSERT INTO owners VALUES (1, 'later'), (3, 'eva'), (5, 'max')",
  );
  restore([1, 3, 4]);
  expect(payloadsOf('tabs')).toEqual(['1 old', '3 three', '4 four']);
  expect(rows('SELECT uid, owner FROM owners ORDER BY uid')).toEqual(['1 ana', '3 eva', '5 max']);
  expect(rows('SELECT count(*) FROM deletedCollections')).toEqual(['2']);
});

test("a deletion counts only if it is later than the user's last write in the backup", () => {
  change(newerFile, {}, 'DELETE FROM collections; INSERT INTO dataDeletions (uid, deletedAt) VALUES (1, 3), (2, 2)');
  expect(restore().map(({ storage }) => storage)).toEqual(['deletedData', 'restored']);
  expect(payloadsOf('tabs')).toEqual(['2 old']);
});

const wipe = (uid: number, time = 9) =>
  `DELETE FROM collections WHERE uid = ${uid}; UPDATE users SET modified = ${time} WHERE uid = ${uid}`;

test('a storage that was empty at the upgrade from 0.8.0 stays empty, and one that is wiped later does not', () => {
  change(newerFile, {}, `${wipe(1)}; DROP TABLE dataDeletions`);
  change(newerFile, {}, wipe(2));
  expect(restore().map(({ storage }) => storage)).toEqual(['emptyAtUpgrade', 'restored']);
  expect(payloadsOf('tabs')).toEqual(['2 old']);
});

test('a storage that was empty at the upgrade is restored once a device has written to it', () => {
  change(newerFile, {}, `${wipe(1)}; ${wipe(2)}; DROP TABLE dataDeletions`);
  change(newerFile, { '1/tabs/a': 'new', '2/tabs/a': 'new' }, wipe(2, 20));
  restore();
  expect(payloadsOf('tabs')).toEqual(['1 old', '2 old']);
});

test.each([
  ['its own lease', 'new', 1, 2],
  ["only another user's lease", 'old', 2, 2],
  ['its own lease and meta/syncids', 'old', 1, 1],
])('an unfinished meta/global with %s leaves the %s data', (_name, payload, leaseUid, syncIdsUid) => {
  change(
    file,
    { '1/meta/global': UNFINISHED, [`${syncIdsUid}/meta/syncids`]: '{}' },
    `INSERT INTO leases VALUES (${leaseUid}, '{}')`,
  );
  change(newerFile, { '1/tabs/a': 'new', '2/tabs/a': 'new' });
  restore();
  expect(payloadsOf('tabs')).toEqual([`1 ${payload}`, '2 old']);
});

test.each(['backup', 'newer database'])("each user's timestamp passes the clock and their own in the %s", (source) => {
  change(source === 'backup' ? file : newerFile, {}, 'UPDATE users SET modified = 9000 WHERE uid = 2');
  restore();
  expect(rows('SELECT DISTINCT uid, modified FROM collections ORDER BY uid')).toEqual(['1 5000', '2 9001']);
});

test('each user gets a sync id of their own, and an outdated meta/syncids stays outdated', () => {
  change(file, { '2/meta/syncids': '{"globalSyncID":"outdated"}' });
  restore();
  expect(rows("SELECT DISTINCT payload ->> 'syncID' FROM records WHERE id = 'global'").map((id) => id.length)).toEqual([
    12, 12,
  ]);
  expect(rows("SELECT payload FROM records WHERE id = 'syncids'")).toEqual(['{"globalSyncID":"outdated"}']);
});

test("the newer revocations and off switches replace the backup's, and other users keep theirs", () => {
  const insert = (uid: number, time: number, isEnabled: number) => `INSERT INTO revokedUsers VALUES (${uid}, ${time});
    INSERT INTO revokedTokens VALUES (${uid}, ${time});
    INSERT INTO passwordHistoryAccounts VALUES ('owner${uid}', ${isEnabled}, 0);`;
  change(file, {}, insert(1, 10, 1) + insert(2, 10, 0));
  change(newerFile, {}, insert(1, 11, 0));
  restore();
  for (const table of ['revokedUsers', 'revokedTokens'])
    expect(rows(`SELECT * FROM ${table}`)).toEqual(['1 11', '2 10']);
  expect(rows('SELECT owner FROM passwordHistoryAccounts WHERE NOT isEnabled ORDER BY owner')).toEqual([
    'owner1',
    'owner2',
  ]);
});

test.each([true, false])('no open batch and no password history comes back (newer database: %s)', (hasNewer) => {
  const contents = {
    batches: "(id, uid, collection, startedAt, records, bytes) VALUES ('b', 1, 'tabs', 1, 1, 0)",
    batchRecords: "(batch, id) VALUES ('b', 'a')",
    passwordHistories: '(uid) VALUES (1)',
    passwordVersions: "VALUES (1, 0, 'a', 1, 1, 1, 1, 'erased')",
    passwordHistoryWipes: "VALUES (1, 1, 'passwords', 1, 1)",
    passwordHistoryKeyIds: "VALUES (1, 'key')",
    passwordHistorySettings: 'VALUES (1, 30, 1)',
    passwordHistoryGaps: 'VALUES (1, 1)',
  };
  change(
    file,
    {},
    Object.entries(contents)
      .map(([table, values]) => `INSERT INTO ${table} ${values}`)
      .join(';'),
  );
  restoreRecords({
    file,
    newerFile: hasNewer ? newerFile : undefined,
    keepsAccounts: hasNewer,
    assignedUids: [1, 2],
    now: NOW,
  });
  expect(
    rows(
      Object.keys(contents)
        .map((table) => `SELECT '${table}' FROM ${table}`)
        .join(' UNION '),
    ),
  ).toEqual([]);
});

test('a password is kept for its own user if it is newer at all, until it expires', () => {
  change(file, { '1/crypto/keys': 'keys', '2/crypto/keys': 'keys', '1/passwords/a': 'old', '2/passwords/a': 'old' });
  copyFileSync(file, newerFile);
  change(
    newerFile,
    { '1/passwords/a': 'new', '2/passwords/a': 'expired' },
    `UPDATE records SET expires = CASE payload WHEN 'new' THEN ${NOW + 1} WHEN 'expired' THEN ${NOW} END`,
  );
  restore();
  expect(payloadsOf('passwords')).toEqual(['1 new', '2 old']);
});
