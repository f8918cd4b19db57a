/** The journal: what a restore of the ring must not take back, kept outside of the ring. It names accounts by uid, and has no address. */

import * as z from 'zod';
import type { AccountEvent } from '../records.ts';

const uid = z.string().regex(/^[0-9a-f]{32}$/);
/** In ms since the epoch. */
const at = z.number();

const journalEntry = z.discriminatedUnion('kind', [
  z.object({ kind: z.enum(['delete', 'verified']), uid, at }),
  z.object({ kind: z.enum(['reset', 'passwordChange']), uid, at, generation: z.int().positive() }),
  // Tells a journal in which nothing happened from one that nobody wrote.
  z.object({ kind: z.literal('heartbeat'), at }),
]);
export type JournalEntry = Readonly<z.infer<typeof journalEntry>>;

/** Lines that are only added to. */
export interface Lines {
  /** Resolves when they are stored for good. */
  append(lines: readonly string[]): Promise<void>;
  /** @param since in ms: what was stored before may be left out. */
  read(since: number): AsyncIterable<string>;
}

/** The entries of account events: a login has none. */
export function entriesOf(events: readonly AccountEvent[]): readonly JournalEntry[] {
  return events.flatMap(({ kind, uid, at, details }): JournalEntry[] => {
    if (kind === 'login') return [];
    if (kind === 'delete' || kind === 'verified') return [{ kind, uid, at }];
    return [{ kind, uid, at, generation: Number(details['generation']) }];
  });
}

/** @returns undefined for a line that its writer did not end, and wrote again; and for a kind that this release does not know. */
export function readEntry(line: string): JournalEntry | undefined {
  try {
    return journalEntry.parse(JSON.parse(line));
  } catch {
    return undefined;
  }
}
