/** Two storage processes, whose clocks are a day fast and a day slow, serve one real MySQL database. */

import { setTimeout as wait } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { DAY_MS } from '../../../../app/platform/durations.ts';
import { query } from '../../../../app/services/syncstorage/mysql/database.ts';
import { openMysqlRecords } from '../../../../app/services/syncstorage/mysql/store.ts';
import type { AdminOperations } from '../../../../app/services/syncstorage/ports.ts';
import { until } from '../../../../tools/waiting.ts';
import { SEED } from '../../../support/seed.ts';
import { SILENT } from '../../../support/store-fixture.ts';
import { ConcurrentDevices, type TrySend } from './support/concurrent-devices.ts';
import { useMysqlRecords } from './support/mysql-records.ts';
import { type StorageProcess, startStorageProcess } from './support/storage-process.ts';
import { NODE, type SendRequest, WRONG_SIZES } from './support/storage-service.ts';

const LARGE_PAYLOAD = 'x'.repeat(2_600_000);
const WRITES_BETWEEN_FAULTS = 30;

const { server, settings, sql } = useMysqlRecords();
let fast: StorageProcess;
let slow: StorageProcess;
/** Acts as a third instance, which receives the dbwriters' calls and cleans. */
let admin: AdminOperations;

const startInstance = (skewMs: number) => {
  const skew = encodeURIComponent(`const now = Date.now; Date.now = () => now() + ${skewMs};`);
  return startStorageProcess({
    NODE_OPTIONS: `--max-semi-space-size=2 --import=data:text/javascript,${skew}`,
    SYNCSTORAGE_MYSQL_URL: settings().MYSQL_URL,
    SYNCSTORAGE_MYSQL_ROLE_SECRET: settings().MYSQL_ROLE_SECRET,
    SYNCSTORAGE_MYSQL_REQUEST_MS_MAX: '60000',
    SYNCSTORAGE_QUOTA_MIB: '6',
  });
};
beforeAll(async () => {
  [fast, slow] = await Promise.all([startInstance(DAY_MS), startInstance(-DAY_MS)]);
  ({ admin } = await openMysqlRecords({ settings: settings(), address: NODE, quotaBytes: undefined, log: SILENT }));
});
afterAll(async () => {
  await admin.close();
  expect(await Promise.all([fast.stop(), slow.stop()])).toEqual([0, 0]);
});

/** Sends a request to both instances at once, with its own name for `NAME`. @returns the sorted status codes */
async function onBoth(uid: number, ...[method, path, options]: Parameters<SendRequest>): Promise<number[]> {
  const sent = [fast, slow].map(({ user }, index) => user(uid)(method, path.replace('NAME', `n${index}`), options));
  return (await Promise.all(sent)).map(({ status }) => status).sort();
}
const rowsOf = (count: number, row: (index: number) => string) =>
  Array.from({ length: count }, (_, index) => row(index));

test('of two simultaneous fresh starts, one gets the lease, and both instances know which', async () => {
  const body = { payload: '{"syncID":"a","storageVersion":5}' };
  for (let uid = 1001; uid <= 1050; uid += 1) {
    const starts = [fast, slow].map(({ user }, index) =>
      user(uid, { salt: String(index) })('PUT', '/storage/meta/global', { body }),
    );
    const statuses = (await Promise.all(starts)).map(({ status }) => status);
    expect(statuses.toSorted()).toEqual([200, 503]);
    const reads = [slow, fast].map(({ user }, index) =>
      user(uid, { salt: String(index) })('GET', '/storage/meta/global'),
    );
    expect((await Promise.all(reads)).map(({ status }) => status)).toEqual(statuses);
  }
});

test('a request waits on one instance while the holder renews its lease on the other', async () => {
  const holder = fast.user(1100, { salt: 'holder' });
  const putMeta = (payload: string) => holder('PUT', '/storage/meta/global', { body: { payload } });
  await putMeta('{"syncID":"a"}');
  const waiting = ['a', 'b', 'c', 'd'].map((salt) => slow.user(1100, { salt })('GET', '/info/collections'));
  for (let index = 0; index < 300; index += 1) await holder('PUT', `/storage/passwords/p${index}`, { body: {} });
  const finished = await putMeta('{"syncID":"a","engines":{"passwords":{}}}');
  expect(await Promise.all(waiting)).toMatchObject(Array(4).fill({ status: 200, json: { meta: finished.json } }));
});

