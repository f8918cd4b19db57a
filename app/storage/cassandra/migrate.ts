/**
 * Runs the numbered Cassandra schema migrations. It is safe to run from several hosts at once, and to rerun after a
 * crash.
 * Each migration has a row in `schema_migrations`, which also serves as its lock. The process that holds the lock (the
 * runner) sends heartbeats by updating the row's `at` column. If the heartbeats stop, another process takes over the
 * lock and reruns the migration.
 */

import { StoreUnavailable } from '../errors.ts';
import { createLeaseContender, type Lease, leaseOf, type Statement, tryLwt } from './lease.ts';
import { MIGRATIONS, migrationChecksum, migrationTitle } from './migrations/list.ts';
import type { Migration } from './migrations/table.ts';
import { type AgreementOptions, awaitAgreement } from './schema-agreement.ts';
import {
  checkCompleteness,
  checkMigrationHistory,
  recordedMigrations,
  type SchemaReader,
  SchemaRefused,
  type SchemaSession,
} from './schema-version.ts';

export interface MigrationProgress {
  /** For example `0001-accounts`. */
  readonly step: string;
  readonly state: 'running' | 'ran' | 'waiting' | 'taken-over';
  /** The host and process that holds the lock, unless it is this process. */
  readonly runner?: string;
}

export interface MigrateOptions extends AgreementOptions {
  /** Identifies this process to others that wait for the lock, for example by host name and pid. */
  readonly ownerName: string;
  readonly onProgress: (progress: MigrationProgress) => void;
  /** @default the migrations of this release */
  readonly migrations?: readonly Migration[];
  /** A migration is taken over if its runner sends no heartbeat for this long. @default 300,000 */
  readonly heartbeatTimeoutMs?: number;
}

/**
 * Timeout of one statement. It is far below HEARTBEAT_TIMEOUT_MS, so that a runner has stopped before its lock is taken
 * over.
 */
export const STATEMENT_TIMEOUT_MS = 30_000;
/**
 * Time without a heartbeat after which a lock is taken over. A runner sends no heartbeat while it waits for a statement
 * and then for schema agreement, which takes up to 210 s.
 */
const HEARTBEAT_TIMEOUT_MS = 300_000;
const POLL_INTERVAL_MS = 1000;
const UNKNOWN_OUTCOMES_MAX = 10;

/**
 * The table id is fixed. If two hosts created the table concurrently with random ids, the cluster would have two tables
 * with the same name.
 */
const CREATE_MIGRATIONS_TABLE = `CREATE TABLE IF NOT EXISTS picl_claims.schema_migrations (
  number int PRIMARY KEY,
  name text,
  digest text,
  compatible_with int,
  state text,
  owner uuid,
  runner text,
  at bigint
) WITH ID = 5f0c1d4e-6b1a-4c0e-9d53-7a1be0c2d001
  AND comment = 'which steps the schema has seen; conditional writes at SERIAL only'`;

/** This process missed its heartbeats, and another process took over the migration and will complete it. */
class MigrationLockLost extends Error {
  override readonly name = 'MigrationLockLost';
}

/** Lists the migrations that have not completed. Read-only. @throws SchemaRefused */
export async function listPendingMigrations(
  session: SchemaReader,
  migrations: readonly Migration[] = MIGRATIONS,
): Promise<readonly string[]> {
  const recorded = (await recordedMigrations(session)) ?? [];
  checkMigrationHistory(recorded, migrations);
  await checkCompleteness(session, recorded, migrations);
  return migrations
    .filter(({ number }) => !recorded.some((step) => step.number === number && !step.isRunning))
    .map(migrationTitle);
}

/**
 * Runs pending migrations in order, and waits for schema agreement before and after each. A lock ensures that one
 * process runs a migration while others wait. If that process crashes, the migration is rerun.
 * @returns the migrations that this process ran.
 * @throws SchemaRefused, SchemaDisagreement, MigrationLockLost, or any session error. Retrying is safe.
 */
export async function migrateCassandra(session: SchemaSession, options: MigrateOptions): Promise<readonly string[]> {
  const { migrations = MIGRATIONS } = options;
  // Rejects an incomplete schema before anything changes.
  await listPendingMigrations(session, migrations);
  await ensureMigrationsTable(session, options);
  const applied: string[] = [];
  for (const migration of migrations) {
    checkMigrationHistory((await recordedMigrations(session)) ?? [], migrations);
    const lock = await acquireLock(session, migration, options);
    if (lock === undefined) continue;
    await runMigration(session, { migration, claim: lock, parts: options });
    applied.push(migrationTitle(migration));
  }
  return applied;
}

async function ensureMigrationsTable(session: SchemaSession, options: MigrateOptions): Promise<void> {
  if ((await recordedMigrations(session)) !== undefined) return;
  const keyspace = await session.read(
    "SELECT keyspace_name FROM system_schema.keyspaces WHERE keyspace_name = 'picl_claims'",
    [],
  );
  if (keyspace.length === 0)
    throw new SchemaRefused({ what: 'the cluster has no keyspace picl_claims', remedy: 'run picl-idp cluster init' });
  await awaitAgreement(session, options);
  await session.change(CREATE_MIGRATIONS_TABLE);
  await awaitAgreement(session, options);
}

/** The lock on a migration. Each heartbeat updates `at`. */
interface MigrationLock {
  readonly owner: string;
  at: number;
}

interface MigrationState extends Lease {
  readonly state: string;
}

