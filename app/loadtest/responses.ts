/**
 * Classifies a load test's request errors. A `wrong` error is an incorrect response, and always fails the test. A
 * `failed` error means that the service was unavailable, and counts against an error budget.
 */

import { AccountsError, NetworkError } from '../client/errors.ts';
import type { RequestError } from './recorder.ts';

/** A response with an unexpected status, from the token server, a storage node or the mail sink. */
export class UnexpectedStatus extends Error {
  override readonly name = 'UnexpectedStatus';
  readonly statusCode: number;
  constructor(statusCode: number) {
    super(`status ${statusCode}`);
    this.statusCode = statusCode;
  }
}

/** Asserts a condition on a response. The error that it throws is classified as `wrong`. */
export function check(condition: boolean, problem: string): asserts condition {
  if (!condition) throw new Error(problem);
}

export function classifyError(error: unknown): RequestError {
  if (error instanceof AccountsError || error instanceof UnexpectedStatus) {
    const { statusCode, message } = error;
    const text = error instanceof AccountsError ? `status ${statusCode}, errno ${error.errno}: ${message}` : message;
    // A 403 comes from the firewall and a 429 from a rate limit. Any other 4xx wrongly rejects a valid request.
    return { kind: statusCode >= 500 || statusCode === 429 || statusCode === 403 ? 'failed' : 'wrong', text };
  }
  if (error instanceof NetworkError) return { kind: 'failed', text: describeRootCause(error) };
  return { kind: 'wrong', text: error instanceof Error ? error.message : String(error) };
}

function describeRootCause(error: Error): string {
  if (error.cause instanceof Error) return describeRootCause(error.cause);
  // Use the code of a system error, because its message contains an IP address and port and could not be grouped.
  return 'syscall' in error && 'code' in error ? `${error.syscall} ${error.code}` : error.message;
}
