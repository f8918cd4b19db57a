/** The storage service of 0.10.0 shares its databases with the current one. */

import { join } from 'node:path';
import { expect, jest, test } from '@jest/globals';
import { useMysqlRecords } from '../app/services/syncstorage/support/mysql-records.ts';
import { type StorageProcess, startStorageProcess } from '../app/services/syncstorage/support/storage-process.ts';
import type { SendRequest } from '../app/services/syncstorage/support/storage-service.ts';
import { tempDir } from '../support/temp-dir.ts';
import { fileOf, unpack } from './released.ts';

jest.setTimeout(120_000);

const META = '/storage/meta/global';
const UNFINISHED = { body: { payload: '{"syncID":"a","storageVersion":5}' } };
const FINISHED = { body: { payload: '{"syncID":"a","storageVersion":5,"engines":{"passwords":{}}}' } };
const { settings, sql } = useMysqlRecords();

function releasedProgram(): string {
  const folder = tempDir();
  for (const archive of ['services.tar.gz', 'box.tar.gz']) unpack(fileOf('fb0b2c9', archive), folder);
  return join(folder, 'syncstorage.js');
}

const holderOn = (service: StorageProcess) => service.user(1, { salt: 'holder' });
const readAsOther = async (service: StorageProcess) => (await service.user(1)('GET', META)).status;

test('on SQLite, a lease survives a crash, and 0.10.0 finishes the sync after a rollback', async () => {
  await using cleanup = new AsyncDisposableStack();
  const current = cleanup.adopt(await startStorageProcess(), async ({ stop }) => void (await stop()));
  await holderOn(current)('PUT', META, UNFINISHED);
  await current.kill();
  await current.start();
  expect(await readAsOther(current)).toBe(503);
  await current.kill();

  const released = await startStorageProcess({ SYNCSTORAGE_SQLITE_FILE: current.file }, releasedProgram());
  const finished = await holderOn(released)('PUT', META, FINISHED).finally(released.stop);
  expect(finished.status).toBe(200);
  await current.start();
  expect(await readAsOther(current)).toBe(200);
});

async function startBothOnMysql(cleanup: AsyncDisposableStack) {
  const { MYSQL_URL, MYSQL_ROLE_SECRET } = settings();
  const environment = { SYNCSTORAGE_MYSQL_URL: MYSQL_URL, SYNCSTORAGE_MYSQL_ROLE_SECRET: MYSQL_ROLE_SECRET };
  const start = async (program?: string) =>
    cleanup.adopt(await startStorageProcess(environment, program), async ({ stop }) => void (await stop()));
  return { current: await start(), released: await start(releasedProgram()) };
}

test("on MySQL, 0.10.0 and this release obey each other's leases and takeovers", async () => {
  await using cleanup = new AsyncDisposableStack();
  const { current, released } = await startBothOnMysql(cleanup);
  for (const [uid, one, other] of [
    [2, current, released],
    [3, released, current],
  ] as const) {
    const statusOf = async (service: StorageProcess, salt: string, ...request: Parameters<SendRequest>) =>
      (await service.user(uid, { salt })(...request)).status;
    await statusOf(one, 'former', 'PUT', META, UNFINISHED);
    await statusOf(one, 'former', 'PUT', '/storage/clients/a', { body: {} });
    expect(await statusOf(other, 'successor', 'GET', META)).toBe(503);
    await sql(`update users set lease = json_set(lease, '$.holder.renewedAt', 0) where uid = ${uid}`);
    expect(await statusOf(other, 'successor', 'PUT', META, UNFINISHED)).toBe(200);

    const waiting = statusOf(current, 'third', 'GET', '/info/collections');
    expect(await statusOf(one, 'successor', 'PUT', '/storage/passwords/a', { body: {} })).toBe(200);
    expect([await statusOf(one, 'successor', 'PUT', META, FINISHED), await waiting]).toEqual([200, 200]);
    expect(await statusOf(one, 'former', 'DELETE', '/storage/passwords')).toBe(503);
    expect(await statusOf(released, 'third', 'DELETE', '/storage')).toBe(200);
  }
});

test("on MySQL, 0.10.0 renews a lease that names a session, and this release ends 0.10.0's leases after 50 s", async () => {
  await using cleanup = new AsyncDisposableStack();
  const { current, released } = await startBothOnMysql(cleanup);
  const statuses = [];
  for (const [uid, starter] of [
    [4, current],
    [5, released],
  ] as const) {
    const holder = { salt: 'holder', sid: 'a'.repeat(64) };
    await starter.user(uid, holder)('PUT', META, UNFINISHED);
    expect((await released.user(uid, holder)('PUT', '/storage/passwords/a', { body: {} })).status).toBe(200);
    const twoMinutesEarlier = "lease ->> '$.holder.renewedAt' - 12000";
    await sql(
      `update users set lease = json_set(lease, '$.holder.renewedAt', ${twoMinutesEarlier}) where uid = ${uid}`,
    );
    for (const reader of [current, released])
      statuses.push((await reader.user(uid, { sid: 'b'.repeat(64) })('GET', META)).status);
  }
  expect(statuses).toEqual([503, 404, 404, 404]);
});
