/** Tests the cases in which MySQL behaves differently from SQLite: text comparison, sizes, numbers and concurrency. */

import { afterAll, beforeAll, beforeEach, describe, expect, test } from '@jest/globals';
import { sql } from 'kysely';
import { DAY_MS } from '../../../../app/platform/durations.ts';
import { connectAsOperator, connectMysql, MYSQL_FEED } from '../../../../app/storage/mysql/connect.ts';
import { assertMysqlSchema, migrateMysql } from '../../../../app/storage/mysql/migrate.ts';
import { STATEMENTS } from '../../../../app/storage/mysql/migrations/0001-schema.ts';
import { raiseSequences } from '../../../../app/storage/mysql/sequences.ts';
import { assertSupportedServer, serverProblems } from '../../../../app/storage/mysql/server-check.ts';
import type { Store } from '../../../../app/storage/open.ts';
import { openSqlite } from '../../../../app/storage/sql/dialect/sqlite.ts';
import { appendEvents } from '../../../../app/storage/sql/events.ts';
import { migrateToLatest } from '../../../../app/storage/sql/migrate.ts';
import type { Database } from '../../../../app/storage/sql/schema.ts';
import { runTransaction } from '../../../../app/storage/sql/unavailable.ts';
import { emptyDatabase, openMysqlStore, useMysql } from '../../../support/mysql.ts';
import { addAccount, assignUser } from '../../../support/stores.ts';
import { accountOf, CREATED_AT, deviceOf, eventOf, REQUESTER, sessionOf } from '../records.ts';

const NEW = { replacesUid: undefined, events: [] };
const NO_EVENTS = { normalizedEmail: '', events: [] };
const MESSAGE = { uid: 'aa', deviceId: 'bb', command: 'open', payload: '{}', sender: null, createdAt: CREATED_AT };
const KEEP = { sessionIdleMs: DAY_MS, deadRowsRetentionMs: DAY_MS, eventsRetentionMs: DAY_MS, rowsMax: 100 };

const server = useMysql();
const run = (statement: string) => sql.raw<Record<string, string>>(statement).execute(server().operator.database);
let store: Store;
beforeAll(async () => {
  store = await openMysqlStore(server());
});
afterAll(() => store.close());
beforeEach(() => emptyDatabase(server()));

describe('values', () => {
  test.each([
    ['jose@example.org', 'josé@example.org'],
    ['strasse@example.org', 'straße@example.org'],
    ['a@example.org', 'a@example.org '],
    ['😀@example.org', '😁@example.org'],
    ['a@example.org', "\\' or 1=1 -- ?\0@example.org"],
    [`${'ᄀ'.repeat(500)}a@example.org`, `${'ᄀ'.repeat(500)}b@example.org`],
  ])('similar addresses belong to different accounts (%#)', async (first, second) => {
    await store.createAccount(accountOf(1, { normalizedEmail: first }), NEW);
    expect(await store.accountByEmail(second, REQUESTER)).toBeUndefined();
    expect(await store.sealedAccountByEmail(second, REQUESTER)).toBeUndefined();
    const account = accountOf(2, { normalizedEmail: second });
    expect(await store.createAccount(account, NEW)).toBe('created');
    expect(await store.sealedAccountByEmail(second, REQUESTER)).toEqual(account);
  });

  test('a hex key can be compared with any text', async () => {
    expect(await store.accountByUid('é😀', REQUESTER)).toBeUndefined();
    expect(await store.sealedAccountByUid('é😀', REQUESTER)).toBeUndefined();
  });

  test('a value that is too long is rejected, not truncated', async () => {
    const creation = store.createAccount(accountOf(1, { normalizedEmail: 'a'.repeat(769) }), NEW);
    await expect(creation).rejects.toMatchObject({ outcomeUnknown: false, cause: { code: 'ER_DATA_TOO_LONG' } });
  });

  test.each([0, false, { uid: 1 }])('the key %j is rejected instead of matching every row', async (key) => {
    await addAccount(store, 1);
    for (const find of [store.accountByEmail, store.accountByUid, store.sealedAccountByEmail, store.sealedAccountByUid])
      await expect(find(key as never, REQUESTER)).rejects.toMatchObject({ cause: { name: 'TypeError' } });
  });

  test('an error quotes neither the statement nor its values', async () => {
    const session = sessionOf(1, accountOf(1));
    await store.createSession(session, NO_EVENTS);
    const { cause } = await store.createSession(session, NO_EVENTS).catch((error) => error);
    expect({ ...cause, message: cause.message }).toEqual({
      name: 'MysqlError',
      code: 'ER_DUP_ENTRY',
      errno: 1062,
      message: 'MySQL error 1062 (ER_DUP_ENTRY)',
    });
  });

  test("a device's queue is limited by characters, not bytes", async () => {
    const message = { ...MESSAGE, payload: '語'.repeat(800_000) };
    const indexes = [];
    for (let count = 0; count < 3; count += 1) indexes.push(await store.addDeviceCommand(message));
    expect(indexes).toEqual([expect.any(Number), expect.any(Number), undefined]);
  });

  test('uids and message indexes continue above 2^32, and are never lowered', async () => {
    await raiseSequences(server().operator, { uid: 2 ** 33, messageIndex: 1_800_000_000_000_000 });
    await raiseSequences(server().operator, { uid: 5, messageIndex: 5 });
    await store.addNode('sync-1.5', { node: 'https://node.example', capacity: 10 });
    expect(await assignUser(store, 'user@example.org', { node: 'https://node.example' })).toBe(2 ** 33 + 1);
    expect(await store.addDeviceCommand(MESSAGE)).toBe(1_800_000_000_000_001);
  });

  test('an update that changes nothing still finds its row', async () => {
    const session = sessionOf(1, await addAccount(store, 1));
    await store.createSession(session, NO_EVENTS);
    await store.registerDevice(deviceOf(1, session));
    expect(await store.updateDevice(deviceOf(1, session))).toEqual({ outcome: 'updated' });
  });
});

