/**
 * The operator lock, which lets one `picl-idp ring` command at a time change the Cassandra cluster.
 * The lock is a lease: it expires unless its holder sends heartbeats. It is one row, updated with LWTs, in the table
 * `operator_turns` of the global keyspace `picl_claims`. The row has these columns:
 * - `owner` and `runner`: the holder's ID and display name.
 * - `at`: the time of the last heartbeat, or 0 once the lock is released.
 * - `work`: the resume state, which records how far the command got, so that an interrupted run can continue.
 */

import type { CqlSession } from '../../../app/cassandra/admin/cql-session.ts';
import { type Clock, retry } from '../../../app/platform/concurrency/waiting.ts';
import { createLeaseContender, type Lease, leaseOf, tryLwt } from '../../../app/storage/cassandra/lease.ts';
import { awaitAgreement, SchemaDisagreement } from '../../../app/storage/cassandra/schema-agreement.ts';
import { StoreUnavailable } from '../../../app/storage/errors.ts';
import type { ResumeState } from './resume-state.ts';

export interface ClusterLock {
  /** The resume state of an interrupted run, or undefined if the previous run finished. */
  readonly previousState: string | undefined;
  /** Stores the resume state. Waiting commands also display it. @throws ClusterLockLost; StoreUnavailable */
  record(state: ResumeState): Promise<void>;
  /** Releases the lock. @param isDone if false, the resume state is kept for the next holder. */
  release(isDone: boolean): Promise<void>;
}

export interface LockOptions {
  /** Opens a short-lived session. A long-lived one would break when its node restarts. */
  readonly open: () => Promise<CqlSession>;
  /** Addresses of all Cassandra nodes. */
  readonly nodes: readonly string[];
  /** Addresses of nodes that may be down. @default - none */
  readonly downNodes?: readonly string[];
  /** Identifies this process to waiting commands. */
  readonly ownerName: string;
  readonly clock: Clock;
  readonly onWaiting: (reason: string) => void;
  /** The lock is taken over after this long without a heartbeat. @default 180,000 */
  readonly heartbeatTimeoutMs?: number;
}

/** Another process took over the lock after this one missed its heartbeats. */
class ClusterLockLost extends Error {
  override readonly name = 'ClusterLockLost';
}

/** Longer than a node restart, during which the lock row may be unavailable. */
const HEARTBEAT_TIMEOUT_MS = 180_000;
const HEARTBEAT_INTERVAL_MS = 20_000;
/** The interval between attempts. It is long because each attempt opens a new connection. */
const POLL_INTERVAL_MS = 2000;
const RETRY_TIMEOUT_MS = 60_000;
/** Allows for a newly created table to propagate to every node. */
const TABLE_PROPAGATION_TIMEOUT_MS = 10_000;

/** The ID is fixed, because concurrent CREATEs with random IDs would produce two tables with the same name. */
const CREATE_LOCK_TABLE = `CREATE TABLE IF NOT EXISTS picl_claims.operator_turns (
  name text PRIMARY KEY,
  owner uuid,
  runner text,
  work text,
  at bigint
) WITH ID = 5f0c1d4e-6b1a-4c0e-9d53-7a1be0c2d002
  AND comment = 'who works on the ring nodes now; conditional writes at SERIAL only'`;
const LOCK_NAME = 'ring';

interface LockRow extends Lease {
  /** The holder's resume state, or empty. */
  readonly work: string;
}

/**
 * Waits for the lock, then sends heartbeats until it is released.
 * @returns undefined if the lock table is missing and a schema disagreement prevents creating it.
 * @throws StoreUnavailable
 */
export async function acquireLock(options: LockOptions): Promise<ClusterLock | undefined> {
  if (!(await withSession(options, (session) => ensureTable(session, options)))) return undefined;
  return holdLock(await waitForLock(options), options);
}

async function withSession<Result>(
  { open }: Pick<LockOptions, 'open'>,
  use: (session: CqlSession) => Promise<Result>,
): Promise<Result> {
  const session = await open();
  try {
    return await use(session);
  } finally {
    await session.close();
  }
}

interface AcquiredLock {
  readonly row: LockRow;
  readonly previousState: string | undefined;
}

async function waitForLock(options: LockOptions): Promise<AcquiredLock> {
  const { clock, heartbeatTimeoutMs = HEARTBEAT_TIMEOUT_MS } = options;
  const attempt = createAttempt(options, heartbeatTimeoutMs);
  // Errors are retried until this deadline. At first, it only allows for a new lock table to reach every node.
  let retryUntil = clock.now() + TABLE_PROPAGATION_TIMEOUT_MS;
  for (;;) {
    try {
      const acquired = await withSession(options, attempt);
      if (acquired !== undefined) return acquired;
      // Another command holds the lock and may restart nodes, which can make the next attempts fail. Extend the
      // deadline, so that the `catch` below tolerates those failures.
      retryUntil = clock.now() + heartbeatTimeoutMs;
    } catch (error) {
      if (!(error instanceof StoreUnavailable) || clock.now() >= retryUntil) throw error;
    }
    await clock.sleep(POLL_INTERVAL_MS);
  }
}

