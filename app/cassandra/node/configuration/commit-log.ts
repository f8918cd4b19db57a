/** Removes the empty commit log segments that a full disk leaves behind, which prevent Cassandra from starting. */

import { closeSync, openSync, readdirSync, readSync, rmSync } from 'node:fs';
import { join } from 'node:path';

const SEGMENT = /^CommitLog-.*\.log$/;
const CHUNK_BYTES = 2 ** 20;

/**
 * Deletes segments that contain only zeros. They hold no data, because Cassandra writes a header first and acknowledges
 * only synced writes. At startup, Cassandra tolerates an empty segment only if it is the last segment. Call this while
 * Cassandra is stopped.
 * @param dataFolder the node's data directory, which may be empty.
 * @returns the names of the deleted files.
 */
export function removeEmptySegments(dataFolder: string): readonly string[] {
  const folder = join(dataFolder, 'commitlog');
  const empty = listFiles(folder).filter((name) => SEGMENT.test(name) && isAllZeros(join(folder, name)));
  for (const name of empty) rmSync(join(folder, name));
  return empty;
}

function listFiles(folder: string): readonly string[] {
  try {
    return readdirSync(folder);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}

function isAllZeros(path: string): boolean {
  const zeros = Buffer.alloc(CHUNK_BYTES);
  const chunk = Buffer.alloc(CHUNK_BYTES);
  const file = openSync(path, 'r');
  try {
    for (;;) {
      const length = readSync(file, chunk);
      if (length === 0) return true;
      if (chunk.compare(zeros, 0, length, 0, length) !== 0) return false;
    }
  } finally {
    closeSync(file);
  }
}
