/**
 * Deletes abandoned Sync data from a storage node that many dbwriters share. Three jobs follow the store's queue of
 * abandoned uids at different delays. Each has a lease and a stored cursor, so it handles an entry once, whatever the
 * number of dbwriters and restarts. On Cassandra, leases are regional, and each region repeats the idempotent calls.
 */

import { LRUCache } from 'lru-cache';
import { RETIRED_GENERATION } from '../../../domain/assignments/decide-user.ts';
import { SYNC_SERVICE } from '../../../domain/assignments/services.ts';
import { DAY_MS, MINUTE_MS } from '../../../platform/durations.ts';
import type { Log } from '../../../platform/log/log.ts';
import { metricsOf } from '../../../platform/metrics/metrics.ts';
import type { Assignment, LeftData } from '../../../storage/assignment-ports.ts';
import type { Store } from '../../../storage/open.ts';
import type { StorageClient } from '../../syncstorage/client.ts';
import { type FeedConsumer, startFeedConsumer } from '../feed-consumer.ts';
import type { AccountLookup } from './accounts.ts';
import { deleteOwnedData, isSuperseded, REORDER_WINDOW_MS } from './sweeper.ts';

const SWEEP_INTERVAL_MS = 10_000;
/** The same as the default of `picl-idp purge`. */
const PURGE_AFTER_DAYS = 7;
/** Aurora's backups can bring purged data back for 35 more days, so it is deleted again before its entry is dropped. */
const FORGET_AFTER_DAYS = 45;
const PAGE_SIZE = 100;
/** Each user takes one of a storage instance's ten MySQL connections. */
const USERS_PER_CALL = 8;
/** Enough for a page even if every call nearly times out. */
const LEASE_MS = MINUTE_MS;
/** About 10 MB. A uid that is evicted, or that only an earlier lease holder saw, is left to the purge. */
const RETAINED_UIDS_MAX = 50_000;

export interface CleanupOptions {
  readonly store: Pick<Store, 'takeFeed' | 'leftData' | 'forgetData' | 'findUser' | 'nodesOf'>;
  readonly accountOf: AccountLookup;
  readonly storage: () => Promise<StorageClient>;
  /** The storage service's node URL. Data on other nodes is left to their own jobs, or to `picl-idp purge`. */
  readonly node: string;
  /** Gives each of several nodes its own cursors and leases. @default '' */
  readonly readerSuffix?: string;
  /** ms since the epoch */
  readonly now: () => number;
  readonly log: Log;
  /** Overrides the polling interval of all jobs. */
  readonly intervalMs?: number;
}

interface Job extends Pick<FeedConsumer<LeftData>, 'reader' | 'intervalMs' | 'deliver' | 'onCaughtUp'> {
  /** Entries from before this time are due. */
  readonly cutoff: () => number;
  /** Receives the stored cursor before each read. */
  readonly onRead?: (after: string | undefined) => void;
}

/** @returns a stop function */
export function startCleanup(options: CleanupOptions): () => Promise<unknown> {
  const { store, node, readerSuffix = '', now, log } = options;
  const stops = [sweepJob(options), purgeJob(options), forgetJob(options)].map((job) =>
    startFeedConsumer<LeftData>({
      ...job,
      reader: job.reader + readerSuffix,
      intervalMs: options.intervalMs ?? job.intervalMs,
      read: async (after, rowsMax) => {
        job.onRead?.(after);
        if ((await readNodeState(store, node)) === 'down') return [];
        return store.leftData(SYNC_SERVICE, { leftBefore: job.cutoff(), after, rowsMax });
      },
      onError: (error) => reportCleanupFailure(log, `${job.reader} on ${node}`, error),
      batchSize: PAGE_SIZE,
      leaseMs: LEASE_MS,
      store,
      now,
      log,
    }),
  );
  return () => Promise.all(stops.map((stop) => stop()));
}

/** Returns what the operator has declared. It does not call the node. */
export async function readNodeState(
  store: Pick<Store, 'nodesOf'>,
  node: string,
): Promise<'up' | 'down' | 'unregistered'> {
  const record = (await store.nodesOf(SYNC_SERVICE)).find((candidate) => candidate.node === node);
  if (record === undefined) return 'unregistered';
  return record.down ? 'down' : 'up';
}

export function wrongNodeError(node: string): Error {
  return new Error(`the storage service does not serve ${node}: check its SYNCSTORAGE_PUBLIC_URL`);
}

/** Logs a failure, and counts it for the alarm. */
export function reportCleanupFailure(log: Log, job: string, err: unknown): void {
  metricsOf(log).count('sync.cleanupFailures');
  log.warn({ err, reason: job }, 'Sync cleanup failed: will retry');
}

