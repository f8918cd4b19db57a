/**
 * Checks and completes the regions' journals for `ring restore` and `ring status`. A journal records the account
 * changes that a restore must not undo. The dbwriter service copies them to the journal from the event feed in
 * Cassandra.
 */

import type { CqlSession } from '../../../../app/cassandra/admin/cql-session.ts';
import { SYNC_SERVICE } from '../../../../app/domain/assignments/services.ts';
import { DAY_MS } from '../../../../app/platform/durations.ts';
import { explain } from '../../../../app/platform/text/explain.ts';
import { nodeRecord } from '../../../../app/storage/cassandra/assignments/columns.ts';
import type { CassandraClient } from '../../../../app/storage/cassandra/client.ts';
import { numberOf, textOf } from '../../../../app/storage/cassandra/columns.ts';
import { createEventFeed, cursorAt } from '../../../../app/storage/cassandra/events.ts';
import { STATEMENTS } from '../../../../app/storage/cassandra/statements.ts';
import { toJournalEntries, toNodeRevocations } from '../../../../app/storage/journal/entries.ts';
import { JOURNAL_READER, openJournal } from '../../../../app/storage/journal/journal.ts';
import { JOURNAL_DAYS } from '../../../../lib/model/names.ts';
import type { ClusterTarget } from '../../cluster/target.ts';
import type { NodeProblem } from '../status/needs.ts';
import { withStore } from './operator-store.ts';

/** A journal is stale after this long without a heartbeat entry. Dbwriters write one every five minutes. */
const STALE_AFTER_MS = 3_600_000;
/** The longest gap in a journal that dbwriters can fill from the event feed, which retains a month. */
const MAX_GAP_MS = 28 * DAY_MS;
const EVENT_BATCH_SIZE = 500;
const READ_NODES = `SELECT node, capacity, closed, down, revoked_at, WRITETIME(revoked_at) AS revocation_at, WRITETIME(removed) AS addition_at
  FROM picl.nodes WHERE service = :service`;

interface Summary {
  /** Time of the last entry, in ms. */
  readonly until: number;
  /** The number of distinct accounts that were deleted. */
  readonly deletions: number;
  /** The number of distinct accounts whose password was changed or reset. */
  readonly passwords: number;
  /**
   * The journal starts after the requested time, perhaps because it replaced a lost journal. Only the feed has the
   * earlier events.
   */
  readonly startsLate: boolean;
}

/**
 * Summarizes a journal from the time `from`, in ms.
 * @param locations several are read as one. With MySQL, only the region that has the writer writes its journal.
 * @param options.feedSince when the cluster, and with it the event feed, was created.
 * @returns undefined if the journal has a gap that the feed can no longer fill.
 */
export async function summarizeJournal(
  locations: string | readonly string[],
  { from, now, feedSince = 0 }: { readonly from: number; readonly now: number; readonly feedSince?: number },
): Promise<Summary | undefined> {
  if (now - from > (JOURNAL_DAYS - 1) * DAY_MS) return undefined;
  const since = from - STALE_AFTER_MS;
  // Count with sets, because the journal can contain an entry twice.
  const deletedUids = new Set<string>();
  const passwordChangedUids = new Set<string>();
  let until = 0;
  const heartbeatTimes: number[] = [];
  for await (const entry of readAll([locations].flat(), since)) {
    const { kind, at } = entry;
    if (kind === 'heartbeat' && at >= since) heartbeatTimes.push(at);
    until = Math.max(until, at);
    if (at >= from && entry.kind === 'delete') deletedUids.add(entry.uid);
    if (at >= from && 'generation' in entry) passwordChangedUids.add(entry.uid);
  }
  heartbeatTimes.sort((left, right) => left - right);
  const [firstHeartbeat] = heartbeatTimes;
  if (firstHeartbeat === undefined) return undefined;
  const startsLate = firstHeartbeat > from;
  const isCovered = startsLate ? feedSince <= from && !hasLongGap([from, now]) : !hasLongGap([...heartbeatTimes, now]);
  if (!isCovered) return undefined;
  return { until, deletions: deletedUids.size, passwords: passwordChangedUids.size, startsLate };
}

function hasLongGap(times: readonly number[]): boolean {
  return times.some((at, index) => at - (times[index - 1] ?? at) > MAX_GAP_MS);
}

/** Returns when the cluster got its first tables, in ms, or 0 if it has none. */
export async function readClusterCreation(session: Pick<CqlSession, 'read'>): Promise<number> {
  const [row] = await session.read('SELECT at FROM picl_claims.schema_migrations WHERE number = 1');
  return Number(row?.['at'] ?? 0);
}

