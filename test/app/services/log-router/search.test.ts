/** Tests delivery from the queue to an OpenSearch that is overloaded, failing or rejecting lines. */

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { pino } from 'pino';
import { toLogDocument } from '../../../../app/services/log-router/documents.ts';
import { openQueue, type Queue } from '../../../../app/services/log-router/queue/open-queue.ts';
import type { QueueReader } from '../../../../app/services/log-router/queue/reader.ts';
import { createSearchClient, type LineToStore } from '../../../../app/services/log-router/search/client.ts';
import { createDelivery } from '../../../../app/services/log-router/search/deliver.ts';
import { createDeadLetterFile, type DeadLetterFile } from '../../../../app/services/log-router/search/refused-lines.ts';
import { sendToSearch } from '../../../../app/services/log-router/search/send-to-search.ts';
import { envelope } from '../../../../tools/rigs/line-sender.ts';
import { memoryTmpdir } from '../../../../tools/rigs/memory-tmpdir.ts';
import { until } from '../../../../tools/waiting.ts';
import { tempDir } from '../../../support/temp-dir.ts';
import { type FakeSearch, startFakeSearch } from './fake-search.ts';

const NOW = Date.parse('2026-12-22T12:00:00.000Z');
const log = pino({ level: 'silent' });

let folder = '';
let search: FakeSearch;
let queue: Queue;
let reader: QueueReader;
let retryQueue: Queue;
let postponed: QueueReader;
let refused: DeadLetterFile;
let stop: () => Promise<void>;

beforeEach(async () => {
  folder = tempDir(memoryTmpdir());
  search = await startFakeSearch();
  queue = await openQueue({ folder, bytesMax: 1e9, now: () => NOW, log });
  reader = await queue.openReader('search');
  // The retry queue's clock is a day ahead, to simulate a long postponement.
  retryQueue = await openQueue({ folder: join(folder, 'postponed'), bytesMax: 1e9, now: () => NOW + 86_400_000, log });
  postponed = await retryQueue.openReader('search');
  refused = createDeadLetterFile(folder);
  stop = start();
});

afterEach(async () => {
  await stop();
  await queue.close();
  await retryQueue.close();
  search.close();
});

function start(): () => Promise<void> {
  const ending = new AbortController();
  const client = createSearchClient({ url: search.url, sign: undefined, connectionsMax: 5, requestTimeoutMs: 60_000 });
  const postpone = (lines: readonly LineToStore[]) => retryQueue.appendAgain(lines.map(({ source }) => source));
  const { signal } = ending;
  const common = { client, deliver: createDelivery({ client, refused, postpone, log }), daysKept: 14, signal, log };
  const running = [
    sendToSearch({ ...common, reader, templateIntervalMs: 20, pauseMs: 20, now: () => NOW }),
    sendToSearch({ ...common, reader: postponed, templateIntervalMs: 20, pauseMs: 50, now: () => NOW }),
  ];
  return async () => {
    ending.abort();
    queue.wake();
    retryQueue.wake();
    await client.close();
    await Promise.all(running);
  };
}

const line = (id: string, fields: object = {}) =>
  Buffer.from(envelope({ id, time: '2026-12-22T11:00:00.000Z', msg: 'said', ...fields }));
const lines = (count: number) => Array.from({ length: count }, (_, index) => line(`a-${index}`));
const untilDrained = () =>
  until('empty queues', async () => (await reader.waiting()).bytes + (await postponed.waiting()).bytes === 0);
const idsFound = () => [...search.documents.keys()].map((key) => key.split(' ')[1]);

test('indexes each line in the index for its date', async () => {
  await queue.append([line('a-1', { msg: 'listening' }), line('a-2', { time: '2026-12-21T23:59:59.999Z' })]);
  await untilDrained();
  expect([...search.documents.keys()]).toEqual(['picl-idp-lines-2026.12.22 a-1', 'picl-idp-lines-2026.12.21 a-2']);
  expect(search.documents.get('picl-idp-lines-2026.12.22 a-1')).toMatchObject({ msg: 'listening', role: 'webhead' });
});

