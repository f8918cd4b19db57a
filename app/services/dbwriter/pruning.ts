/** Periodically deletes expired rows. */

import type { Log } from '../../platform/log/log.ts';
import type { AccountStore, PruneOptions } from '../../storage/ports.ts';
import { startPeriodicTask } from './periodic-task.ts';

const INTERVAL_MS = 60_000;
/** Rows per batch. A batch of this size blocks other writes for only a few milliseconds. */
const BATCH_SIZE = 200;
/** Batches per run. Any remaining rows are deleted in the next run. */
const MAX_BATCHES = 50;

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
    for (let batch = 0; batch < MAX_BATCHES && !signal.aborted; batch += 1) {
      const removed = await store.prune({ ...keep, now: now(), rowsMax: BATCH_SIZE });
      rows += removed;
      if (removed < BATCH_SIZE) break;
    }
    if (rows > 0) log.info({ rows }, 'pruned');
  };
  return startPeriodicTask({ intervalMs: INTERVAL_MS, work: prune, errorMessage: 'pruning failed', log });
}
