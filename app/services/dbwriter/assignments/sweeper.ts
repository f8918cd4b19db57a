/**
 * Reports replaced uids to the built-in storage service, so that an account cannot gain disk space by getting a new uid. Uploads to those uids are
 * rejected and their data is deleted. A live account's most recently replaced data set is retained until `picl-idp purge` runs.
 */

import { SYNC_SERVICE } from '../../../domain/assignments/services.ts';
import { withTimeout } from '../../../platform/bounded-calls.ts';
import { createLogThrottle, type Log } from '../../../platform/log.ts';
import type { AssignmentStore, LeftData } from '../../../storage/assignment-ports.ts';
import type { StorageClient } from '../../syncstorage/client.ts';
import type { AccountLookup } from './accounts.ts';

const EVERY_MS = 5000;
const ROWS_AT_ONCE = 100;
/** Entries are ordered by when their write started, so recent entries can appear out of order and must be re-read. */
const SETTLED_MS = 60_000;
/** A command waits this long for its sweep, which then continues in the background. Webheads wait 1,700 ms for a command. */
const WAIT_MS_MAX = 500;
/** A shorter outage is a restart of the storage service, and is not logged. */
const OUTAGE_MS = 30_000;

export interface Sweeper {
  /** Sweeps now. Never rejects: failures are retried in the background. */
  sweep(): Promise<void>;
  /** Wraps a command, so that a sweep follows it. */
  after<Input, Outcome>(command: (input: Input) => Promise<Outcome>): (input: Input) => Promise<Outcome>;
  stop(): Promise<void>;
}

interface SweeperOptions {
  readonly store: Pick<AssignmentStore, 'leftData'>;
  readonly accountOf: AccountLookup;
  /** Undefined with external storage nodes, which are not swept. */
  readonly storage: (() => Promise<StorageClient>) | undefined;
  /** The storage service's node URL. */
  readonly node: string | undefined;
  /** ms since the epoch */
  readonly now: () => number;
  readonly log: Log;
}

/** Progress is kept in memory only. Every step is idempotent, so a restart begins again with the oldest entry that is not purged yet. */
export function startSweeper(options: SweeperOptions): Sweeper {
  const { storage, node, now, log } = options;
  if (storage === undefined || node === undefined)
    return { sweep: async () => undefined, after: (command) => command, stop: async () => undefined };
  const stopping = new AbortController();
  const sweepOnce = createSweep({ ...options, storage, node, signal: stopping.signal });
  const mayLog = createLogThrottle({ everyMs: OUTAGE_MS, now });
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
  // A sweep that has begun may miss the caller's change, so callers share the next one.
  const enqueue = () => {
    queued ??= running.then(run);
    running = queued;
    return queued;
  };
  const timer = setInterval(enqueue, EVERY_MS).unref();
  const sweep = () => withTimeout(enqueue(), WAIT_MS_MAX).catch(() => undefined);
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

interface SweepOptions extends SweeperOptions {
  readonly storage: () => Promise<StorageClient>;
  readonly node: string;
  readonly signal: AbortSignal;
}

function createSweep({ store, accountOf, storage, node, now, signal }: SweepOptions): () => Promise<void> {
  /** The entries up to this cursor are done. */
  let settled: string | undefined;
  /** The uids of later entries that are done. */
  const done = new Set<number>();
  /** The uid whose data is retained until the purge, at most one per user. */
  const lastLeft = new Map<string, number>();

  const handle = async ({ email, uid, node: leftNode }: LeftData) => {
    if (leftNode !== node || done.has(uid)) return;
    const client = await storage();
    await client.revoke([{ uid, node }]);
    const before = lastLeft.get(email);
    const isGone = (await accountOf(email)).state === 'deleted';
    // Cassandra may list a uid twice.
    const older = before === undefined || before === uid ? [] : [before];
    const doomed = [...older, ...(isGone ? [uid] : [])].map((one) => ({ uid: one, node }));
    if (doomed.length > 0) await client.deleteData(doomed);
    if (isGone) lastLeft.delete(email);
    else lastLeft.set(email, uid);
    done.add(uid);
  };
  async function* leftBefore(time: number): AsyncGenerator<LeftData> {
    for (let after = settled, isMore = true; isMore && !signal.aborted; ) {
      const page = await store.leftData(SYNC_SERVICE, { leftBefore: time, after, rowsMax: ROWS_AT_ONCE });
      yield* page;
      after = page.at(-1)?.cursor;
      isMore = page.length === ROWS_AT_ONCE;
    }
  }
  return async () => {
    for await (const left of leftBefore(now() - SETTLED_MS)) {
      await handle(left);
      done.delete(left.uid);
      settled = left.cursor;
    }
    // A store may date an entry a few seconds ahead of the clock.
    for await (const left of leftBefore(now() + SETTLED_MS)) await handle(left);
  };
}
