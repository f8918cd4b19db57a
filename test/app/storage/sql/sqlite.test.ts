/** Tests the SQLite dialect: missing, invalid and locked files, schema versions, and transaction isolation. */

import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { DatabaseSync } from 'node:sqlite';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { DAY_MS } from '../../../../app/platform/durations.ts';
import { StoreUnavailable } from '../../../../app/storage/errors.ts';
import { openSqlite } from '../../../../app/storage/sql/dialect/sqlite.ts';
import { migrateToLatest, pendingMigrations } from '../../../../app/storage/sql/migrate.ts';
import { accountOf, CREATED_AT, deviceOf, REQUESTER, sessionOf } from '../records.ts';
import { openEmbedded, openEmbeddedReader, reasonsLog, type TemporaryFile, temporaryFile } from './temporary.ts';

const MIGRATION_NAMES = [
  '0001-accounts',
  '0002-assignments',
  '0003-oauth',
  '0004-spellings',
  '0005-mails',
  '0006-sync-times',
  '0007-lineage',
  '0008-expired-sign-ups',
  '0009-security',
];

let temporary: TemporaryFile;
let file: string;
const opened: { close(): Promise<void> }[] = [];
const closing = <Opened extends { close(): Promise<void> }>(one: Opened): Opened => {
  opened.push(one);
  return one;
};

beforeEach(async () => {
  temporary = await temporaryFile();
  ({ file } = temporary);
});
afterEach(async () => {
  for (const one of opened.splice(0)) await one.close();
  await temporary.remove();
});

const account = accountOf(1);
const created = { replacesUid: undefined, events: [] };

test('a reader does not create a missing file, and works once it exists', async () => {
  const clock = { now: 0 };
  const reader = closing(openEmbeddedReader(file, { now: () => clock.now }));
  await expect(reader.accountByUid(account.uid, REQUESTER)).rejects.toThrow(StoreUnavailable);
  expect(existsSync(file)).toBe(false);
  const store = closing(openEmbedded(file));
  await store.createAccount(account, created);
  await expect(reader.accountByUid(account.uid, REQUESTER)).rejects.toThrow(StoreUnavailable);
  clock.now += 250;
  expect((await reader.accountByUid(account.uid, REQUESTER))?.uid).toBe(account.uid);
});

test('a reader is unavailable until the tables exist', async () => {
  closing(openSqlite({ file, readOnly: false }));
  const reader = closing(openEmbeddedReader(file));
  await expect(reader.ping()).rejects.toThrow(StoreUnavailable);
  await expect(reader.devicesOf(account)).rejects.toThrow(StoreUnavailable);
  await closing(openEmbedded(file)).ping();
  await reader.ping();
});

test('a reader sees commits immediately, and cannot write', async () => {
  const store = closing(openEmbedded(file));
  await store.ping();
  const reader = closing(openEmbeddedReader(file));
  for (let number = 0; number < 20; number += 1) {
    await store.createAccount(accountOf(number), created);
    expect((await reader.accountByEmail(accountOf(number).normalizedEmail, REQUESTER))?.uid).toBe(
      accountOf(number).uid,
    );
  }
  const { database } = closing(openSqlite({ file, readOnly: true }));
  await expect(database.deleteFrom('accounts').execute()).rejects.toThrow('readonly');
});

test('a read does not see uncommitted data', async () => {
  const connection = closing(openSqlite({ file, readOnly: false }));
  await migrateToLatest(connection.database);
  const { session, find } = {
    session: sessionOf(1, account),
    find: connection.prepareFirst<{ storedId: string }>(
      connection.database.selectFrom('sessions').select('storedId').where('storedId', '=', '').compile(),
    ),
  };
  await connection.database.transaction().execute(async (transaction) => {
    await transaction.insertInto('sessions').values(session).execute();
    expect(await find([session.storedId])).toBeUndefined();
  });
  expect(await find([session.storedId])).toEqual({ storedId: session.storedId });
});

