/** Periodically deletes expired rows. */

import type { Log } from '../platform/log.ts';
import type { AccountStore, PruneOptions } from '../storage/ports.ts';
import { startRegularWork } from './regular-work.ts';

const EVERY_MS = 60_000;
/** Small enough that a batch blocks other writes for only a few milliseconds. */
const ROWS_MAX = 200;
/** Batches per run. Any remaining rows are deleted in the next run. */
const STEPS_MAX = 50;

/** Starts pruning. Safe to run on several dbwriters. @returns a stop function that waits for the current batch. */
export function startPruning({
  store,
  keep,
  now,
  log,
}: {
  store: Pick<AccountStore, 'prune'>;
  keep: Omit<PruneOptions, 'now' | 'rowsMax'>;
  now: () => number;
  log: Log;
}): () => Promise<void> {
  const prune = async (signal: AbortSignal) => {
    let rows = 0;
    for (let step = 0; step < STEPS_MAX && !signal.aborted; step += 1) {
      const removed = await store.prune({ ...keep, now: now(), rowsMax: ROWS_MAX });
      rows += removed;
      if (removed < ROWS_MAX) break;
    }
    if (rows > 0) log.info({ rows }, 'pruned');
  };
  return startRegularWork({ everyMs: EVERY_MS, work: prune, fault: 'pruning failed', log });
}
