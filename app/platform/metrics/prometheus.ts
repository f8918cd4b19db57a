/**
 * Prometheus request metrics of a box (the single-host deployment). Each service sends its increments to the box,
 * over IPC if it has a process of its own. The box holds the totals, so they survive a service's restart.
 */

import type { FastifyInstance, onResponseHookHandler } from 'fastify';
import type { Log } from '../log/log.ts';
import { HEALTH_CHECK_PATH } from './request-metrics.ts';

/** With separate processes, the box sets this variable to the service's name if metrics are enabled. */
export const METRICS_SERVICE_VARIABLE = 'BOX_METRICS_SERVICE';
export const REQUESTS_METRIC = 'picl_idp_http_requests_total';
export const DURATION_METRIC = 'picl_idp_http_request_duration_seconds';

const REPORT_INTERVAL_MS = 1000;
const BUCKET_SECONDS = [0.005, 0.025, 0.1, 0.25, 0.5, 1, 2.5, 10];

/** A series, as `name{labels}`, and its increment. */
type Increment = readonly [string, number];

export interface MetricsReport {
  readonly increments: readonly Increment[];
}

export function isMetricsReport(message: unknown): message is MetricsReport {
  return typeof message === 'object' && message !== null && 'increments' in message;
}

/** Sends a report to the parent process. It is dropped if the parent has exited. */
export function sendReport(report: MetricsReport): void {
  process.send?.(report, undefined, undefined, () => undefined);
}

interface Reporter {
  /** The value of the `service` label. */
  readonly service: string;
  readonly send: (report: MetricsReport) => void;
}

const reportersByLog = new WeakMap<Log, Reporter>();

/** Turns on the reports of the service that owns the logger. Call it before the service starts. */
export function enableRequestReports(log: Log, reporter: Reporter): void {
  reportersByLog.set(log, reporter);
}

/** Measures the routes that are added after this call, if reports are on. Labels never contain client input. */
export function reportRequests(app: FastifyInstance, log: Log): void {
  const reporter = reportersByLog.get(log);
  if (reporter === undefined) return;
  const { service, send } = reporter;
  /** The responses since the last report, by their route's labels. */
  const pending = new Map<string, { readonly status: number; readonly seconds: number }[]>();
  const createHook = (method: string, route: string): onResponseHookHandler => {
    const labels = `service="${service}",method="${method}",route=${JSON.stringify(route)}`;
    return (_request, { statusCode, elapsedTime }, done) => {
      pending.getOrInsert(labels, []).push({ status: statusCode, seconds: elapsedTime / 1000 });
      done();
    };
  };
  const flush = () => {
    const increments = [...pending].flatMap(([labels, responses]) => [
      ...[...Map.groupBy(responses, ({ status }) => status)].map(
        ([status, { length }]): Increment => [`${REQUESTS_METRIC}{${labels},status="${status}"}`, length],
      ),
      ...histogram(
        labels,
        responses.map(({ seconds }) => seconds),
      ),
    ]);
    pending.clear();
    if (increments.length > 0) send({ increments });
  };

  const unmatched = createHook('', 'unmatched');
  app.addHook('onResponse', (request, reply, done) =>
    request.is404 ? unmatched.call(app, request, reply, done) : done(),
  );
  app.addHook('onRoute', (route) => {
    if (HEALTH_CHECK_PATH.test(route.url)) return;
    route.onResponse = [createHook(String(route.method), route.url), ...[route.onResponse ?? []].flat()];
  });
  const timer = setInterval(flush, REPORT_INTERVAL_MS).unref();
  app.addHook('onClose', async () => {
    clearInterval(timer);
    flush();
  });
}

function histogram(labels: string, durations: readonly number[]): readonly Increment[] {
  return [
    ...BUCKET_SECONDS.map(
      (bound): Increment => [
        `${DURATION_METRIC}_bucket{${labels},le="${bound}"}`,
        durations.filter((seconds) => seconds <= bound).length,
      ],
    ),
    [`${DURATION_METRIC}_bucket{${labels},le="+Inf"}`, durations.length],
    [`${DURATION_METRIC}_sum{${labels}}`, durations.reduce((sum, seconds) => sum + seconds, 0)],
    [`${DURATION_METRIC}_count{${labels}}`, durations.length],
  ];
}
