/** Retries the store calls that a fault-injection scenario depends on, because they can time out on a loaded host. */

import { setTimeout as wait } from 'node:timers/promises';
import { retry } from '../../../app/platform/concurrency/waiting.ts';
import { StoreUnavailable } from '../../../app/storage/errors.ts';

const MAX_ATTEMPTS = 120;
const RETRY_DELAY_MS = 500;

/**
 * @param call must be safe to repeat.
 * @throws StoreUnavailable after the last attempt, by default after about a minute.
 */
export async function retryStoreCall<Value>(
  call: () => Promise<Value>,
  { pause = wait, triesMax = MAX_ATTEMPTS }: { pause?: (ms: number) => Promise<unknown>; triesMax?: number } = {},
): Promise<Value> {
  return retry(call, {
    shouldRetry: (error, attempt) => error instanceof StoreUnavailable && attempt !== triesMax,
    pause: () => pause(RETRY_DELAY_MS),
  });
}
