/** Checks that the records file can be written, for `/__heartbeat__`. */

import { statfsSync } from 'node:fs';
import { dirname } from 'node:path';
import type { DatabaseSync } from 'node:sqlite';
import { LIMITS } from '../limits.ts';

const MIB = 1_048_576;
/**
 * Free space for the largest upload in both the write-ahead log and the file. Small writes reuse the log, and succeed
 * on a full disk.
 */
const FREE_BYTES_MIN = 8 * MIB;
/** Limits the fsync calls that anonymous callers of the health check can cause. */
const PROBE_EVERY_MS = 5000;
/** SQLITE_READONLY, SQLITE_IOERR and SQLITE_FULL. */
const DISK_ERRORS = [8, 10, 13];
const PRIMARY_CODE_MASK = 0xff;

export interface StorageHealth {
  /** @throws an error whose `publicReason` says why uploads would fail */
  check(): void;
  /** Reports the error of a request. After a disk error, checks fail until a write as large as the largest upload succeeds. */
  noteFailure(error: unknown): void;
}

interface HealthOptions {
  /** ms */
  readonly now: () => number;
  /** Bytes available in a folder's file system. */
  readonly freeBytes?: (folder: string) => number;
}

export function createStorageHealth(database: DatabaseSync, options: HealthOptions): StorageHealth {
  const { now, freeBytes = availableBytes } = options;
  const file = database.location();
  const write = database.prepare('INSERT OR REPLACE INTO probe (id, filler) VALUES (1, randomblob(?))');
  let probedAt = Number.NEGATIVE_INFINITY;
  let hasFailed = false;
  return {
    check: () => {
      const free = file === null ? Number.POSITIVE_INFINITY : freeBytes(dirname(file));
      if (free < FREE_BYTES_MIN)
        throw unhealthy('the disk is full', `${file}: ${free} bytes are free, ${FREE_BYTES_MIN} are required`);
      if (!hasFailed && now() - probedAt < PROBE_EVERY_MS) return;
      try {
        // A disk quota or a file size limit does not show in the free space.
        if (hasFailed) write.run(LIMITS.max_request_bytes);
        // Random bytes: SQLite skips a write that changes nothing.
        write.run(16);
      } catch (cause) {
        hasFailed = true;
        throw unhealthy('the records cannot be written', `${file}: a test write failed`, cause);
      }
      [hasFailed, probedAt] = [false, now()];
    },
    noteFailure: (error) => {
      const { errcode = 0 } = error as { readonly errcode?: number };
      hasFailed ||= DISK_ERRORS.includes(errcode & PRIMARY_CODE_MASK);
    },
  };
}

function availableBytes(folder: string): number {
  const { bavail, bsize, blocks } = statfsSync(folder);
  // Some FUSE file systems report no sizes at all.
  return blocks === 0 ? Number.POSITIVE_INFINITY : bavail * bsize;
}

function unhealthy(publicReason: string, detail: string, cause?: unknown): Error {
  return Object.assign(new Error(`${publicReason} (${detail})`, { cause }), { publicReason });
}
