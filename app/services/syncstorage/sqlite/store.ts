/**
 * Assembles the record store on SQLite. Operations are isolated because no other process writes to the database, and
 * this one runs each user's tasks one at a time. A write is acknowledged, and its user's next task starts, only after a
 * successful flush to disk. No client therefore sees data that a host crash could undo.
 */

import type { DatabaseSync } from 'node:sqlite';
import type { Log } from '../../../platform/log/log.ts';
import { readUptime, type Uptime } from '../../../platform/time/steady-clock.ts';
import { type OpenFiles, watchOpenFiles } from '../../../storage/sqlite/open-files.ts';
import { watchWriteLock } from '../../../storage/sqlite/write-lock.ts';
import type { Caller, RecordStore, Task } from '../ports.ts';
import { checkLease, checkToken } from '../rules.ts';
import { readAddresses, saveCurrentAddress } from './addresses.ts';
import { createAdminOperations } from './admin-operations.ts';
import { createBatches } from './batches.ts';
import { createCleaner } from './cleaner.ts';
import { prepareDataDeletionCheck, prepareDataDeletionNote } from './data-deletions.ts';
import { createFlusher, type Flusher, type FlushFile } from './flusher.ts';
import { createStorageHealth } from './health.ts';
import { createLeases, type Leases } from './leases.ts';
import { createOwners, type Owners } from './owners.ts';
import { createHistoryOperations } from './password-history/operations.ts';
import { startRecording } from './password-history/recording.ts';
import { createHistoryRemoval } from './password-history/removal.ts';
import { createReadOperations } from './read-operations.ts';
import { createStorageReader } from './reader.ts';
import { createRevokedUsers, type RevokedUsers } from './revoked-users.ts';
import { createSignOuts } from './sign-outs.ts';
import { inTransaction, journalStatementsInMemory } from './steps.ts';
import { withTimestampCache } from './timestamp-cache.ts';
import { createWriteOperations } from './write-operations.ts';
import { createWriteRunner } from './write-runner.ts';
import { createStorageWriter, type StorageWriter } from './writer.ts';

interface SqliteOptions {
  /** This node's URL. */
  readonly address: string;
  readonly quotaBytes: number | undefined;
  /**
   * How long the password history keeps replaced and deleted logins. 0 erases it.
   * @default - nothing is added to the history, but its existing entries still expire
   */
  readonly passwordHistoryDays?: number | undefined;
  /** Hundredths of a second since the epoch. */
  readonly now: () => number;
  /** @default the host's uptime */
  readonly readUptime?: () => Uptime;
  /** @default fdatasync */
  readonly flushFile?: FlushFile;
  /** The path that the next start will open. @default the database's real path */
  readonly file?: string;
  /** Where the store reports that its files were deleted or replaced. */
  readonly log?: Log;
}

interface SqliteStore extends RecordStore {
  /** Lets tests set up data directly. */
  readonly writer: StorageWriter;
  readonly openFiles: OpenFiles;
}

/** Closing the store closes the database. */
export function createSqliteStore(database: DatabaseSync, options: SqliteOptions): SqliteStore {
  const { address, quotaBytes, passwordHistoryDays, now, flushFile, log } = options;
  const file = options.file ?? database.location() ?? ':memory:';
  const openFiles = watchOpenFiles(database, { file, log });
  journalStatementsInMemory(database);

  // The connection is read-only if an earlier run lost its files, and saved a copy that the operator must deal with.
  const isWritable = openFiles.problem() === undefined;
  const addresses = isWritable ? saveCurrentAddress(database, address) : readAddresses(database);
  const clocks = { now, readUptime: options.readUptime ?? readUptime };
  const historySettings = isWritable ? startRecording(database, passwordHistoryDays, clocks) : undefined;
  const { days = 0, recordingSince = null, clock, activity } = historySettings ?? {};

  // These must follow the startup writes above, because they stop SQLite from waiting for locks and flushing by itself.
  const writeLock = watchWriteLock(database);
  const writeRunner = createWriteRunner({ file, openFiles, writeLock });
  const flusher = createFlusher(database, openFiles, flushFile);

  const uncachedReader = createStorageReader(database, now);
  const { reader, writer } = withTimestampCache({ reader: uncachedReader, writer: createStorageWriter(database, now) });
  const components = {
    reader,
    writer,
    batches: createBatches(database, now),
    cleaner: createCleaner(database, now),
    revoked: createRevokedUsers(database, now),
    signOuts: createSignOuts(database, now),
    owners: createOwners(database, writeLock.noteFailure),
    leases: createLeases(database),
    noteDataDeletion: prepareDataDeletionNote(database),
    isStillDeleted: prepareDataDeletionCheck(database),
    health: createStorageHealth(database, { now: () => performance.now() }),
    history: createHistoryRemoval(database, clock, now),
    activity,
  };
  const deps = {
    ...components,
    prepareAccess: createPrepareAccess(components, flusher),
    atomically: <Value>(statements: () => Value) => inTransaction(database, statements),
    flush: flusher.flush,
    writeLock,
    quotaBytes,
    now,
  };

  const userOperations = { ...createReadOperations(deps), ...createWriteOperations(deps) };
  // A password history that no longer records is hidden from users, but cleanup still expires its entries.
  const isRecordingHistory = clock !== undefined && recordingSince !== null;
  const hasPasswordHistory = historySettings !== undefined;
  return {
    // The write runner makes writes wait for another program's lock, and explains their errors.
    users: writeRunner.wrap(userOperations),
    passwordHistory: isRecordingHistory
      ? writeRunner.wrapHistory(createHistoryOperations(database, { ...deps, days, recordingSince, clock }))
      : undefined,
    admin: createAdminOperations({ ...deps, uncachedReader, hasPasswordHistory, openFiles, writeRunner, flusher }),
    // biome-ignore lint/correctness/useYield: SQLite answers without waiting.
    *isSignedOut(sessionId) {
      return components.signOuts.has(sessionId);
    },
    addresses,
    quotaBytes,
    noteFailure: (error) => {
      writeLock.noteFailure(error);
      components.health.noteFailure(error);
    },
    writer,
    openFiles,
  };
}

interface AccessDependencies {
  readonly writer: StorageWriter;
  readonly revoked: RevokedUsers;
  readonly owners: Owners;
  readonly leases: Leases;
}

/**
 * Returns the first step of every operation of a client. It checks that the caller may use the uid, and ensures that
 * the user's earlier writes are durable and complete.
 */
function createPrepareAccess(deps: AccessDependencies, { flush, isFlushed }: Flusher): (caller: Caller) => Task {
  const { writer, revoked, owners, leases } = deps;
  return function* prepareAccess(caller) {
    const { uid } = caller;
    // A write is still unflushed if its flush failed, or if it is an administrative one, which skips the user's queue.
    while (!isFlushed(uid)) yield flush(uid);
    // If the uid has no owner yet, this stores the caller's account as its owner.
    const owner = owners.claim(caller);
    checkToken(caller, { owner, revokedBefore: revoked.revokedBefore(uid) });
    checkLease(caller.leaseUpdate, leases.textOf(uid));
    // Finish copying the user's last batch to its collection, in case a crash or a full disk interrupted that.
    yield* writer.applyCommittedBatch(uid);
  };
}
