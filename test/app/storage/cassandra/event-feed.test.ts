/** Tests the event feed on simulated Cassandra, with writer crashes, unknown outcomes and clock skew. */

import { beforeEach, describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { HOUR_MS } from '../../../../app/platform/durations.ts';
import type { CassandraClient, Row } from '../../../../app/storage/cassandra/client.ts';
import { createMicrosecondClock } from '../../../../app/storage/cassandra/clock.ts';
import { createEventFeed, type EventFeed } from '../../../../app/storage/cassandra/events.ts';
import { STATEMENTS } from '../../../../app/storage/cassandra/statements.ts';
import { StoreUnavailable } from '../../../../app/storage/errors.ts';
import type { AccountEvent } from '../../../../app/storage/records.ts';
import { CREATED_AT, eventOf } from '../records.ts';
import { simulatedCassandra } from './simulated-cassandra.ts';

const TEN_MINUTES_MS = 600_000;
const VISIBILITY_DELAY_MS = 15_000;
/** How long after its start a stalled operation may still change a claim. */
const PENDING_TIMEOUT_MS = 120_000;
const UID = '0a'.repeat(16);
const REGION = 'one';
const ALL = 1_000_000;

/** Creates a simulated cluster whose claims and clock the test controls. */
function createSimulation() {
  const simulation = {
    now: CREATED_AT,
    /** Whether the claims have lost their quorum. */
    isCut: false,
    claims: new Map<string, Row>(),
    claimsRead: 0,
  };
  const cluster = simulatedCassandra({ now: () => simulation.now });
  const read: CassandraClient['read'] = async (cql, values) => {
    if (cql !== STATEMENTS.readSealedAccount) return cluster.read(cql, values);
    simulation.claimsRead += 1;
    if (simulation.isCut) throw new StoreUnavailable('the regions are cut');
    const claim = simulation.claims.get(String(Object.values(values)[0]));
    return claim === undefined ? [] : [claim];
  };
  /** Returns all feed rows, including pending ones. */
  const rows = async (): Promise<readonly Row[]> => {
    const hours = await cluster.read(STATEMENTS.eventHoursFrom, [REGION, 0, ALL]);
    const events = hours.map(({ hour }) => cluster.read(STATEMENTS.eventsAfter, [REGION, hour, '', ALL]));
    return (await Promise.all(events)).flat();
  };
  /** Creates the feed of a dbwriter whose clock is offset by `ms`. */
  const feedOff = (ms = 0): EventFeed => {
    const now = () => simulation.now + ms;
    const client = { ...cluster, read, timestamp: createMicrosecondClock({ now }) };
    return createEventFeed({ client, region: REGION, now, operationTimeoutMs: 4000 });
  };
  return Object.assign(simulation, { feedOff, rows });
}

let ring: ReturnType<typeof createSimulation>;
let feed: EventFeed;
beforeEach(() => {
  ring = createSimulation();
  feed = ring.feedOff();
});

const account = { normalizedEmail: 'person@example.org' };
const live = (changes: Row = {}): Row => ({
  state: 'live',
  uid: UID,
  verified: false,
  generation: 5,
  previous_generation: 0,
  ...changes,
});
const eventFor = (kind: AccountEvent['kind'], generation = 7): AccountEvent => ({
  ...eventOf(kind, { uid: UID }),
  details: { generation },
});
const kinds = async () => (await feed.after(undefined, 10)).map(({ kind }) => kind);

/**
 * Runs an operation that emits `event` if it returns `done`. Resolves when it finishes, or when it simulates a crash by
 * calling `die`.
 */
function take(
  writer: EventFeed,
  { normalizedEmail, event }: { normalizedEmail: string; event: AccountEvent },
  step: (die: () => Promise<never>) => Promise<'done' | 'refused'>,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const die = () => {
      resolve();
      return new Promise<never>(() => undefined);
    };
    writer
      .withEvents('done', { account: { normalizedEmail }, events: [event] }, () => step(die))
      .then(
        () => resolve(),
        (error) => (error instanceof StoreUnavailable ? resolve() : reject(error)),
      );
  });
}

