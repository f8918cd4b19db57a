/**
 * Opens a region's journal: the log of account changes that a Cassandra restore must not undo. It is stored in a file
 * or in CloudWatch Logs.
 */

import { existsSync } from 'node:fs';
import { appendFile, open } from 'node:fs/promises';
import { type JournalEntry, type LineLog, parseJournalEntry } from './entries.ts';
import { createCloudWatchLog } from './log-group.ts';

export interface Journal {
  /** Safe for concurrent writers. Duplicate entries are harmless. */
  append(entries: readonly JournalEntry[]): Promise<void>;
  /** @param since epoch ms. Entries written earlier may be omitted. */
  read(since: number): AsyncIterable<JournalEntry>;
}

/** The name under which the journal writer consumes the account event feed. */
export const JOURNAL_READER = 'journal';
const FILE_PREFIX = 'file:';

/** @param location `file:PATH`, or the ARN of a CloudWatch log group. */
export function openJournal(location: string): Journal {
  const backend = location.startsWith(FILE_PREFIX)
    ? createFileLog(location.slice(FILE_PREFIX.length))
    : createCloudWatchLog(location);
  return {
    append: async (entries) => {
      if (entries.length > 0) await backend.append(entries.map((entry) => JSON.stringify(entry)));
    },
    read: async function* (since) {
      for await (const line of backend.read(since)) {
        const entry = parseJournalEntry(line);
        if (entry !== undefined) yield entry;
      }
    },
  };
}

/** A file backend for the journal, for test clusters. The file is never truncated. */
function createFileLog(path: string): LineLog {
  return {
    // Start with a newline, in case the previous writer crashed mid-line.
    append: (lines) => appendFile(path, `\n${lines.join('\n')}`, { flush: true, mode: 0o600 }),
    read: async function* () {
      if (existsSync(path)) yield* (await open(path)).readLines();
    },
  };
}
