/** Limits the connections that writes occupy, so that users who wait for locks cannot use up the pool. */

import { setTimeout as wait } from 'node:timers/promises';
import { createWorkQueue, QueueFull } from '../../../platform/concurrency/work-queue.ts';
import type { MysqlSettings } from '../../../storage/mysql/connect.ts';
import { ERRNO, hasErrno, isLockConflict } from '../../../storage/mysql/errors.ts';

/** MySQL's minimum. Only a SELECT can use NOWAIT, so any other statement reports a lock after this time. */
export const ROW_LOCK_WAIT_SECONDS = 1;
/** Most locks last for one commit. A write that outlasts one need not queue behind users who stay locked. */
const NOWAIT_PAUSES_MS = [10, 50];

export interface WriteSlots {
  /** Runs a write on one connection. Writes leave one connection to reads, unless it is the only one. @throws QueueFull */
  run<Result>(write: () => Promise<Result>): Promise<Result>;
  /**
   * Like `run`, but repeats a write that a lock has rolled back, for half of the statement timeout. After two quick
   * retries, the repetitions share half of the connections. Only those should wait in MySQL's lock queue, where a busy
   * user cannot starve them.
   */
  retryWhileLocked<Result>(write: (mayWait: boolean) => Promise<Result>): Promise<Result>;
}

type PoolLimits = Pick<MysqlSettings, 'MYSQL_CONNECTIONS_MAX' | 'MYSQL_WAITING_MAX' | 'MYSQL_REQUEST_MS_MAX'>;

export function createWriteSlots(limits: PoolLimits): WriteSlots {
  const maxWaitMs = limits.MYSQL_REQUEST_MS_MAX / 2;
  const createQueue = (slots: number) =>
    createWorkQueue({ runningMax: Math.max(1, slots), waitingMax: limits.MYSQL_WAITING_MAX, maxWaitMs });
  const writes = createQueue(limits.MYSQL_CONNECTIONS_MAX - 1);
  const lockWaits = createQueue(Math.floor(limits.MYSQL_CONNECTIONS_MAX / 2));
  return {
    run: writes.run,
    retryWhileLocked: async (write) => {
      const deadline = performance.now() + maxWaitMs;
      const retry = (error: unknown): ReturnType<typeof write> => {
        const remainingMs = Math.ceil(deadline - performance.now());
        if (!isLockConflict(error) || remainingMs <= 0) throw error;
        return lockWaits
          .run(() => writes.run(() => write(true)), AbortSignal.timeout(remainingMs))
          .catch((cause: unknown) => {
            if (cause instanceof QueueFull)
              throw new QueueFull("gave up waiting for a lock on the user's rows", { cause });
            return retry(cause);
          });
      };
      return retryNowait(() => writes.run(() => write(false))).catch(retry);
    },
  };
}

/** A lock wait timeout is not retried here, because each attempt would occupy a connection for that long again. */
async function retryNowait<Result>(attempt: () => Promise<Result>): Promise<Result> {
  for (const pauseMs of NOWAIT_PAUSES_MS) {
    try {
      return await attempt();
    } catch (error) {
      if (!hasErrno(error, ERRNO.lockNowait)) throw error;
    }
    await wait(pauseMs);
  }
  return attempt();
}
