/**
 * Extends `/__heartbeat__` on a box (the single-host deployment) to cover the other services and the data directory, so
 * that an operator needs to monitor only one URL. The results come from the box.
 */

import { once } from 'node:events';
import { get } from 'node:http';
import { json } from 'node:stream/consumers';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { serviceError } from '../../domain/accounts/service-errors.ts';
import { cachedCall } from '../../platform/concurrency/bounded-calls.ts';
import type { Log } from '../../platform/log/log.ts';
import { limitedLog } from '../../platform/log/log-limit.ts';
import { errorBody } from './error-responses.ts';
import type { Stretcher } from './stretcher/client.ts';

/** How long a result is cached. */
const CACHE_MS = 1000;
/** The request timeout, which is longer than the box's timeout for a check. */
const CHECK_TIMEOUT_MS = 4500;
const RETRY_AFTER_SECONDS = 30;

/** Resolves to the names of the failing checks, and never rejects. */
export type BoxHealth = () => Promise<readonly string[]>;

interface BoxHealthOptions {
  /** The URL of the box's health endpoint. */
  readonly url: string;
  readonly stretcher: Pick<Stretcher, 'isUp'>;
  readonly now: () => number;
}

export function createBoxHealth({ url, stretcher, now }: BoxHealthOptions): BoxHealth {
  const fetchFailingChecks = async () => {
    // Node's default agent may use an outbound proxy.
    const request = get(url, { agent: false, signal: AbortSignal.timeout(CHECK_TIMEOUT_MS) });
    const [response] = await once(
      request.on('error', () => undefined),
      'response',
    );
    return (await json(response)) as readonly string[];
  };
  const runChecks = cachedCall({ intervalMs: CACHE_MS, timeoutMs: CHECK_TIMEOUT_MS, now }, async () => {
    const [failing, isStretcherUp] = await Promise.all([fetchFailingChecks(), stretcher.isUp()]);
    return isStretcherUp ? failing : [...failing, 'stretcher'];
  });
  return () => runChecks().catch(() => ['box']);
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
