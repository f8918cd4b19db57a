/**
 * Records the history of a fault-injection workload: each operation with its start time, completion time and outcome.
 */

import { StoreUnavailable } from '../../../app/storage/errors.ts';
import type { Operation, Outcome } from '../history/history.ts';
import type { TestbedClock } from './testbed.ts';

/** The fields of an operation that are known before it runs. */
type Invocation<Op extends Operation> = Op extends Operation
  ? Omit<Op, 'id' | 'invokedAt' | 'completedAt' | 'outcome'>
  : never;

export interface Recorder {
  readonly operations: Operation[];
  /**
   * Runs an operation and records it. StoreUnavailable becomes an outcome; other errors are rethrown.
   * @param run returns the outcome and any observed values.
   */
  record<Op extends Operation>(
    invocation: Invocation<Op>,
    run: () => Promise<{ readonly outcome: Outcome } & Partial<Invocation<Op>>>,
  ): Promise<Outcome>;
}

export function createRecorder({ now }: Pick<TestbedClock, 'now'>, name: string): Recorder {
  const operations: Operation[] = [];
  let sequence = 0;
  return {
    operations,
    record: async (invocation, run) => {
      sequence += 1;
      const id = `${name}-${sequence} ${invocation.kind} in ${invocation.region}`;
      const invokedAt = now();
      const result = await run().catch(errorToOutcome);
      // These fields form a valid operation, but the compiler cannot verify that across the union.
      operations.push({ ...invocation, ...result, id, invokedAt, completedAt: now() } as unknown as Operation);
      return result.outcome;
    },
  };
}

function errorToOutcome(error: unknown): { readonly outcome: Outcome } {
  if (!(error instanceof StoreUnavailable)) throw error;
  return { outcome: error.outcomeUnknown ? 'unknown' : 'unavailable' };
}
