/** Runs the protocol suite on real MySQL, and tests what only that store does. */

import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';
import { Kysely } from 'kysely';
import { query } from '../../../../../app/services/syncstorage/mysql/database.ts';
import { openMysqlRecords } from '../../../../../app/services/syncstorage/mysql/store.ts';
import type { RecordStore } from '../../../../../app/services/syncstorage/ports.ts';
import { until } from '../../../../../tools/waiting.ts';
import { setUnfriendlyDefaults } from '../../../../support/mysql.ts';
import { SILENT } from '../../../../support/store-fixture.ts';
import { useMysqlRecords } from '../support/mysql-records.ts';
import { NODE, type OpenService, START, serveStore } from '../support/storage-service.ts';
import { describeProtocol } from './suite.ts';

const { server, sql, settings, setUp } = useMysqlRecords();
beforeAll(() => setUnfriendlyDefaults(server()));
const clock = { ms: START };
const openStore = (quotaBytes?: number) =>
  openMysqlRecords({
    settings: settings(),
    address: NODE,
    quotaBytes,
    log: SILENT,
    now: () => Math.floor(clock.ms / 10),
  });
/** By quota. Stores hold no data, so tests share them to save connecting. */
const stores = new Map<number | undefined, RecordStore>();
afterAll(() => Promise.all([...stores.values()].map(({ admin }) => admin.close())));

const open: OpenService = async (options = {}) => {
  for (const found of (await sql('show tables')).flatMap(Object.values)) {
    const table = found.replace('lost_', '');
    if (table !== found) await sql(`alter table ${found} rename to ${table}`);
    if (table !== 'versions') await sql(`delete from ${table}`);
  }
  clock.ms = START;
  const store = stores.get(options.quotaBytes) ?? (await openStore(options.quotaBytes));
  stores.set(options.quotaBytes, store);
  const service = serveStore(store, clock, options);
  return { ...service, sql, close: async () => void (await service.app.close()) };
};

describeProtocol(open);

test.each([
  [
    'an interrupted import',
    'alter table versions rename to gone',
    'alter table gone rename to versions',
    /lacks table versions/,
  ],
  [
    'a missing table',
    'alter table batches rename to gone',
    'alter table gone rename to batches',
    /lacks table batches/,
  ],
  [
    'a newer schema',
    "insert into versions values ('9', 0)",
    "delete from versions where name = '9'",
    /needs a newer release/,
  ],
  [
    'small packets',
    'set global max_allowed_packet = 4194304',
    'set global max_allowed_packet = default',
    /got 4194304/,
  ],
  ['a replica', 'set global super_read_only = on', 'set global read_only = off', /read-only/],
])('%s is refused by the setup, and gets 503 until it is fixed', async (_name, damage, repair, message) => {
  await sql(damage);
  await using cleanup = new AsyncDisposableStack();
  const service = cleanup.adopt(serveStore(await openStore(), clock, {}), ({ close }) => close());
  const read = () => service.user(99)('GET', '/storage/meta/global');
  try {
    await expect(setUp()).rejects.toThrow(message);
    expect(await read()).toMatchObject({ status: 503, headers: { 'retry-after': '10' } });
  } finally {
    await sql(repair);
  }
  await until('the store', async () => (await read()).status === 404);
});

test('an interrupted setup resumes, and a finished one changes nothing', async () => {
  await sql('delete from versions');
  await sql('drop table batchRecords');
  expect([await setUp(), await setUp()]).toEqual([
    ['0001-records', '0002-owners', '0003-leases', '0004-sign-outs'],
    [],
  ]);
});

test('simultaneous reads of info/collections each get their own collections and revocation', async () => {
  await using cleanup = new AsyncDisposableStack();
  const service = cleanup.adopt(await open(), ({ close }) => close());
  for (const uid of [1, 2, 3]) await service.user(uid)('PUT', `/storage/of${uid}/a`, { body: {} });
  await sql(`update users set revokedBefore = ${START + 1} where uid = 2`);
  const responses = await Promise.all(
    [1, 2, 3, 4].map((uid) => service.user(uid, { valid_at: START })('GET', '/info/collections')),
  );
  expect(responses.map(({ status, text }) => (status === 200 ? text : status))).toEqual([
    '{"of1":1700000000.00}',
    401,
    '{"of3":1700000000.00}',
    '{}',
  ]);
});

