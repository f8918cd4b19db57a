/** A bounded queue for costly work. Clients are served round-robin, and work is rejected early rather than done late. */

/** The queue is full, or the work has waited too long. */
export class QueueFull extends Error {
  override readonly name: string = 'QueueFull';
}

/** One client has more than its share of the queue. */
export class ClientQueueFull extends QueueFull {
  override readonly name = 'ClientQueueFull';
}

export interface WorkQueue {
  /**
   * Runs the work when a slot is free.
   * @param signal cancels the job while it is queued
   * @param client jobs without a client share a FIFO queue that is exempt from `waitingPerClientMax`
   * @throws QueueFull
   */
  run<Result>(work: () => Promise<Result>, signal?: AbortSignal, client?: string): Promise<Result>;
  /** The number of queued jobs. */
  waiting(): number;
}

interface WorkQueueOptions {
  readonly runningMax: number;
  /**
   * The maximum number of queued jobs. When the queue is full, a job from a client with few queued jobs evicts the
   * newest job of the client with the most.
   */
  readonly waitingMax: number;
  /** @default waitingMax */
  readonly waitingPerClientMax?: number;
  /** A job is rejected after waiting this long. */
  readonly maxWaitMs: number;
}

type Job = PromiseWithResolvers<void>;

export function createWorkQueue(options: WorkQueueOptions): WorkQueue {
  const { runningMax, waitingMax, waitingPerClientMax = waitingMax, maxWaitMs } = options;
  /** Waiting jobs by client. The map's order is the order in which clients are served; no list is empty. */
  const queues = new Map<string | undefined, Job[]>();
  let waiting = 0;
  let running = 0;

  const remove = (client: string | undefined, job: Job): boolean => {
    const jobs = queues.get(client) ?? [];
    const index = jobs.indexOf(job);
    if (index === -1) return false;
    jobs.splice(index, 1);
    waiting -= 1;
    if (jobs.length === 0) queues.delete(client);
    return true;
  };

  const fairShareError = (client: string | undefined): QueueFull =>
    client === undefined
      ? new QueueFull(`more than ${waitingMax} jobs are queued`)
      : new ClientQueueFull('the client has more than its share of the queue');

  /**
   * Makes room for one more job from the client, evicting another client's job if necessary.
   * @throws QueueFull if the client may not add a job
   */
  const ensureCapacity = (client: string | undefined): void => {
    const clientJobCount = queues.get(client)?.length ?? 0;
    if (clientJobCount > 0 && client !== undefined && clientJobCount >= waitingPerClientMax)
      throw fairShareError(client);
    if (waiting < waitingMax) return;
    const [busiestClient, jobs = []] = [...queues].sort(([, a], [, b]) => b.length - a.length)[0] ?? [];
    const newest = jobs.at(-1);
    if (newest === undefined || jobs.length <= clientJobCount + 1)
      throw new QueueFull(`more than ${waitingMax} jobs are queued`);
    remove(busiestClient, newest);
    newest.reject(fairShareError(busiestClient));
  };

  const acquireSlot = async (signal: AbortSignal | undefined, client: string | undefined): Promise<void> => {
    if (signal?.aborted === true) throw new QueueFull('the job was aborted');
    if (running < runningMax) {
      running += 1;
      return;
    }
    ensureCapacity(client);
    const job: Job = Promise.withResolvers();
    const cancel = (reason: string) => {
      if (remove(client, job)) job.reject(new QueueFull(reason));
    };
    const timer = setTimeout(() => cancel(`waited ${maxWaitMs} ms`), maxWaitMs);
    const onAbort = () => cancel('the job was aborted');
    signal?.addEventListener('abort', onAbort, { once: true });
    queues.getOrInsert(client, []).push(job);
    waiting += 1;
    await job.promise.finally(() => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', onAbort);
    });
  };

  /** Hands a finished job's slot directly to the next queued job, so that a new caller cannot jump the queue. */
  const releaseSlot = () => {
    const [client, jobs = []] = queues.entries().next().value ?? [];
    const [next] = jobs;
    if (next === undefined) {
      running -= 1;
      return;
    }
    remove(client, next);
    // If the client has more queued jobs, move it to the end of the round-robin order.
    if (queues.delete(client)) queues.set(client, jobs);
    next.resolve();
  };

  return {
    waiting: () => waiting,
    run: async (work, signal, client) => {
      await acquireSlot(signal, client);
      try {
        return await work();
      } finally {
        releaseSlot();
      }
    },
  };
}
