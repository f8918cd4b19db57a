/**
 * Triggers garbage collection to bound memory use. By default V8 accumulates 64 MB of dead buffers and lets the heap
 * grow to several times its live size, so large requests would push the process past 200 MB.
 */

import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/**
 * The minimum interval between checks. Reading heap statistics costs as much as a database query, and little memory can
 * be allocated in 1 ms.
 */
const CHECK_EVERY_MS = 1;

/**
 * @param growthBytesMax how much the heap and buffers may grow before a collection
 * @returns a function to call after potentially large allocations
 */
export function createGcTrigger(growthBytesMax: number): () => void {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as NodeJS.GCFunction;
  const usedBytes = () => {
    const { used_heap_size: heap, external_memory: buffers } = getHeapStatistics();
    return heap + buffers;
  };
  /** The lowest memory use since the last full collection. */
  let baselineBytes = usedBytes();
  let nextCheckAt = 0;
  return () => {
    const now = performance.now();
    if (now < nextCheckAt) return;
    nextCheckAt = now + CHECK_EVERY_MS;
    const used = usedBytes();
    baselineBytes = Math.min(baselineBytes, used);
    if (used - baselineBytes < growthBytesMax) return;
    // Try a minor collection first. It is much faster than a full collection and is often sufficient.
    collect({ type: 'minor' });
    if (usedBytes() - baselineBytes < growthBytesMax / 2) return;
    collect();
    baselineBytes = usedBytes();
  };
}
