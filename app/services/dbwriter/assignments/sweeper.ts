/**
 * A dbwriter background task that deletes abandoned Sync data on a single host. Clusters use cleanup.ts instead.
 *
 * Sync data is stored under a numeric uid. When a user gets a new uid (for example after a password reset), the data
 * under the old uid stays on disk. Without cleanup, an account could use more disk space with each new uid.
 *
 * The store lists each old uid as a `LeftData` entry. For each entry, the sweeper calls the built-in storage service to
 * block uploads to the uid and delete its data. One exception applies: while the account exists, the data of its most
 * recently replaced uid is retained until `picl-idp purge` runs.
 */

import { RETIRED_GENERATION } from '../../../domain/assignments/decide-user.ts';
import { SYNC_SERVICE } from '../../../domain/assignments/services.ts';
import { ownerOf } from '../../../domain/assignments/token-payload.ts';
import { withTimeout } from '../../../platform/concurrency/bounded-calls.ts';
import { createLogThrottle, type Log } from '../../../platform/log/log.ts';
import type { Assignment, AssignmentStore, LeftData } from '../../../storage/assignment-ports.ts';
import type { StorageClient, StorageUser } from '../../syncstorage/client.ts';
import type { AccountLookup } from './accounts.ts';

const SWEEP_INTERVAL_MS = 5000;
const PAGE_SIZE = 100;
/** The latest time that fits Cassandra's cursors of 15 digits. */
const END_OF_TIME_MS = 10 ** 15 - 1;
/**
 * Entries younger than this are re-read on every sweep. Entries are sorted by the time at which their write started, so
 * a slow write can insert an entry before entries that were already read.
 */
export const REORDER_WINDOW_MS = 60_000;
/**
 * How long a command waits for its sweep, which then continues in the background. This must stay well below 1,700 ms,
 * when the command's caller times out.
 */
const SWEEP_WAIT_TIMEOUT_MS = 500;
/**
 * Failures are logged only after they have lasted this long, so that a restart of the storage service causes no
 * warning.
 */
const OUTAGE_MS = 30_000;

export interface Sweeper {
  /** Sweeps now. Never rejects: failures are retried in the background. */
  sweep(): Promise<void>;
  /** Wraps a command so that a sweep runs after the command completes. */
  after<Input, Outcome>(command: (input: Input) => Promise<Outcome>): (input: Input) => Promise<Outcome>;
  stop(): Promise<void>;
}

interface SweeperOptions {
  readonly store: Pick<AssignmentStore, 'leftData' | 'findUser'>;
  readonly accountOf: AccountLookup;
  /** Undefined with external storage nodes, which are not swept. */
  readonly storage: (() => Promise<StorageClient>) | undefined;
  /** The storage service's node URL. */
  readonly node: string | undefined;
  /** ms since the epoch */
  readonly now: () => number;
  readonly log: Log;
}

/**
 * Starts the sweeper. Progress is kept only in memory, so a restart begins at the oldest unpurged entry. This is safe
 * because every step is idempotent.
 */
export function startSweeper(options: SweeperOptions): Sweeper {
  const { storage, node, now, log } = options;
  if (storage === undefined || node === undefined)
    return { sweep: async () => undefined, after: (command) => command, stop: async () => undefined };
  const stopping = new AbortController();
  const sweepOnce = createSweep({ ...options, storage, node, signal: stopping.signal });
  const mayLog = createLogThrottle({ intervalMs: OUTAGE_MS, now });
  let succeededAt = now();
  let running = Promise.resolve();
  let queued: Promise<void> | undefined;
  const run = async () => {
    queued = undefined;
    try {
      await sweepOnce();
      succeededAt = now();
    } catch (err) {
      if (now() - succeededAt > OUTAGE_MS && mayLog())
        log.warn({ err }, 'the storage service cannot be told of replaced and deleted users; retrying');
    }
  };
  // A running sweep may miss the caller's change, so queue another sweep. Concurrent callers share the queued sweep.
  const enqueue = () => {
    queued ??= running.then(run);
    running = queued;
    return queued;
  };
  const timer = setInterval(enqueue, SWEEP_INTERVAL_MS).unref();
  const sweep = () => withTimeout(enqueue(), SWEEP_WAIT_TIMEOUT_MS).catch(() => undefined);
  return {
    sweep,
    after: (command) => async (input) => {
      const outcome = await command(input);
      await sweep();
      return outcome;
    },
    stop: async () => {
      stopping.abort();
      clearInterval(timer);
      await running;
    },
  };
}

