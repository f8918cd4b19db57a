/** The storage service of 0.7.0, which knows no leases, shares its databases with the current one. */

import { join } from 'node:path';
import { expect, jest, test } from '@jest/globals';
import { useMysqlRecords } from '../app/services/syncstorage/support/mysql-records.ts';
import { type StorageProcess, startStorageProcess } from '../app/services/syncstorage/support/storage-process.ts';
import { tempDir } from '../support/temp-dir.ts';
import { fileOf, unpack } from './released.ts';

jest.setTimeout(120_000);

const META = '/storage/meta/global';
const UNFINISHED = { body: { payload: '{"syncID":"a","storageVersion":5}' } };
const FINISHED = { body: { payload: '{"syncID":"a","storageVersion":5,"engines":{}}' } };
const { settings } = useMysqlRecords();

function releasedProgram(): string {
  const folder = tempDir();
  for (const archive of ['services.tar.gz', 'box.tar.gz']) unpack(fileOf('0fb4384', archive), folder);
  return join(folder, 'syncstorage.js');
}

const holderOn = (service: StorageProcess) => service.user(1, { salt: 'holder' });
const readAsOther = async (service: StorageProcess) => (await service.user(1)('GET', META)).status;

test('on SQLite, a lease survives a crash, and 0.7.0 finishes the sync after a rollback', async () => {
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

test('on MySQL, both releases serve one first sync', async () => {
  await using cleanup = new AsyncDisposableStack();
  const { MYSQL_URL, MYSQL_ROLE_SECRET } = settings();
  const environment = { SYNCSTORAGE_MYSQL_URL: MYSQL_URL, SYNCSTORAGE_MYSQL_ROLE_SECRET: MYSQL_ROLE_SECRET };
  const start = async (program?: string) =>
    cleanup.adopt(await startStorageProcess(environment, program), async ({ stop }) => void (await stop()));
  const current = await start();
  const released = await start(releasedProgram());
  await holderOn(current)('PUT', META, UNFINISHED);
  expect((await holderOn(released)('PUT', '/storage/passwords/a', { body: { payload: 'a' } })).status).toBe(200);
  expect(await readAsOther(current)).toBe(503);
  expect((await holderOn(released)('PUT', META, FINISHED)).status).toBe(200);
  expect(await readAsOther(current)).toBe(200);
  expect((await current.user(1)('GET', '/storage/passwords')).json).toEqual(['a']);
  for (const service of [current, released]) expect((await fetch(`${service.url()}/__heartbeat__`)).status).toBe(200);
});
