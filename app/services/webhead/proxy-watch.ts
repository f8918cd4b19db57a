/** Logs a warning when X-Forwarded-For suggests that the configured number of proxies is wrong. */

import { isIP } from 'node:net';
import type { FastifyInstance } from 'fastify';
import { isPrivateAddress } from '../../platform/http/addresses.ts';
import { forwardedAddresses } from '../../platform/http/client-ip.ts';
import { createLogThrottle, type Log } from '../../platform/log/log.ts';

/** A client can forge the header, so warn only after this many consecutive mismatches. */
const REQUESTS_IN_A_ROW = 10;
const LOG_EVERY_MS = 3_600_000;

interface ProxyWatchOptions {
  /** The configured number of trusted proxies. */
  readonly proxies: number;
  readonly log: Log;
  /** ms since the epoch */
  readonly now: () => number;
}

/** Checks every request except health checks, which bypass the proxies. */
export function watchProxies(app: FastifyInstance, options: ProxyWatchOptions): void {
  const check = createProxyWatch(options);
  app.addHook('onRequest', (request, _reply, done) => {
    if (!request.url.includes('/__')) check(request.headers['x-forwarded-for']);
    done();
  });
}

/** @returns a function to call with each request's X-Forwarded-For header */
export function createProxyWatch({ proxies, log, now }: ProxyWatchOptions): (forwardedFor: unknown) => void {
  let streak = 0;
  let previousCount = proxies;
  const mayLog = createLogThrottle({ intervalMs: LOG_EVERY_MS, now });
  return (forwardedFor) => {
    const observedCount = inferProxyCount(forwardedAddresses(forwardedFor), proxies);
    streak = observedCount === previousCount ? streak + 1 : 1;
    previousCount = observedCount;
    if (observedCount === proxies || streak < REQUESTS_IN_A_ROW || !mayLog()) return;
    log.warn({ proxies, proxiesSeen: observedCount }, observedCount > proxies ? TOO_MANY : TOO_FEW);
  };
}

const TOO_MANY =
  'requests appear to pass through more proxies than configured (--proxies): all clients behind a proxy will share one rate limit and be blocked together';
const TOO_FEW =
  'requests lack X-Forwarded-For or some of its entries: there are fewer proxies than configured (--proxies), or a proxy does not append the client address';

/**
 * Infers the number of proxies from the header. Leading private addresses are ignored, because proxies in the client's
 * network add them.
 */
function inferProxyCount(addresses: readonly string[], proxies: number): number {
  if (addresses.length <= proxies) return addresses.length;
  const extraEntries = addresses.slice(0, addresses.length - proxies);
  const firstPublicIndex = extraEntries.findIndex((address) => isIP(address) !== 0 && !isPrivateAddress(address));
  return firstPublicIndex === -1 ? proxies : addresses.length - firstPublicIndex;
}
