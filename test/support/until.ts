/** Polls a condition until it is true. */

/** Only meant to detect a hang, so it is far longer than a loaded host needs. */
const WAIT_TIMEOUT_MS = 60_000;
const POLL_EVERY_MS = 10;

/** @throws Error on timeout. */
export async function until(
  what: string,
  condition: () => boolean | Promise<boolean>,
  { msMax = WAIT_TIMEOUT_MS, everyMs = POLL_EVERY_MS } = {},
): Promise<void> {
  const deadline = Date.now() + msMax;
  while (!(await condition())) {
    if (Date.now() > deadline) throw new Error(`timed out waiting for ${what}`);
    await new Promise((resolve) => setTimeout(resolve, everyMs));
  }
}
