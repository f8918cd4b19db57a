/** Maps thrown errors to the token server's error responses. */

import type { FastifyError, FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { Log } from '../../platform/log/log.ts';
import { limitedLog } from '../../platform/log/log-limit.ts';
import { StoreUnavailable } from '../../storage/errors.ts';
import { VerifierUnavailable } from './signature-verifier.ts';
import { TOKEN_ERRORS, TokenRefused, tokenErrorBody } from './token-errors.ts';

const RETRY_AFTER_SECONDS = 30;
/** Jitter, so that clients rejected together do not all retry at the same time. */
const RETRY_JITTER_SECONDS = 10;
const REASON_CHARACTERS_MAX = 200;

/** Registers the error and not-found handlers. */
export function registerErrorHandlers(app: FastifyInstance, log: Log): void {
  app.setErrorHandler((error, request, reply) => sendError(error, { request, reply, log }));
  app.setNotFoundHandler((request, reply) => sendError(new TokenRefused('NOT_FOUND'), { request, reply, log }));
}

/** Logs an error and sends its response. The details of an unexpected error are only logged. */
export function sendError(
  thrown: unknown,
  { request, reply, log }: { request: FastifyRequest; reply: FastifyReply; log: Log },
): FastifyReply {
  const tokenError = toTokenError(thrown);
  const { statusCode } = TOKEN_ERRORS[tokenError.code];
  if (statusCode >= 500) {
    const { cause = thrown } = tokenError;
    const logFields = { err: cause, code: tokenError.code, reason: tokenError.reason, route: request.routeOptions.url };
    const limited = limitedLog(log, `${tokenError.code} ${tokenError.reason} ${cause}`);
    if (statusCode === 503) limited.warn(logFields, 'returned 503: a dependency is unavailable');
    else limited.error(logFields, 'a request failed');
  } else {
    const logFields = rejectionLogFields(tokenError, request);
    // A client can vary the reason, so each error code has its own total.
    limitedLog(log, logFields.reason, `refused a request: ${tokenError.code}`).info(logFields, 'refused a request');
  }
  if (statusCode === 503)
    reply.header('retry-after', RETRY_AFTER_SECONDS + Math.floor(Math.random() * RETRY_JITTER_SECONDS));
  if (tokenError.code === 'UNSUPPORTED_SCHEME') reply.header('www-authenticate', 'BrowserID');
  return reply.code(statusCode).header('content-type', 'application/json').send(tokenErrorBody(tokenError));
}

function rejectionLogFields({ code, reason, cause }: TokenRefused, { routeOptions }: FastifyRequest) {
  const { statusCode, description } = TOKEN_ERRORS[code];
  // Keep client input out of the log. Fastify's error for a malformed URL contains the URL, so it is replaced. jose's
  // errors may contain a token field, so they are truncated.
  const message = cause instanceof Error && routeOptions.url !== undefined ? cause.message : description;
  return { route: routeOptions.url, statusCode, code, reason: reason ?? message.slice(0, REASON_CHARACTERS_MAX) };
}

function toTokenError(thrown: unknown): TokenRefused {
  if (thrown instanceof TokenRefused) return thrown;
  const isUnavailable = thrown instanceof StoreUnavailable || thrown instanceof VerifierUnavailable;
  const { statusCode, name } = thrown as Partial<FastifyError>;
  if (isUnavailable || name === 'CallTimedOut') return new TokenRefused('UNAVAILABLE', { cause: thrown });
  // Client errors raised by Fastify, such as an undecodable path or an overlong parameter.
  if (statusCode !== undefined && statusCode >= 400 && statusCode < 500)
    return new TokenRefused('MALFORMED_REQUEST', { cause: thrown });
  return new TokenRefused('INTERNAL', { cause: thrown });
}
