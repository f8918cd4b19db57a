/** A Cassandra node's HTTP endpoints: `/health` for the load balancer and operators, and `/figures` for metrics. */

import type { FastifyInstance } from 'fastify';
import { createHttpServer } from '../../../platform/http/http-server.ts';
import type { Log } from '../../../platform/log/log.ts';
import type { Observer } from './observer.ts';

/** Requests have no body. */
const BODY_BYTES_MAX = 1024;
/** There is nothing to drain, because the load balancer opens a new connection for each probe. */
const DRAIN_MS = 0;

/**
 * - `GET /health` lists all checks, with status 200 if they all pass and 503 otherwise.
 * - `GET /figures` returns 200. A metric that cannot be read is null, with the reason.
 */
export function createHealthServer({ observer, log }: { observer: Observer; log: Log }): FastifyInstance {
  const app = createHttpServer({ log, bodyBytesMax: BODY_BYTES_MAX, drainMs: DRAIN_MS });
  app.setErrorHandler((error, _request, reply) => {
    const { statusCode } = error as { statusCode?: number };
    // A client error. Do not echo the request.
    if (statusCode !== undefined && statusCode < 500) return reply.code(statusCode).send({ error: 'Bad Request' });
    log.error({ err: error }, 'reading the node state failed');
    return reply.code(503).send({ error: 'the node could not be looked at' });
  });
  app.setNotFoundHandler((_request, reply) => reply.code(404).send({ error: 'there are /health and /figures' }));
  app.get('/health', async (_request, reply) => {
    const health = await observer.health();
    return reply.code(health.well ? 200 : 503).send(health);
  });
  app.get('/figures', () => observer.metrics());
  return app;
}
