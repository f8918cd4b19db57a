/**
 * A region's feed (ordered stream) of account events on Cassandra. An event and its account change cannot be written
 * atomically, so the feed works as an outbox: the event is written as pending before the account's LWT, and is
 * committed once the LWT is applied. A reader that finds a pending event checks the account's row for the outcome.
 * Events are ordered by a cursor of the form `TIME-COUNT-WRITER`. A requeued event has its original time appended.
 */

import { randomBytes } from 'node:crypto';
import { HOUR_MS } from '../../platform/durations.ts';
import { StoreUnavailable } from '../errors.ts';
import type { AccountEvent, StoredAccountEvent } from '../records.ts';
import type { CassandraClient, Row } from './client.ts';
import { eventValues, isLive, numberOf, storedEvent, textOf } from './columns.ts';
import { EVENT_SECONDS } from './lifetimes.ts';
import { catchUnavailable } from './lwt.ts';
import { operationDeadline, type StoreContext } from './operation.ts';
import { STATEMENTS } from './statements.ts';

export interface EventFeed {
  /**
   * Prepares the events of a change that is already applied. The returned function assigns cursors and writes the
   * events, and is safe to retry.
   */
  prepare(events: readonly AccountEvent[]): () => Promise<void>;
  /**
   * Runs an LWT on an account, and emits `events` if the LWT returns `successOutcome`. The events are written as
   * pending first. If the writer crashes or the outcome is unknown, feed readers resolve them from the account's row.
   */
  withEvents<Outcome extends string>(
    successOutcome: NoInfer<Outcome>,
    change: { readonly account: { readonly normalizedEmail: string }; readonly events: readonly AccountEvent[] },
    /** Must not start an LWT after the deadline. */
    operation: (deadline: number) => Promise<Outcome>,
  ): Promise<Outcome>;
  /** Returns the events after a cursor. An event may be delivered twice if its writer stalled during the change. */
  after(cursor: string | undefined, limit: number): Promise<readonly StoredAccountEvent[]>;
}

const MS_DIGITS = 15;
const COUNT_DIGITS = 6;
/**
 * Length of the writer id in a cursor. Without it, events of two writers in the same millisecond could overwrite each
 * other.
 */
const WRITER_BYTES = 8;

/**
 * Delay before readers see an event. A cursor is assigned before the event is written and its LWT runs, so readers wait
 * until no earlier event can still be in flight: 4 s until the last attempt starts, 2 s for each of two writes, and
 * about as much again for slow writes and clock skew between nodes.
 */
const VISIBILITY_DELAY_MS = 15_000;

/**
 * How long an event may stay pending before it is dropped. A stalled writer or node can apply a change after the
 * visibility delay.
 */
const PENDING_TIMEOUT_MS = 120_000;

/** Maximum number of hourly partitions to list. It exceeds the event retention, so one query lists them all. */
const HOURS_MAX = EVENT_SECONDS / 3600 + 24;

type FeedContext = Pick<StoreContext, 'client' | 'region' | 'now' | 'operationTimeoutMs'>;

export function createEventFeed(context: FeedContext): EventFeed {
  const { client } = context;
  const { placed: assignCursors, write, drop } = createEventWriter(context);

  /**
   * Whether to deliver an event now. A pending event is committed or dropped according to the account's row. If its
   * change could still be applied, the event is requeued with a later cursor, so that it does not block the feed.
   */
  const resolvePending = async (row: Row, event: StoredAccountEvent, now: number): Promise<boolean> => {
    const pendingEmail = textOf(row, 'pending_email');
    if (pendingEmail === '') return true;
    const [accountRow] = await client.read(
      STATEMENTS.readSealedAccount,
      { normalized_email: pendingEmail },
      { confirmed: 'serial' },
    );
    const isApplied = wasApplied(event, accountRow);
    const originalTimeMs = originalCursorTime(event.cursor);
    if (!isApplied && now - originalTimeMs < PENDING_TIMEOUT_MS) {
      for (const requeued of await assignCursors([event], originalTimeMs)) await write(requeued, { pendingEmail });
    }
    await (isApplied ? write : drop)(event, { after: numberOf(row, 'written_at') });
    return isApplied;
  };

  return {
    prepare: (events) => {
      let storedEvents: readonly StoredAccountEvent[] | undefined;
      return async () => {
        storedEvents ??= await assignCursors(events);
        for (const event of storedEvents) await write(event);
      };
    },

    withEvents: async (successOutcome, { account: { normalizedEmail: pendingEmail }, events }, operation) => {
      const deadline = operationDeadline(context);
      if (events.length === 0) return operation(deadline);
      const storedEvents = await assignCursors(events);
      for (const event of storedEvents) await write(event, { pendingEmail });
      const outcome = await catchUnavailable(operation(deadline));
      if (outcome instanceof StoreUnavailable && outcome.outcomeUnknown) throw outcome;
      // If this write fails, the next reader of the feed resolves the event.
      for (const event of storedEvents) await catchUnavailable((outcome === successOutcome ? write : drop)(event));
      if (outcome instanceof StoreUnavailable) throw outcome;
      return outcome;
    },

    after: async (cursor, limit) => {
      const now = await readClusterTime(client);
      const events: StoredAccountEvent[] = [];
      for await (const row of rowsAfter(context, { cursor, limit })) {
        const event = storedEvent(row);
        if (now - cursorTime(event.cursor) < VISIBILITY_DELAY_MS) break;
        const isDeliverable = await catchUnavailable(resolvePending(row, event, now));
        // The cursor must not pass an event whose outcome is unknown.
        if (isDeliverable instanceof StoreUnavailable) break;
        if (isDeliverable) events.push(event);
        if (events.length === limit) break;
      }
      return events;
    },
  };
}