/** Returns a function that tries once to acquire the lock, and resolves to undefined if another process holds it. */
function createAttempt({ clock, ownerName, onWaiting }: LockOptions, heartbeatTimeoutMs: number) {
  const { owner, nextStep } = createLeaseContender(ownerName, clock.now, heartbeatTimeoutMs);
  let previousState: string | undefined;
  return async (session: CqlSession): Promise<AcquiredLock | undefined> => {
    const next = nextStep(await readLock(session));
    if (next.action === 'hold') return { row: next.row, previousState };
    if (next.action === 'insert') await tryLwt(session, insertStatement({ ...next.newLease, work: '' }));
    else if (next.action === 'take-over') {
      previousState = next.row.work || undefined;
      await tryLwt(session, takeOverStatement({ ...next.newLease, work: next.row.work }, next.row));
    } else {
      if (next.isNewOwner)
        onWaiting([`${next.row.ownerName} holds the lock`, next.row.work].filter(Boolean).join(': '));
      return undefined;
    }
    const row = await readLock(session);
    return row?.owner === owner ? { row, previousState } : undefined;
  };
}

function holdLock({ row: acquired, previousState }: AcquiredLock, { open, clock }: LockOptions): ClusterLock {
  let row = acquired;
  // A command that records no state, such as a repair, must preserve another command's resume state.
  let hasRecordedState = false;
  let lastUpdate: Promise<void> = Promise.resolve();
  const updateLock = (next: Pick<LockRow, 'work' | 'at'>) =>
    withSession({ open }, async (session) => {
      await tryLwt(session, updateStatement(next, row.owner));
      const currentRow = await readLock(session);
      if (currentRow?.owner !== row.owner)
        throw new ClusterLockLost(
          `lost the lock to ${currentRow?.ownerName ?? 'another process'}: run this command again to wait for it`,
        );
      row = currentRow;
    });
  // Serialize updates, so that a late heartbeat cannot overwrite a newer state.
  const enqueue = (action: () => Promise<void>): Promise<void> => {
    const done = lastUpdate.then(action);
    lastUpdate = done.catch(() => undefined);
    return done;
  };
  const timer = setInterval(() => {
    // The next tick retries a failed heartbeat.
    enqueue(() => updateLock({ work: row.work, at: clock.now() })).catch(() => undefined);
  }, HEARTBEAT_INTERVAL_MS).unref();
  return {
    previousState,
    record: (work) => {
      hasRecordedState = true;
      return enqueue(() => retryWhileUnavailable(() => updateLock({ work, at: clock.now() }), clock));
    },
    release: (isDone) => {
      clearInterval(timer);
      return enqueue(() => updateLock({ work: isDone && hasRecordedState ? '' : row.work, at: 0 }));
    },
  };
}

/** Retries while the cluster is unavailable, for example just after a node restart. */
async function retryWhileUnavailable(action: () => Promise<void>, clock: Clock): Promise<void> {
  const deadline = clock.now() + RETRY_TIMEOUT_MS;
  const shouldRetry = (error: unknown) => error instanceof StoreUnavailable && clock.now() < deadline;
  await retry(action, { shouldRetry, pause: () => clock.sleep(POLL_INTERVAL_MS) });
}

/** Creates the lock table if it is missing. @returns false if a schema disagreement prevents that. */
async function ensureTable(session: CqlSession, options: LockOptions): Promise<boolean> {
  const { nodes, downNodes = [], clock, onWaiting } = options;
  const tables = await session.read(
    "SELECT table_name FROM system_schema.tables WHERE keyspace_name = 'picl_claims' AND table_name = 'operator_turns'",
  );
  if (tables.length > 0) return true;
  try {
    await awaitAgreement(session, { nodes, downNodes, ...clock, onWaiting });
    // After creating a table, Cassandra grants permissions on it to the role that created it. That cross-region write
    // can time out. A retry then succeeds because the table exists, and our superuser role does not need the grant.
    await retryWhileUnavailable(() => session.change(CREATE_LOCK_TABLE), clock);
    await awaitAgreement(session, { nodes, downNodes, ...clock });
    return true;
  } catch (error) {
    if (error instanceof SchemaDisagreement) return false;
    throw error;
  }
}

async function readLock(session: CqlSession): Promise<LockRow | undefined> {
  const [row] = await session.executeSerial(
    'SELECT owner, runner, work, at FROM picl_claims.operator_turns WHERE name = ?',
    [LOCK_NAME],
  );
  return row && { ...leaseOf(row), work: String(row['work']) };
}

function insertStatement({ owner, ownerName, work, at }: LockRow) {
  return {
    cql: 'INSERT INTO picl_claims.operator_turns (name, owner, runner, work, at) VALUES (?, ?, ?, ?, ?) IF NOT EXISTS',
    parameters: [LOCK_NAME, owner, ownerName, work, at],
  };
}

function takeOverStatement({ owner, ownerName, work, at }: LockRow, currentRow: LockRow) {
  return {
    cql: 'UPDATE picl_claims.operator_turns SET owner = ?, runner = ?, work = ?, at = ? WHERE name = ? IF owner = ? AND at = ?',
    parameters: [owner, ownerName, work, at, LOCK_NAME, currentRow.owner, currentRow.at],
  };
}

function updateStatement({ work, at }: Pick<LockRow, 'work' | 'at'>, owner: string) {
  return {
    cql: 'UPDATE picl_claims.operator_turns SET work = ?, at = ? WHERE name = ? IF owner = ?',
    parameters: [work, at, LOCK_NAME, owner],
  };
}
