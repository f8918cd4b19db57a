/** Appends frames to the disk queue, batching concurrent appends into one write. */

import { type FileHandle, open } from 'node:fs/promises';
import type { Log } from '../../../platform/log/log.ts';
import type { Notifier } from '../notifier.ts';
import { fileAt, type QueueFile } from './files.ts';
import { type ArrivedFrame, encodeFrames, type NewFrame } from './record.ts';

/** The maximum size of a queue file. Space is freed one file at a time, so a small queue uses smaller files. */
const FILE_BYTES_MAX = 2 ** 25;
const FILES_MIN = 8;
const WRITE_BYTES_MAX = 2 ** 22;
/**
 * The fsync interval. A power loss can lose the writes of one interval. A process crash loses nothing, because the page
 * cache survives.
 */
const SYNC_EVERY_MS = 1000;
const SPACE_TIMEOUT_MS = 10_000;

/** The queue is full. None of the appended frames was stored. */
class QueueFull extends Error {
  override readonly name = 'QueueFull';
}

export interface QueueWriter {
  /**
   * Resolves once the frames are written, before fsync.
   * @throws QueueFull or a file system error. The sender then resends the frames.
   */
  append(frames: readonly Buffer[]): Promise<void>;
  /** Appends frames from another queue, preserving their original arrival times. */
  appendAgain(frames: readonly ArrivedFrame[]): Promise<void>;
  close(): Promise<void>;
}

interface QueueWriterOptions {
  readonly folder: string;
  /** Sorted oldest first. The writer appends new files to this array. */
  readonly files: QueueFile[];
  /** Queue position at which the next file starts. */
  readonly position: number;
  readonly bytesMax: number;
  /** How long an append waits for space before it rejects. @default 10 s */
  readonly spaceTimeoutMs?: number | undefined;
  /** Notified when frames are written or files are deleted. */
  readonly notifier: Notifier;
  readonly now: () => number;
  readonly log: Log;
}

interface PendingAppend {
  readonly frames: readonly NewFrame[];
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

export function createWriter({
  folder,
  files,
  bytesMax,
  notifier,
  now,
  log,
  ...options
}: QueueWriterOptions): QueueWriter {
  const { spaceTimeoutMs = SPACE_TIMEOUT_MS } = options;
  const fileBytes = Math.min(FILE_BYTES_MAX, bytesMax / FILES_MIN);
  const pending: PendingAppend[] = [];
  let { position } = options;
  let current: { readonly handle: FileHandle; readonly file: QueueFile } | undefined;
  let flushing: Promise<void> | undefined;
  let isSynced = true;

  const finishFile = async () => {
    const finished = current;
    current = undefined;
    await finished?.handle.datasync().finally(() => finished.handle.close());
  };

  const openFile = async () => {
    if (current !== undefined && current.file.bytes >= fileBytes) await finishFile();
    if (current !== undefined) return current;
    const file = fileAt(folder, position);
    const handle = await open(file.path, 'w');
    files.push(file);
    current = { handle, file };
    return current;
  };

  const waitForSpace = async (bytes: number) => {
    const deadline = performance.now() + spaceTimeoutMs;
    while (files.reduce((sum, file) => sum + file.bytes, bytes) > bytesMax) {
      const msLeft = deadline - performance.now();
      if (msLeft <= 0) throw new QueueFull(`the queue is full: its limit is ${bytesMax} bytes`);
      await notifier.wait(msLeft);
    }
  };

  const write = async (records: Buffer) => {
    await waitForSpace(records.length);
    const { handle, file } = await openFile();
    try {
      await writeAll(handle, records, file.bytes);
    } catch (error) {
      // Remove the partial write, or the next start would read it as records.
      await handle.truncate(file.bytes).catch(() => undefined);
      throw error;
    }
    file.bytes += records.length;
    position += records.length;
    isSynced = false;
    notifier.notify();
  };

  const flush = async () => {
    while (pending.length > 0) {
      const batch = takeBatch(pending);
      const frames = batch.flatMap((append) => append.frames);
      await write(encodeFrames(frames, now())).then(
        () => batch.forEach(({ resolve }) => void resolve()),
        (error: unknown) => batch.forEach(({ reject }) => void reject(error)),
      );
    }
    flushing = undefined;
  };

  const timer = setInterval(() => {
    if (isSynced || current === undefined) return;
    isSynced = true;
    current.handle.datasync().catch((error: unknown) => log.error({ err: error }, 'cannot sync the queue to disk'));
  }, SYNC_EVERY_MS);

  const add = (frames: readonly NewFrame[]) => {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    pending.push({ frames, resolve, reject });
    flushing ??= flush();
    return promise;
  };

  return {
    append: (frames) => add(frames.map((frame) => ({ frame }))),
    appendAgain: add,
    close: async () => {
      clearInterval(timer);
      await flushing;
      await finishFile();
    },
  };
}

function takeBatch(pending: PendingAppend[]): readonly PendingAppend[] {
  let bytes = 0;
  const batchEnd = pending.findIndex(({ frames }) => {
    const isFull = bytes >= WRITE_BYTES_MAX;
    bytes += frames.reduce((sum, { frame }) => sum + frame.length, 0);
    return isFull;
  });
  return pending.splice(0, batchEnd === -1 ? pending.length : batchEnd);
}

async function writeAll(handle: FileHandle, bytes: Buffer, position: number): Promise<void> {
  let written = 0;
  while (written < bytes.length) {
    const { bytesWritten } = await handle.write(bytes, written, bytes.length - written, position + written);
    written += bytesWritten;
  }
}
