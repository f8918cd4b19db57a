/**
 * The entry format of the journal, which records account changes that a Cassandra restore must not undo. The journal is
 * stored outside Cassandra. Entries contain uids but no email addresses.
 */

import * as z from 'zod';
import type { NodeRecord } from '../assignment-ports.ts';
import type { AccountEvent } from '../records.ts';

const uid = z.string().regex(/^[0-9a-f]{32}$/);
/** In ms since the epoch. */
const at = z.number();

const journalEntry = z.discriminatedUnion('kind', [
  z.object({ kind: z.enum(['delete', 'verified']), uid, at }),
  z.object({ kind: z.enum(['reset', 'passwordChange']), uid, at, generation: z.int().positive() }),
  // The account's whole security record, encrypted, and the one field of it that a restore must read.
  z.object({ kind: z.literal('security'), uid, at, sealed: z.string(), minGeneration: z.int().optional() }),
  // A restore writes one for each revoked storage node. `at` is the node's `revokedAt`.
  z.object({ kind: z.literal('nodeRevocation'), at, node: z.string(), closed: z.boolean(), down: z.boolean() }),
  // Distinguishes an idle journal from one whose writer was not running.
  z.object({ kind: z.literal('heartbeat'), at }),
]);
export type JournalEntry = Readonly<z.infer<typeof journalEntry>>;

/** An append-only log of lines. */
export interface LineLog {
  /** Resolves once the lines are durable. */
  append(lines: readonly string[]): Promise<void>;
  /** @param since epoch ms. Lines stored earlier may be omitted. */
  read(since: number): AsyncIterable<string>;
}

/**
 * Converts account events to journal entries. Logins and the sign-outs of single sessions are not journaled. An
 * operator's sign-out is journaled only through the security record, because replaying a password change would force a reset.
 */
export function toJournalEntries(events: readonly AccountEvent[]): readonly JournalEntry[] {
  return events.flatMap(({ kind, uid, at, details }): JournalEntry[] => {
    if (kind === 'login' || details['reason'] === 'sign-out') return [];
    if (kind === 'security') return [{ ...details, kind, uid, at, sealed: String(details['sealed']) }];
    if (kind === 'delete' || kind === 'verified') return [{ kind, uid, at }];
    return [{ kind, uid, at, generation: Number(details['generation']) }];
  });
}

export function toNodeRevocations(
  nodes: readonly Pick<NodeRecord, 'node' | 'revokedAt' | 'closed' | 'down'>[],
): readonly JournalEntry[] {
  return nodes.map(({ node, revokedAt, closed, down }) => ({
    kind: 'nodeRevocation',
    at: revokedAt,
    node,
    closed,
    down,
  }));
}

/**
 * @returns undefined for a truncated line (which its writer has retried), or for an entry kind unknown to this release.
 */
export function parseJournalEntry(line: string): JournalEntry | undefined {
  try {
    return journalEntry.parse(JSON.parse(line));
  } catch {
    return undefined;
  }
}
