/** Adds common headers to every response and handles CORS preflight requests. */

import type { FastifyInstance } from 'fastify';

const PREFLIGHT_SECONDS = '86400';

const CONSTANT_HEADERS = {
  'strict-transport-security': 'max-age=15552000; includeSubdomains',
  'x-frame-options': 'DENY',
  'x-xss-protection': '1; mode=block',
  'x-download-options': 'noopen',
  'x-content-type-options': 'nosniff',
  'cache-control': 'no-cache',
} as const;

/** For responses that may contain a credential or keys. @see RFC 6749, 5.1 */
const NO_STORE_HEADERS = { 'cache-control': 'no-store', pragma: 'no-cache' } as const;

const CORS_HEADERS = {
  'access-control-allow-methods': 'GET, HEAD, POST, PUT, PATCH, DELETE, OPTIONS',
  'access-control-allow-headers': 'Authorization, Content-Type, If-None-Match',
  'access-control-max-age': PREFLIGHT_SECONDS,
} as const;

/** Builds the headers for one response. Clients compute their clock skew from `timestamp`, in whole seconds. */
export function commonHeaders(corsOrigin: string, now: number): Record<string, string> {
  return {
    ...CONSTANT_HEADERS,
    'access-control-allow-origin': corsOrigin,
    'access-control-expose-headers': 'WWW-Authenticate, Server-Authorization, Timestamp, Accept-Language',
    vary: 'origin',
    timestamp: timestampOf(now),
  };
}

function timestampOf(now: number): string {
  return String(Math.floor(now / 1000));
}

/** Sets the headers in `onRequest`, so that error responses have them too. */
export function registerHeaders(
  app: FastifyInstance,
  { corsOrigin, now }: { corsOrigin: string; now: () => number },
): void {
  const common = commonHeaders(corsOrigin, 0);
  const noStore = { ...common, ...NO_STORE_HEADERS };
  app.addHook('onRequest', (request, reply, done) => {
    const isPrivate = request.method === 'POST' || request.headers.authorization !== undefined;
    reply.headers(isPrivate ? noStore : common).header('timestamp', timestampOf(now()));
    if (request.method !== 'OPTIONS') {
      done();
      return;
    }
    reply.headers(CORS_HEADERS).code(200).send();
  });
}
