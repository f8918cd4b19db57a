/** A journal in a file, for a ring of tests: nothing ever shortens it. */

import { existsSync } from 'node:fs';
import { appendFile, open } from 'node:fs/promises';
import type { Lines } from './entries.ts';

export function fileLines(path: string): Lines {
  return {
    // The break comes first: a writer before may have died within its line.
    append: (lines) => appendFile(path, `\n${lines.join('\n')}`, { flush: true, mode: 0o600 }),
    read: async function* () {
      if (existsSync(path)) yield* (await open(path)).readLines();
    },
  };
}
