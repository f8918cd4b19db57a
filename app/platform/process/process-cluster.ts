/** Runs worker processes that share a port through `node:cluster`, and replaces workers that exit. */

import type { ChildProcess } from 'node:child_process';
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
      closeUnacceptedConnections(worker.process);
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

/** The fields of `node:cluster`'s internal messages that pass a connection to a worker and acknowledge it. */
interface ClusterMessage {
  readonly act?: string;
  readonly seq?: number;
  readonly ack?: number;
}

interface ConnectionHandle {
  close(): void;
}

/**
 * Closes the connection that the primary was passing to a worker when the worker crashed. `node:cluster` keeps such a
 * connection open forever, so its client would get neither a response nor an error. Node has no public API for this.
 */
function closeUnacceptedConnections(worker: ChildProcess): void {
  // A fork that failed for lack of file descriptors has no `send`.
  if (!worker.connected) return;
  const unacknowledged = new Map<number | undefined, ConnectionHandle>();
  worker.send = new Proxy(worker.send, {
    apply: (send, target, parameters: [ClusterMessage, ConnectionHandle]) => {
      const [message, connection] = parameters;
      if (message.act === 'newconn') unacknowledged.set(message.seq, connection);
      return Reflect.apply(send, target, parameters);
    },
  });
  worker.on('internalMessage', ({ ack }: ClusterMessage) => unacknowledged.delete(ack));
  // Unlike `exit`, `close` follows the worker's last message.
  worker.on('close', () => {
    for (const connection of unacknowledged.values()) connection.close();
  });
}