/** Applies the rules of sweeper.ts: blocks uploads, and keeps only the last abandoned uid of an existing account. */
function sweepJob(options: CleanupOptions): Job {
  const { store, accountOf, node, now } = options;
  const retainedUids = new LRUCache<string, number>({ max: RETAINED_UIDS_MAX });
  // Deleting an account retires its users, so a local read saves most cross-region reads.
  const isAccountDeleted = async (email: string, user: Assignment | undefined) =>
    user?.generation === RETIRED_GENERATION && (await accountOf(email)).state === 'deleted';
  // An account that was deleted on another node may have data here too, from before a move or a restore.
  const deleteMovedAccounts: Job['deliver'] = async (entries, signal) => {
    const emails = new Set(entries.filter((entry) => entry.node !== node).map(({ email }) => email));
    if (emails.size === 0 || (await readNodeState(store, node)) === 'unregistered') return;
    for (const email of emails) {
      signal.throwIfAborted();
      const { user } = await store.findUser({ service: SYNC_SERVICE, email });
      if (await isAccountDeleted(email, user)) await deleteOwnedData(await options.storage(), email);
    }
  };
  let deliveredCursor: string | undefined;
  // A restore sets the cursor back, and may make the remembered uids current again.
  const onRead = (after: string | undefined) => {
    if (after !== deliveredCursor) retainedUids.clear();
  };
  const deliver: Job['deliver'] = async (entries, signal) => {
    await callStorage(options, { method: 'revoke', uids: uidsOn(node, entries), signal });
    const latestUids = new Map<string, number>();
    const obsoleteUids: number[] = [];
    for (const { email, uid } of entries.filter((entry) => entry.node === node)) {
      signal.throwIfAborted();
      const previousUid = latestUids.get(email) ?? retainedUids.get(email);
      const { user } = await store.findUser({ service: SYNC_SERVICE, email });
      if (isSuperseded(previousUid, { uid, user })) obsoleteUids.push(previousUid);
      if (await isAccountDeleted(email, user)) {
        obsoleteUids.push(uid);
        await deleteOwnedData(await options.storage(), email);
      }
      latestUids.set(email, uid);
    }
    await callStorage(options, { method: 'deleteData', uids: obsoleteUids, signal });
    await deleteMovedAccounts(entries, signal);
    for (const [email, uid] of latestUids) retainedUids.set(email, uid);
    deliveredCursor = entries.at(-1)?.cursor;
  };
  return {
    reader: 'sync-sweep',
    intervalMs: SWEEP_INTERVAL_MS,
    cutoff: () => now() - REORDER_WINDOW_MS,
    onRead,
    deliver,
  };
}

function purgeJob(options: CleanupOptions): Job {
  return {
    reader: 'sync-purge',
    intervalMs: MINUTE_MS,
    cutoff: () => midnightBefore(options.now() - PURGE_AFTER_DAYS * DAY_MS),
    deliver: (entries, signal) =>
      callStorage(options, { method: 'deleteData', uids: uidsOn(options.node, entries), signal }),
  };
}

function forgetJob(options: CleanupOptions): Job {
  const { store, node, now } = options;
  const cutoff = () => midnightBefore(now() - FORGET_AFTER_DAYS * DAY_MS);
  let compactedBefore: number | undefined;
  return {
    reader: 'sync-forget',
    intervalMs: MINUTE_MS,
    cutoff,
    deliver: async (entries, signal) => {
      await callStorage(options, { method: 'deleteData', uids: uidsOn(node, entries), signal });
      for (const entry of entries)
        if (entry.node === node || entry.node === undefined) await store.forgetData(SYNC_SERVICE, entry);
    },
    // Cassandra drops the queue's finished partitions only during a listing that starts before them.
    onCaughtUp: async () => {
      const leftBefore = cutoff();
      if (leftBefore !== compactedBefore) await store.leftData(SYNC_SERVICE, { leftBefore, rowsMax: 1 });
      compactedBefore = leftBefore;
    },
  };
}

interface StorageCall {
  readonly method: 'revoke' | 'deleteData';
  readonly uids: readonly number[];
  readonly signal: AbortSignal;
}

async function callStorage({ storage, node }: CleanupOptions, { method, uids, signal }: StorageCall): Promise<void> {
  const users = [...new Set(uids)].map((uid) => ({ uid, node }));
  for (let start = 0; start < users.length; start += USERS_PER_CALL) {
    signal.throwIfAborted();
    const client = await storage();
    if (!(await client[method](users.slice(start, start + USERS_PER_CALL)))) throw wrongNodeError(node);
  }
}

function uidsOn(node: string, entries: readonly LeftData[]): number[] {
  return entries.filter((entry) => entry.node === node).map(({ uid }) => uid);
}

function midnightBefore(ms: number): number {
  return ms - (ms % DAY_MS);
}
