/** Options and helpers shared by the store conformance suites. */

import { test } from '@jest/globals';
import { StoreUnavailable } from '../../../app/storage/errors.ts';

export interface SuiteOptions {
  /** Whether writes can time out with an unknown outcome. */
  readonly losesAnswers?: boolean;
  /** Runs only the concurrency tests. The others run faster on a simulator that is checked against this store. */
  readonly racesOnly?: boolean;
}

/** @returns the `test` function for sequential tests, which suites call `it`. With `racesOnly`, it is a no-op. */
export function sequentialTest({ racesOnly = false }: SuiteOptions): typeof test {
  const leftOut = Object.assign(() => undefined, { each: () => () => undefined });
  return racesOnly ? (leftOut as unknown as typeof test) : test;
}

/** For a write that races with account deletion: after a timeout, the row may no longer show whether it was applied. */
export function toleratingLostResponses({ losesAnswers = false }: SuiteOptions) {
  return <Result>(request: Promise<Result>): Promise<Result | 'lost'> =>
    request.catch((error: unknown) => {
      if (losesAnswers && error instanceof StoreUnavailable) return 'lost';
      throw error;
    });
}
