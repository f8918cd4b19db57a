/** Runs worker processes that share a port through `node:cluster`, and replaces workers that exit. */

import cluster from 'node:cluster';
import { withTimeout } from '../concurrency/bounded-calls.ts';
import type { Log } from '../log/log.ts';
import { isMetricsReport, sendReport } from '../metrics/prometheus.ts';
import { type Child, startChild } from './child.ts';

/** A worker's shutdown timeout. It is shorter than the primary's 30 s, so that no worker outlives the primary. */
const STOP_TIMEOUT_MS = 28_000;
/** A rolling restart is aborted if a new worker is not listening within this time. */
const START_TIMEOUT_MS = 30_000;

interface ProcessCluster {
  /**
   * Performs a rolling restart. Each old worker stops only after its replacement is listening. If a new worker exits or
   * times out, the remaining old workers keep running. Does nothing if a restart is already in progress.
   */
  rollWorkers(): Promise<void>;
  stop(): Promise<void>;
}

interface ProcessClusterOptions {
  readonly log: Log;
  readonly processes: number;
  /** Additional environment variables for the workers. */
  readonly environment: Readonly<Record<string, string>>;
  /** Called whenever a worker starts listening. */
  readonly onListening: (port: number) => void;
}

/** Forks and supervises workers that run this same program. Call it only in the primary (`cluster.isPrimary`). */
export function startProcessCluster(options: ProcessClusterOptions): ProcessCluster {
  const { log, processes } = options;
  const workers = new Set(Array.from({ length: processes }, () => startWorker(options)));
  let stopping = false;
  let rolling = false;

  const roll = async () => {
    for (const oldWorker of [...workers]) {
      if (stopping) return;
      const newWorker = startWorker(options);
      workers.add(newWorker);
      const isServing = await withTimeout(newWorker.listening, START_TIMEOUT_MS).catch(() => false);
      if (!isServing && !stopping) log.error('a new worker failed to start: keeping the old workers');
      const workerToStop = isServing ? oldWorker : newWorker;
      await workerToStop.stop();
      workers.delete(workerToStop);
      if (!isServing) return;
    }
  };

  return {
    rollWorkers: async () => {
      if (rolling) return;
      rolling = true;
      await roll().finally(() => {
        rolling = false;
      });
    },
    stop: async () => {
      stopping = true;
      await Promise.all([...workers].map((worker) => worker.stop()));
    },
  };
}

interface ClusterWorker extends Pick<Child, 'stop'> {
  /** Resolves to whether the worker's first process started listening. */
  readonly listening: Promise<boolean>;
}

function startWorker({ log, environment, onListening }: ProcessClusterOptions): ClusterWorker {
  const { promise: listening, resolve } = Promise.withResolvers<boolean>();
  const child = startChild({
    name: 'worker',
    log,
    stopTimeoutMs: STOP_TIMEOUT_MS,
    start: () => {
      const worker = cluster.fork(environment);
      worker.on('listening', ({ port }) => {
        onListening(port);
        log.info({ worker: worker.process.pid }, 'a worker is listening');
        resolve(true);
      });
      worker.on('message', (message) => isMetricsReport(message) && sendReport(message));
      worker.on('exit', () => resolve(false));
      // This duplicates the child process's `error` event, which `startChild` handles.
      worker.on('error', () => resolve(false));
      return worker.process;
    },
  });
  if (child.pid() === undefined) resolve(false);
  return { listening, stop: child.stop };
}
