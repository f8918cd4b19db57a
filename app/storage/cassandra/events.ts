/**
 * The feed of account events of a region: an event is written as pending before its change is decided, becomes final once the change has happened,
 * and is read by cursor.
 */

import { randomBytes } from 'node:crypto';
import { StoreUnavailable } from '../errors.ts';
import type { AccountEvent, StoredAccountEvent } from '../records.ts';
import { eventValues, isLive, numberOf, storedEvent, textOf } from './columns.ts';
import { catchUnavailable } from './decision.ts';
import { EVENT_SECONDS } from './lifetimes.ts';
import type { RingClient, Row } from './ring-client.ts';
import { STATEMENTS } from './statements.ts';
import { deadlineOf, type StoreContext } from './step.ts';

export interface EventFeed {
  /**
   * For changes that have already happened. The returned function gives the events their cursors and writes them; after a failure it may be called
   * again.
   */
  prepare(events: readonly AccountEvent[]): () => Promise<void>;
  /**
   * Runs a step that changes an account by its claim, and emits `events` if it ends as `emittedAs`. They are in the feed, as pending,
   * before the step begins: if the writer dies, or the outcome is unknown, readers of the feed look at the claim.
   */
  withEvents<Outcome extends string>(
    emittedAs: NoInfer<Outcome>,
    change: { readonly account: { readonly normalizedEmail: string }; readonly events: readonly AccountEvent[] },
    /** Must decide nothing after its deadline. */
    step: (deadline: number) => Promise<Outcome>,
  ): Promise<Outcome>;
  /** Each event at least once: if its writer hung during the change, the event may come twice. */
  after(cursor: string | undefined, limit: number): Promise<readonly StoredAccountEvent[]>;
}

const HOUR_MS = 3_600_000;
const MS_DIGITS = 15;
const COUNT_DIGITS = 6;
/** Length of the id that separates writers of the same millisecond: with equal cursors, the later event would overwrite the earlier one. */
const WRITER_BYTES = 8;

/**
 * An event gets its cursor before it is written, and its change is decided after that. Events are withheld until no step can still write an
 * earlier one, or be undecided: 4 s in which the last attempt begins, 2 s for each of two writes, and as much again for slow
 * writes and for ring nodes whose clocks differ.
 */
const WITHHELD_MS = 15_000;

/** A writer or a ring node that hung may decide later than that: a change that has not happened by now never will. */
const UNDECIDED_MS_MAX = 120_000;

/** More hours than events are stored for. */
const HOURS_MAX = EVENT_SECONDS / 3600 + 24;

type FeedContext = Pick<StoreContext, 'client' | 'region' | 'now' | 'stepMsMax'>;

export function createEventFeed(context: FeedContext): EventFeed {
  const { client } = context;
  const { placed, write, drop } = createEventWriter(context);

  /**
   * Whether an event is to be delivered now. A pending one is resolved by its account's claim, as if its writer had confirmed or dropped it. While
   * the change may still happen, the event gets a later cursor, so that those after it need not wait.
   */
  const hasHappened = async (row: Row, event: StoredAccountEvent, now: number): Promise<boolean> => {
    const pendingEmail = textOf(row, 'pending_email');
    if (pendingEmail === '') return true;
    const [claim] = await client.read(
      STATEMENTS.readSealedAccount,
      { normalized_email: pendingEmail },
      { confirmed: 'serial' },
    );
    const hasHappened = isTrue(event, claim);
    const firstPlacedAt = firstCursorOf(event.cursor);
    if (!hasHappened && now - firstPlacedAt < UNDECIDED_MS_MAX) {
      for (const later of await placed([event], firstPlacedAt)) await write(later, { pendingEmail });
    }
    await (hasHappened ? write : drop)(event, { after: numberOf(row, 'written_at') });
    return hasHappened;
  };

  return {
    prepare: (events) => {
      let all: readonly StoredAccountEvent[] | undefined;
      return async () => {
        all ??= await placed(events);
        for (const event of all) await write(event);
      };
    },

    withEvents: async (emittedAs, { account: { normalizedEmail: pendingEmail }, events }, step) => {
      const deadline = deadlineOf(context);
      if (events.length === 0) return step(deadline);
      const all = await placed(events);
      for (const event of all) await write(event, { pendingEmail });
      const ended = await catchUnavailable(step(deadline));
      if (ended instanceof StoreUnavailable && ended.outcomeUnknown) throw ended;
      // If this write fails, the next reader of the feed resolves the event.
      for (const event of all) await catchUnavailable((ended === emittedAs ? write : drop)(event));
      if (ended instanceof StoreUnavailable) throw ended;
      return ended;
    },

    after: async (cursor, limit) => {
      const now = await ringTime(client);
      const events: StoredAccountEvent[] = [];
      for await (const row of rowsAfter(context, { cursor, limit })) {
        const event = storedEvent(row);
        if (now - cursorTime(event.cursor) < WITHHELD_MS) break;
        const happened = await catchUnavailable(hasHappened(row, event, now));
        // The cursor must not pass an event whose outcome is unknown.
        if (happened instanceof StoreUnavailable) break;
        if (happened) events.push(event);
        if (events.length === limit) break;
      }
      return events;
    },
  };
}

