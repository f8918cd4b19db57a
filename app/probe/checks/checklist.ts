/** Runs named checks that can depend on each other. */

import { explain } from '../../platform/text/explain.ts';

export interface Check<Name extends string = string> {
  readonly name: Name;
  /** `failed`: the service is at fault. `inconclusive`: the operator's side is. `skipped`: a precondition is missing. */
  readonly verdict: 'passed' | CheckError['verdict'];
  readonly detail?: string;
  /** The service has given a wrong result, which no outage or delay explains. The check must not be repeated. */
  readonly isFinal?: boolean;
}

export type Checks = readonly Check[];

export class CheckError extends Error {
  override readonly name = 'CheckError';
  readonly verdict: 'failed' | 'skipped' | 'inconclusive';
  readonly isFinal: boolean;
  /** From the service's error response, if there was one. */
  readonly errno: number | undefined;
  constructor(
    verdict: CheckError['verdict'],
    detail: string,
    { isFinal = false, errno }: { isFinal?: boolean; errno?: number } = {},
  ) {
    super(detail);
    this.verdict = verdict;
    this.isFinal = isFinal;
    this.errno = errno;
  }
}

export interface Checklist<Name extends string> {
  readonly checks: readonly Check<Name>[];
  /** @returns a getter of the result. If this check did not pass, the getter skips the check that calls it. */
  check<Result>(name: Name, run: () => Promise<Result>): Promise<() => Result>;
}

export function createChecklist<Name extends string>(): Checklist<Name> {
  const checks: Check<Name>[] = [];
  return {
    checks,
    check: async (name, run) => {
      try {
        const result = await run();
        checks.push({ name, verdict: 'passed' });
        return () => result;
      } catch (thrown) {
        const { verdict, message, isFinal } = toCheckError(thrown);
        checks.push({ name, verdict, detail: message, ...(isFinal ? { isFinal } : {}) });
        return () => {
          throw new CheckError('skipped', `needs the check "${name}"`);
        };
      }
    },
  };
}

export function toCheckError(error: unknown): CheckError {
  if (error instanceof CheckError) return error;
  // The client wraps the errors of `fetch`.
  if (error instanceof Error && error.cause instanceof CheckError) return error.cause;
  return new CheckError('failed', explain(error));
}
