/** Writes share flushes, and no client learns of a write before it is flushed. */

import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { openRecords } from '../../../../app/services/syncstorage/sqlite/database.ts';
import { createSqliteStore } from '../../../../app/services/syncstorage/sqlite/store.ts';
import { memoryTmpdir } from '../../../../tools/rigs/memory-tmpdir.ts';
import { NODE, type SendRequest, START, serveStore } from './support/storage-service.ts';

let folder: string;
let service: ReturnType<typeof serveStore>;
/** The flushes that have started. Each ends when the test says so. */
let flushes: PromiseWithResolvers<void>[];
/** The names of the requests that have ended. */
let ended: string[];

beforeEach(() => {
  folder = mkdtempSync(join(memoryTmpdir(), 'flusher-'));
  flushes = [];
  ended = [];
  const flushFile = () => {
    const flush = Promise.withResolvers<void>();
    flushes.push(flush);
    return flush.promise;
  };
  const options = { address: NODE, quotaBytes: undefined, now: () => START / 10, flushFile };
  service = serveStore(createSqliteStore(openRecords(join(folder, 'records.sqlite')), options), { ms: START }, {});
});
afterEach(async () => {
  jest.restoreAllMocks();
  await service.close();
  rmSync(folder, { recursive: true });
});

const track = <Result>(name: string, request: Promise<Result>) => request.finally(() => ended.push(name));
const put = (uid: number) => service.user(uid)('PUT', '/storage/tabs/a', { body: { payload: 'x' } });

/** Waits until the flush with this index has started, and until requests that do not need it have ended. */
async function reach(index: number): Promise<PromiseWithResolvers<void>> {
  while (flushes[index] === undefined) await nextIteration();
  for (let count = 0; count < 20; count += 1) await nextIteration();
  return flushes[index];
}

test.each<[string, (send: SendRequest) => Promise<unknown>]>([
  ['an upload', (send) => send('POST', '/storage/tabs', { body: [{ id: 'a' }] })],
  ['a part of a batch', (send) => send('POST', '/storage/tabs?batch=true', { body: [{ id: 'a' }] })],
  ['the deletion of a collection', (send) => send('DELETE', '/storage/tabs')],
  ['the deletion of everything', (send) => send('DELETE', '/storage')],
  ['a revocation of tokens', () => service.admin.revokeTokens(7, START)],
  ['a revocation of uploads', () => service.admin.revokeUploads(7)],
  ["the deletion of a user's data", () => service.admin.deleteData(7)],
])('%s is acknowledged only after its flush', async (_what, write) => {
  const writing = track('write', write(service.user(7)));
  const flush = await reach(0);
  expect(ended).toEqual([]);
  flush.resolve();
  await writing;
});

test("a user's read waits for the flush of that user's write, and another user's read does not", async () => {
  const writing = put(7);
  const flush = await reach(0);
  const reading = track('same user', service.user(7)('GET', '/info/collections'));
  await track('other user', service.user(8)('GET', '/info/collections'));
  await reach(0);
  expect(ended).toEqual(['other user']);
  flush.resolve();
  expect((await reading).json).toEqual({ tabs: (await writing).json });
});

test('writes during a flush are not covered by it, and share the next one', async () => {
  const first = track('first', put(1));
  const flush = await reach(0);
  const later = [2, 3, 4].map((uid) => track('later', service.admin.revokeTokens(uid, START)));
  flush.resolve();
  await first;
  const nextFlush = await reach(1);
  expect(ended).toEqual(['first']);
  nextFlush.resolve();
  await Promise.all(later);
  expect(flushes).toHaveLength(2);
});

test('a failed flush gives 503, and the next write moves the whole log into the database', async () => {
  const failing = put(7);
  (await reach(0)).reject(new Error('EIO'));
  expect((await failing).status).toBe(503);
  const later = put(8);
  (await reach(1)).resolve();
  expect((await later).status).toBe(200);
  expect(statSync(join(folder, 'records.sqlite-wal')).size).toBe(0);
});

test('a write whose flush failed is not shown until a flush succeeds', async () => {
  const read = () => service.user(7)('GET', '/storage/tabs');
  const failing = put(7);
  (await reach(0)).reject(new Error('EIO'));
  await failing;
  const refused = read();
  (await reach(1)).reject(new Error('EIO'));
  expect((await refused).status).toBe(503);
  const served = read();
  (await reach(2)).resolve();
  expect((await served).json).toEqual(['a']);
});

test("a user's read waits for the flush of an administrative deletion", async () => {
  const deleting = service.admin.deleteData(7);
  const flush = await reach(0);
  const reading = track('read', service.user(7)('GET', '/info/collections'));
  await track('other user', service.user(8)('GET', '/info/collections'));
  await reach(0);
  expect(ended).toEqual(['other user']);
  flush.resolve();
  await deleting;
  (await reach(1)).resolve();
  expect((await reading).json).toStrictEqual({});
});

test('health checks flush only for a test write, and fail until its flush succeeds', async () => {
  jest.spyOn(performance, 'now').mockReturnValue(0);
  const failing = expect(service.admin.ping()).rejects.toThrow('EIO');
  (await reach(0)).reject(new Error('EIO'));
  await failing;
  const recovering = service.admin.ping();
  (await reach(1)).resolve();
  await recovering;
  await service.admin.ping();
  expect(flushes).toHaveLength(2);
});