/**
 * Whether a remembered uid may be deleted, now that its user has also abandoned `uid`. Cassandra may list a uid twice,
 * and a restore may have given the remembered one back to the user.
 */
export function isSuperseded(
  remembered: number | undefined,
  { uid, user }: { readonly uid: number; readonly user: Assignment | undefined },
): remembered is number {
  return remembered !== undefined && remembered !== uid && remembered !== user?.uid;
}

/** Deletes a deleted account's data under uids that a restore has removed from the store. */
export async function deleteOwnedData(client: StorageClient, email: string): Promise<void> {
  const { owned } = await client.ownership({ owners: [ownerOf(email)], uids: [] });
  for (const user of owned) await client.deleteData([user]);
}

/** Records the deletion only for the account's own uids, because the record covers all uids of the stored owner. */
async function deleteForAccount(client: StorageClient, email: string, users: readonly StorageUser[]): Promise<void> {
  const { foreignUids } = await client.ownership({ owners: [ownerOf(email)], uids: users.map(({ uid }) => uid) });
  for (const user of users) {
    if (foreignUids.includes(user.uid)) await client.deleteData([user]);
    else await client.deleteDataByUser([user]);
  }
}

interface SweepOptions extends SweeperOptions {
  readonly storage: () => Promise<StorageClient>;
  readonly node: string;
  readonly signal: AbortSignal;
}

function createSweep({
  store,
  accountOf: lookUpAccount,
  storage,
  node,
  now,
  signal,
}: SweepOptions): () => Promise<void> {
  /** All entries up to this cursor have been processed. */
  let processedCursor: string | undefined;
  /** The uids of processed entries that come after the cursor. */
  const processedUids = new Set<number>();
  /** Each user's most recently replaced uid, whose data is retained until the purge. */
  const retainedUidByUser = new Map<string, number>();

  const processEntry = async ({ email, uid, node: entryNode }: LeftData) => {
    if (entryNode !== node || processedUids.has(uid)) return;
    const client = await storage();
    await client.revoke([{ uid, node }]);
    const previousUid = retainedUidByUser.get(email);
    const isAccountDeleted = (await lookUpAccount(email)).state === 'deleted';
    const { user } = await store.findUser({ service: SYNC_SERVICE, email });
    const supersededUids = isSuperseded(previousUid, { uid, user }) ? [previousUid] : [];
    const superseded = supersededUids.map((oldUid) => ({ uid: oldUid, node }));
    if (isAccountDeleted) await deleteForAccount(client, email, [...superseded, { uid, node }]);
    else if (superseded.length > 0) await client.deleteData(superseded);
    if (isAccountDeleted && user?.generation === RETIRED_GENERATION) {
      await deleteOwnedData(client, email);
      await client.forgetAccount(ownerOf(email));
    }
    if (isAccountDeleted) retainedUidByUser.delete(email);
    else retainedUidByUser.set(email, uid);
    processedUids.add(uid);
  };
  async function* entriesBefore(time: number): AsyncGenerator<LeftData> {
    for (let after = processedCursor, hasMore = true; hasMore && !signal.aborted;) {
      const page = await store.leftData(SYNC_SERVICE, { leftBefore: time, after, rowsMax: PAGE_SIZE });
      yield* page;
      after = page.at(-1)?.cursor;
      hasMore = page.length === PAGE_SIZE;
    }
  }
  let sweptAt = now();
  return async () => {
    // After the clock was set back, new entries sort before the cursor, so begin again as after a restart.
    if (now() < sweptAt) {
      processedCursor = undefined;
      processedUids.clear();
      retainedUidByUser.clear();
    }
    sweptAt = now();
    for await (const entry of entriesBefore(now() - REORDER_WINDOW_MS)) {
      await processEntry(entry);
      processedUids.delete(entry.uid);
      processedCursor = entry.cursor;
    }
    // Process recent entries without advancing the cursor. The cutoff is far in the future, because this clock
    // may have been set back since an entry was written.
    for await (const left of entriesBefore(END_OF_TIME_MS)) await processEntry(left);
  };
}