test.each([1, 3, 32, 70])('%i concurrent session lookups each get their own session', async (count) => {
  const account = await addAccount(store, 1);
  for (const number of [0, 2, 3]) await store.createSession(sessionOf(number, account), NO_EVENTS);
  const numbers = Array.from({ length: count }, (_, index) => index % 5);
  const found = await Promise.all(
    numbers.map((number) => store.sessionWithAccount(sessionOf(number, account).storedId, REQUESTER)),
  );
  const userAgents = ['agent 0', undefined, 'agent 2', 'agent 3', undefined];
  expect(found.map((row) => row?.token.userAgent)).toEqual(numbers.map((number) => userAgents[number]));
});

describe('concurrent inserts', () => {
  const create = (number: number, fields = {}) => {
    const account = accountOf(number, fields);
    return store.createAccount(account, { ...NEW, events: [eventOf('verified', account)] });
  };
  const eventUids = async () => (await run('select uid from events order by uid')).rows.map(({ uid }) => uid);

  test('70 accounts and their events take three commits', async () => {
    const commits = async () => Number((await run("show global status like 'Com_commit'")).rows[0]?.['Value']);
    const before = await commits();
    const outcomes = await Promise.all(Array.from({ length: 70 }, (_, number) => create(number)));
    expect(outcomes).toEqual(Array(70).fill('created'));
    expect((await commits()) - before).toBe(3);
    expect(await eventUids()).toHaveLength(70);
  });

  test('a duplicate or invalid row fails only its own caller, and leaves no event', async () => {
    await store.createAccount(accountOf(1), NEW);
    const outcomes = await Promise.all([
      create(2),
      create(3, { normalizedEmail: accountOf(1).normalizedEmail }),
      create(4, { normalizedEmail: 'a'.repeat(769) }).catch((error) => error.cause.code),
      create(5),
    ]);
    expect(outcomes).toEqual(['created', 'email-taken', 'ER_DATA_TOO_LONG', 'created']);
    expect(await eventUids()).toEqual([accountOf(2).uid, accountOf(5).uid].sort());
  });
});

test('a device is signed out after 400 idle days', async () => {
  const account = await addAccount(store, 1);
  await store.createSession(sessionOf(1, account), NO_EVENTS);
  await store.registerDevice(deviceOf(1, sessionOf(1, account)));
  expect(await store.prune({ ...KEEP, now: CREATED_AT + 400 * DAY_MS })).toBe(0);
  expect(await store.prune({ ...KEEP, now: CREATED_AT + 401 * DAY_MS })).toBe(1);
  expect([await store.sessionsOf(account), (await run('select * from devices')).rows]).toEqual([[], []]);
});

test('the loser of a deadlock runs again', async () => {
  const { operator } = server();
  const bothLocked = Promise.withResolvers<void>();
  let attempts = 0;
  const lockBoth = (first: string, second: string) =>
    runTransaction(operator, ['account', first], async (transaction) => {
      if (++attempts === 2) bothLocked.resolve();
      await bothLocked.promise;
      await operator.lock(transaction, ['account', second]);
    });
  await Promise.all([lockBoth('a', 'b'), lockBoth('b', 'a')]);
  expect(attempts).toBeGreaterThan(2);
});

