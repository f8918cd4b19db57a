/** Logs the storage service's failed requests and closed connections. */

import type { FastifyRequest } from 'fastify';
import type { Log } from '../../platform/log/log.ts';
import { limitedLog } from '../../platform/log/log-limit.ts';

export interface Failure {
  readonly reason: string;
  /** Undefined if the connection was closed without a response. */
  readonly statusCode?: number;
  readonly request?: FastifyRequest;
  /** Set only for an internal error, as opposed to a rejected request. */
  readonly error?: unknown;
}

export type ReportFailure = (failure: Failure) => void;

export function createFailureLog(log: Log): ReportFailure {
  return ({ reason, statusCode, request, error }) => {
    const uid = request?.user?.uid;
    // Users and anonymous clients have separate totals, so that a flood of anonymous requests hides no user's failure.
    const kind = `${uid === undefined ? 'anonymous' : 'authenticated'} request: ${statusCode ?? 'no response'}`;
    const limited = limitedLog(log, String(uid ?? reason), kind);
    const line = { route: request?.routeOptions.url, method: request?.method, statusCode, reason };
    if (error !== undefined) limited.error({ ...line, err: error }, 'a request failed');
    else if (statusCode === undefined) limited.info(line, 'closed a connection');
    else limited[statusCode >= 500 ? 'warn' : 'info'](line, 'refused a request');
  };
}
