/** Tests archiving log lines in S3. */

import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { closeSync, constants, openSync, readdirSync, readlinkSync, readSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { pino } from 'pino';
import { createObjectWriter } from '../../../../app/services/log-router/archive/object-file.ts';
import { sendToArchive } from '../../../../app/services/log-router/archive/send-to-archive.ts';
import { openBucket } from '../../../../app/services/log-router/archive/store-object.ts';
import { createRequestSigner } from '../../../../app/services/log-router/aws-requests.ts';
import { openQueue, type Queue } from '../../../../app/services/log-router/queue/open-queue.ts';
import type { QueueReader } from '../../../../app/services/log-router/queue/reader.ts';
import { envelope } from '../../../../tools/rigs/line-sender.ts';
import { memoryTmpdir } from '../../../../tools/rigs/memory-tmpdir.ts';
import { until } from '../../../../tools/waiting.ts';
import { testOnLinux } from '../../../support/linux-only.ts';
import { tempDir } from '../../../support/temp-dir.ts';
import { type FakeS3, linesOf, startFakeS3 } from './fake-s3.ts';

const log = pino({ level: 'silent' });
const at = (time: string) => Date.parse(`2026-12-22T${time}Z`);

let folder = '';
let s3: FakeS3;
let queue: Queue;
let reader: QueueReader;
let stop: () => Promise<void>;
let now = 0;

beforeEach(async () => {
  folder = tempDir(memoryTmpdir());
  s3 = await startFakeS3();
  now = at('10:15:00');
  await start();
});

afterEach(async () => {
  await stop();
  s3.close();
});

interface StartOptions {
  readonly objectBytesMax?: number;
  /** Wraps the real reader to inject failures. */
  readonly faulty?: (reader: QueueReader) => QueueReader;
}

async function start({ objectBytesMax = 1e6, faulty = (own) => own }: StartOptions = {}): Promise<void> {
  queue = await openQueue({ folder, bytesMax: 1e9, now: () => now, log });
  reader = await queue.openReader('archive');
  const ending = new AbortController();
  const credentials = async () => ({ accessKeyId: 'A', secretAccessKey: 'B' });
  const sign = await createRequestSigner({ service: 's3', region: 'us-east-1', credentials, now: () => now });
  const bucket = openBucket({ url: `${s3.url}/lines`, sign });
  const { signal } = ending;
  const common = { now: () => now, signal, log };
  const running = sendToArchive({
    ...common,
    reader: faulty(reader),
    bucket,
    name: 'log-router-1',
    folder,
    objectBytesMax,
    retryMs: 10,
  });
  stop = async () => {
    ending.abort();
    queue.wake();
    await bucket.close();
    await running;
    await queue.close();
  };
}

function hasBytes(pipe: number): boolean {
  try {
    return readSync(pipe, Buffer.alloc(1)) > 0;
  } catch {
    return false;
  }
}

/** Lists the files that this process has open. */
const openFiles = () =>
  readdirSync('/proc/self/fd').flatMap((descriptor) => {
    try {
      return [readlinkSync(`/proc/self/fd/${descriptor}`)];
    } catch {
      // The directory listing's own descriptor is already closed.
      return [];
    }
  });
const line = (id: string) => Buffer.from(envelope({ id, time: '2026-12-22T09:59:00.000Z', msg: 'said' }));
const idsIn = (key: string, which = 0) => linesOf(s3.objects.get(key)?.[which]).map(({ id }) => id);
const KEY = '/lines/log-router-1/2026/12/22/10-0000000000000000.json.gz';

test('uploads one object per arrival hour, after the hour ends', async () => {
  await queue.append([line('a'), line('b')]);
  now = at('10:59:59');
  await queue.append([line('c')]);
  now = at('11:00:30');
  await queue.append([line('d')]);
  await until('the object', () => s3.objects.size === 1);
  expect(idsIn(KEY)).toEqual(['a', 'b', 'c']);
  expect(linesOf(s3.objects.get(KEY)?.[0])[0]).toMatchObject({ msg: 'said', machine: 'i-0123' });
  now = at('12:01:01');
  queue.wake();
  await until('the next object', () => s3.objects.size === 2);
  await until('an empty queue', async () => (await reader.waiting()).bytes === 0);
});

test('splits a large hour into several objects without duplicating lines', async () => {
  await stop();
  await start({ objectBytesMax: 400 });
  await queue.append(['a', 'b', 'c', 'd', 'e'].map(line));
  now = at('11:30:00');
  queue.wake();
  await until('an empty queue', async () => (await reader.waiting()).bytes === 0);
  expect([...s3.objects.keys()].flatMap((key) => idsIn(key))).toEqual(['a', 'b', 'c', 'd', 'e']);
  expect(s3.objects.size).toBe(3);
});

test('retries while S3 rejects the upload', async () => {
  s3.nextFailures.push(503, 403, 500);
  await queue.append([line('a')]);
  now = at('11:30:00');
  queue.wake();
  await until('the object', () => s3.objects.size === 1);
  expect(s3.nextFailures).toEqual([]);
  expect(idsIn(KEY)).toEqual(['a']);
});

test('add() rejects if the file write fails under backpressure', async () => {
  const path = join(folder, 'pipe');
  expect(spawnSync('mkfifo', [path]).status).toBe(0);
  const reader = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  const adding = createObjectWriter(path).add(randomBytes(2 ** 20).toString('hex'));
  const outcome = expect(adding).rejects.toThrow('EPIPE');
  await until('the first bytes', () => hasBytes(reader));
  closeSync(reader);
  await outcome;
});

testOnLinux('repeated queue read errors leak no file descriptors', async () => {
  await stop();
  let failures = 5;
  await start({
    faulty: (own) => ({
      ...own,
      read: async (bytesMax) => {
        const frames = await own.read(bytesMax);
        if (frames.length === 0 && failures-- > 0) throw new Error('EIO');
        return frames;
      },
    }),
  });
  await queue.append([line('a')]);
  await until('the failures', () => {
    queue.wake();
    return failures < 0;
  });
  await until('a single open file', () => openFiles().filter((path) => path.startsWith(`${folder}/next`)).length === 1);
});

test('a repeated upload has the same key and content', async () => {
  await queue.append([line('a'), line('b')]);
  now = at('11:30:00');
  queue.wake();
  await until('the object', () => s3.objects.size === 1);
  await stop();
  // Simulate a crash before the router saved its position.
  await rm(join(folder, 'archive.position'), { force: true });
  await start();
  await until('the second copy', () => s3.objects.get(KEY)?.length === 2);
  const [first, second] = s3.objects.get(KEY) ?? [];
  expect(second).toEqual(first);
});
