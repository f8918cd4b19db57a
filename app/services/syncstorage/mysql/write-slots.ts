/** Limits the connections that writes occupy, so that users who wait for locks cannot use up the pool. */

import { createWorkQueue, QueueFull } from '../../../platform/work-queue.ts';
import type { MysqlSettings } from '../../../storage/mysql/connect.ts';
import { isLockConflict } from '../../../storage/mysql/errors.ts';

/** MySQL's minimum. Only a SELECT can use NOWAIT, so any other statement reports a lock after this time. */
export const ROW_LOCK_WAIT_SECONDS = 1;

export interface WriteSlots {
  /** Runs a write on one connection. Writes leave one connection to reads, unless it is the only one. @throws QueueFull */
  run<Result>(write: () => Promise<Result>): Promise<Result>;
  /**
   * Like `run`, but repeats a write that a lock has rolled back, for half of the statement timeout. The repetitions
   * share half of the connections. Only they should wait in MySQL's lock queue, where a busy user cannot starve them.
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
      return writes.run(() => write(false)).catch(retry);
    },
  };
}
