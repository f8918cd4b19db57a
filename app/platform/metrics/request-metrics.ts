/** Records request count and latency metrics per route. */

import type { FastifyInstance, FastifyReply, onResponseHookHandler } from 'fastify';
import type { Metrics } from './metrics.ts';

/** Health checks are excluded, because load balancers poll them every few seconds. */
export const HEALTH_CHECK_PATH = /\/__\w+__$/;

/**
 * Records each route's latency and status classes, for example `GET /v1/keys.p99` and `GET /v1/keys.5xx`, and totals
 * such as `requests.5xx`. Unknown paths count only toward the totals, because clients control them. Call this before
 * adding routes.
 */
export function measureRequests(app: FastifyInstance, registry: Metrics): void {
  const totalNames = namesByStatusClass('requests');
  app.addHook('onResponse', ({ is404 }, { statusCode }, done) => {
    if (is404) registry.count(nameForStatus(totalNames, statusCode));
    done();
  });
  // Precompute the metric names per route, because looking up a request's route costs more than recording it.
  app.addHook('onRoute', (route) => {
    if (HEALTH_CHECK_PATH.test(route.url)) return;
    const name = `${[route.method].flat().join()} ${route.url}`;
    const routeNames = namesByStatusClass(name);
    const measure: onResponseHookHandler = (_request, reply: FastifyReply, done) => {
      registry.count(nameForStatus(totalNames, reply.statusCode));
      registry.count(nameForStatus(routeNames, reply.statusCode));
      registry.measure(name, reply.elapsedTime);
      done();
    };
    route.onResponse = [measure, ...[route.onResponse ?? []].flat()];
  });
}

function namesByStatusClass(name: string): readonly string[] {
  return ['other', '1xx', '2xx', '3xx', '4xx', '5xx'].map((statusClass) => `${name}.${statusClass}`);
}

function nameForStatus(names: readonly string[], statusCode: number): string {
  return names[Math.floor(statusCode / 100)] ?? names[0] ?? '';
}
