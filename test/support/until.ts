/** Polls a condition until it is true, or retries a call until it succeeds. */

import { setTimeout as sleep } from 'node:timers/promises';
import { retry } from '../../app/platform/wait-for-condition.ts';
import { waitUntil } from '../../tools/waiting.ts';

/** Only meant to detect a hang, so it is far longer than a loaded host needs. */
const WAIT_TIMEOUT_MS = 60_000;
const POLL_EVERY_MS = 10;
const RETRY_EVERY_MS = 100;

/** @throws Error on timeout. */
export function until(
  what: string,
  condition: () => boolean | Promise<boolean>,
  { timeoutMs = WAIT_TIMEOUT_MS, intervalMs = POLL_EVERY_MS } = {},
): Promise<void> {
  return waitUntil(what, condition, { timeoutMs, intervalMs });
}

/** Retries `attempt` until it does not throw, and returns its result. @throws its last error on timeout. */
export async function eventually<Value>(
  attempt: () => Value | Promise<Value>,
  { timeoutMs = WAIT_TIMEOUT_MS, intervalMs = RETRY_EVERY_MS } = {},
): Promise<Value> {
  const deadline = Date.now() + timeoutMs;
  return retry(async () => attempt(), { shouldRetry: () => Date.now() <= deadline, pause: () => sleep(intervalMs) });
}