/** Reads what the dbwriters have written. A node's revocation says nothing about how far they have got. */
async function* readAll(locations: readonly string[], since: number) {
  for (const location of locations)
    for await (const entry of openJournal(location).read(since)) if (entry.kind !== 'nodeRevocation') yield entry;
}

/** Reports the regions whose journal is stale or unreadable, which would block a restore. */
export async function findStaleJournals(
  { journals }: Pick<ClusterTarget, 'journals'>,
  now: number,
): Promise<readonly NodeProblem[]> {
  const problems: NodeProblem[] = [];
  for (const [region, location] of journals) {
    const what = await summarizeJournal(location, { from: now, now }).then(
      (summary) => (summary === undefined ? 'has not written its journal for an hour' : undefined),
      (error: unknown) => `has a journal that cannot be read: ${explain(error)}`,
    );
    if (what !== undefined)
      problems.push({ node: region, what, remedy: 'docs/operations/ring-restore.md, The journal' });
  }
  return problems;
}

/** Appends the storage nodes' revocations, which have no events, to each journal. */
export function journalNodeRevocations(target: ClusterTarget): Promise<void> {
  const [region = ''] = target.journals.keys();
  return withStore(target, region, async (_store, client) => {
    // The first read works even if another region is down, and the second sees what has not replicated yet.
    for (const options of [undefined, { confirmed: 'each-quorum' } as const]) {
      const rows = await client.read(READ_NODES, { service: SYNC_SERVICE }, options);
      // Adding a node sets `revoked_at` too. In a rebuilt cluster, that would invalidate all restored assignments.
      const revoked = rows.filter((row) => numberOf(row, 'revocation_at') > numberOf(row, 'addition_at'));
      const entries = toNodeRevocations(revoked.map(nodeRecord));
      await Promise.all(target.journals.values().map((location) => openJournal(location).append(entries)));
    }
  });
}

/**
 * Appends each region's remaining feed events to its journal.
 * @param from time of the backup, in ms.
 * @throws StoreUnavailable; Error if events may be missing.
 */
export async function completeJournals(target: ClusterTarget, from: number): Promise<void> {
  const startCursors = new Map<string, string>();
  for (const [region, location] of target.journals) {
    // If the journal is unreadable, the append below fails too and reports the error.
    const summary = await summarizeJournal(location, { from, now: Date.now() }).catch(() => undefined);
    if (summary?.startsLate !== false) startCursors.set(region, cursorAt(from - STALE_AFTER_MS));
  }
  // Copy each feed twice. The first pass reads at LOCAL_QUORUM, so it saves events even if another region is down. The
  // second pass reads at EACH_QUORUM, and adds the events that have not yet replicated to the local region.
  for (const wrapClient of [(client: CassandraClient) => client, withStrictReads])
    for (const [region, place] of target.journals)
      await withStore(target, region, (_store, client) =>
        copyFeed(wrapClient(client), { region, place, start: startCursors.get(region) }),
      );
}

/** @param start a feed cursor, or undefined to continue from the dbwriters' position. */
async function copyFeed(
  client: CassandraClient,
  {
    region,
    place: location,
    start,
  }: { readonly region: string; readonly place: string; readonly start: string | undefined },
): Promise<void> {
  const journal = openJournal(location);
  const feed = createEventFeed({ client, region, now: Date.now, operationTimeoutMs: 0 });
  const [reader] = await client.read(STATEMENTS.readFeedReader, { region, reader: JOURNAL_READER });
  let cursor = start ?? (textOf(reader, 'cursor') || undefined);
  do {
    const events = await feed.after(cursor, EVENT_BATCH_SIZE);
    await journal.append(toJournalEntries(events));
    cursor = events.at(-1)?.cursor;
  } while (cursor !== undefined);
}

/**
 * Returns a client that reads events at EACH_QUORUM and throws plain errors. The feed stops reading silently on
 * StoreUnavailable, so a partial copy would otherwise look complete.
 */
function withStrictReads(client: CassandraClient): CassandraClient {
  const fail = (cause: unknown) => Promise.reject(new Error('the event feed could only be read in part', { cause }));
  const crossRegionStatements: readonly string[] = [STATEMENTS.eventHoursFrom, STATEMENTS.eventsAfter];
  return {
    ...client,
    read: (cql, values, options) =>
      client
        .read(cql, values, crossRegionStatements.includes(cql) ? { confirmed: 'each-quorum' } : options)
        .catch(fail),
    write: (cql, values) => client.write(cql, values).catch(fail),
  };
}