interface Written {
  /** The e-mail whose claim shows whether the change happened. @default it did */
  readonly pendingEmail?: string;
  /** The timestamp of the version that is overwritten. */
  readonly after?: number;
}

/** Gives single events their cursors, writes them, and drops them. */
function createEventWriter({ client, region }: FeedContext) {
  const writer = randomBytes(WRITER_BYTES).toString('hex');
  const seconds = EVENT_SECONDS;
  let count = 0;
  let hourWritten = Number.NaN;
  return {
    /** @param firstPlacedAt the time of the first cursor, for events that already had one */
    placed: async (events: readonly AccountEvent[], firstPlacedAt?: number): Promise<readonly StoredAccountEvent[]> => {
      const ms = cursorAt(await ringTime(client));
      const first = firstPlacedAt === undefined ? [] : [firstPlacedAt];
      return events.map((event) => {
        count += 1;
        return { ...event, cursor: [ms, String(count).padStart(COUNT_DIGITS, '0'), writer, ...first].join('-') };
      });
    },
    write: async (event: StoredAccountEvent, { pendingEmail = '', after }: Written = {}): Promise<void> => {
      const hour = hourOf(event.cursor);
      if (hour !== hourWritten) {
        await client.write(STATEMENTS.writeEventHour, { region, hour, written_at: client.timestamp(), seconds });
        hourWritten = hour;
      }
      const values = { region, hour, ...eventValues(event), pending_email: pendingEmail };
      await client.write(STATEMENTS.writeEvent, { ...values, written_at: client.timestamp(after), seconds });
    },
    drop: ({ cursor }: StoredAccountEvent, { after }: Written = {}): Promise<void> =>
      client.write(STATEMENTS.dropEvent, { region, hour: hourOf(cursor), cursor, written_at: client.timestamp(after) }),
  };
}

/** The ring's time in ms. Cursors use this clock, and not that of a writer or reader. */
async function ringTime(client: Pick<RingClient, 'read'>): Promise<number> {
  const [row] = await client.read(STATEMENTS.readTime, []);
  return numberOf(row, 'ms');
}

/** The cursor before all events of a moment, in ms. */
export function cursorAt(ms: number): string {
  return String(ms).padStart(MS_DIGITS, '0');
}

function cursorTime(cursor: string): number {
  return Number(cursor.slice(0, MS_DIGITS));
}

/** When an event got its first cursor; it may have a later one by now. */
function firstCursorOf(cursor: string): number {
  const [placed, , , first = placed] = cursor.split('-');
  return Number(first);
}

function hourOf(cursor: string): number {
  return Math.floor(cursorTime(cursor) / HOUR_MS);
}

/** All events after a cursor, pending or not, hour by hour, read in parts of `limit`. */
async function* rowsAfter(
  { client, region }: FeedContext,
  { cursor = '', limit }: { cursor: string | undefined; limit: number },
): AsyncGenerator<Row> {
  const hours = { region, hour: hourOf(cursor), rows_max: HOURS_MAX };
  for (const row of await client.read(STATEMENTS.eventHoursFrom, hours)) {
    let rows: readonly Row[] = [];
    do {
      const after = textOf(rows.at(-1), 'cursor') || cursor;
      const asked = { region, hour: numberOf(row, 'hour'), after, rows_max: limit };
      rows = await client.read(STATEMENTS.eventsAfter, asked);
      yield* rows;
    } while (rows.length === limit);
  }
}

/** Whether the change of an event has happened, as the claim of the account's e-mail shows. */
function isTrue({ kind, uid, details }: AccountEvent, claim: Row | undefined): boolean {
  if (kind === 'delete') return !isLive(claim, uid);
  // If the account has ended since, another event says so.
  if (!isLive(claim, uid)) return false;
  if (kind === 'verified') return claim['verified'] === true;
  // Older credentials are dead if this password was set, and also if later ones were, which hide whether this one was.
  const generation = Number(details['generation']);
  return numberOf(claim, 'generation') === generation || numberOf(claim, 'previous_generation') >= generation;
}