/** Applies a change and then crashes the writer. */
function crashAfter(event: AccountEvent, decide: () => void, writer = feed): Promise<void> {
  return take(writer, { ...account, event }, (die) => {
    decide();
    return die();
  });
}

describe('after a writer crash', () => {
  test.each<[AccountEvent['kind'], string, Row, boolean]>([
    ['delete', 'the account is deleted', { state: 'dead', uid: UID }, true],
    ['delete', 'another account has the email', live({ uid: '0b'.repeat(16) }), true],
    ['delete', 'the account is live', live(), false],
    ['verified', 'the account is verified', live({ verified: true }), true],
    ['verified', 'the account is unverified', live(), false],
    ['verified', 'another account has the email', live({ uid: '0b'.repeat(16), verified: true }), false],
    ['reset', 'the password was set', live({ generation: 7, previous_generation: 5 }), true],
    ['passwordChange', 'a later change replaced it', live({ generation: 9, previous_generation: 7 }), true],
    [
      'passwordChange',
      'later changes hide whether it was applied',
      live({ generation: 9, previous_generation: 8 }),
      true,
    ],
    ['passwordChange', 'a different change won', live({ generation: 9, previous_generation: 5 }), false],
    ['reset', 'no password was set', live(), false],
  ])('resolves a pending %s event when %s', async (kind, _when, claim, isDelivered) => {
    ring.claims.set(account.normalizedEmail, live());
    await crashAfter(eventFor(kind), () => ring.claims.set(account.normalizedEmail, claim));
    expect(await kinds()).toEqual([]);
    ring.now += VISIBILITY_DELAY_MS;
    expect(await kinds()).toEqual(isDelivered ? [kind] : []);
    expect(await ring.rows()).toHaveLength(1);
    ring.now += PENDING_TIMEOUT_MS;
    expect(await kinds()).toEqual(isDelivered ? [kind] : []);
    expect(await kinds()).toEqual(isDelivered ? [kind] : []);
    expect([ring.claimsRead, (await ring.rows()).length]).toEqual(isDelivered ? [1, 1] : [2, 0]);
  });

  test('an unapplied change does not block the feed, and is delivered if it is applied late', async () => {
    ring.claims.set(account.normalizedEmail, live());
    await crashAfter(eventFor('delete'), () => undefined);
    await crashAfter(eventFor('verified'), () => undefined);
    await feed.prepare([eventFor('login')])();
    for (let waited = 0; waited + VISIBILITY_DELAY_MS < PENDING_TIMEOUT_MS; waited += VISIBILITY_DELAY_MS) {
      ring.now += VISIBILITY_DELAY_MS;
      expect(await kinds()).toEqual(['login']);
      expect(await ring.rows()).toHaveLength(3);
    }
    ring.claims.set(account.normalizedEmail, { state: 'dead', uid: UID });
    ring.now += VISIBILITY_DELAY_MS;
    expect(await kinds()).toEqual(['login', 'delete']);
    expect(await ring.rows()).toHaveLength(2);
  });

  test('does not read the claim during the visibility delay', async () => {
    await crashAfter(eventFor('delete'), () => undefined);
    ring.now += VISIBILITY_DELAY_MS - 1;
    await kinds();
    expect(ring.claimsRead).toBe(0);
  });

  test('an unresolvable event blocks later ones until the claim is readable', async () => {
    await feed.prepare([eventFor('login')])();
    await crashAfter(eventFor('delete'), () => undefined);
    await feed.prepare([eventFor('verified')])();
    ring.now += VISIBILITY_DELAY_MS;
    ring.isCut = true;
    const [first, ...others] = await feed.after(undefined, 10);
    expect([first?.kind, others]).toEqual(['login', []]);
    expect(await feed.after(first?.cursor, 10)).toEqual([]);
    ring.isCut = false;
    expect((await feed.after(first?.cursor, 10)).map(({ kind }) => kind)).toEqual(['delete', 'verified']);
  });

  test('fills a page past dropped events', async () => {
    ring.claims.set(account.normalizedEmail, live());
    for (let deaths = 0; deaths < 5; deaths += 1) await crashAfter(eventFor('delete'), () => undefined);
    await feed.prepare([eventFor('login')])();
    ring.now += PENDING_TIMEOUT_MS;
    expect((await feed.after(undefined, 2)).map(({ kind }) => kind)).toEqual(['login']);
  });

  test("drops an unapplied event even if its writer's clock was ahead", async () => {
    ring.claims.set(account.normalizedEmail, live());
    await crashAfter(eventFor('delete'), () => undefined, ring.feedOff(TEN_MINUTES_MS));
    ring.now += PENDING_TIMEOUT_MS;
    await kinds();
    expect(await ring.rows()).toEqual([]);
  });
});

