/** Polls a condition until it is true. */

/** Only meant to detect a hang, so it is far longer than a loaded host needs. */
const WAIT_MS_MAX = 60_000;
const POLL_EVERY_MS = 10;

/** @throws Error on timeout. */
export async function until(
  what: string,
  holds: () => boolean | Promise<boolean>,
  { msMax = WAIT_MS_MAX, everyMs = POLL_EVERY_MS } = {},
): Promise<void> {
  const endsAt = Date.now() + msMax;
  while (!(await holds())) {
    if (Date.now() > endsAt) throw new Error(`timed out waiting for ${what}`);
    await new Promise((resolve) => setTimeout(resolve, everyMs));
  }
}
