/** Classifies errors as wrong responses, which the criteria forbid, or failures, which have an error budget. */

import { AccountsError, NetworkError } from '../client/errors.ts';
import type { RequestError } from './recorder.ts';

/** A response with an unexpected status, from the token server, a storage node or the mail sink. */
export class UnexpectedStatus extends Error {
  readonly statusCode: number;
  constructor(statusCode: number) {
    super(`status ${statusCode}`);
    this.statusCode = statusCode;
  }
}

/** @throws Error, which counts as a wrong response */
export function check(isRight: boolean, problem: string): asserts isRight {
  if (!isRight) throw new Error(problem);
}

export function classifyError(error: unknown): RequestError {
  if (error instanceof AccountsError || error instanceof UnexpectedStatus) {
    const { statusCode, message } = error;
    const text = error instanceof AccountsError ? `status ${statusCode}, errno ${error.errno}: ${message}` : message;
    // 403 comes from the firewall. Any other 4xx rejects a request that is valid.
    return { kind: statusCode >= 500 || statusCode === 429 || statusCode === 403 ? 'failed' : 'wrong', text };
  }
  if (error instanceof NetworkError) return { kind: 'failed', text: rootCause(error) };
  return { kind: 'wrong', text: error instanceof Error ? error.message : String(error) };
}

function rootCause(error: Error): string {
  if (error.cause instanceof Error) return rootCause(error.cause);
  // Messages of system errors have addresses and ports in them, and so cannot be counted together.
  return 'syscall' in error && 'code' in error ? `${error.syscall} ${error.code}` : error.message;
}