test("a new user's conditional write and a batch's commit each have one winner", async () => {
  const headers = { 'x-if-unmodified-since': '0' };
  expect(await onBoth(1, 'PUT', '/storage/meta/global', { body: {}, headers })).toEqual([200, 412]);
  const { batch } = (await fast.user(1)('POST', '/storage/tabs?batch=true', { body: [] })).json as { batch: string };
  expect(await onBoth(1, 'POST', `/storage/tabs?batch=${batch}&commit=true`, { body: [] })).toEqual([200, 400]);
});

test('only one instance gets the last of the quota, the collections and the batches', async () => {
  const body = { payload: LARGE_PAYLOAD };
  await fast.user(2)('PUT', '/storage/tabs/a', { body });
  expect(await onBoth(2, 'PUT', '/storage/tabs/NAME', { body })).toEqual([200, 403]);
  await sql(`insert into collections (uid, name, modified) values ${rowsOf(98, (index) => `(2, 'c${index}', 1)`)}`);
  expect(await onBoth(2, 'POST', '/storage/NAME', { body: [] })).toEqual([200, 403]);
  await sql(`insert into batches values ${rowsOf(199, (index) => `('b${index}', 2, 'tabs', 1e12, 0, 0, 0)`)}`);
  expect(await onBoth(2, 'POST', '/storage/tabs?batch=true', { body: [] })).toEqual([202, 503]);
});

test("records expire by the database's clock, and racing cleaners count each once", async () => {
  await slow.user(3)('PUT', '/storage/tabs/live', { body: { payload: 'x', ttl: 3600 } });
  await fast.user(3)('PUT', '/storage/tabs/expired', { body: { payload: 'xx', ttl: 0 } });
  expect(await onBoth(3, 'GET', '/storage/tabs/live')).toEqual([200, 200]);
  expect(await onBoth(3, 'GET', '/storage/tabs/expired')).toEqual([404, 404]);
  await Promise.all([admin.clean(), admin.clean(), admin.clean()]);
  expect([...(await admin.usageOf(3))]).toEqual([['tabs', 1]]);
});

test('revocations and deletions apply at once on instances that have cached the user', async () => {
  expect(await onBoth(4, 'PUT', '/storage/tabs/NAME', { body: {} })).toEqual([200, 200]);
  expect(await onBoth(4, 'GET', '/info/collections')).toEqual([200, 200]);
  await admin.revokeUploads(4);
  expect(await onBoth(4, 'PUT', '/storage/tabs/NAME', { body: {} })).toEqual([401, 401]);
  await admin.deleteData(4);
  expect((await slow.user(4)('GET', '/info/collections')).text).toBe('{}');
  await admin.revokeTokens(4, Number.MAX_SAFE_INTEGER);
  expect(await onBoth(4, 'GET', '/info/collections')).toEqual([401, 401]);
});

test('40 users who upload and download the largest records at once take bounded memory', async () => {
  const before = slow.peakMegabytes();
  const requests: Parameters<SendRequest>[] = [
    ['PUT', '/storage/large/a', { body: { payload: LARGE_PAYLOAD } }],
    ['GET', '/storage/large/a'],
    ['GET', '/storage/large?full=1'],
  ];
  for (const request of requests) {
    // The instance sheds load with 503, or by closing the connection.
    const isServed = async (uid: number) =>
      (
        await slow
          .user(uid)(...request)
          .catch(() => undefined)
      )?.status === 200;
    const serve = (index: number) => until('a 200', () => isServed(100 + index), { intervalMs: 1000 + 100 * index });
    await Promise.all(Array.from({ length: 40 }, (_, index) => serve(index)));
  }
  expect(slow.peakMegabytes() - before).toBeLessThan(120);
});