test('requests take few statements, and do not scan a large collection', async () => {
  await using cleanup = new AsyncDisposableStack();
  const send = cleanup.adopt(await open(), ({ close }) => close()).user(7);
  const body = Array.from({ length: 100 }, (_, index) => ({ id: `r${index}`, payload: 'x' }));
  await send('POST', '/storage/tabs', { body });
  await sql(`insert into records (collection, id, modified)
    select a.collection, concat(a.id, b.id), a.modified from records a, records b`);
  const counter = async (name: string) => Number((await sql(`show global status like '${name}'`))[0]?.['Value']);
  const scanned = async () => (await counter('Handler_read_next')) + (await counter('Handler_read_prev'));
  const statementsOf = async (...request: Parameters<typeof send>) => {
    // Opens a connection if the idle ones have been closed.
    await send('GET', '/info/collections');
    const rows = await scanned();
    const statements = await counter('Questions');
    expect((await send(...request)).status).toBeLessThan(300);
    const count = (await counter('Questions')) - statements - 1;
    const rowsRead = (await scanned()) - rows;
    return rowsRead < 1000 ? count : `read ${rowsRead} rows`;
  };
  const middle = async (order: string) => {
    const { headers } = await send('GET', `/storage/tabs?sort=${order}&limit=5000`);
    return statementsOf(
      'GET',
      `/storage/tabs?full=1&newer=1&sort=${order}&limit=10&offset=${headers['x-weave-next-offset']}`,
    );
  };
  expect({
    info: await statementsOf('GET', '/info/collections'),
    record: await statementsOf('GET', '/storage/tabs/r5'),
    ids: await statementsOf('GET', '/storage/tabs?full=1&ids=r5,r6'),
    pages: [await middle('oldest'), await middle('newest'), await middle('index')],
    upload: await statementsOf('POST', '/storage/tabs', { body }),
    replacement: await statementsOf('POST', '/storage/tabs', { body: body.slice(0, 1) }),
    shared: await statementsOf('POST', '/storage/tabs', { body: body.slice(0, 2) }),
    staging: await statementsOf('POST', '/storage/tabs?batch=true', { body }),
    poll: await statementsOf('GET', '/storage/tabs?full=1&newer=1700000000.01&limit=1000'),
    longPoll: await statementsOf('GET', '/storage/tabs?full=1&newer=1700000000.00&limit=1000'),
    deletion: await statementsOf('DELETE', '/storage/tabs?ids=r5,r6'),
  }).toEqual({
    info: 1,
    record: 1,
    ids: 1,
    pages: [1, 1, 1],
    upload: 6,
    replacement: 2,
    shared: 5,
    staging: 6,
    poll: 1,
    longPoll: 1,
    deletion: 6,
  });
});

test.each([
  ['another write', 'update collections c, users u set c.modified = c.modified + 1, u.modified = u.modified + 1', 412],
  ['a revocation of tokens', `update users set revokedBefore = ${START + 1}`, 401],
  ['a revocation of uploads', `update users set revokedAt = ${START / 10}`, 401],
  ['a batch that fills the quota', `insert into batches values ('b', 1, 'forms', ${START / 10}, 1, 9800, 0)`, 403],
])('replacing a record respects %s that commits while it waits for the lock', async (_name, change, expected) => {
  await using cleanup = new AsyncDisposableStack();
  const send = cleanup.adopt(await open({ quotaBytes: 10_000 }), ({ close }) => close()).user(1, { valid_at: START });
  const first = await send('PUT', '/storage/tabs/a', { body: { payload: 'old' } });
  const headers = { 'x-if-unmodified-since': String(first.headers['x-last-modified']) };
  const { response } = await server()
    .operator.database.transaction()
    .execute(async (transaction) => {
      await query(transaction, 'select uid from users for update');
      const waiting = send('POST', '/storage/tabs', { body: [{ id: 'a', payload: 'new and longer' }], headers });
      const isWaiting = "select 1 from information_schema.processlist where info like 'update users u straight_join%'";
      await until('the update', async () => (await sql(isWaiting)).length > 0);
      await query(transaction, change);
      return { response: waiting };
    });
  expect((await response).status).toBe(expected);
  expect(await sql('select cast(payload as char) as payload from records')).toEqual([{ payload: 'old' }]);
});

