/**
 * Keeps a connection's write-ahead log away from a file that has replaced its database. SQLite applies any log to the
 * database beside it, and `cp` writes another database's log into the open file, so neither path nor inode shows
 * whose log it is. Nothing here writes to a log.
 * @see https://www.sqlite.org/fileformat2.html#walformat
 */

import { closeSync, existsSync, fstatSync, openSync, readSync, renameSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import type { DatabaseSync } from 'node:sqlite';
import { flushToDiskSync } from '../../platform/files/atomic-file.ts';
import { timeForName } from './rescued-copies.ts';

const HEADER = { bytes: 32, pageSizeAt: 8, saltAt: 16 };
const FRAME_HEADER_BYTES = 24;
/** SQLite increments the first salt each time it starts the log again. Another log has a random one. */
const RESTARTS_BETWEEN_NOTES_MAX = 1000;

export interface OpenLog {
  /** Remembers the log's present content as the connection's own, unless `isIntact` fails after it is read. */
  note(isIntact?: () => boolean): void;
  /** Whether the log had no header at the last note. */
  wasEmpty(): boolean;
  /** Whether the log still has its noted content, or what the connection has made of it since. */
  isOwn(): boolean;
  /** Renames the open log or index. The connection keeps using it. */
  moveAside(path: string): void;
  /** Undoes `moveAside`, unless another file has taken the path. */
  moveBack(): void;
  /** The new path of each file that is moved aside. */
  readonly moved: ReadonlyMap<string, string>;
  /** Call it after the connection has closed. A moved log stays unless it is empty. */
  close(): void;
}

interface Note {
  readonly header: Buffer;
  readonly frames: number;
  /** The header of the last committed frame, whose checksum covers the whole log before it. */
  readonly lastFrame: Buffer;
  readonly changes: number;
}

/** @param logPath must exist. SQLite holds no locks on the log, so a second descriptor is safe. */
export function followOpenLog(database: DatabaseSync, logPath: string): OpenLog {
  const descriptor = openSync(logPath, 'r');
  const moved = new Map<string, string>();
  const read = (position: number, length: number) => {
    const buffer = Buffer.alloc(length);
    return buffer.subarray(0, readSync(descriptor, buffer, 0, length, position));
  };
  const readFrame = (header: Buffer, number: number) => {
    if (number < 1 || header.length < HEADER.bytes) return Buffer.alloc(0);
    const frameBytes = FRAME_HEADER_BYTES + header.readUInt32BE(HEADER.pageSizeAt);
    return read(HEADER.bytes + (number - 1) * frameBytes, FRAME_HEADER_BYTES);
  };
  const countChanges = () => Number(database.prepare('SELECT total_changes() AS count').get()?.['count']);
  const takeNote = (): Note => {
    const frames = countFrames(database);
    const header = read(0, HEADER.bytes);
    return { header, frames, lastFrame: readFrame(header, frames), changes: countChanges() };
  };
  let noted = takeNote();
  const wasEmpty = () => noted.header.length < HEADER.bytes;

  return {
    moved,
    wasEmpty,
    note: (isIntact = () => true) => {
      const note = takeNote();
      if (isIntact()) noted = note;
    },
    isOwn: () => {
      const header = read(0, HEADER.bytes);
      if (wasEmpty()) return header.length === 0 || countChanges() > noted.changes;
      if (header.length < HEADER.bytes) return false;
      // An earlier copy of this very log has the same header, but lacks the last frame.
      if (header.equals(noted.header)) return readFrame(header, noted.frames).equals(noted.lastFrame);
      const restarts = (header.readUInt32BE(HEADER.saltAt) - noted.header.readUInt32BE(HEADER.saltAt)) >>> 0;
      return restarts > 0 && restarts <= RESTARTS_BETWEEN_NOTES_MAX;
    },
    moveAside: (path) => {
      const target = `${path}.moved-${timeForName()}`;
      renameSync(path, target);
      moved.set(path, target);
      flushToDiskSync(dirname(path));
    },
    moveBack: () => {
      for (const [path, target] of moved) {
        if (existsSync(path) || !existsSync(target)) continue;
        renameSync(target, path);
        moved.delete(path);
        flushToDiskSync(dirname(path));
      }
    },
    close: () => {
      for (const [path, target] of moved)
        if (path !== logPath || fstatSync(descriptor).size === 0) rmSync(target, { force: true });
      closeSync(descriptor);
    },
  };
}

/** @returns the number of committed frames, or 0 if SQLite cannot tell now */
function countFrames(database: DatabaseSync): number {
  try {
    return Math.max(0, Number(database.prepare('PRAGMA wal_checkpoint(NOOP)').get()?.['log']));
  } catch {
    return 0;
  }
}
