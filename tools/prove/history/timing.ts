/** Real-time ordering of recorded operations, for the consistency checker of the fault-injection tests. */

import type { History, Operation } from './history.ts';

type Timed = Pick<Operation, 'region' | 'invokedAt' | 'completedAt'>;

/**
 * Returns the time in ms from which reads in `region` must see a write: immediately in its own region, and after the
 * maximum lag elsewhere.
 */
export function readableFrom(write: Timed, region: string, { maxLagMs }: Pick<History, 'maxLagMs'>): number {
  return write.region === region ? write.completedAt : write.completedAt + maxLagMs;
}

/** Whether the first operation completed before the second was invoked. */
export function isBefore(first: Timed, second: Timed): boolean {
  return first.completedAt < second.invokedAt;
}

/** Whether the first operation may have taken effect before the second completed. */
export function mayPrecede(first: Timed, second: Timed): boolean {
  return first.invokedAt <= second.completedAt;
}
