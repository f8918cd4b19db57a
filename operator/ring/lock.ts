/** A turn with the whole ring: of all who want to restart, replace or add ring nodes, one works at a time. */

import { randomUUID } from 'node:crypto';
import type { Clock } from '../../app/operator/cluster/gate.ts';
import type { RingSession } from '../../app/operator/cluster/ring-session.ts';
import { awaitAgreement, SchemaDisagreement } from '../../app/storage/cassandra/schema-agreement.ts';
import { isDecided, watchSigns } from '../../app/storage/cassandra/signs-of-life.ts';
import { StoreUnavailable } from '../../app/storage/errors.ts';
import type { ResumeState } from './resume-state.ts';

export interface ClusterLock {
  /** What a run before had begun and not ended when it was stopped; undefined when it ended well. */
  readonly previousState: string | undefined;
  /** Records what is begun now, for whoever waits or goes on after a stop. @throws TurnLost; StoreUnavailable */
  record(state: ResumeState): Promise<void>;
  /** Gives the turn back. @param isDone whether nothing is left half done; else the next one is told of it. */
  release(isDone: boolean): Promise<void>;
}

export interface LockOptions {
  /** Opens a connection for a few statements: one that is kept would end with the ring node that it is to. */
  readonly open: () => Promise<RingSession>;
  /** Addresses of all ring nodes. */
  readonly nodes: readonly string[];
  /** Addresses of those that may be down. @default - none */
  readonly away?: readonly string[];
  /** The name of this process, for others who wait. */
  readonly runner: string;
  readonly clock: Clock;
  readonly onWaiting: (reason: string) => void;
  /** Who gave no sign of life for so long is taken for dead. @default 180,000 */
  readonly silentMsMax?: number;
}

/** Another process took the turn over while this one gave no sign of life. */
class TurnLost extends Error {
  override readonly name = 'TurnLost';
}

/** Longer than a ring node takes to restart: the turn's row may be out of reach meanwhile. */
const SILENT_MS_MAX = 180_000;
const SIGN_EVERY_MS = 20_000;
/** Each look opens a connection. */
const POLL_MS = 2000;
const ANSWER_MS_MAX = 60_000;
/** A node that has just been told of the table by another one may not know it yet. */
const NEW_TABLE_MS_MAX = 10_000;
/** The ring has a schema that nobody else changes now, or will not have one soon. */
const AGREEMENT_MS_MAX = 10_000;

/** Its id is a constant: if two machines created the table at once with random ids, the ring would have two tables of one name. */
const TABLE = `CREATE TABLE IF NOT EXISTS picl_claims.operator_turns (
  name text PRIMARY KEY,
  owner uuid,
  runner text,
  work text,
  at bigint
) WITH ID = 5f0c1d4e-6b1a-4c0e-9d53-7a1be0c2d002
  AND comment = 'who works on the ring nodes now; conditional writes at SERIAL only'`;
const NAME = 'ring';

interface TurnRow {
  readonly owner: string;
  readonly runner: string;
  readonly work: string;
  /** A sign of life; 0 for a turn that was given back. */
  readonly at: number;
}

/**
 * Waits for the turn, and gives signs of life until it ends.
 * @returns undefined when the ring has no place yet to record turns, and cannot make one while its nodes disagree about the schema.
 * @throws StoreUnavailable
 */
export async function acquireLock(options: LockOptions): Promise<ClusterLock | undefined> {
  if (!(await withSession(options, (session) => hasTable(session, options)))) return undefined;
  return holdTurn(await awaitTurn(options), options);
}

async function withSession<Result>(
  { open }: Pick<LockOptions, 'open'>,
  use: (session: RingSession) => Promise<Result>,
): Promise<Result> {
  const session = await open();
  try {
    return await use(session);
  } finally {
    await session.close();
  }
}

interface Taken {
  readonly row: TurnRow;
  readonly previousState: string | undefined;
}

async function awaitTurn(options: LockOptions): Promise<Taken> {
  const { clock, silentMsMax = SILENT_MS_MAX } = options;
  const attempt = createAttempt(options, silentMsMax);
  let patientUntil = clock.now() + NEW_TABLE_MS_MAX;
  for (;;) {
    try {
      const taken = await withSession(options, attempt);
      if (taken !== undefined) return taken;
      // Whoever has the turn restarts the node that was asked, or one that the answer needs.
      patientUntil = clock.now() + silentMsMax;
    } catch (error) {
      if (!(error instanceof StoreUnavailable) || clock.now() >= patientUntil) throw error;
    }
    await clock.sleep(POLL_MS);
  }
}