test('a list is complete and in order if its large records come first, last or alone', async () => {
  await using cleanup = new AsyncDisposableStack();
  const send = cleanup.adopt(await open(), ({ close }) => close()).user(1);
  const sizes = [250_000, 20_000, ...Array(60).fill(10), 300_000, ...Array(30).fill(10), 250_000, 20_000];
  const body = sizes.map((size, index) => ({ id: `r${100 + index}`, payload: 'x'.repeat(size) }));
  await send('POST', '/storage/tabs', { body });
  expect((await send('GET', '/storage/tabs?full=1&sort=oldest')).json).toMatchObject(body);
  expect((await send('GET', '/storage/tabs?full=1&sort=newest')).json).toMatchObject(body.toReversed());
});

test('a list reads no payload that it does not return, and few statements pass its small records', async () => {
  await using cleanup = new AsyncDisposableStack();
  const send = cleanup.adopt(await open(), ({ close }) => close()).user(1);
  const small = Array.from({ length: 50 }, (_, index) => ({ id: `s${index}`, payload: 'x' }));
  await send('POST', '/storage/tabs', { body: small });
  const ids = Array.from({ length: 10 }, (_, index) => `large${index}`);
  for (const id of ids) await send('PUT', `/storage/tabs/${id}`, { body: { payload: 'x'.repeat(2_000_000) } });
  const increaseOf = async (counter: string, query: string) => {
    const read = async () => Number((await sql(`show global status like '${counter}'`))[0]?.['Value']);
    const before = await read();
    expect((await send('GET', `/storage/tabs?full=1&${query}`)).status).toBe(200);
    return (await read()) - before;
  };
  const pagesFor = (query: string) => increaseOf('Innodb_buffer_pool_read_requests', query);
  const onePayload = await pagesFor('ids=large0');
  expect(await pagesFor('sort=index&older=1')).toBeLessThan(onePayload);
  expect(await pagesFor(`ids=${ids}`)).toBeLessThan(20 * onePayload);
  expect(await increaseOf('Questions', 'sort=oldest&limit=51')).toBeLessThan(12);
});

test('a download of ordinary records takes one statement for each page and its offset, and large ones one more', async () => {
  await using cleanup = new AsyncDisposableStack();
  const send = cleanup.adopt(await open(), ({ close }) => close()).user(1);
  for (let request = 0; request < 21; request += 1) {
    const sizeOf = (index: number) => (request === 15 && index < 3 ? 50_000 : 700);
    const body = Array.from({ length: 100 }, (_, index) => ({
      id: `r${request}-${index}`,
      payload: 'x'.repeat(sizeOf(index)),
    }));
    await send('POST', '/storage/history', { body });
  }
  const questions = async () => Number((await sql("show global status like 'Questions'"))[0]?.['Value']);
  const pages = [];
  for (let offset: unknown = ''; offset !== undefined;) {
    const before = await questions();
    const { headers, json } = await send(
      'GET',
      `/storage/history?full=1&sort=oldest&limit=1000${offset && `&offset=${offset}`}`,
    );
    const bytes = (json as { payload: string }[]).reduce((sum, { payload }) => sum + payload.length, 0);
    pages.push({ statements: (await questions()) - before - 1, bytes });
    offset = headers['x-weave-next-offset'];
  }
  expect(pages).toEqual([
    { statements: 1, bytes: 700_000 },
    { statements: 2, bytes: 847_900 },
    { statements: 1, bytes: 70_000 },
  ]);
});

test('a page of records that JSON escapes to six times their size can be listed', async () => {
  await using cleanup = new AsyncDisposableStack();
  const send = cleanup.adopt(await open(), ({ close }) => close()).user(1);
  const payload = '\u0001'.repeat(1048);
  for (let request = 0; request < 10; request += 1) {
    const body = Array.from({ length: 100 }, (_, index) => ({ id: `r${request}-${index}`, payload }));
    await send('POST', '/storage/history', { body });
  }
  expect((await send('GET', '/storage/history?full=1')).json).toHaveLength(1000);
});