describe('without a crash', () => {
  const emit = (step: () => Promise<'done' | 'refused'>) =>
    feed.withEvents('done', { account, events: [eventFor('delete')] }, step);
  const unavailable = (outcomeUnknown: boolean) => new StoreUnavailable('cut', { outcomeUnknown });

  test('delivers applied changes without reading the claim, and drops rejected ones', async () => {
    expect(await emit(async () => 'done')).toBe('done');
    expect(await emit(async () => 'refused')).toBe('refused');
    await expect(emit(() => Promise.reject(unavailable(false)))).rejects.toMatchObject({ outcomeUnknown: false });
    ring.now += VISIBILITY_DELAY_MS;
    expect(await kinds()).toEqual(['delete']);
    expect([ring.claimsRead, (await ring.rows()).length]).toEqual([0, 1]);
  });

  test('resolves an unknown outcome from the claim', async () => {
    await expect(emit(() => Promise.reject(unavailable(true)))).rejects.toMatchObject({ outcomeUnknown: true });
    ring.now += VISIBILITY_DELAY_MS;
    expect(await kinds()).toEqual(['delete']);
    expect(ring.claimsRead).toBe(1);
  });
});

test('a retried event keeps its cursor and is delivered once', async () => {
  const write = feed.prepare([eventFor('login')]);
  await write();
  ring.now += 1;
  await write();
  ring.now += VISIBILITY_DELAY_MS;
  expect(await kinds()).toEqual(['login']);
});

test('reads the events of several writers in cursor order, across pages and hours', async () => {
  const feeds = [ring.feedOff(-TEN_MINUTES_MS), feed, ring.feedOff(TEN_MINUTES_MS)];
  const times = [0, 1, HOUR_MS, HOUR_MS + 1, 30 * HOUR_MS].map((ms) => CREATED_AT + ms);
  for (const at of times) {
    ring.now = at;
    await Promise.all(feeds.map((one) => one.prepare([eventOf('login', { uid: UID }, at)])()));
  }
  ring.now += VISIBILITY_DELAY_MS;
  const all = await feed.after(undefined, 100);
  expect(all.map(({ at }) => at)).toEqual(times.flatMap((at) => feeds.map(() => at)));
  const paged = [];
  for (let cursor: string | undefined; ;) {
    const page = await feed.after(cursor, 4);
    if (page.length === 0) break;
    paged.push(...page);
    cursor = page.at(-1)?.cursor;
  }
  expect(paged).toEqual(all);
});

/** The ways in which a writer can continue after its LWT. */
const ENDS = {
  answers: async (isDecided: boolean) => (isDecided ? 'done' : 'refused'),
  dies: (_isDecided: boolean, die: () => Promise<never>) => die(),
  'learns nothing': () => Promise.reject(new StoreUnavailable('timed out', { outcomeUnknown: true })),
} as const;

