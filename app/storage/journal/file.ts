/** A file backend for the journal, for test clusters. The file is never truncated. */

import { existsSync } from 'node:fs';
import { appendFile, open } from 'node:fs/promises';
import type { LineLog } from './entries.ts';

export function fileLines(path: string): LineLog {
  return {
    // Start with a newline, in case the previous writer crashed mid-line.
    append: (lines) => appendFile(path, `\n${lines.join('\n')}`, { flush: true, mode: 0o600 }),
    read: async function* () {
      if (existsSync(path)) yield* (await open(path)).readLines();
    },
  };
}
