/** Reads the disk queue from a saved position, independently of other readers. */

import { type FileHandle, open } from 'node:fs/promises';
import { createLogThrottle, type Log } from '../../../platform/log/log.ts';
import type { Notifier } from '../notifier.ts';
import { type QueueFile, readRecords } from './files.ts';
import type { PositionFile } from './position-file.ts';
import type { ArrivedFrame } from './record.ts';

const READ_TIMEOUT_MS = 1000;
const LOG_EVERY_MS = 60_000;

export interface QueuedFrame extends ArrivedFrame {
  /** The frame's permanent byte position in the queue. */
  readonly position: number;
  /** The position of the next frame. */
  readonly end: number;
}

export interface QueueReader {
  /** Returns the next frames, up to about `bytesMax`. Returns an empty list if none arrives within a second. */
  read(bytesMax: number): Promise<readonly QueuedFrame[]>;
  /** Commits a position. Earlier frames are not reread after a restart, and their files may be deleted. */
  finish(position: number): Promise<void>;
  /** Returns to the last committed position. */
  rewind(): void;
  /** Returns the size and oldest arrival time of the uncommitted backlog. */
  waiting(): Promise<{ readonly bytes: number; readonly oldestArrivedAt: number | undefined }>;
  close(): Promise<void>;
}

interface QueueReaderOptions {
  readonly files: readonly QueueFile[];
  readonly position: PositionFile;
  readonly notifier: Notifier;
  readonly onFinished: () => Promise<void>;
  readonly log: Log;
}

export async function createReader({ files, notifier, onFinished, log, ...options }: QueueReaderOptions) {
  let readPosition = (await options.position.read()) ?? 0;
  let committedPosition = readPosition;
  const mayLog = createLogThrottle({ intervalMs: LOG_EVERY_MS, now: () => performance.now() });
  let opened: { readonly file: QueueFile; readonly handle: FileHandle } | undefined;

  /** @returns undefined if the file was deleted because all required readers have consumed it */
  const openFile = async (file: QueueFile): Promise<FileHandle | undefined> => {
    try {
      return await open(file.path, 'r');
    } catch (error) {
      if (files.includes(file)) throw error;
      return undefined;
    }
  };

  const getHandle = async (file: QueueFile) => {
    if (opened?.file === file) return opened.handle;
    await opened?.handle.close();
    opened = undefined;
    const handle = await openFile(file);
    if (handle !== undefined) opened = { file, handle };
    return handle;
  };

  const readFile = async (file: QueueFile, bytesMax: number): Promise<readonly QueuedFrame[]> => {
    let position = Math.max(readPosition, file.start);
    const end = file.bytes;
    const handle = await getHandle(file);
    if (handle === undefined) return [];
    const { records } = await readRecords(handle, { from: position - file.start, end, bytesMax });
    if (records.length === 0) {
      log.error(`a queue file is corrupt, skipping the rest of it: ${file.path} from byte ${position - file.start}`);
      readPosition = file.start + end;
      return [];
    }
    const frames = records.map(({ arrivedAt, frame, bytes }) => {
      const from = position;
      position += bytes;
      return { position: from, end: position, arrivedAt, frame };
    });
    readPosition = position;
    return frames;
  };

  const reader: QueueReader = {
    read: async (bytesMax) => {
      const file = findFileAt(files, readPosition);
      if (file !== undefined) return readFile(file, bytesMax);
      await notifier.wait(READ_TIMEOUT_MS);
      const fileAfterWait = findFileAt(files, readPosition);
      return fileAfterWait === undefined ? [] : readFile(fileAfterWait, bytesMax);
    },
    finish: async (position) => {
      committedPosition = position;
      try {
        await options.position.write(position);
        await onFinished();
      } catch (error) {
        // Not fatal: the next commit supersedes this one, and a restart before then only rereads frames.
        if (mayLog()) log.error({ err: error }, "cannot save a queue reader's position");
      }
    },
    rewind: () => {
      readPosition = committedPosition;
    },
    waiting: async () => {
      const file = findFileAt(files, committedPosition);
      if (file === undefined) return { bytes: 0, oldestArrivedAt: undefined };
      const range = { from: Math.max(0, committedPosition - file.start), end: file.bytes, bytesMax: 1 };
      const handle = await openFile(file);
      if (handle === undefined) return reader.waiting();
      const { records } = await readRecords(handle, range).finally(() => handle.close());
      const bytes = files.reduce(
        (sum, queueFile) => sum + Math.max(0, queueFile.bytes - Math.max(0, committedPosition - queueFile.start)),
        0,
      );
      return { bytes, oldestArrivedAt: records[0]?.arrivedAt };
    },
    close: async () => void (await opened?.handle.close()),
  };
  return { reader, finishedAt: () => committedPosition };
}

/** Returns the oldest file that has data at or after the position. */
function findFileAt(files: readonly QueueFile[], position: number): QueueFile | undefined {
  return files.find(({ start, bytes }) => start + bytes > position);
}
