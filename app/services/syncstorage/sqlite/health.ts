/** The Sync storage service's health check (`/__heartbeat__`), which verifies that the SQLite database is writable. */

import { statfsSync } from 'node:fs';
import { dirname } from 'node:path';
import type { DatabaseSync } from 'node:sqlite';
import { DAMAGE_FIX } from '../../../storage/sqlite/damage.ts';
import { explainWriteError, findSqliteError, isCorruptionError } from '../../../storage/sqlite/errors.ts';
import { LIMITS } from '../limits.ts';

const MIB = 1_048_576;
/**
 * The required free disk space: enough for the largest upload in both the write-ahead log and the database file. A test
 * write cannot detect a full disk, because small writes reuse space in the log.
 */
const FREE_BYTES_MIN = 8 * MIB;
/** The minimum interval between test writes. It limits the fsync calls that anonymous callers can trigger. */
const PROBE_INTERVAL_MS = 5000;

export interface StorageHealth {
  /**
   * @returns whether it made a test write, which the caller must flush
   * @throws an error whose `publicReason` says why uploads would fail
   */
  check(): boolean;
  /**
   * Records an error from a request. After any error of SQLite, `check` fails until a test write of the maximum upload
   * size succeeds. After a damaged page, which a test would rarely read, it fails until a restart.
   */
  noteFailure(error: unknown): void;
}

interface HealthOptions {
  /** A clock in ms. */
  readonly now: () => number;
  /** Returns the bytes available in a directory's file system. */
  readonly freeBytes?: (folder: string) => number;
}

export function createStorageHealth(database: DatabaseSync, options: HealthOptions): StorageHealth {
  const { now, freeBytes = availableBytes } = options;
  const file = database.location();
  const writeProbe = database.prepare('INSERT OR REPLACE INTO probe (id, filler) VALUES (1, randomblob(?))');
  let probedAt = Number.NEGATIVE_INFINITY;
  let hasFailed = false;
  let damage: unknown;
  return {
    check: () => {
      if (damage !== undefined) throw unhealthy('the records are damaged', `${file}. ${DAMAGE_FIX}`, damage);
      const free = file === null ? Number.POSITIVE_INFINITY : freeBytes(dirname(file));
      if (free < FREE_BYTES_MIN)
        throw unhealthy(
          'the disk is full',
          `${file}: ${free} bytes are free, ${FREE_BYTES_MIN} are required; free some space`,
        );
      if (!hasFailed && now() - probedAt < PROBE_INTERVAL_MS) return false;
      try {
        // After a failure, test a full-size write, because free space does not reflect disk quotas or file size limits.
        if (hasFailed) writeProbe.run(LIMITS.max_request_bytes);
        // The probe writes random bytes, because SQLite skips a write that changes nothing.
        writeProbe.run(16);
      } catch (cause) {
        hasFailed = true;
        throw unhealthy(
          'the records cannot be written',
          `${file}: a test write failed`,
          explainWriteError(cause, String(file)),
        );
      }
      hasFailed = false;
      probedAt = now();
      return true;
    },
    noteFailure: (error) => {
      hasFailed ||= findSqliteError(error) !== undefined;
      if (isCorruptionError(error)) damage ??= error;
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
