/**
 * Records the history of a fault-injection workload: each operation with its start time, completion time and outcome.
 */

import { StoreUnavailable } from '../../../app/storage/errors.ts';
import type { Operation, Outcome } from '../history/history.ts';
import type { Clock } from './testbed.ts';

/** The fields of an operation that are known before it runs. */
type Invocation<One extends Operation> = One extends Operation
  ? Omit<One, 'id' | 'invokedAt' | 'completedAt' | 'outcome'>
  : never;

export interface Recorder {
  readonly operations: Operation[];
  /**
   * Runs an operation and records it. StoreUnavailable becomes an outcome; other errors are rethrown.
   * @param run returns the outcome and any observed values.
   */
  record<One extends Operation>(
    asked: Invocation<One>,
    run: () => Promise<{ readonly outcome: Outcome } & Partial<Invocation<One>>>,
  ): Promise<Outcome>;
}

export function createRecorder({ now }: Pick<Clock, 'now'>, name: string): Recorder {
  const operations: Operation[] = [];
  let asked = 0;
  return {
    operations,
    record: async (known, run) => {
      asked += 1;
      const id = `${name}-${asked} ${known.kind} in ${known.region}`;
      const invokedAt = now();
      const result = await run().catch(outcomeOf);
      // These fields form a valid operation, but the compiler cannot verify that across the union.
      operations.push({ ...known, ...result, id, invokedAt, completedAt: now() } as unknown as Operation);
      return result.outcome;
    },
  };
}

function outcomeOf(error: unknown): { readonly outcome: Outcome } {
  if (!(error instanceof StoreUnavailable)) throw error;
  return { outcome: error.outcomeUnknown ? 'unknown' : 'unavailable' };
}
