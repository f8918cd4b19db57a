/** Fault-injection tests for the storage service: SIGKILL, a full disk and a locked database. */

import { rmSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as wait } from 'node:timers/promises';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { createRandom } from '../../../../tools/prove/workload/random.ts';
import { until } from '../../../../tools/waiting.ts';
import { SEED } from '../../../support/seed.ts';
import { type StorageProcess, startStorageProcess } from './support/storage-process.ts';
import type { SendRequest } from './support/storage-service.ts';

const KILLS = 8;
const WRITERS = 4;
const RECORDS = 100;
const MIB = 1_048_576;
const HISTORY = '/storage/history';

let service: StorageProcess;
beforeEach(async () => {
  service = await startStorageProcess();
});
afterEach(async () => {
  expect(await service.stop()).toBe(0);
});

const records = (payload: string, { from = 0, count = RECORDS } = {}) =>
  Array.from({ length: count }, (_, index) => ({ id: `record${from + index}`, payload }));

/** Returns the distinct payloads of the user's records. */
async function payloadsOf(ask: SendRequest): Promise<readonly string[]> {
  const { json } = await ask('GET', `${HISTORY}?full=1`);
  const found = json as readonly { payload: string }[];
  expect([0, RECORDS]).toContain(found.length);
  return [...new Set(found.map(({ payload }) => payload))];
}

test(`writes are atomic and acknowledged writes survive ${KILLS} kills`, async () => {
  const users = Array.from({ length: WRITERS }, (_, index) => ({
    ask: service.user(index + 1),
    acknowledged: 0,
    sent: 0,
  }));
  const random = createRandom(SEED);
  for (let kill = 0; kill < KILLS; kill += 1) {
    const sentBefore = users.map(({ sent }) => sent);
    const writing = users.map(async (user) => {
      for (;;) {
        user.sent += 1;
        const response = await user.ask('POST', HISTORY, { body: records(String(user.sent)) }).catch(() => undefined);
        if (response === undefined) return;
        expect(response.status).toBe(200);
        user.acknowledged = user.sent;
      }
    });
    await until('a write by each user', () =>
      users.every(({ acknowledged }, index) => acknowledged > (sentBefore[index] ?? 0)),
    );
    await wait(100 + random.below(300));
    await service.kill();
    await Promise.all(writing);
    await service.start();
    for (const { ask, acknowledged, sent } of users) {
      const payloads = await payloadsOf(ask);
      expect(payloads.length).toBeLessThanOrEqual(1);
      // The last write may have been stored even though its response was lost.
      expect([acknowledged, sent]).toContain(Number(payloads[0] ?? 0));
    }
  }
});

test('an open batch survives a kill and stays invisible until its commit', async () => {
  const ask = service.user(1);
  const before = await ask('GET', '/info/collections');
  const first = await ask('POST', `${HISTORY}?batch=true`, { body: records('new', { count: 60 }) });
  expect(first.status).toBe(202);
  await service.kill();
  await service.start();
  expect((await ask('GET', '/info/collections')).text).toBe(before.text);
  expect(await payloadsOf(ask)).toEqual([]);
  const { batch } = first.json as { batch: string };
  const last = await ask('POST', `${HISTORY}?batch=${encodeURIComponent(batch)}&commit=true`, {
    body: records('new', { from: 60, count: 40 }),
  });
  expect(last.status).toBe(200);
  expect(await payloadsOf(ask)).toEqual(['new']);
});

test('a batch is complete after a kill during its commit', async () => {
  const ask = service.user(1);
  let batch = 'true';
  for (let from = 0; from < 10_000; from += RECORDS) {
    const { json } = await ask('POST', `${HISTORY}?batch=${batch}`, { body: records('x'.repeat(2000), { from }) });
    ({ batch } = json as { batch: string });
  }
  const file = new DatabaseSync(service.file, { readOnly: true, timeout: 5000 });
  const applied = () => Number(file.prepare('SELECT count(*) AS count FROM records').get()?.['count']);
  const committing = ask('POST', `${HISTORY}?batch=${batch}&commit=true`, { body: [] }).catch(() => undefined);
  while (applied() === 0) await wait(1);
  await service.kill();
  await committing;
  file.close();
  await service.start();
  expect((await ask('GET', '/info/collection_counts')).text).toBe('{"history":10000}');
});