describe('the event feed', () => {
  const login = (number: number) =>
    store.createSession(sessionOf(number, accountOf(number)), {
      ...NO_EVENTS,
      events: [eventOf('login', accountOf(number))],
    });

  test('an uncommitted event blocks no login, and is not skipped', async () => {
    const context = { connection: server().operator, region: MYSQL_FEED, accountsHost: '', now: Date.now };
    const seen = await runTransaction(context.connection, undefined, async (transaction) => {
      await appendEvents(transaction, context, [eventOf('login', accountOf(1))]);
      await login(2);
      return store.eventsAfter(undefined, 10);
    });
    expect(seen).toMatchObject([{ uid: accountOf(2).uid }]);
    expect(await store.eventsAfter(seen[0]?.cursor, 10)).toMatchObject([{ uid: accountOf(1).uid }]);
  });

  test("another region's dbwriter continues at the same checkpoint", async () => {
    await login(1);
    await login(2);
    const [first] = await store.eventsAfter(undefined, 1);
    await store.takeFeed('services', { holder: 'east', now: 0, heldUntil: 1, cursor: first?.cursor });
    const west = await openMysqlStore(server(), {}, 'west');
    const lease = await west.takeFeed('services', { holder: 'west', now: 2, heldUntil: 3, cursor: undefined });
    expect(await west.eventsAfter(lease?.cursor, 10).finally(west.close)).toMatchObject([{ uid: accountOf(2).uid }]);
  });
});

describe('the schema', () => {
  async function withDatabase(collation: string, work: (database: Database) => Promise<void>) {
    await run(`create database other collate ${collation}`);
    const { database, close } = connectAsOperator(server().url.replace(/picl$/, 'other'), server().logins.operator);
    await work(database)
      .finally(close)
      .finally(() => run('drop database other'));
  }

  test('has every column that SQLite has, except the noted changes', async () => {
    const columnsOf = async (database: Database) =>
      (await database.introspection.getTables()).flatMap((table) =>
        table.columns.map(({ name }) => `${table.name}.${name}`),
      );
    const sqlite = openSqlite({ file: ':memory:', readOnly: false });
    await migrateToLatest(sqlite.database);
    const columns = await columnsOf(sqlite.database).finally(sqlite.close);
    // Only SQLite accounts have their changes recorded in the backup folder.
    const expected = columns.filter((column) => !column.startsWith('accountChanges.'));
    expect(await columnsOf(server().operator.database)).toEqual(expect.arrayContaining(expected));
  });

  test('an interrupted migration is not served, and can be repeated', () =>
    withDatabase('utf8mb4_0900_bin', async (database) => {
      for (const statement of STATEMENTS) await sql.raw(statement).execute(database);
      await expect(assertMysqlSchema(database)).rejects.toThrow('lacks 0001-schema');
      expect(await migrateMysql(database)).toContain('0001-schema');
      expect(await migrateMysql(database)).toEqual([]);
    }));

  test("a newer release's migration is tolerated only if it is marked compatible", async () => {
    await run("insert into migrations values ('9998-optional', 1), ('9999-required', 0)");
    await expect(assertMysqlSchema(server().operator.database)).rejects.toThrow('9999-required, which needs a newer');
    await run("delete from migrations where name = '9999-required'");
    await assertMysqlSchema(server().operator.database);
  });

  test.each(['utf8mb4_0900_ai_ci', 'utf8mb4_bin'])('the collation %s is rejected with a fix that works', (collation) =>
    withDatabase(collation, async (database) => {
      await sql`create table accounts (uid text)`.execute(database);
      const { message } = await migrateMysql(database).catch((error) => error);
      expect(message).toContain(`got ${collation}, allowed: utf8mb4_0900_bin`);
      for (const fix of message.match(/ALTER .*/g)) await sql.raw(fix).execute(database);
      await assertSupportedServer(database);
    }),
  );

  test.each(['', 'TRADITIONAL,NO_BACKSLASH_ESCAPES'])(
    "the SQL mode '%s' is rejected with a fix that works",
    async (mode) => {
      await run(`set global sql_mode = '${mode}'`);
      const settings = { ...server().settings('webhead'), MYSQL_REQUEST_MS_MAX: 60_000 };
      const { message } = await connectMysql(settings, { readOnly: true }).catch((error) => error);
      await run(message.split('Run: ')[1]);
      await assertSupportedServer(server().operator.database);
    },
  );

  test('a binary log of statements is rejected', () => {
    const facts = {
      version: '8.4.2',
      name: '',
      collation: 'utf8mb4_0900_bin',
      sqlMode: 'STRICT_ALL_TABLES',
      otherTables: null,
    };
    expect(serverProblems({ ...facts, binlogFormat: 'STATEMENT' })).toEqual([
      expect.stringContaining("binlog_format = 'ROW'"),
    ]);
  });

  test.each(['8.0.39', '10.11.6-MariaDB', '9.1.0'])('the version %s is rejected', (version) => {
    expect(serverProblems({ version, name: '', collation: '', sqlMode: '', otherTables: null })).toEqual([
      `MySQL version: got ${version}, allowed: 8.4. Use a MySQL 8.4 server`,
    ]);
  });
});
