/** Hashes passwords on this process's libuv thread pool, through a queue that is fair to all clients. */

import { ClientQueueFull, createWorkQueue, QueueFull } from '../../../platform/concurrency/work-queue.ts';
import type { Log } from '../../../platform/log/log.ts';
import { metricsOf } from '../../../platform/metrics/metrics.ts';
import { hashInProcess, type Stretcher, StretcherBusy, TooManyHashes } from './client.ts';

/** The fraction of the queue that one site (an IPv4 address or IPv6 /48) may fill. */
const SITE_SHARE = 0.75;

interface LocalStretcherOptions {
  /** Concurrent hashes, of 64 MiB each. */
  readonly threads: number;
  readonly waitingMax: number;
  readonly maxWaitMs: number;
  readonly log: Log;
}

export function createLocalStretcher({ threads, waitingMax, maxWaitMs, log }: LocalStretcherOptions): Stretcher {
  const waitingPerClientMax = Math.ceil(SITE_SHARE * waitingMax);
  const queue = createWorkQueue({ runningMax: threads, waitingMax, waitingPerClientMax, maxWaitMs });
  const removeGauge = metricsOf(log).gauge('stretching.waiting', queue.waiting);
  return {
    stretch: (password) =>
      queue.run(() => hashInProcess(password), password.signal, password.site).catch(throwStretcherError),
    isUp: async () => true,
    close: async () => removeGauge(),
  };
}

function throwStretcherError(error: unknown): never {
  if (error instanceof ClientQueueFull) throw new TooManyHashes(error.message);
  throw error instanceof QueueFull ? new StretcherBusy(error.message) : error;
}