test('a failed transaction rolls back, and the next one succeeds', async () => {
  const { database } = closing(openSqlite({ file, readOnly: false }));
  await migrateToLatest(database);
  const insert = (fail: boolean) =>
    database.transaction().execute(async (transaction) => {
      await transaction.insertInto('sessions').values(sessionOf(1, account)).execute();
      if (fail) throw new Error('no more');
    });
  await expect(insert(true)).rejects.toThrow('no more');
  expect(await database.selectFrom('sessions').selectAll().execute()).toEqual([]);
  await insert(false);
  expect(await database.selectFrom('sessions').selectAll().execute()).toHaveLength(1);
});

test('a second writer is rejected until the first has closed', async () => {
  const first = openEmbedded(file);
  await first.ping();
  const { log, reasons } = reasonsLog();
  const second = openEmbedded(file, { log });
  await expect(second.ping()).rejects.toThrow(StoreUnavailable);
  expect(reasons).toEqual([`${file} is being written by another process: database is locked`]);
  await second.close();
  await first.close();
  await closing(openEmbedded(file)).ping();
});

test('a file that is not a database makes the store unavailable', async () => {
  await writeFile(
    file,
    'a letter to a friend, of more than a hundred characters, so that it is long enough to be looked at',
  );
  for (const store of [openEmbedded(file), openEmbeddedReader(file)]) {
    await expect(closing(store).ping()).rejects.toThrow(StoreUnavailable);
  }
});

test('a writer rejects an outdated schema if migration is off', async () => {
  const { log, reasons } = reasonsLog();
  const store = closing(openEmbedded(file, { migrate: false, log }));
  await expect(store.ping()).rejects.toThrow(StoreUnavailable);
  expect(reasons).toEqual([`the store's schema lacks ${MIGRATION_NAMES.join(', ')}: migrate it first`]);
});

test('a writer always rejects the schema of a newer release', async () => {
  const { database, close } = openSqlite({ file, readOnly: false });
  expect(await pendingMigrations(database)).toEqual(MIGRATION_NAMES);
  expect(await migrateToLatest(database)).toEqual(MIGRATION_NAMES);
  expect(await migrateToLatest(database)).toEqual([]);
  await close();
  const sqlite = new DatabaseSync(file);
  sqlite.exec("INSERT INTO kysely_migration VALUES ('9999-of-tomorrow', '2026-01-01T00:00:00.000Z')");
  sqlite.close();
  for (const migrate of [true, false]) {
    const { log, reasons } = reasonsLog();
    const store = openEmbedded(file, { migrate, log });
    await expect(store.ping()).rejects.toThrow(StoreUnavailable);
    expect(reasons).toEqual([expect.stringContaining(`it ran ${MIGRATION_NAMES.join(', ')}, 9999-of-tomorrow`)]);
    await store.close();
  }
});

test('a migration that fails midway is rolled back', async () => {
  const { database } = closing(openSqlite({ file, readOnly: false }));
  // Conflict with the migration's last table, so that it fails after creating all the others.
  await database.schema.createTable('events').addColumn('cursor', 'text').execute();
  await expect(migrateToLatest(database)).rejects.toThrow('could not be migrated');
  const tables = await database.introspection.getTables();
  expect(tables.map(({ name }) => name)).toEqual(['events']);
  await database.schema.dropTable('events').execute();
  expect(await migrateToLatest(database)).toEqual(MIGRATION_NAMES);
});

test('an idle device is never pruned, unlike an idle session without a device', async () => {
  const store = closing(await openEmbedded(file));
  await store.createAccount(account, created);
  const withDevice = sessionOf(1, account);
  const withoutDevice = sessionOf(2, account);
  for (const session of [withDevice, withoutDevice])
    await store.createSession(session, { normalizedEmail: account.normalizedEmail, events: [] });
  const device = deviceOf(1, withDevice);
  await store.registerDevice(device);
  const retention = { sessionIdleMs: DAY_MS, deadRowsRetentionMs: DAY_MS, eventsRetentionMs: DAY_MS };
  await store.prune({ ...retention, now: CREATED_AT + 36_500 * DAY_MS, rowsMax: 100 });
  expect((await store.sessionsOf(account)).map(({ storedId }) => storedId)).toEqual([withDevice.storedId]);
  expect(await store.devicesOf(account)).toMatchObject([{ device }]);
});
