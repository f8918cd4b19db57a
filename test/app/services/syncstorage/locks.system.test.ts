/** Tests that users whose rows another MySQL session has locked do not hold up other users. */

import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';
import { Kysely } from 'kysely';
import { query } from '../../../../app/services/syncstorage/mysql/database.ts';
import { openMysqlRecords } from '../../../../app/services/syncstorage/mysql/store.ts';
import { until } from '../../../../tools/waiting.ts';
import { SILENT } from '../../../support/store-fixture.ts';
import { useMysqlRecords } from './support/mysql-records.ts';
import { NODE, START, serveStore, WRONG_SIZES } from './support/storage-service.ts';

const CONNECTIONS = 4;
/** The service's statements that can wait for a lock. */
const WRITES = `select info from information_schema.processlist
  where user = 'syncstorage' and info regexp '^(insert|update|delete)'`;

const { server, settings, sql } = useMysqlRecords();
let service: ReturnType<typeof serveStore>;
beforeAll(async () => {
  const options = { address: NODE, quotaBytes: undefined, log: SILENT };
  const store = await openMysqlRecords({ ...options, settings: { ...settings(), MYSQL_CONNECTIONS_MAX: CONNECTIONS } });
  service = serveStore(store, { ms: START }, {});
});
afterAll(() => service.close());

async function post(uid: number, ids = ['a', 'b'], search = ''): Promise<number> {
  const body = ids.map((id) => ({ id, payload: 'x' }));
  return (await service.user(uid)('POST', `/storage/tabs${search}`, { body })).status;
}

let lastUid = 0;
async function createUsers(count: number): Promise<number[]> {
  const uids = Array.from({ length: count }, (_, index) => lastUid + 1 + index);
  lastUid += count;
  for (const uid of uids) await post(uid, ['a', 'b', 'z']);
  return uids;
}

const userRow = (uid: number) => `users where uid = ${uid}`;
const collectionRow = (uid: number) => `collections where uid = ${uid} and name = 'tabs'`;
const recordRow = (uid: number, id = 'a') =>
  `records where collection = (select number from ${collectionRow(uid)}) and id = '${id}'`;

/** Holds the locks at MySQL's default isolation level, at which a lock on a missing row covers its gap. */
function whileLocked<Result>(locks: readonly string[], work: () => Promise<Result>): Promise<Result> {
  return server()
    .operator.database.connection()
    .execute(async (holder) => {
      await query(holder, 'set transaction isolation level repeatable read');
      await query(holder, 'begin');
      for (const lock of locks) await query(holder, `select 1 from ${lock}`);
      return work().finally(() => query(holder, 'rollback'));
    });
}

const untilWaiting = (count: number) => until('lock waits', async () => (await sql(WRITES)).length >= count);
const lockUser = (uid: number) => `${userRow(uid)} for update`;
const remove = async (uid: number) => (await service.user(uid)('DELETE', '/storage/tabs/a')).status;
const claim = async (uid: number) =>
  (await service.user(uid, { fxa_uid: `user${uid}` })('GET', '/info/collections')).status;

test.each<[string, (uid: number) => string, (uid: number) => Promise<unknown>, unknown]>([
  ['uploads of locked users', lockUser, post, 200],
  ['batches of locked users', lockUser, (uid) => post(uid, ['a'], '?batch=true'), 202],
  ['revocations of locked users', lockUser, (uid) => service.admin.revokeUploads(uid), undefined],
  ['reads that store the owners of locked users', lockUser, claim, 200],
  ['uploads to locked collections', (uid) => `${collectionRow(uid)} for share`, post, 200],
  ['uploads of records with shared locks', (uid) => `${recordRow(uid)} for share`, post, 200],
  ['uploads of records with exclusive locks', (uid) => `${recordRow(uid)} for update`, post, 200],
  ['deletions of locked records', (uid) => `${recordRow(uid)} for share`, remove, 200],
])('%s wait on half of the connections, and succeed later', async (_name, lockOf, send, expected) => {
  const [other = 0, ...locked] = await createUsers(1 + 2 * CONNECTIONS);
  await sql(`update users set owner = null where uid in (${locked}) and ${send === claim}`);
  const waiting = await whileLocked(locked.map(lockOf), async () => {
    const requests = locked.map((uid) => send(uid));
    await untilWaiting(2);
    expect([await post(other), await remove(other)]).toEqual([200, 200]);
    await service.admin.ping();
    expect((await sql(WRITES)).length).toBeLessThanOrEqual(2);
    return requests;
  });
  expect(await Promise.all(waiting)).toEqual(locked.map(() => expected));
  expect(await sql(WRONG_SIZES)).toEqual([]);
});

