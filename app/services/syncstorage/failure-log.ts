/** Logs failed requests with a rate limit, so that clients cannot flood the log. */

import type { FastifyRequest } from 'fastify';
import type { Log } from '../../platform/log.ts';
import { createRateLimit } from '../../platform/rate-limit.ts';

/**
 * The rate limit for log lines. It applies to each combination of status code and user. For unauthenticated requests,
 * the failure reason replaces the user.
 */
const LOG_RATE_LIMIT = { burst: 10, perMinute: 2, keysMax: 5000 };
const SUMMARY_AFTER_MS = 60_000;

export interface Failure {
  readonly reason: string;
  /** Undefined if the connection was closed without a response. */
  readonly statusCode?: number;
  readonly request?: FastifyRequest;
  /** Set only for an internal error, as opposed to a rejected request. */
  readonly error?: unknown;
}

export type ReportFailure = (failure: Failure) => void;

/**
 * Creates the failure log. The number of suppressed lines is logged within a minute, or immediately when `summarize` is
 * called.
 * @param now a clock in ms
 */
export function createFailureLog(log: Log, now: () => number): { report: ReportFailure; summarize(): void } {
  const limit = createRateLimit({ ...LOG_RATE_LIMIT, now });
  let lostLines = 0;
  const summarize = () => {
    if (lostLines > 0) log.warn({ lostLines }, 'repeated failures of requests were not logged');
    lostLines = 0;
  };
  const report: ReportFailure = ({ reason, statusCode, request, error }) => {
    // The reason is safe to use in the rate limit key. For unauthenticated requests it is a fixed string, so a client
    // cannot vary it to evade the limit.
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
