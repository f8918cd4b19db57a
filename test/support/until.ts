/** Polls a condition until it is true, or retries a call until it succeeds. */

/** Only meant to detect a hang, so it is far longer than a loaded host needs. */
const WAIT_TIMEOUT_MS = 60_000;
const POLL_EVERY_MS = 10;
const RETRY_EVERY_MS = 100;

/** @throws Error on timeout. */
export async function until(
  what: string,
  condition: () => boolean | Promise<boolean>,
  { timeoutMs = WAIT_TIMEOUT_MS, everyMs = POLL_EVERY_MS } = {},
): Promise<void> {
  const deadline = Date.now() + timeoutMs;
  while (!(await condition())) {
    if (Date.now() > deadline) throw new Error(`timed out waiting for ${what}`);
    await new Promise((resolve) => setTimeout(resolve, everyMs));
  }
}

/** Retries `attempt` until it does not throw, and returns its result. @throws its last error on timeout. */
export async function eventually<Value>(
  attempt: () => Value | Promise<Value>,
  { timeoutMs = WAIT_TIMEOUT_MS, everyMs = RETRY_EVERY_MS } = {},
): Promise<Value> {
  const deadline = Date.now() + timeoutMs;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (Date.now() > deadline) throw error;
    }
    await new Promise((resolve) => setTimeout(resolve, everyMs));
  }
}
