/** Applies to a restored copy everything that has been revoked since its point in time. Safe to repeat. */

import { systemClock } from '../../../app/platform/concurrency/waiting.ts';
import { HOUR_MS } from '../../../app/platform/durations.ts';
import { explain } from '../../../app/platform/text/explain.ts';
import { type JournalEntry, toJournalEntries, toNodeRevocations } from '../../../app/storage/journal/entries.ts';
import { openJournal } from '../../../app/storage/journal/journal.ts';
import { replayEntries, replayEntry } from '../../../app/storage/journal/replay.ts';
import { MYSQL_FEED } from '../../../app/storage/mysql/connect.ts';
import type { AccountEvent } from '../../../app/storage/records.ts';
import type { SqlConnection } from '../../../app/storage/sql/dialect/dialect.ts';
import type { Database } from '../../../app/storage/sql/schema.ts';
import { createSqlStore } from '../../../app/storage/sql/store.ts';
import { query } from '../../../app/store-move/sql/export.ts';

/** The journal has no sign-outs, so no credential survives. Queued emails contain one-time codes. */
const CREDENTIAL_TABLES = ['sessions', 'oneTimeTokens', 'devices', 'deviceCommands', 'mails'];
/** Allows for the clocks of the dbwriters. Replaying a change that the copy has already does nothing. */
const CLOCK_MARGIN_MS = HOUR_MS;
/** A page is appended to the journal in one request, which CloudWatch limits to 1 MB. */
const PAGE_ROWS = 100;
/** The size of an operator's connection pool. */
const REPLAY_CONCURRENCY = 4;

interface RevocationOptions {
  /** The database that is being replaced. Its writes must be paused. */
  readonly live: Database;
  readonly copy: SqlConnection;
  readonly to: number;
  /** The journal of each region, starting with the writer's. */
  readonly journals: readonly string[];
  readonly accountsHost: string;
  readonly thoughUnrecorded: boolean;
  readonly print: (line: string) => void;
}

/** @returns whether all journals were available. */
export async function reapplyRevocations(options: RevocationOptions): Promise<boolean> {
  const { copy, accountsHost, thoughUnrecorded, print } = options;
  let isComplete = true;
  const onJournalError = (error: unknown) => {
    if (!thoughUnrecorded) throw error;
    isComplete = false;
    print(`WARNING: a journal is unavailable: ${explain(error)}`);
  };
  for (const table of CREDENTIAL_TABLES) await query(copy.database, `truncate ${table}`);
  const store = createSqlStore({ connection: copy, region: MYSQL_FEED, accountsHost, now: Date.now });
  const counts = await replayEntries(entriesSince(options, onJournalError), {
    replay: (entry) => replayEntry(entry, { store, accountsHost, now: Date.now }),
    atOnce: REPLAY_CONCURRENCY,
    clock: systemClock,
    onProgress: print,
  });
  print(`Accounts ${counts}.`);
  return isComplete;
}

/** Reads the journals, and then the live event feed, which has the events that no dbwriter has journaled yet. */
async function* entriesSince(
  { live, to, journals }: RevocationOptions,
  onJournalError: (error: unknown) => void,
): AsyncGenerator<JournalEntry> {
  const since = to - CLOCK_MARGIN_MS;
  const opened = journals.map(openJournal);
  for (const journal of opened) {
    try {
      yield* journal.read(since);
    } catch (error) {
      onJournalError(error);
    }
  }
  for (let after: number | undefined = 0; after !== undefined;) {
    const rows: (Omit<AccountEvent, 'details'> & { rowid: number; details: string })[] = await query(
      live,
      `select * from events where rowid > ? and at >= ? and kind != 'login' order by rowid limit ${PAGE_ROWS}`,
      [after, since],
    );
    const entries = toJournalEntries(rows.map((row) => ({ ...row, details: JSON.parse(row.details) })));
    // The restore erases the feed, and a later restore needs these events too.
    await opened[0]?.append(entries).catch(onJournalError);
    yield* entries;
    after = rows.at(-1)?.rowid;
  }
  yield* await readNodeRevocations(live);
}

/** `nodes compromise` writes no event. */
async function readNodeRevocations(live: Database): Promise<readonly JournalEntry[]> {
  const rows = await query<{ node: string; revokedAt: number; backoff: number; downed: number }>(
    live,
    'select node, revoked_before as revokedAt, backoff, downed from nodes join node_meta on node_id = id',
  );
  return toNodeRevocations(rows.map((row) => ({ ...row, closed: row.backoff !== 0, down: row.downed !== 0 })));
}
