/** The journals of a ring's regions: whether they are written, and the last events, which dbwriters had no time to write. */

import { explain } from '../../../app/operator/explain.ts';
import { textOf } from '../../../app/storage/cassandra/columns.ts';
import { createEventFeed, cursorAt } from '../../../app/storage/cassandra/events.ts';
import type { RingClient } from '../../../app/storage/cassandra/ring-client.ts';
import { STATEMENTS } from '../../../app/storage/cassandra/statements.ts';
import { entriesOf } from '../../../app/storage/journal/entries.ts';
import { JOURNAL_READER, openJournal } from '../../../app/storage/journal/journal.ts';
import { JOURNAL_DAYS } from '../../../lib/names.ts';
import type { RingTarget } from '../../cluster/target.ts';
import type { Need } from '../status/needs.ts';
import { withStore } from './operator-store.ts';

const DAY_MS = 86_400_000;
/** Dbwriters write every five minutes at least. */
const SILENT_MS_MAX = 3_600_000;
/** They catch up from the feed, which has a month. */
const CAUGHT_UP_MS_MAX = 28 * DAY_MS;
const EVENTS_AT_ONCE = 500;

interface Summary {
  /** Of its last entry, in ms. */
  readonly until: number;
  /** Of how many accounts. */
  readonly deletions: number;
  readonly passwords: number;
  /** It was begun after the moment, perhaps in place of one that was lost: what lies between is in the feed alone. */
  readonly isYounger: boolean;
}

/** What a journal has from a moment on, in ms. @returns undefined when it lacks a part of that which the feed has no more. */
export async function readSummary(
  place: string,
  { from, now }: { readonly from: number; readonly now: number },
): Promise<Summary | undefined> {
  if (now - from > (JOURNAL_DAYS - 1) * DAY_MS) return undefined;
  const since = from - SILENT_MS_MAX;
  // An entry may be there twice.
  const [deleted, changed] = [new Set<string>(), new Set<string>()];
  let until = 0;
  const beats: number[] = [];
  for await (const entry of openJournal(place).read(since)) {
    const { kind, at } = entry;
    if (kind === 'heartbeat' && at >= since) beats.push(at);
    until = Math.max(until, at);
    if (at >= from && entry.kind === 'delete') deleted.add(entry.uid);
    if (at >= from && 'generation' in entry) changed.add(entry.uid);
  }
  const [first, ...later] = beats.sort((one, other) => one - other);
  if (first === undefined) return undefined;
  const isYounger = first > from;
  const silences = isYounger ? [now - from] : [...later, now].map((at, index) => at - (beats[index] ?? at));
  if (silences.some((ms) => ms > CAUGHT_UP_MS_MAX)) return undefined;
  return { until, deletions: deleted.size, passwords: changed.size, isYounger };
}

/** Regions whose journal would be missed by a restore. */
export async function silentJournals(
  { journals }: Pick<RingTarget, 'journals'>,
  now: number,
): Promise<readonly Need[]> {
  const needs: Need[] = [];
  for (const [region, place] of journals) {
    const what = await readSummary(place, { from: now, now }).then(
      (summary) => (summary === undefined ? 'has not written its journal for an hour' : undefined),
      (error: unknown) => `has a journal that cannot be read: ${explain(error)}`,
    );
    if (what !== undefined) needs.push({ node: region, what, remedy: 'docs/ring-restore.md, The journal' });
  }
  return needs;
}

/**
 * Adds to each journal what its region's feed has beyond it.
 * @param from of the backup, in ms.
 * @throws StoreUnavailable; Error when some may be missing.
 */
export async function completeJournals(target: RingTarget, from: number): Promise<void> {
  const starts = new Map<string, string>();
  for (const [region, place] of target.journals) {
    // One that cannot be read cannot be added to either, which is told below.
    const summary = await readSummary(place, { from, now: Date.now() }).catch(() => undefined);
    if (summary?.isYounger !== false) starts.set(region, cursorAt(from - SILENT_MS_MAX));
  }
  // First what one region can say, so that it is saved though another one does not answer.
  for (const reading of [(client: RingClient) => client, strictly])
    for (const [region, place] of target.journals)
      await withStore(target, region, (_store, client) =>
        copyFeed(reading(client), { region, place, start: starts.get(region) }),
      );
}

/** @param start a cursor; undefined: where the journal's writers are. */
async function copyFeed(
  client: RingClient,
  { region, place, start }: { readonly region: string; readonly place: string; readonly start: string | undefined },
): Promise<void> {
  const journal = openJournal(place);
  const feed = createEventFeed({ client, region, now: Date.now, stepMsMax: 0 });
  const [reader] = await client.read(STATEMENTS.readFeedReader, { region, reader: JOURNAL_READER });
  let cursor = start ?? (textOf(reader, 'cursor') || undefined);
  do {
    const events = await feed.after(cursor, EVENTS_AT_ONCE);
    await journal.append(entriesOf(events));
    cursor = events.at(-1)?.cursor;
  } while (cursor !== undefined);
}

/** Asks every region for events. A feed ends without a word where the store is unavailable, so that is another error here. */
function strictly(client: RingClient): RingClient {
  const fail = (cause: unknown) => Promise.reject(new Error('the feed cannot be read to its end', { cause }));
  const everywhere: readonly string[] = [STATEMENTS.eventHoursFrom, STATEMENTS.eventsAfter];
  return {
    ...client,
    read: (cql, values, options) =>
      client.read(cql, values, everywhere.includes(cql) ? { confirmed: 'each-quorum' } : options).catch(fail),
    write: (cql, values) => client.write(cql, values).catch(fail),
  };
}
