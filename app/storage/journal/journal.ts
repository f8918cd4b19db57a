/** Opens the journal of a region, wherever it is. */

import { type JournalEntry, readEntry } from './entries.ts';
import { fileLines } from './file.ts';
import { logGroupLines } from './log-group.ts';

export interface Journal {
  /** Any number of writers may do so at once. An entry that is there twice does no harm. */
  append(entries: readonly JournalEntry[]): Promise<void>;
  /** @param since in ms: what was written before may be left out. */
  read(since: number): AsyncIterable<JournalEntry>;
}

/** The reader of a region's feed that writes its journal. */
export const JOURNAL_READER = 'journal';
const FILE = 'file:';

/** @param place `file:` and a path, or the ARN of a log group of CloudWatch. */
export function openJournal(place: string): Journal {
  const lines = place.startsWith(FILE) ? fileLines(place.slice(FILE.length)) : logGroupLines(place);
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