test('indexes a duplicate line only once', async () => {
  await queue.append([line('a-1'), line('a-1')]);
  await untilDrained();
  await queue.append([line('a-1')]);
  await untilDrained();
  expect(idsFound()).toEqual(['a-1']);
});

test.each([
  ['is down', [{ status: 503 }, { status: 503 }]],
  ['is busy', [{ status: 429 }]],
  ['denies access', [{ status: 403 }]],
  ['drops the connection before it stores', [{ drops: 'before' as const }]],
  ['drops the connection after it has stored', [{ drops: 'after' as const }]],
  ['finds the request too large', [{ status: 413 }, { status: 413 }]],
  ['finds the request malformed', [{ status: 400 }]],
])('no line is lost when OpenSearch %s', async (_, failures) => {
  search.nextFailures.push(...failures);
  await queue.append(lines(20));
  await untilDrained();
  expect(search.documents.size).toBe(20);
  expect(refused.takeCount()).toBe(0);
});

test.each([
  { status: 429, type: 'rejected_execution_exception' },
  { status: 503, type: 'unavailable_shards_exception' },
  { status: 403, type: 'cluster_block_exception' },
  { status: 400, type: 'validation_exception' },
])('retries lines that get $status $type, without blocking other lines', async (refusal) => {
  search.judge = (document) => (document.includes('"a-3"') ? refusal : undefined);
  await queue.append(lines(10));
  await until('the other lines', () => search.documents.size === 9);
  await until('retries', () => search.bulks.length > 2);
  expect(search.bulks.slice(0, 3)).toEqual([10, 1, 1]);
  search.judge = () => undefined;
  await untilDrained();
  expect(search.documents.size).toBe(10);
});

test('a postponed line keeps its id and index, even without an envelope', async () => {
  search.judge = (document) => (document.includes('no envelope') ? { status: 403, type: 'closed' } : undefined);
  const text = Buffer.from('no envelope');
  await queue.append([line('a-1'), text]);
  await until('the postponed line', async () => (await postponed.waiting()).bytes > 0);
  search.judge = () => undefined;
  await untilDrained();
  const { id } = toLogDocument({ frame: text, arrivedAt: NOW });
  expect([...search.documents.keys()]).toContain(`picl-idp-lines-2026.12.22 ${id}`);
});

test('a write-blocked index does not block lines for other indices', async () => {
  const yesterday = { time: '2026-12-21T12:00:00.000Z' };
  search.judge = (document) =>
    document.includes(yesterday.time) ? { status: 403, type: 'cluster_block_exception' } : undefined;
  for (let bulk = 0; bulk < 12; bulk += 1) {
    await queue.append([line(`late-${bulk}`, yesterday), line(`new-${bulk}`)]);
    await until('the new line', () => idsFound().includes(`new-${bulk}`));
  }
  await until('an empty first queue', async () => (await reader.waiting()).bytes === 0);
  expect(idsFound()).toHaveLength(12);
  search.judge = () => undefined;
  await untilDrained();
  expect(search.documents.size).toBe(24);
  expect(refused.takeCount()).toBe(0);
});

test('a permanently rejected line is saved and counted, and the others are indexed', async () => {
  search.judge = (document) =>
    document.includes('"a-3"') ? { status: 400, type: 'mapper_parsing_exception' } : undefined;
  await queue.append(lines(10));
  await untilDrained();
  expect(search.documents.size).toBe(9);
  expect(refused.takeCount()).toBe(1);
  const kept = await readFile(join(folder, 'refused-lines.json'), 'utf8');
  expect(JSON.parse(kept)).toMatchObject({
    refused: { status: 400, error: { type: 'mapper_parsing_exception' } },
    line: { id: 'a-3' },
  });
});

