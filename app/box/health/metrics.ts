/** Serves the Prometheus metrics of a box (the single-host deployment), in the text exposition format. */

import { once } from 'node:events';
import { realpath, stat, statfs } from 'node:fs/promises';
import { createServer } from 'node:http';
import { basename } from 'node:path';
import { singleFlight } from '../../platform/concurrency/bounded-calls.ts';
import type { Log } from '../../platform/log/log.ts';
import { DURATION_METRIC, isMetricsReport, REQUESTS_METRIC } from '../../platform/metrics/prometheus.ts';
import type { BackupScheduler } from '../backup/schedule/scheduler.ts';
import { hasProblem } from '../backup/schedule/status.ts';

/** Shorter than Prometheus's default scrape timeout of 10 s. */
const SCRAPE_TIMEOUT_MS = 5000;
const CONNECTIONS_MAX = 16;
const DATABASE_METRIC = 'picl_idp_database_bytes';
const DISK_METRIC = 'picl_idp_disk_free_bytes';
const BACKUP_TIME_METRIC = 'picl_idp_backup_last_success_timestamp_seconds';
const BACKUP_FAILED_METRIC = 'picl_idp_backup_failed';
const BACKUP_OVERDUE_METRIC = 'picl_idp_backup_overdue';
const BACKUP_PROBLEM_METRIC = 'picl_idp_backup_problem';
const FAMILIES = [
  [REQUESTS_METRIC, 'counter', 'Responses by route and status code.'],
  [DURATION_METRIC, 'histogram', 'Response time by route.'],
  [DATABASE_METRIC, 'gauge', 'Size of a SQLite database, including its write-ahead log.'],
  [DISK_METRIC, 'gauge', "Free space on the data folder's disk."],
  [BACKUP_TIME_METRIC, 'gauge', 'Time of the newest verified backup, or 0 if there is none.'],
  [BACKUP_FAILED_METRIC, 'gauge', '1 if the latest backup failed or is incomplete.'],
  [BACKUP_OVERDUE_METRIC, 'gauge', '1 if no backup has succeeded for 26 hours.'],
  [BACKUP_PROBLEM_METRIC, 'gauge', '1 if the backups have any problem.'],
] as const;

interface MetricsOptions {
  readonly host: string;
  readonly port: number;
  readonly dataFolder: string;
  /** The SQLite files in use. */
  readonly databases: readonly string[];
  /** Undefined if backups are off. */
  readonly backups?: BackupScheduler | undefined;
  readonly log: Log;
}

/** Serves `/metrics`. @returns the listener for the services' IPC messages */
export async function serveMetrics(options: MetricsOptions): Promise<(message: unknown) => void> {
  const totals = new Map<string, number>();
  const scrape = singleFlight(SCRAPE_TIMEOUT_MS, async () =>
    render([...totals, ...(await measureStorage(options)), ...(await measureBackups(options))]),
  );
  const server = createServer(({ url = '' }, response) => {
    if (url.split('?')[0] !== '/metrics') response.writeHead(404).end('The metrics are at /metrics\n');
    else
      scrape().then(
        (text) => response.writeHead(200, { 'content-type': 'text/plain; version=0.0.4; charset=utf-8' }).end(text),
        (err: unknown) => {
          options.log.warn({ err }, 'failed to collect metrics');
          response.writeHead(503).end();
        },
      );
  });
  server.maxConnections = CONNECTIONS_MAX;
  await once(server.listen(options.port, options.host), 'listening');
  return (message) => {
    if (!isMetricsReport(message)) return;
    for (const [series, increment] of message.increments) totals.set(series, (totals.get(series) ?? 0) + increment);
  };
}

async function measureStorage({ dataFolder, databases }: MetricsOptions): Promise<ReadonlyMap<string, number>> {
  const { bavail, bsize } = await statfs(dataFolder);
  const samples = new Map([[DISK_METRIC, bavail * bsize]]);
  for (const database of databases) {
    // SQLite keeps the write-ahead log next to a link's target.
    const file = await realpath(database);
    const wal = await stat(`${file}-wal`).catch(() => ({ size: 0 }));
    samples.set(`${DATABASE_METRIC}{database="${basename(database, '.sqlite')}"}`, (await stat(file)).size + wal.size);
  }
  return samples;
}

async function measureBackups({ backups }: MetricsOptions): Promise<ReadonlyMap<string, number>> {
  if (backups === undefined) return new Map();
  const status = await backups.refreshStatus();
  const { last, failure, isOverdue, notices } = status;
  return new Map([
    [BACKUP_TIME_METRIC, Math.floor((last?.madeAt ?? 0) / 1000)],
    [BACKUP_FAILED_METRIC, Number(failure !== undefined || notices.some(({ kind }) => kind === 'incomplete'))],
    [BACKUP_OVERDUE_METRIC, Number(isOverdue)],
    [BACKUP_PROBLEM_METRIC, Number(hasProblem(status))],
  ]);
}

function render(samples: readonly (readonly [string, number])[]): string {
  return FAMILIES.flatMap(([name, type, help]) => [
    `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n`,
    ...samples.filter(([series]) => series.startsWith(name)).map(([series, value]) => `${series} ${value}\n`),
  ]).join('');
}
