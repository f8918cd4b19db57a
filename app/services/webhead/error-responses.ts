/** Maps thrown errors to the accounts API's error responses. */

import { STATUS_CODES } from 'node:http';
import type { FastifyError, FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { isServiceError, type ServiceError, serviceError } from '../../domain/accounts/service-errors.ts';
import type { Log } from '../../platform/log/log.ts';
import { limitedLog } from '../../platform/log/log-limit.ts';
import { metricsOf } from '../../platform/metrics/metrics.ts';
import { StoreUnavailable } from '../../storage/errors.ts';
import { KeysignerUnavailable } from '../keysigner/client.ts';
import { StretcherBusy } from './stretcher/client.ts';

declare module 'fastify' {
  interface FastifyRequest {
    /** The response's errno, for logging. */
    errno?: number | undefined;
  }
}

/** The error reference for client developers. */
const INFO_URL = 'https://github.com/mozilla/fxa-auth-server/blob/master/docs/api.md#response-format';
const RETRY_AFTER_SECONDS = 30;
/** Overload usually clears faster than an outage. */
const RETRY_AFTER_BUSY_SECONDS = 5;

/** Builds the body of an error response. */
export function errorBody({
  statusCode,
  errno,
  message,
  code,
  extras,
}: ServiceError): Readonly<Record<string, unknown>> {
  const error = code === 'REQUEST_BLOCKED' ? 'Request blocked' : (STATUS_CODES[statusCode] ?? 'Error');
  return { code: statusCode, errno, error, message, info: INFO_URL, ...extras };
}

/** Registers the error and not-found handlers. */
export function registerErrorHandlers(app: FastifyInstance, log: Log): void {
  app.setErrorHandler((error, request, reply) => sendError(error, { request, reply, log }));
  app.setNotFoundHandler((request, reply) => sendError(serviceError('NOT_FOUND'), { request, reply, log }));
}

/** Logs an error and sends its response. The details of an unexpected error are only logged. */
export function sendError(
  thrown: unknown,
  { request, reply, log }: { request: FastifyRequest; reply: FastifyReply; log: Log },
): FastifyReply {
  const error = asServiceError(thrown);
  request.errno = error.errno;
  metricsOf(log).count(`errno.${error.errno}`);
  if (error.statusCode >= 500) {
    // These errors are frequent during a login flood or store outage, and a stack trace would cost more than the
    // response.
    const omitsStack =
      thrown instanceof StretcherBusy || (thrown instanceof StoreUnavailable && thrown.cause === undefined);
    const cause = omitsStack ? { reason: thrown.message } : { err: thrown };
    const logFields = { ...cause, errno: error.errno, method: request.method, route: request.routeOptions.url };
    const limited = limitedLog(log, `${logFields.route} ${thrown}`);
    if (error.statusCode === 503) limited.warn(logFields, 'returned 503: a dependency is unavailable');
    else limited.error(logFields, 'a request failed with an unexpected error');
  } else if (!hasOwnLogLine(request)) {
    const { statusCode, errno, code } = error;
    // Log the route rather than the URL, which may contain a secret code.
    const route = request.routeOptions.url;
    const logFields = { statusCode, errno, code, method: request.method, route };
    limitedLog(log, `${route} ${code}`).info(logFields, 'refused a request');
  }
  const { retryAfter } = error.extras;
  if (typeof retryAfter === 'number') reply.header('retry-after', retryAfter);
  return reply.code(error.statusCode).header('content-type', 'application/json; charset=utf-8').send(errorBody(error));
}

/**
 * Whether the route logs its own responses, as the API's POST routes do. API routes are recognized by the `ignoresBody`
 * option, which no other route sets.
 */
function hasOwnLogLine({ method, routeOptions }: FastifyRequest): boolean {
  return method === 'POST' && routeOptions.config?.ignoresBody !== undefined;
}

function asServiceError(thrown: unknown): ServiceError {
  if (isServiceError(thrown)) return thrown;
  if (thrown instanceof StretcherBusy) return unavailable(thrown, RETRY_AFTER_BUSY_SECONDS);
  if (thrown instanceof StoreUnavailable || thrown instanceof KeysignerUnavailable)
    return unavailable(thrown, RETRY_AFTER_SECONDS);
  const { code, statusCode, name } = thrown as Partial<FastifyError>;
  if (name === 'CallTimedOut') return unavailable(thrown, RETRY_AFTER_SECONDS);
  if (code === 'INVALID_JSON') return serviceError('INVALID_JSON');
  if (code === 'JSON_TOO_DEEP') return serviceError('INVALID_JSON', { message: (thrown as Error).message });
  if (statusCode === 413) return serviceError('REQUEST_TOO_LARGE');
  if (statusCode === 415) return serviceError('UNSUPPORTED_MEDIA_TYPE');
  // Client errors raised by Fastify, such as an undecodable path, an overlong parameter or a truncated body.
  if (statusCode !== undefined && statusCode >= 400 && statusCode < 500)
    return serviceError('MALFORMED_REQUEST', { cause: thrown });
  return serviceError('UNSPECIFIED', { cause: thrown });
}

function unavailable(cause: unknown, retryAfter: number): ServiceError {
  return serviceError('SERVICE_UNAVAILABLE', { cause, extras: { retryAfter } });
}