test('a failure to save rejected lines blocks nothing and is logged once', async () => {
  const messages: string[] = [];
  const loud = pino({}, { write: (text: string) => void messages.push(JSON.parse(text).msg) });
  const nowhere = createDeadLetterFile(join(folder, 'missing'));
  const client = createSearchClient({ url: search.url, sign: undefined, connectionsMax: 1 });
  const deliver = createDelivery({ client, refused: nowhere, postpone: async () => {}, log: loud });
  search.judge = () => ({ status: 400, type: 'mapper_parsing_exception' });
  const source = { frame: Buffer.from('{}'), arrivedAt: NOW };
  for (const id of ['a', 'b', 'c'])
    await deliver([{ id, writtenAt: NOW, text: '{}', source }], new AbortController().signal);
  await client.close();
  expect(nowhere.takeCount()).toBe(3);
  expect(messages).toEqual(['OpenSearch permanently rejected a line', 'cannot save rejected lines']);
});

test.each([
  [
    'causes a server error',
    () => {
      search.judge = (document) => (document.includes('"a-3"') ? { status: 500, type: 'exception' } : undefined);
    },
  ],
  [
    'is too large even alone',
    () => {
      search.tooLarge = '"a-3"';
    },
  ],
])('a line that %s is eventually rejected while other lines succeed', async (_, refuse) => {
  refuse();
  await queue.append(lines(10));
  let others = 0;
  await until('the rejected line', async () => {
    others += 1;
    await queue.append([line(`other-${others}`)]);
    return refused.takeCount() === 1;
  });
  await untilDrained();
  expect(search.documents.size).toBe(9 + others);
});

test('sends later bulk requests while the first is pending', async () => {
  await stop();
  const ending = new AbortController();
  const first = Promise.withResolvers<void>();
  let bulks = 0;
  const deliver = async () => {
    bulks += 1;
    if (bulks === 1) await first.promise;
  };
  const client = createSearchClient({ url: search.url, sign: undefined, connectionsMax: 1 });
  const { signal } = ending;
  const sending = sendToSearch({ reader, client, deliver, daysKept: 14, pauseMs: 0, now: () => NOW, signal, log });
  stop = async () => {
    ending.abort();
    first.resolve();
    queue.wake();
    await sending;
    await client.close();
  };
  for (let count = 1; count <= 10; count += 1) {
    await queue.append([line(`a-${count}`)]);
    await until(`bulk ${count}`, () => bulks === count);
  }
  expect((await reader.waiting()).bytes).toBeGreaterThan(0);
  first.resolve();
  await untilDrained();
});

test('while OpenSearch rejects every request, no line is dropped and bisection stops early', async () => {
  search.nextFailures.push(...Array.from({ length: 60 }, () => ({ status: 400 })));
  await queue.append(lines(200));
  await untilDrained();
  expect(search.documents.size).toBe(200);
  expect(refused.takeCount()).toBe(0);
  // The full batch is sent on the first attempt and again on a retry.
  expect(search.bulks.filter((count) => count === 200).length).toBeGreaterThan(1);
});

test('sends nothing until the index template exists', async () => {
  await stop();
  search.hasTemplate = false;
  stop = start();
  await queue.append(lines(3));
  await until('several template requests', () => search.templateRequests > 2);
  expect(search.bulks).toEqual([]);
  search.hasTemplate = true;
  await untilDrained();
  expect(search.documents.size).toBe(3);
});

test('skips lines older than the retention period', async () => {
  await queue.append([
    line('old', { time: '2026-12-08T11:59:59.000Z' }),
    line('kept', { time: '2026-12-08T12:00:01.000Z' }),
  ]);
  await untilDrained();
  expect(idsFound()).toEqual(['kept']);
});

test('a future timestamp does not create a future index', async () => {
  await queue.append([line('early', { time: '2027-01-22T11:00:00.000Z' })]);
  await untilDrained();
  expect([...search.documents.keys()]).toEqual(['picl-idp-lines-2026.12.22 early']);
});

test('resends undelivered lines after a restart', async () => {
  search.judge = () => ({ status: 429, type: 'rejected_execution_exception' });
  await queue.append(lines(5));
  await until('an attempt', () => search.bulks.length > 0);
  await stop();
  await queue.close();
  search.judge = () => undefined;
  queue = await openQueue({ folder, bytesMax: 1e9, now: () => NOW, log });
  reader = await queue.openReader('search');
  stop = start();
  await untilDrained();
  expect(search.documents.size).toBe(5);
});
