/**
 * Extends `/__heartbeat__` on a box (the single-host deployment) to cover the other services and the data directory, so
 * that an operator needs to monitor only one URL. The results come from the box's supervisor process.
 */

import { connect } from 'node:net';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { serviceError } from '../../domain/accounts/service-errors.ts';
import { cachedCall } from '../../platform/bounded-calls.ts';
import type { Log } from '../../platform/log.ts';
import { limitedLog } from '../../platform/log-limit.ts';
import { errorBody } from './error-responses.ts';

/** How long a result is cached. */
const CACHE_MS = 1000;
/** The request timeout, which is longer than the supervisor's timeout for a check. */
const CHECK_TIMEOUT_MS = 4500;
const RETRY_AFTER_SECONDS = 30;

/** Resolves to the names of the failing checks, and never rejects. */
export type BoxHealth = () => Promise<readonly string[]>;

interface BoxHealthOptions {
  /** The URL of the supervisor's health endpoint. */
  readonly url: string;
  /** The Unix socket of the stretcher, the password hashing process. */
  readonly stretcherSocket: string;
  readonly now: () => number;
}

export function createBoxHealth({ url, stretcherSocket, now }: BoxHealthOptions): BoxHealth {
  const fetchFailingChecks = async () =>
    (await fetch(url, { signal: AbortSignal.timeout(CHECK_TIMEOUT_MS) })).json() as Promise<string[]>;
  const runChecks = cachedCall({ everyMs: CACHE_MS, timeoutMs: CHECK_TIMEOUT_MS, now }, async () => {
    const [failing, isStretcherUp] = await Promise.all([fetchFailingChecks(), acceptsConnections(stretcherSocket)]);
    return isStretcherUp ? failing : [...failing, 'stretcher'];
  });
  return () => runChecks().catch(() => ['box']);
}

function acceptsConnections(socketPath: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(socketPath, () => {
      socket.end();
      resolve(true);
    });
    socket.on('error', () => resolve(false));
  });
}

/**
 * Adds the box's checks to all heartbeat routes that are registered after this call. `?self` skips these checks, so
 * that only this service is tested.
 */
export function addBoxHealth(app: FastifyInstance, { health, log }: { health: BoxHealth; log: Log }): void {
  const check = async (request: FastifyRequest, reply: FastifyReply) => {
    const failing = request.url.endsWith('?self') ? [] : await health();
    if (failing.length === 0) return undefined;
    limitedLog(log, failing.join()).warn({ statusCode: 503, unwell: failing }, 'the health check failed');
    const error = serviceError('SERVICE_UNAVAILABLE', { extras: { retryAfter: RETRY_AFTER_SECONDS } });
    return reply
      .code(503)
      .header('retry-after', RETRY_AFTER_SECONDS)
      .send({ ...errorBody(error), failing });
  };
  app.addHook('onRoute', (route) => {
    if (route.url.endsWith('/__heartbeat__')) route.preHandler = check;
  });
}