test('a list whose large record is replaced between its two statements shows the new one, with its timestamp', async () => {
  await using cleanup = new AsyncDisposableStack();
  const send = cleanup.adopt(await open(), ({ close }) => close()).user(1);
  const other = cleanup.adopt(serveStore(await openStore(), clock, {}), ({ close }) => close()).user(1);
  await send('PUT', '/storage/tabs/a', { body: { payload: 'o'.repeat(300_000) } });
  const { executeQuery } = Kysely.prototype;
  const replace = jest.spyOn(Kysely.prototype, 'executeQuery').mockImplementation(async function (
    this: unknown,
    query,
  ) {
    if ((query as { sql: string }).sql.startsWith('select id, sortindex, payload'))
      await other('PUT', '/storage/tabs/a', { body: { payload: 'n'.repeat(400_000) } });
    return executeQuery.call(this, query as never);
  });
  const { json, headers } = await send('GET', '/storage/tabs?full=1').finally(() => replace.mockRestore());
  expect(json).toEqual([{ id: 'a', modified: 1_700_000_000.01, payload: 'n'.repeat(400_000) }]);
  expect(headers['x-last-modified']).toBe('1700000000.01');
});

test('a former writer answers no read, and works again once it is the writer', async () => {
  await using cleanup = new AsyncDisposableStack();
  const service = cleanup.adopt(await open(), ({ close }) => close());
  await service.user(1)('PUT', '/storage/meta/global', { body: {} });
  const paths = [
    '/storage/crypto/keys',
    '/storage/meta',
    '/storage/meta?full=1',
    '/info/collections',
    '/info/collection_counts',
    '/info/quota',
  ];
  for (const uid of [1, 2])
    for (const path of paths) {
      // This also prepares the list's statement while the server is writable.
      expect((await service.user(1)('GET', '/storage/meta?full=1')).status).toBe(200);
      await sql('set global super_read_only = on');
      const { status } = await service
        .user(uid)('GET', path)
        .finally(() => sql('set global read_only = off'));
      expect([uid, path, status]).toEqual([uid, path, 503]);
    }
});

test('a commit fails and keeps its batch if MySQL copies fewer records than were staged', async () => {
  await using cleanup = new AsyncDisposableStack();
  const send = cleanup.adopt(await open(), ({ close }) => close()).user(1);
  const body = ['a', 'b', 'c'].map((id) => ({ id, payload: 'x' }));
  const { batch } = (await send('POST', '/storage/tabs?batch=true', { body })).json as { batch: string };
  const commit = () => send('POST', `/storage/tabs?batch=${batch}&commit=true`, { body: [] });
  const { executeQuery } = Kysely.prototype;
  const skipRecord = jest.spyOn(Kysely.prototype, 'executeQuery').mockImplementation(function (this: unknown, query) {
    const { sql: text } = query as { sql: string };
    return executeQuery.call(this, {
      ...query,
      sql: text.replace('and sent.id between', "and sent.id != 'b' $&"),
    } as never);
  });
  expect((await commit().finally(() => skipRecord.mockRestore())).status).toBe(503);
  expect((await commit()).status).toBe(200);
  expect((await send('GET', '/info/collection_counts')).json).toEqual({ tabs: 3 });
});

test('the health check fails, and names the fix, if records cannot be stored', async () => {
  await sql('revoke insert on records from syncstorage');
  const { admin } = await openStore();
  try {
    await expect(admin.ping()).rejects.toThrow('grant the privileges');
  } finally {
    await setUp();
    await admin.close();
  }
});

test('the health check stores nothing', async () => {
  await (await open()).close();
  const { admin } = await openStore(1);
  await admin.ping().finally(admin.close);
  for (const table of ['users', 'collections', 'deletedCollections', 'records', 'batches', 'batchRecords'])
    expect(await sql(`select '${table}' from ${table}`)).toEqual([]);
});

test("the health check passes after one user's uploads have failed", async () => {
  await using cleanup = new AsyncDisposableStack();
  await (await open()).close();
  const options = { address: NODE, quotaBytes: 1000, log: SILENT };
  const store = await openMysqlRecords({ ...options, settings: { ...settings(), MYSQL_REQUEST_MS_MAX: 10_000 } });
  const service = cleanup.adopt(serveStore(store, clock, {}), ({ close }) => close());
  const put = async (body: object) => (await service.user(1)('PUT', '/storage/tabs/a', { body })).status;
  expect([await put({}), await put({ ttl: -1 }), await put({ payload: 'x'.repeat(2000) })]).toEqual([200, 400, 403]);
  await server()
    .operator.database.transaction()
    .execute(async (transaction) => {
      await query(transaction, 'select uid from users where uid = 1 for update');
      expect(await put({ payload: 'x' })).toBe(503);
      await service.admin.ping();
    });
});
