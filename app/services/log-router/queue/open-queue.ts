/**
 * A log router's disk queue, with one writer and independent readers. A file is deleted once all readers have processed
 * it.
 */

import { mkdir, rm } from 'node:fs/promises';
import type { Log } from '../../../platform/log/log.ts';
import { createNotifier } from '../notifier.ts';
import { findFiles } from './files.ts';
import { furthestPosition, positionFile } from './position-file.ts';
import { createReader, type QueueReader } from './reader.ts';
import { createWriter, type QueueWriter } from './writer.ts';

interface QueueOptions {
  readonly folder: string;
  /** Maximum queue size. Appends wait while the queue is full. */
  readonly bytesMax: number;
  /** How long an append waits for space before it rejects. @default 10 s */
  readonly spaceTimeoutMs?: number;
  /** ms since the epoch */
  readonly now: () => number;
  readonly log: Log;
}

export interface Queue extends Pick<QueueWriter, 'append' | 'appendAgain'> {
  /**
   * Opens a named reader at its saved position. Open all readers before any reader commits a position.
   * @param options.isWaitedFor whether files are retained until this reader has processed them. If false, the reader
   * skips deleted files. Defaults to true.
   */
  openReader(name: string, options?: { readonly isWaitedFor: boolean }): Promise<QueueReader>;
  /** Wakes readers that wait for frames. */
  wake(): void;
  /** Call only after all reads and appends have ended. */
  close(): Promise<void>;
}

/** Opens the queue in a directory. Only one process may use the directory at a time. */
export async function openQueue({ folder, bytesMax, spaceTimeoutMs, now, log }: QueueOptions): Promise<Queue> {
  await mkdir(folder, { recursive: true, mode: 0o750 });
  const files = await findFiles(folder);
  const lastFile = files.at(-1);
  const notifier = createNotifier();
  // A position is a byte offset in the queue. After a power loss, a reader's saved position may be past the surviving
  // data. Continue writing from that position, or the reader would skip the new data.
  const position = Math.max(
    lastFile === undefined ? 0 : lastFile.start + lastFile.bytes,
    await furthestPosition(folder),
  );
  const writer = createWriter({ folder, files, position, bytesMax, spaceTimeoutMs, notifier, now, log });
  const readers: QueueReader[] = [];
  /** The committed positions of the readers that hold back file deletion. */
  const committedPositions: (() => number)[] = [];

  const deleteConsumedFiles = async () => {
    const minCommitted = Math.min(...committedPositions.map((position) => position()));
    // Keep the last file, which is still being written.
    while (files.length > 1 && files[0] !== undefined && files[0].start + files[0].bytes <= minCommitted) {
      const [file] = files.splice(0, 1);
      if (file !== undefined) await rm(file.path, { force: true });
      notifier.notify();
    }
  };

  return {
    append: writer.append,
    appendAgain: writer.appendAgain,
    openReader: async (name, { isWaitedFor } = { isWaitedFor: true }) => {
      const file = positionFile(folder, name);
      const { reader, finishedAt } = await createReader({
        files,
        position: file,
        notifier,
        onFinished: deleteConsumedFiles,
        log,
      });
      readers.push(reader);
      if (isWaitedFor) committedPositions.push(finishedAt);
      return reader;
    },
    wake: notifier.notify,
    close: async () => {
      await writer.close();
      await Promise.all(readers.map((reader) => reader.close()));
    },
  };
}