interface WriteOptions {
  /**
   * Marks the event as pending. The account row with this email address shows whether the change was applied.
   * @default the event is committed
   */
  readonly pendingEmail?: string;
  /** The Cassandra write timestamp of the row to overwrite. The new write gets a later timestamp. */
  readonly after?: number;
}

/** Assigns cursors to events, and writes or drops them. */
function createEventWriter({ client, region }: FeedContext) {
  const writerId = randomBytes(WRITER_BYTES).toString('hex');
  const seconds = EVENT_SECONDS;
  let count = 0;
  let hourWritten = Number.NaN;
  return {
    /**
     * Assigns a cursor to each event.
     * @param originalTimeMs the time of the original cursor, when requeuing events.
     */
    placed: async (
      events: readonly AccountEvent[],
      originalTimeMs?: number,
    ): Promise<readonly StoredAccountEvent[]> => {
      const ms = cursorAt(await readClusterTime(client));
      const requeueSuffix = originalTimeMs === undefined ? [] : [originalTimeMs];
      return events.map((event) => {
        count += 1;
        return {
          ...event,
          cursor: [ms, String(count).padStart(COUNT_DIGITS, '0'), writerId, ...requeueSuffix].join('-'),
        };
      });
    },
    write: async (event: StoredAccountEvent, { pendingEmail = '', after }: WriteOptions = {}): Promise<void> => {
      const hour = hourOf(event.cursor);
      if (hour !== hourWritten) {
        await client.write(STATEMENTS.writeEventHour, { region, hour, written_at: client.timestamp(), seconds });
        hourWritten = hour;
      }
      const values = { region, hour, ...eventValues(event), pending_email: pendingEmail };
      await client.write(STATEMENTS.writeEvent, { ...values, written_at: client.timestamp(after), seconds });
    },
    drop: ({ cursor }: StoredAccountEvent, { after }: WriteOptions = {}): Promise<void> =>
      client.write(STATEMENTS.deleteEvent, {
        region,
        hour: hourOf(cursor),
        cursor,
        written_at: client.timestamp(after),
      }),
  };
}

/** Reads Cassandra's clock, in ms. Cursors use it so that they do not depend on the clocks of writers and readers. */
async function readClusterTime(client: Pick<CassandraClient, 'read'>): Promise<number> {
  const [row] = await client.read(STATEMENTS.readTime, []);
  return numberOf(row, 'ms');
}

/** Returns the cursor that precedes all events at the given epoch ms. */
export function cursorAt(ms: number): string {
  return String(ms).padStart(MS_DIGITS, '0');
}

function cursorTime(cursor: string): number {
  return Number(cursor.slice(0, MS_DIGITS));
}

/** Returns the time of an event's original cursor, before any requeuing. */
function originalCursorTime(cursor: string): number {
  const [currentTime, , , originalTime = currentTime] = cursor.split('-');
  return Number(originalTime);
}

function hourOf(cursor: string): number {
  return Math.floor(cursorTime(cursor) / HOUR_MS);
}

/** Yields all events after a cursor, including pending ones, hour by hour in pages of `limit`. */
async function* rowsAfter(
  { client, region }: FeedContext,
  { cursor = '', limit }: { cursor: string | undefined; limit: number },
): AsyncGenerator<Row> {
  const hoursQuery = { region, hour: hourOf(cursor), rows_max: HOURS_MAX };
  for (const row of await client.read(STATEMENTS.eventHoursFrom, hoursQuery)) {
    let rows: readonly Row[] = [];
    do {
      const after = textOf(rows.at(-1), 'cursor') || cursor;
      const query = { region, hour: numberOf(row, 'hour'), after, rows_max: limit };
      rows = await client.read(STATEMENTS.eventsAfter, query);
      yield* rows;
    } while (rows.length === limit);
  }
}

/** Whether the account's row shows that the event's change was applied. */
export function wasApplied({ kind, uid, details }: AccountEvent, accountRow: Row | undefined): boolean {
  if (kind === 'delete') return !isLive(accountRow, uid);
  // If the account was deleted since, a separate event reports that.
  if (!isLive(accountRow, uid)) return false;
  if (kind === 'verified') return accountRow['verified'] === true;
  // If the record has changed again since, the event of that change has the whole record.
  if (kind === 'security') return accountRow['sealed_security'] === details['sealed'];
  // The event is a password change or reset. If the password has changed again since, the row cannot show whether this
  // change was applied. Delivering the event is then harmless, because the older credentials are revoked either way.
  const generation = Number(details['generation']);
  return numberOf(accountRow, 'generation') === generation || numberOf(accountRow, 'previous_generation') >= generation;
}
