/** Logs failed requests with a rate limit, so that clients cannot flood the log. */

import type { FastifyRequest } from 'fastify';
import type { Log } from '../../platform/log.ts';
import { createRateLimit } from '../../platform/rate-limit.ts';

/** Applies per user and status, or per reason for unauthenticated requests. */
const LINES = { burst: 10, perMinute: 2, keysMax: 5000 };
const SUMMARY_AFTER_MS = 60_000;

export interface Failure {
  readonly reason: string;
  /** Undefined: no response was sent. */
  readonly statusCode?: number;
  readonly request?: FastifyRequest;
  /** An error of the service itself. */
  readonly error?: unknown;
}

export type ReportFailure = (failure: Failure) => void;

/** @param now ms @returns `summarize` logs how many lines were left out, which otherwise happens within a minute */
export function createFailureLog(log: Log, now: () => number): { report: ReportFailure; summarize(): void } {
  const limit = createRateLimit({ ...LINES, now });
  let lostLines = 0;
  const summarize = () => {
    if (lostLines > 0) log.warn({ lostLines }, 'repeated failures of requests were not logged');
    lostLines = 0;
  };
  const report: ReportFailure = ({ reason, statusCode, request, error }) => {
    // Before authentication, reasons are fixed texts: a client cannot make up new keys.
    if (limit.take(`${statusCode} ${request?.user?.uid ?? reason}`) > 0) {
      lostLines += 1;
      if (lostLines === 1) setTimeout(summarize, SUMMARY_AFTER_MS).unref();
      return;
    }
    const line = { route: request?.routeOptions.url, method: request?.method, statusCode, reason };
    if (error !== undefined) log.error({ ...line, err: error }, 'a request failed');
    else if (statusCode === undefined) log.info(line, 'closed a connection');
    else log[statusCode >= 500 ? 'warn' : 'info'](line, 'refused a request');
  };
  return { report, summarize };
}
