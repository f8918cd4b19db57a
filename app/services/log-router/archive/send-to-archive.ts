/**
 * The log router's queue consumer that archives logs in S3. Each frame in the queue is one log line. Each S3 object
 * holds lines that arrived in the same hour.
 */

import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { HOUR_MS } from '../../../platform/durations.ts';
import { createLogThrottle, type Log } from '../../../platform/log/log.ts';
import { toLogDocument } from '../documents.ts';
import type { QueuedFrame, QueueReader } from '../queue/reader.ts';
import { createObjectWriter, type ObjectWriter } from './object-file.ts';
import type { Bucket } from './store-object.ts';

const READ_BYTES = 2 ** 20;
/** Maximum uncompressed size of an object. Its frames stay in the queue until it is uploaded. */
export const OBJECT_BYTES_MAX = 64_000_000;
/** Grace period after each hour for frames that have arrived but are not yet in the queue. */
const GRACE_PERIOD_MS = 60_000;
const RETRY_MS = 10_000;
const LOG_EVERY_MS = 60_000;
/** Positions are zero-padded so that keys sort in queue order. */
const DIGITS = 16;

interface ArchiveSenderOptions {
  readonly reader: QueueReader;
  readonly bucket: Bucket;
  /** The router's name, which is also the S3 prefix that it may write to. */
  readonly name: string;
  /** Local directory in which the next object is built. */
  readonly folder: string;
  /** @default 64 MB of frames */
  readonly objectBytesMax?: number;
  /** @default 10 s */
  readonly retryMs?: number;
  readonly now: () => number;
  readonly signal: AbortSignal;
  readonly log: Log;
}

interface PendingObject {
  /**
   * The queue position of the first frame. The S3 key is derived from `position` and `hour`, so repeating an upload
   * after a crash is idempotent.
   */
  readonly position: number;
  readonly hour: number;
  readonly content: ObjectWriter;
  end: number;
}

/** Archives lines until `signal` aborts. An unfinished object is rebuilt after the next start. */
export async function sendToArchive(options: ArchiveSenderOptions): Promise<void> {
  const { reader, retryMs = RETRY_MS, signal, log } = options;
  const mayLog = createLogThrottle({ intervalMs: LOG_EVERY_MS, now: () => performance.now() });
  while (!signal.aborted) {
    try {
      await writeObjects(options);
    } catch (error) {
      if (signal.aborted) return;
      if (mayLog()) log.warn({ err: error }, 'cannot build the archive object: lines stay queued');
      reader.rewind();
      await wait(retryMs, undefined, { signal }).catch(() => undefined);
    }
  }
}

async function writeObjects(options: ArchiveSenderOptions): Promise<void> {
  const { reader, folder, objectBytesMax = OBJECT_BYTES_MAX, now, signal } = options;
  let pending: PendingObject | undefined;

  const uploadPending = async () => {
    if (pending === undefined) return;
    await uploadObject(pending, options);
    await reader.finish(pending.end);
    pending = undefined;
  };

  const add = async (frames: readonly QueuedFrame[]) => {
    const [first] = frames;
    const last = frames.at(-1);
    if (first === undefined || last === undefined) return;
    pending ??= {
      position: first.position,
      hour: hourOf(first.arrivedAt),
      content: createObjectWriter(join(folder, 'next-object.json.gz')),
      end: 0,
    };
    await pending.content.add(frames.map((frame) => `${JSON.stringify(toLogDocument(frame).members)}\n`).join(''));
    pending.end = last.end;
  };

  try {
    while (!signal.aborted) {
      let frames = await reader.read(READ_BYTES);
      while (frames.length > 0 && !signal.aborted) {
        const fitCount = countFitting(frames, pending, objectBytesMax);
        await add(frames.slice(0, fitCount));
        frames = frames.slice(fitCount);
        if (frames.length > 0) await uploadPending();
      }
      if (pending !== undefined && now() > (pending.hour + 1) * HOUR_MS + GRACE_PERIOD_MS) await uploadPending();
    }
  } finally {
    pending?.content.discard();
  }
}

/**
 * Counts the leading frames that fit the pending object's hour and size limit. The result is independent of how reads
 * were batched.
 */
function countFitting(frames: readonly QueuedFrame[], pending: PendingObject | undefined, bytesMax: number): number {
  const [first] = frames;
  if (first === undefined) return 0;
  const hour = pending?.hour ?? hourOf(first.arrivedAt);
  const endMax = (pending?.position ?? first.position) + bytesMax;
  const overflowIndex = frames.findIndex(({ arrivedAt, position }) => hourOf(arrivedAt) !== hour || position >= endMax);
  return overflowIndex === -1 ? frames.length : overflowIndex;
}

function hourOf(time: number): number {
  return Math.floor(time / HOUR_MS);
}

/** Uploads the object, retrying until it succeeds. */
async function uploadObject(object: PendingObject, options: ArchiveSenderOptions): Promise<void> {
  const { bucket, name, retryMs = RETRY_MS, signal, log } = options;
  const mayLog = createLogThrottle({ intervalMs: LOG_EVERY_MS, now: () => performance.now() });
  const file = await object.content.complete();
  const hour = new Date(object.hour * HOUR_MS).toISOString().slice(0, 13).replace(/[-T]/g, '/');
  const key = `${name}/${hour}-${String(object.position).padStart(DIGITS, '0')}.json.gz`;
  for (;;) {
    try {
      return await bucket.put(key, file);
    } catch (error) {
      signal.throwIfAborted();
      if (mayLog()) log.warn({ err: error }, 'cannot upload to the archive bucket: lines stay queued');
      await wait(retryMs, undefined, { signal });
    }
  }
}