test('on a full disk, writes get 503 while reads succeed, and writes resume once there is space', async () => {
  const ask = service.user(1);
  expect((await ask('POST', HISTORY, { body: records('first') })).status).toBe(200);
  service.limitFiles(MIB);
  const refused = await ask('POST', HISTORY, { body: records('x'.repeat(20_000)) });
  expect(refused).toMatchObject({ status: 503, text: '0', headers: { 'retry-after': expect.stringMatching(/^\d+$/) } });
  expect(await payloadsOf(ask)).toEqual(['first']);
  service.limitFiles(undefined);
  expect((await ask('POST', HISTORY, { body: records('second') })).status).toBe(200);
  expect(await payloadsOf(ask)).toEqual(['second']);
});

test('once the log and its index are deleted, writes and the heartbeat fail, and earlier writes survive a kill', async () => {
  expect((await service.user(1)('POST', HISTORY, { body: records('first') })).status).toBe(200);
  for (const suffix of ['-wal', '-shm']) rmSync(service.file + suffix);
  expect((await service.user(2)('POST', HISTORY, { body: records('second') })).status).toBe(503);
  expect((await service.user(1)('DELETE', HISTORY)).status).toBe(503);
  expect((await fetch(`${service.url()}/__heartbeat__`)).status).toBe(503);
  await service.kill();
  await service.start();
  expect(await payloadsOf(service.user(1))).toEqual(['first']);
});

test("a write waits for another program's lock", async () => {
  const ask = service.user(1);
  expect((await ask('PUT', `${HISTORY}/one`, { body: { payload: 'before' } })).status).toBe(200);
  const backup = new DatabaseSync(service.file);
  backup.exec('BEGIN IMMEDIATE');
  const writing = ask('PUT', `${HISTORY}/one`, { body: { payload: 'after' } });
  expect(await Promise.race([writing, wait(500, 'waits')])).toBe('waits');
  backup.exec('COMMIT');
  backup.close();
  expect((await writing).status).toBe(200);
});

test('one of two concurrent conditional writes gets 412, and succeeds after reading the change', async () => {
  const device = (name: string) => ({ name, ask: service.user(1), readUpTo: '0', seen: new Set<string>() });
  const devices = [device('laptop'), device('phone')] as const;
  const write = async ({ name, ask, readUpTo }: ReturnType<typeof device>, round: number) =>
    ask('POST', HISTORY, {
      body: [{ id: `${name}${round}`, payload: name }],
      headers: { 'x-if-unmodified-since': readUpTo },
    });
  const read = async (one: ReturnType<typeof device>) => {
    const { json, headers } = await one.ask('GET', `${HISTORY}?newer=${one.readUpTo}`);
    for (const id of json as string[]) one.seen.add(id);
    one.readUpTo = String(headers['x-last-modified']);
  };
  for (let round = 0; round < 20; round += 1) {
    const responses = await Promise.all(devices.map((one) => write(one, round)));
    expect(responses.map(({ status }) => status).sort()).toEqual([200, 412]);
    const late = devices[responses.findIndex(({ status }) => status === 412)] ?? devices[0];
    await read(late);
    expect((await write(late, round)).status).toBe(200);
    for (const one of devices) await read(one);
  }
  for (const { seen } of devices) expect(seen.size).toBe(40);
});

test.each([
  ['cannot be read', { SYNCSTORAGE_SIGNING_SECRET: 'file:/mistyped.json' }],
  ['lacks the node', { SYNCSTORAGE_PUBLIC_URL: 'https://mistyped.example.org' }],
])('the heartbeat fails if the signing secret %s', async (_name, settings) => {
  const { url, stop } = await startStorageProcess(settings);
  const responses = await Promise.all([service.url, url].map((base) => fetch(`${base()}/__heartbeat__`))).finally(stop);
  expect(responses.map(({ status }) => status)).toEqual([200, 503]);
});