/** Waits for the lock on a migration. @returns undefined if another process has completed the migration. */
async function acquireLock(
  session: SchemaSession,
  migration: Migration,
  { ownerName, now, sleep, onProgress, heartbeatTimeoutMs = HEARTBEAT_TIMEOUT_MS }: MigrateOptions,
): Promise<MigrationLock | undefined> {
  const step = migrationTitle(migration);
  const { owner, nextStep } = createLeaseContender(ownerName, now, heartbeatTimeoutMs);
  let unknownOutcomes = 0;
  const attempt = async (statement: Statement) => {
    if (await tryLwt(session, statement)) return;
    unknownOutcomes += 1;
    if (unknownOutcomes > UNKNOWN_OUTCOMES_MAX)
      throw new StoreUnavailable(`cannot determine which process holds the lock on ${step}`);
    await sleep(POLL_INTERVAL_MS);
  };
  for (;;) {
    const state = await readMigrationState(session, migration);
    if (state?.state === 'done') return undefined;
    const next = nextStep(state);
    if (next.action === 'hold') return { owner, at: next.row.at };
    if (next.action === 'insert') {
      await attempt(insertLockStatement(migration, next.newLease));
    } else if (next.action === 'take-over') {
      onProgress({ step, state: 'taken-over', runner: next.row.ownerName });
      await attempt(takeOverStatement(migration, next.newLease, next.row));
    } else {
      if (next.isNewOwner) onProgress({ step, state: 'waiting', runner: next.row.ownerName });
      await sleep(POLL_INTERVAL_MS);
    }
  }
}

async function runMigration(
  session: SchemaSession,
  { migration, claim: lock, parts: options }: { migration: Migration; claim: MigrationLock; parts: MigrateOptions },
): Promise<void> {
  const step = migrationTitle(migration);
  options.onProgress({ step, state: 'running' });
  try {
    let previousNode: unknown;
    for (const statement of migration.statements) {
      // Nodes may differ in which schema changes they have, so wait for agreement whenever the session moves to another
      // coordinator.
      const node = await coordinatorId(session);
      if (node !== previousNode) await awaitAgreement(session, options);
      previousNode = node;
      await sendHeartbeat(session, { migration, claim: lock, now: options.now });
      await session.change(statement);
    }
    await awaitAgreement(session, options);
    await sendHeartbeat(session, { migration, claim: lock, now: options.now, state: 'done' });
  } catch (error) {
    // Releases the lock, so that the next run need not wait for it to expire. If that fails too, the next run waits.
    if (!(error instanceof MigrationLockLost)) await releaseLock(session, migration, lock).catch(() => undefined);
    throw error;
  }
  options.onProgress({ step, state: 'ran' });
}

/** Returns the coordinator's host id. A load balancer can move the session to another node at any time. */
async function coordinatorId(session: SchemaReader): Promise<unknown> {
  const [local] = await session.read('SELECT host_id FROM system.local', []);
  return local?.['host_id'];
}

/** @throws MigrationLockLost */
async function sendHeartbeat(
  session: SchemaSession,
  {
    migration,
    claim: lock,
    now,
    state = 'running',
  }: { migration: Migration; claim: MigrationLock; now: () => number; state?: 'running' | 'done' },
): Promise<void> {
  const at = Math.max(now(), lock.at + 1);
  await tryLwt(session, {
    cql: 'UPDATE picl_claims.schema_migrations SET state = ?, at = ? WHERE number = ? IF owner = ? AND at = ?',
    parameters: [state, at, migration.number, lock.owner, lock.at],
  });
  const current = await readMigrationState(session, migration);
  if (current?.owner !== lock.owner || current.at !== at || current.state !== state) {
    throw new MigrationLockLost(
      `${migrationTitle(migration)} was taken over by ${current?.ownerName ?? 'an unknown process'}: rerun this command to wait for it to finish`,
    );
  }
  lock.at = at;
}

async function releaseLock(session: SchemaSession, { number }: Migration, { owner }: MigrationLock): Promise<void> {
  await session.executeSerial(
    "UPDATE picl_claims.schema_migrations SET at = 0 WHERE number = ? IF owner = ? AND state = 'running'",
    [number, owner],
  );
}

function insertLockStatement(migration: Migration, { owner, ownerName, at }: Lease): Statement {
  const { number, name, compatibleWith } = migration;
  return {
    cql: 'INSERT INTO picl_claims.schema_migrations (number, name, digest, compatible_with, state, owner, runner, at) VALUES (?, ?, ?, ?, ?, ?, ?, ?) IF NOT EXISTS',
    parameters: [number, name, migrationChecksum(migration), compatibleWith, 'running', owner, ownerName, at],
  };
}

function takeOverStatement(
  { number }: Migration,
  { owner, ownerName, at }: Lease,
  currentLock: MigrationState,
): Statement {
  return {
    cql: 'UPDATE picl_claims.schema_migrations SET owner = ?, runner = ?, at = ? WHERE number = ? IF owner = ? AND at = ?',
    parameters: [owner, ownerName, at, number, currentLock.owner, currentLock.at],
  };
}

async function readMigrationState(session: SchemaSession, { number }: Migration): Promise<MigrationState | undefined> {
  const [row] = await session.executeSerial(
    'SELECT state, owner, runner, at FROM picl_claims.schema_migrations WHERE number = ?',
    [number],
  );
  return row && { ...leaseOf(row), state: String(row['state']) };
}
