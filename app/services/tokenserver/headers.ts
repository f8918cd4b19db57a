/** Headers added to every token server response: the server time for clock correction, backoff and CORS. */

import type { FastifyInstance } from 'fastify';

const CORS_SECONDS = '1728000';
const CORS_HEADERS = {
  'access-control-allow-methods': 'DELETE, GET, POST, PUT',
  'access-control-allow-headers':
    'Authorization, Content-Type, User-Agent, X-Client-State, X-KeyID, X-Last-Modified, X-Verify-Code, X-Weave-Timestamp',
  'access-control-max-age': CORS_SECONDS,
} as const;

export interface HeaderOptions {
  /** Allows cross-origin requests from any origin. */
  readonly cors: boolean;
  /** The percentage of responses that carry backoff headers. */
  readonly backoffPercent: number;
  readonly backoffSeconds: number;
  readonly now: () => number;
}

/** Builds the headers for one response. */
export function commonHeaders({ cors, backoffPercent, backoffSeconds, now }: HeaderOptions): Record<string, string> {
  const sendsBackoff = backoffPercent > 0 && Math.random() * 100 < backoffPercent;
  const backoff = String(backoffSeconds);
  return {
    'content-type': 'application/json',
    'x-timestamp': String(Math.floor(now() / 1000)),
    'x-content-type-options': 'nosniff',
    'cache-control': 'no-store',
    ...(sendsBackoff ? { 'x-backoff': backoff, 'x-weave-backoff': backoff } : {}),
    ...(cors ? { 'access-control-allow-origin': '*', 'access-control-expose-headers': 'X-Timestamp' } : {}),
  };
}

/** Sets the headers in `onRequest`, so that error responses have them too. */
export function registerHeaders(app: FastifyInstance, options: HeaderOptions): void {
  app.addHook('onRequest', (request, reply, done) => {
    reply.headers(commonHeaders(options));
    if (!options.cors || request.method !== 'OPTIONS') {
      done();
      return;
    }
    reply.headers(CORS_HEADERS).code(204).send();
  });
}
