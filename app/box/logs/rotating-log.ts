/** Writes the log files of a box (the single-host deployment), and deletes old files by age and total size. */

import { mkdirSync, readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { createSegmentWriter } from '../../platform/log/log-segments.ts';

const BYTES_MAX = 256 * 2 ** 20;
/** The log is split into this many files, so that old lines can be deleted one file at a time. */
const FILE_COUNT = 16;
const MAX_AGE_MS = 14 * 86_400_000;
const CLEANUP_INTERVAL_MS = 3_600_000;

interface RotatingLogOptions {
  readonly folder: string;
  /** Called with the number of dropped lines once writing succeeds again. */
  readonly onDropped: (lines: number) => void;
  /** Maximum total size of the files. @default 256 MiB */
  readonly bytesMax?: number;
  readonly now?: () => number;
}

/**
 * @returns a function that appends a newline-terminated line. It never throws, so a log failure cannot stop the box.
 */
export function createRotatingLog({
  folder,
  onDropped,
  bytesMax = BYTES_MAX,
  now = Date.now,
}: RotatingLogOptions): (line: string) => void {
  const fileBytesMax = bytesMax / FILE_COUNT;
  const write = createSegmentWriter({ folder, onDropped, bytesMax: fileBytesMax, now });
  let bytesSinceCleanup = 0;
  let cleanedAt = Number.NEGATIVE_INFINITY;
  return (line) => {
    bytesSinceCleanup += Buffer.byteLength(line);
    if (bytesSinceCleanup > fileBytesMax || now() - cleanedAt >= CLEANUP_INTERVAL_MS) {
      deleteOldFiles(folder, { bytesMax: bytesMax - fileBytesMax, oldest: now() - MAX_AGE_MS });
      bytesSinceCleanup = Buffer.byteLength(line);
      cleanedAt = now();
    }
    write(line);
  };
}

function deleteOldFiles(
  folder: string,
  { bytesMax, oldest }: { readonly bytesMax: number; readonly oldest: number },
): void {
  try {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    let totalBytes = 0;
    // File names start with a timestamp, so this visits the newest first.
    for (const name of readdirSync(folder).sort().reverse()) {
      const path = join(folder, name);
      const { size, mtimeMs } = statSync(path);
      totalBytes += size;
      if (totalBytes > bytesMax || mtimeMs < oldest) rmSync(path, { force: true });
    }
  } catch {
    // The next cleanup retries. Meanwhile the writer counts any dropped lines.
  }
}