test('a shared transaction commits without the user whose record has a shared lock', async () => {
  const [first = 0, locked = 0, ...others] = await createUsers(8);
  const countCommits = async () => Number((await sql("show global status like 'Com_commit'"))[0]?.['Value']);
  const { waiting } = await whileLocked([`${recordRow(locked)} for share`], async () => {
    const before = await countCommits();
    const [firstUpload, upload, ...uploads] = [first, locked, ...others].map((uid) => post(uid));
    expect(await Promise.all([firstUpload, ...uploads])).toEqual(Array(7).fill(200));
    // After a lock wait timeout, each upload would have had its own commit.
    expect((await countCommits()) - before).toBeLessThan(7);
    return { waiting: upload };
  });
  expect(await waiting).toBe(200);
});

test('inserts into locked gaps leave a connection for reads, and give way to other uploads', async () => {
  const [other = 0, ...locked] = await createUsers(1 + CONNECTIONS);
  const gaps = locked.map((uid) => `${recordRow(uid, 'm')} for share`);
  const waiting = await whileLocked(gaps, async () => {
    const requests = locked.map((uid) => post(uid, ['m', 'n']));
    expect(await post(other)).toBe(200);
    await untilWaiting(2);
    expect((await sql(WRITES)).length).toBeLessThan(CONNECTIONS);
    return requests;
  });
  expect(await Promise.all(waiting)).toEqual([200, 200, 200, 200]);
});

test("the cleaner skips a locked record, and removes other users' expired records", async () => {
  const [locked = 0, other = 0] = await createUsers(2);
  for (const uid of [locked, other]) await service.user(uid)('PUT', '/storage/tabs/a', { body: { ttl: 0 } });
  await whileLocked([`${recordRow(locked)} for share`], () => service.admin.clean());
  expect(await sql(`select id from ${recordRow(locked)}`)).toEqual([{ id: 'a' }]);
  expect(await sql(`select id from ${recordRow(other)}`)).toEqual([]);
});

test('writes that freeze keep their users locked on all but one connection, until MySQL closes those', async () => {
  const [reader = 0, first = 0, second = 0, third = 0, queued = 0] = await createUsers(5);
  const findUnlocked = () => sql(`select uid from users where uid > ${reader} order by uid for update skip locked`);
  const resumed = Promise.withResolvers<void>();
  let frozen = 0;
  const { executeQuery } = Kysely.prototype;
  const spy = jest.spyOn(Kysely.prototype, 'executeQuery').mockImplementation(async function (this: unknown, query) {
    // This statement follows the one that locks the user.
    if ((query as { sql: string }).sql.includes('as batchCount')) {
      frozen += 1;
      await resumed.promise;
    }
    return executeQuery.call(this, query as never);
  });
  const removeAll = async (uid: number) => (await service.user(uid)('DELETE', '/storage')).status;
  const requests = [remove(first), removeAll(second), post(third, ['new'], '?batch=true')];
  try {
    await until('three frozen writes', () => frozen === 3);
    requests.push(remove(queued));
    expect((await service.user(reader)('GET', '/storage/tabs/a')).status).toBe(200);
    expect(await findUnlocked()).toEqual([{ uid: queued }]);
    await until('MySQL to release the locks', async () => (await findUnlocked()).length === 4);
  } finally {
    spy.mockRestore();
    resumed.resolve();
  }
  expect(await Promise.all(requests)).toEqual([503, 503, 503, 200]);
});
