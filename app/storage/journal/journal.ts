/** Opens a region's journal, in a file or in CloudWatch Logs. */

import { type JournalEntry, readEntry } from './entries.ts';
import { fileLines } from './file.ts';
import { logGroupLines } from './log-group.ts';

export interface Journal {
  /** Safe for concurrent writers. Duplicate entries are harmless. */
  append(entries: readonly JournalEntry[]): Promise<void>;
  /** @param since epoch ms. Entries written earlier may be omitted. */
  read(since: number): AsyncIterable<JournalEntry>;
}

/** The name of the feed consumer that writes the journal. */
export const JOURNAL_READER = 'journal';
const FILE = 'file:';

/** @param location `file:PATH`, or the ARN of a CloudWatch log group. */
export function openJournal(location: string): Journal {
  const lines = location.startsWith(FILE) ? fileLines(location.slice(FILE.length)) : logGroupLines(location);
  return {
    append: async (entries) => {
      if (entries.length > 0) await lines.append(entries.map((entry) => JSON.stringify(entry)));
    },
    read: async function* (since) {
      for await (const line of lines.read(since)) {
        const entry = readEntry(line);
        if (entry !== undefined) yield entry;
      }
    },
  };
}