/** @returns a function that tries once; its answer is undefined while somebody else has the turn. */
function createAttempt({ clock, runner, onWaiting }: LockOptions, silentMsMax: number) {
  const owner = randomUUID();
  const watch = watchSigns(clock.now);
  let previousState: string | undefined;
  return async (session: RingSession): Promise<Taken | undefined> => {
    const seen = await readTurn(session);
    // Of a statement whose outcome was not known.
    if (seen?.owner === owner) return { row: seen, previousState };
    const { isNew, silentMs } = watch(seen);
    const own = { owner, runner, at: Math.max(clock.now(), (seen?.at ?? 0) + 1) };
    if (seen === undefined) await isDecided(session, insertion({ ...own, work: '' }));
    else if (silentMs >= silentMsMax) {
      previousState = seen.work || undefined;
      await isDecided(session, takeOver({ ...own, work: seen.work }, seen));
    } else {
      if (isNew) onWaiting([`${seen.runner} works on it`, seen.work].filter((text) => text !== '').join(': '));
      return undefined;
    }
    const row = await readTurn(session);
    return row?.owner === owner ? { row, previousState } : undefined;
  };
}

function holdTurn({ row: taken, previousState }: Taken, { open, clock }: LockOptions): ClusterLock {
  let row = taken;
  // What another command left half done outlasts work that records nothing, such as a repair.
  let hasBegun = false;
  let last: Promise<void> = Promise.resolve();
  const change = (next: Pick<TurnRow, 'work' | 'at'>) =>
    withSession({ open }, async (session) => {
      await isDecided(session, sign(next, row.owner));
      const seen = await readTurn(session);
      if (seen?.owner !== row.owner)
        throw new TurnLost(`${seen?.runner ?? 'nobody'} works on the ring now: run this again to wait for its end`);
      row = seen;
    });
  // One after the other: a sign of life that comes late must not undo what was recorded since.
  const inOrder = (deed: () => Promise<void>): Promise<void> => {
    const done = last.then(deed);
    last = done.catch(() => undefined);
    return done;
  };
  const timer = setInterval(() => {
    // A sign that does not get through is given again.
    inOrder(() => change({ work: row.work, at: clock.now() })).catch(() => undefined);
  }, SIGN_EVERY_MS).unref();
  return {
    previousState,
    record: (work) => {
      hasBegun = true;
      return inOrder(() => untilAnswered(() => change({ work, at: clock.now() }), clock));
    },
    release: (isDone) => {
      clearInterval(timer);
      return inOrder(() => change({ work: isDone && hasBegun ? '' : row.work, at: 0 }));
    },
  };
}

/** Tries again while no ring node answers: the one that does is perhaps just back. */
async function untilAnswered(deed: () => Promise<void>, clock: Clock): Promise<void> {
  const until = clock.now() + ANSWER_MS_MAX;
  for (;;) {
    try {
      return await deed();
    } catch (error) {
      if (!(error instanceof StoreUnavailable) || clock.now() >= until) throw error;
      await clock.sleep(POLL_MS);
    }
  }
}

/** Makes the table unless it is there. @returns false when the ring cannot make it now. */
async function hasTable(session: RingSession, { nodes, away = [], clock }: LockOptions): Promise<boolean> {
  const found = await session.read(
    "SELECT table_name FROM system_schema.tables WHERE keyspace_name = 'picl_claims' AND table_name = 'operator_turns'",
  );
  if (found.length > 0) return true;
  try {
    await awaitAgreement(session, { nodes, away, ...clock, waitMsMax: AGREEMENT_MS_MAX });
    // Cassandra then writes its maker's rights in all regions, which can time out. A superuser needs none, and the next try finds the table made.
    await untilAnswered(() => session.change(TABLE), clock);
    await awaitAgreement(session, { nodes, away, ...clock });
    return true;
  } catch (error) {
    if (error instanceof SchemaDisagreement) return false;
    throw error;
  }
}

async function readTurn(session: RingSession): Promise<TurnRow | undefined> {
  const [row] = await session.decide('SELECT owner, runner, work, at FROM picl_claims.operator_turns WHERE name = ?', [
    NAME,
  ]);
  if (row === undefined) return undefined;
  return {
    owner: String(row['owner']),
    runner: String(row['runner']),
    work: String(row['work']),
    at: Number(row['at']),
  };
}

function insertion({ owner, runner, work, at }: TurnRow) {
  return {
    cql: 'INSERT INTO picl_claims.operator_turns (name, owner, runner, work, at) VALUES (?, ?, ?, ?, ?) IF NOT EXISTS',
    parameters: [NAME, owner, runner, work, at],
  };
}

function takeOver({ owner, runner, work, at }: TurnRow, seen: TurnRow) {
  return {
    cql: 'UPDATE picl_claims.operator_turns SET owner = ?, runner = ?, work = ?, at = ? WHERE name = ? IF owner = ? AND at = ?',
    parameters: [owner, runner, work, at, NAME, seen.owner, seen.at],
  };
}

function sign({ work, at }: Pick<TurnRow, 'work' | 'at'>, owner: string) {
  return {
    cql: 'UPDATE picl_claims.operator_turns SET work = ?, at = ? WHERE name = ? IF owner = ?',
    parameters: [work, at, NAME, owner],
  };
}