test('a commit that is killed after copying its records stays invisible, and the other instance can repeat it', async () => {
  const send = slow.user(5);
  await send('PUT', '/storage/tabs/old', { body: {} });
  const { batch } = (await send('POST', '/storage/tabs?batch=true', { body: [{ id: 'a' }] })).json as { batch: string };
  const commit = ['POST', `/storage/tabs?batch=${batch}&commit=true`, { body: [{ id: 'b' }] }] as const;
  await server()
    .operator.database.transaction()
    .execute(async (transaction) => {
      await query(transaction, 'select * from collections where uid = 5 for update');
      const killed = fast
        .user(5)(...commit)
        .catch(() => 'killed');
      const blocked = "select 1 from information_schema.processlist where info like 'update json_table%'";
      await until('the last statement', async () => (await sql(blocked)).length > 0);
      expect((await send('GET', '/storage/tabs')).json).toEqual(['old']);
      await fast.kill();
      expect(await killed).toBe('killed');
    });
  await fast.start();
  expect((await send('GET', '/storage/tabs')).json).toEqual(['old']);
  expect((await send(...commit)).status).toBe(200);
  expect((await send('GET', '/storage/tabs')).json).toEqual(['b', 'a', 'old']);
});

/** Returns a seeded source of integers below a bound. */
async function randomOf(stream: number): Promise<(bound: number) => number> {
  const values = await fc.sample(fc.noBias(fc.nat()), { seed: SEED + stream, numRuns: 1000 });
  let drawn = 0;
  return (bound) => (values[drawn++ % values.length] ?? 0) % bound;
}

function balance(uid: number, random: (bound: number) => number): TrySend {
  return async (...request) => {
    const response = await (random(2) === 0 ? fast : slow)
      .user(uid)(...request)
      .catch(() => undefined);
    if (response !== undefined && response.status !== 503) return response;
    if (response !== undefined) expect(response.headers['retry-after']).toBe('10');
    return wait(200, undefined);
  };
}

async function restartMysql(): Promise<void> {
  await server().kill();
  // An instance must also be able to start during the outage.
  await slow.kill().then(slow.start);
  for (const path of ['/info/collections', '/info/quota', '/storage/meta/global', '/storage/tabs'])
    expect(await onBoth(1, 'GET', path)).toEqual([503, 503]);
  expect(await onBoth(1, 'DELETE', '/storage/tabs/a')).toEqual([503, 503]);
  await server().start();
  await until('recovery', async () => String(await onBoth(1, 'GET', '/info/collections')) === '200,200');
}

test(`concurrent devices fit the model while instances and MySQL are killed (seed ${SEED})`, async () => {
  const users = [10, 20].map((uid) => ({ uid, devices: new ConcurrentDevices() }));
  let isRunning = true;
  const runDevice = async ({ uid, devices }: (typeof users)[number], number: number) => {
    const random = await randomOf(uid + number);
    const send = balance(uid, random);
    while (isRunning) {
      if (number === 0) await devices.poll(send);
      else if (number === 1) await devices.race(send);
      else await devices.upload(send, 1 + random(3));
      await wait(random(20));
    }
  };
  const injectFaults = async () => {
    const random = await randomOf(0);
    const writes = () => Math.min(...users.map(({ devices }) => devices.times.size));
    const progress = () => {
      const goal = writes() + WRITES_BETWEEN_FAULTS + random(WRITES_BETWEEN_FAULTS);
      return until('more writes', () => !isRunning || writes() >= goal);
    };
    for (const fault of [() => fast.kill().then(fast.start), restartMysql, () => slow.kill().then(slow.start)])
      await progress().then(fault);
    await progress();
  };
  const tasks = [injectFaults(), ...users.flatMap((user) => [0, 1, 2, 3].map((number) => runDevice(user, number)))];
  await Promise.race(tasks).catch(() => undefined);
  isRunning = false;
  await Promise.allSettled(tasks);
  await Promise.all(tasks);
  for (const { uid, devices } of users) await devices.verify(fast.user(uid));
  expect(await sql(WRONG_SIZES)).toEqual([]);
}, 300_000);