const clocks = fc.constantFrom(-TEN_MINUTES_MS, 0, TEN_MINUTES_MS);
const deletions = fc.record({
  kind: fc.constant('deletion' as const),
  isDecided: fc.boolean(),
  end: fc.constantFrom('answers', 'dies', 'learns nothing') as fc.Arbitrary<keyof typeof ENDS>,
  /** Number of other actions that run between its start and its LWT. */
  meanwhile: fc.nat(3),
  tookMs: fc.oneof(fc.nat(6000), fc.nat(PENDING_TIMEOUT_MS)),
  clockOffMs: clocks,
});
const polls = fc.record({
  kind: fc.constant('look' as const),
  limit: fc.integer({ min: 1, max: 3 }),
  isCut: fc.boolean(),
  tookMs: fc.nat(20_000),
  clockOffMs: clocks,
});
type Deletion = typeof deletions extends fc.Arbitrary<infer One> ? One : never;
type Poll = typeof polls extends fc.Arbitrary<infer One> ? One : never;

/** Runs a script of overlapping deletions and feed reads. */
async function play(script: readonly (Deletion | Poll)[]) {
  const simulation = createSimulation();
  const left = [...script];
  const happened: string[] = [];
  /** Deletions applied after a reader may have requeued them. Only these may be delivered twice. */
  const late = new Set<unknown>();
  const told: string[] = [];
  let cursor: string | undefined;

  const poll = async ({ clockOffMs, limit, isCut, tookMs }: Omit<Poll, 'kind'>) => {
    simulation.now += tookMs;
    simulation.isCut = isCut;
    const page = await simulation.feedOff(clockOffMs).after(cursor, limit);
    told.push(...page.map(({ uid }) => uid));
    cursor = page.at(-1)?.cursor ?? cursor;
    return page.length;
  };
  const remove = ({ clockOffMs, isDecided, end, meanwhile, tookMs }: Deletion) => {
    const uid = `uid ${simulation.claims.size}`;
    const normalizedEmail = `${uid}@example.org`;
    simulation.claims.set(normalizedEmail, live({ uid }));
    const begun = simulation.now;
    const event = eventOf('delete', { uid });
    return take(simulation.feedOff(clockOffMs), { normalizedEmail, event }, async (die) => {
      for (let others = 0; others < meanwhile; others += 1) await next();
      simulation.now += tookMs;
      if (simulation.now - begun >= PENDING_TIMEOUT_MS) throw new StoreUnavailable('its time is over');
      if (isDecided) {
        simulation.claims.set(normalizedEmail, { state: 'dead', uid });
        happened.push(uid);
        if (simulation.now - begun >= VISIBILITY_DELAY_MS) late.add(uid);
      }
      return ENDS[end](isDecided, die);
    });
  };
  const next = async () => {
    const one = left.shift();
    if (one?.kind === 'deletion') await remove(one);
    if (one?.kind === 'look') await poll(one);
  };

  while (left.length > 0) await next();
  const lastPoll = { clockOffMs: 0, limit: 2, isCut: false, tookMs: PENDING_TIMEOUT_MS };
  while ((await poll(lastPoll)) > 0);
  return { happened, late, told, left: (await simulation.rows()).map(({ uid }) => uid) };
}

test('delivers exactly the applied deletions under any failures and skew, duplicating only late ones', async () => {
  await fc.assert(
    fc.property(fc.array(fc.oneof(deletions, polls), { maxLength: 30 }), async (script) => {
      const { happened, late, told, left } = await play(script);
      const inTime = (uids: readonly unknown[]) => uids.filter((uid) => !late.has(uid)).sort();
      for (const found of [told, left]) {
        expect(new Set(found)).toEqual(new Set(happened));
        expect(inTime(found)).toEqual(inTime(happened));
      }
    }),
    { numRuns: 2000 },
  );
});
