/**
 * A dead-letter file for log lines that OpenSearch permanently rejects. An operator can use it to fix the lines or the
 * index mapping.
 */

import { appendFile, rename, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { BulkItemResult, LineToStore } from './client.ts';

/** The file is rotated at this size. One previous file is kept. */
const FILE_BYTES_MAX = 2 ** 25;

export interface DeadLetterFile {
  append(lines: readonly LineResult[]): Promise<void>;
  /** Returns the number of lines rejected since the last call. */
  takeCount(): number;
}

export interface LineResult {
  readonly line: LineToStore;
  readonly why: BulkItemResult;
}

export function createDeadLetterFile(folder: string): DeadLetterFile {
  const path = join(folder, 'refused-lines.json');
  let count = 0;
  let lastWrite = Promise.resolve();
  const write = async (lines: readonly LineResult[]) => {
    const { size } = await stat(path).catch(() => ({ size: 0 }));
    if (size > FILE_BYTES_MAX) await rename(path, join(folder, 'refused-lines.before.json'));
    await appendFile(
      path,
      lines.map(({ line, why }) => `{"refused":${JSON.stringify(why)},"line":${line.text}}\n`),
    );
  };
  return {
    append: (lines) => {
      count += lines.length;
      // Serialize writes, and continue after a failed one.
      lastWrite = lastWrite.catch(() => undefined).then(() => write(lines));
      return lastWrite;
    },
    takeCount: () => {
      const total = count;
      count = 0;
      return total;
    },
  };
}
