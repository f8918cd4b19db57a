/** Tests the metrics registry, its log line and the request metrics. */

import { afterEach, expect, test } from '@jest/globals';
import { createHttpServer } from '../../../app/platform/http/http-server.ts';
import { createLogger } from '../../../app/platform/log/log.ts';
import { createMetrics, logMetrics } from '../../../app/platform/metrics/metrics.ts';
import { measureRequests } from '../../../app/platform/metrics/request-metrics.ts';
import { until } from '../../../tools/waiting.ts';

let end: (() => void) | undefined;
afterEach(() => end?.());

test('take returns counters, durations and gauges, then resets and omits unused ones', () => {
  const metrics = createMetrics();
  expect(metrics.take()).toStrictEqual({});
  let waiting = 3;
  const endGauge = metrics.gauge('waiting', () => waiting);
  metrics.gauge('waiting', () => 1);
  metrics.count('mails.left');
  metrics.count('mails.left');
  for (let ms = 1; ms <= 100; ms += 1) metrics.measure('login', ms);
  expect(metrics.take()).toEqual({
    'mails.left': 2,
    'login.count': 100,
    'login.p50': 50,
    'login.p95': 95,
    'login.p99': 99,
    'login.max': 100,
    waiting: 4,
  });
  waiting = 7;
  endGauge();
  expect(metrics.take()).toEqual({ waiting: 1 });
});

test('durations are clamped between 1 ms and 10 minutes', () => {
  const metrics = createMetrics();
  metrics.measure('fast', 0);
  metrics.measure('endless', Number.POSITIVE_INFINITY);
  const { 'fast.max': fast, 'endless.max': endless = 0 } = metrics.take();
  expect([fast, Math.round(endless / 10_000)]).toEqual([1, 60]);
});

test('logs nothing for an idle interval, and flushes when stopped', async () => {
  const lines: { figures: unknown }[] = [];
  const log = createLogger({ service: 'webhead', write: (line) => void lines.push(JSON.parse(line)) });
  const metrics = createMetrics();
  end = logMetrics(log, metrics, 5);
  metrics.count('first');
  await until('a line', () => lines.length > 0);
  metrics.count('last');
  end();
  expect(lines.map((line) => line.figures)).toEqual([{ first: 1 }, { last: 1 }]);
});

test('requests are counted by route and status class, and unknown paths only in the totals', async () => {
  const metrics = createMetrics();
  const app = createHttpServer({ bodyBytesMax: 100, drainMs: 0 });
  measureRequests(app, metrics);
  app.get('/users/:uid', async ({ params }, reply) =>
    reply.code((params as { uid: string }).uid === '1' ? 200 : 404).send({}),
  );
  app.get('/__lbheartbeat__', async () => ({}));
  for (const url of ['/users/1', '/users/2', '/users/3', '/invented', '/__lbheartbeat__']) await app.inject({ url });
  await app.close();
  const { 'GET /users/:uid.max': max, ...taken } = metrics.take();
  expect(max).toBeGreaterThan(0);
  expect(taken).toMatchObject({
    'requests.2xx': 1,
    'requests.4xx': 3,
    'GET /users/:uid.2xx': 1,
    'GET /users/:uid.4xx': 2,
    'GET /users/:uid.count': 3,
  });
  expect(Object.keys(taken)).toHaveLength(8);
});
