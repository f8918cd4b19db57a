/** Retries the store calls that a fault-injection scenario depends on, because they can time out on a loaded host. */

import { setTimeout as wait } from 'node:timers/promises';
import { StoreUnavailable } from '../../../app/storage/errors.ts';

const TRIES_MAX = 120;
const BETWEEN_TRIES_MS = 500;

/**
 * @param call must be safe to repeat.
 * @throws StoreUnavailable after the last attempt, by default after about a minute.
 */
export async function withRetries<Value>(
  call: () => Promise<Value>,
  { pause = wait, triesMax = TRIES_MAX }: { pause?: (ms: number) => Promise<unknown>; triesMax?: number } = {},
): Promise<Value> {
  for (let tries = 1; ; tries += 1) {
    try {
      return await call();
    } catch (error) {
      if (!(error instanceof StoreUnavailable) || tries === triesMax) throw error;
      await pause(BETWEEN_TRIES_MS);
    }
  }
}
