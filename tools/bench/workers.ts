/** Starts a benchmark's worker processes: load generators and baseline workers. */

import { fork } from 'node:child_process';
import { join } from 'node:path';
import type { BaselineServerOptions } from './bare-route.ts';
import type { CryptoReport, CryptoWork } from './bare-work.ts';
import type { Load, LoadReport } from './generator.ts';
import type { LayeredServerOptions } from './layers/server.ts';
import type { LogBaselineWork } from './logs/bare-lines.ts';
import type { LogLoad, LogLoadReport } from './logs/log-load.ts';
import { COMPILE_CACHE, manageProcess, pinToCore } from './processes.ts';
import type { SqliteBaselineWork } from './storage/bare-sqlite.ts';
import type { CreateLoad } from './store/create.ts';
import type { ReplayWork } from './store/replay.ts';
import type { Verification } from './token/bare-verification.ts';
import type { MinimalServerOptions } from './token/minimal-server.ts';
import type { Workbench } from './workbench.ts';

interface Worker<Request, Report> {
  readonly pid: number;
  run(request: Request): Promise<Report>;
}

interface Rate {
  readonly perSecond: number;
}

interface WorkerOptions {
  /** Pins the worker to this core. */
  readonly core?: number | undefined;
  /** The size of the libuv thread pool. */
  readonly threads?: number;
  readonly nodeFlags?: readonly string[];
}

function startWorker<Request extends object, Report>(
  bench: Workbench,
  program: string,
  { core, threads, nodeFlags = [] }: WorkerOptions = {},
): Worker<Request, Report> {
  const worker = manageProcess(bench, program, (output) =>
    fork(join(import.meta.dirname, program), {
      env: { ...process.env, ...COMPILE_CACHE, ...(threads && { UV_THREADPOOL_SIZE: String(threads) }) },
      stdio: ['ignore', output, output, 'ipc'],
      // JSON would drop the statement parameters that are undefined.
      serialization: 'advanced',
      execArgv: [...nodeFlags],
    }),
  );
  if (core !== undefined) pinToCore(worker, core);
  return {
    pid: worker.pid,
    // Never settles if the worker exits, but that exit fails the benchmark.
    run: (request) =>
      new Promise((resolve) => {
        worker.child.once('message', (report) => resolve(report as Report));
        worker.child.send(request);
      }),
  };
}

export const startGenerator = (bench: Workbench, core?: number) =>
  startWorker<Load, LoadReport>(bench, 'generator.ts', { core });
export const startCryptoBaseline = (bench: Workbench, options?: WorkerOptions) =>
  startWorker<CryptoWork, CryptoReport>(bench, 'bare-work.ts', options);
/** The first `run` call starts the server and returns its URL. */
export const startBaselineServer = (bench: Workbench) =>
  startWorker<BaselineServerOptions, { url: string }>(bench, 'bare-route.ts');
/** The first `run` call starts the services and returns their URL. */
export const startSigningBaseline = (bench: Workbench) =>
  startWorker<object, { url: string }>(bench, 'bare-signing.ts');
/** The first `run` call starts the server and returns its URL. */
export const startLayeredServer = (bench: Workbench, nodeFlags: readonly string[]) =>
  startWorker<LayeredServerOptions, { url: string }>(bench, 'layers/server.ts', { nodeFlags });
/** The first `run` call starts the server and returns its URL. */
export const startMinimalTokenServer = (bench: Workbench) =>
  startWorker<MinimalServerOptions, { url: string }>(bench, 'token/minimal-server.ts');
export const startVerificationBaseline = (bench: Workbench, core?: number) =>
  startWorker<Verification, Rate>(bench, 'token/bare-verification.ts', { core });
export const startSqliteBaseline = (bench: Workbench) =>
  startWorker<SqliteBaselineWork, Rate>(bench, 'storage/bare-sqlite.ts');
export const startLogBaseline = (bench: Workbench, core: number) =>
  startWorker<LogBaselineWork, Rate>(bench, 'logs/bare-lines.ts', { core });
export const startLogLoad = (bench: Workbench, core: number) =>
  startWorker<LogLoad, LogLoadReport>(bench, 'logs/log-load.ts', { core });
export const startDriverBaseline = (bench: Workbench, program: string) => startWorker<ReplayWork, Rate>(bench, program);
export const startCreateLoad = (bench: Workbench) =>
  startWorker<CreateLoad, Rate & { readonly answered: number }>(bench, 'store/create-load.ts');

/** Runs the request on all workers concurrently and sums their rates. */
export async function measureTotalRate<Request>(
  workers: readonly Worker<Request, Rate>[],
  request: Request,
): Promise<number> {
  const reports = await Promise.all(workers.map((worker) => worker.run(request)));
  return reports.reduce((sum, { perSecond }) => sum + perSecond, 0);
}

/** Returns a load's throughput. @throws unless every response was 200, because fast errors would inflate the rate. */
export function checkedRate({ perSecond, statuses }: LoadReport): number {
  const errorStatuses = Object.keys(statuses).filter((status) => status !== '200');
  if (errorStatuses.length > 0) throw new Error(`not all responses were 200: ${JSON.stringify(statuses)}`);
  return perSecond;
}
