/** Tests the log router's disk queue. */

import { rmSync } from 'node:fs';
import { appendFile, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { pino } from 'pino';
import { createNotifier } from '../../../../app/services/log-router/notifier.ts';
import { findFiles } from '../../../../app/services/log-router/queue/files.ts';
import { openQueue, type Queue } from '../../../../app/services/log-router/queue/open-queue.ts';
import { positionFile } from '../../../../app/services/log-router/queue/position-file.ts';
import { createReader, type QueueReader } from '../../../../app/services/log-router/queue/reader.ts';
import { memoryTmpdir } from '../../../../tools/rigs/memory-tmpdir.ts';
import { tempDir } from '../../../support/temp-dir.ts';

const MIB = 2 ** 20;
const log = pino({ level: 'silent' });
let folder = '';
const open: Queue[] = [];

beforeEach(() => {
  folder = tempDir(memoryTmpdir());
});

afterEach(async () => {
  for (const queue of open.splice(0)) await queue.close();
});

async function openHere({ bytesMax = 1000 * MIB, spaceTimeoutMs = 60_000, now = Date.now } = {}): Promise<Queue> {
  const queue = await openQueue({ folder, bytesMax, spaceTimeoutMs, now, log });
  open.push(queue);
  return queue;
}

const frames = (...texts: string[]) => texts.map((text) => Buffer.from(text));

/** Reads until the queue is drained. */
async function readAll(reader: QueueReader) {
  const all = [];
  for (;;) {
    const reading = reader.read(MIB);
    // A drained reader would wait a second for more frames.
    for (const queue of open) queue.wake();
    const some = await reading;
    if (some.length === 0) return all;
    all.push(...some.map(({ frame, ...place }) => ({ ...place, text: frame.toString() })));
  }
}

const textsOf = async (reader: QueueReader) => (await readAll(reader)).map(({ text }) => text);
const filesOfFrames = async () => (await readdir(folder)).filter((name) => name.endsWith('.frames')).sort();

test('each reader gets all frames in order, and resumes at its committed position after a restart', async () => {
  const first = await openHere({ now: () => 1_800_000_000_000 });
  const search = await first.openReader('search');
  await first.append(frames('a', '', 'c'));
  const read = await readAll(search);
  expect(read).toMatchObject([{ position: 0, text: 'a', arrivedAt: 1_800_000_000_000 }, { text: '' }, { text: 'c' }]);
  await search.finish(read[1]?.end ?? 0);
  await first.close();

  const second = await openHere();
  await second.append(frames('d'));
  expect(await textsOf(await second.openReader('search'))).toEqual(['c', 'd']);
  expect(await textsOf(await second.openReader('archive'))).toEqual(['a', '', 'c', 'd']);
});

test('truncates a partial record after a crash and continues appending', async () => {
  const first = await openHere();
  await first.append(frames('a', 'b'));
  await first.close();
  const [file = ''] = await filesOfFrames();
  const whole = await readFile(join(folder, file));
  for (const half of [Buffer.alloc(40), whole.subarray(0, 3), whole.subarray(0, 14), Buffer.from('ffffffffff')]) {
    await appendFile(join(folder, file), half);
    const queue = await openHere();
    expect(await textsOf(await queue.openReader(`after-${half.length}-${half[0]}`))).toEqual(['a', 'b']);
    expect(await readFile(join(folder, file))).toEqual(whole);
    await queue.close();
  }
  const last = await openHere();
  await last.append(frames('c'));
  expect(await textsOf(await last.openReader('search'))).toEqual(['a', 'b', 'c']);
});

test('returns a complete frame even if it exceeds the read size', async () => {
  const queue = await openHere();
  const large = Buffer.alloc(MIB, 'x');
  await queue.append([Buffer.from('a'), large, Buffer.from('b')]);
  const reader = await queue.openReader('search');
  const sizes = [];
  for (let read = 0; read < 3; read += 1) sizes.push(...(await reader.read(100)).map(({ frame }) => frame.length));
  expect(sizes).toEqual([1, MIB, 1]);
});

test('a corrupt record loses only the rest of its file', async () => {
  const first = await openHere();
  await first.append(frames('a', 'damaged', 'c'));
  await first.close();
  const second = await openHere();
  await second.append(frames('d'));
  const [file = ''] = await filesOfFrames();
  const bytes = await readFile(join(folder, file));
  await writeFile(join(folder, file), bytes.toString('latin1').replace('damaged', 'DAMAGED'), 'latin1');
  const reader = await second.openReader('search');
  expect((await reader.read(MIB)).map(({ frame }) => frame.toString())).toEqual(['a']);
  expect(await reader.read(MIB)).toEqual([]);
  expect(await textsOf(reader)).toEqual(['d']);
});

test('deletes a file once all required readers have consumed it', async () => {
  const queue = await openHere();
  const search = await queue.openReader('search');
  const archive = await queue.openReader('archive');
  const metrics = await queue.openReader('metrics', { isWaitedFor: false });
  for (let count = 0; count < 34; count += 1) await queue.append([Buffer.alloc(MIB)]);
  expect(await filesOfFrames()).toHaveLength(2);
  const end = (await readAll(search)).at(-1)?.end ?? 0;
  await search.finish(end);
  expect(await filesOfFrames()).toHaveLength(2);
  await archive.finish(end);
  expect(await filesOfFrames()).toHaveLength(1);
  // The optional reader skips the deleted file.
  expect((await metrics.read(MIB))[0]?.position).toBeGreaterThan(0);
});

test('an optional reader continues if its next file is deleted concurrently', async () => {
  for (const text of ['a', 'b']) {
    const queue = await openHere();
    await queue.append(frames(text));
    await queue.close();
  }
  const files = await findFiles(folder);
  const position = positionFile(folder, 'metrics');
  const { reader } = await createReader({
    files,
    position,
    notifier: createNotifier(),
    onFinished: async () => {},
    log,
  });
  const reading = reader.read(MIB);
  const waiting = reader.waiting();
  rmSync(files.shift()?.path ?? '');
  expect(await reading).toEqual([]);
  expect(await waiting).toMatchObject({ bytes: 15 });
  expect(await textsOf(reader)).toEqual(['b']);
  await reader.close();
});

test('a full queue blocks appends until space is freed, and loses nothing', async () => {
  const queue = await openHere({ bytesMax: 40 * MIB });
  const reader = await queue.openReader('search');
  for (let count = 0; count < 39; count += 1) await queue.append([Buffer.alloc(MIB, count)]);
  let isAppended = false;
  const late = queue.append([Buffer.alloc(MIB, 39)]).then(() => {
    isAppended = true;
  });
  const read = await readAll(reader);
  expect(read).toHaveLength(39);
  expect(isAppended).toBe(false);
  await reader.finish(read.at(-1)?.end ?? 0);
  await late;
  expect(await readAll(reader)).toHaveLength(1);
});

test('a small queue frees space before it is fully consumed', async () => {
  const queue = await openHere({ bytesMax: 16 * MIB });
  const reader = await queue.openReader('search');
  for (let count = 0; count < 15; count += 1) await queue.append([Buffer.alloc(MIB)]);
  const late = queue.append([Buffer.alloc(MIB)]);
  const read = await readAll(reader);
  await reader.finish(read[2]?.end ?? 0);
  await late;
  expect(await readAll(reader)).toHaveLength(1);
});

test('an append rejects if the queue stays full', async () => {
  const queue = await openHere({ bytesMax: 10, spaceTimeoutMs: 10 });
  await expect(queue.append(frames('too many bytes'))).rejects.toThrow('the queue is full: its limit is 10 bytes');
});

test('a position is overwritten in place, so a power loss cannot leave an empty file', async () => {
  const path = join(folder, 'search.position');
  const position = positionFile(folder, 'search');
  await position.write(1_000_000);
  const { ino, size } = await stat(path);
  await position.write(2);
  expect(await stat(path)).toMatchObject({ ino, size });
  expect(await position.read()).toBe(2);
});

test('positions are not reused after a power loss', async () => {
  const first = await openHere();
  await first.append(frames('a', 'lost'));
  const reader = await first.openReader('search');
  const end = (await readAll(reader)).at(-1)?.end ?? 0;
  await reader.finish(end);
  await first.close();
  for (const file of await filesOfFrames()) await rm(join(folder, file));

  const second = await openHere();
  await second.append(frames('b'));
  expect(await readAll(await second.openReader('search'))).toMatchObject([{ position: end, text: 'b' }]);
});

test('a reader reports the size and age of its backlog', async () => {
  const queue = await openHere({ now: () => 1_800_000_000_000 });
  const reader = await queue.openReader('search');
  expect(await reader.waiting()).toEqual({ bytes: 0, oldestArrivedAt: undefined });
  await queue.append(frames('a', 'b'));
  const [first] = await reader.read(MIB);
  expect(await reader.waiting()).toEqual({ bytes: 30, oldestArrivedAt: 1_800_000_000_000 });
  await reader.finish(first?.end ?? 0);
  expect(await reader.waiting()).toMatchObject({ bytes: 15 });
});
