/** Runs a periodic task without overlapping runs. */

const MINUTE_MS = 60_000;

interface EachMinuteOptions {
  /** @default 60,000 */
  readonly everyMs?: number | undefined;
  readonly onError: (error: unknown) => void;
}

/**
 * Runs `work` immediately and then every minute, skipping a tick if it is still running. @returns a function that stops
 * the timer.
 */
export function eachMinute(work: () => Promise<void>, { everyMs = MINUTE_MS, onError }: EachMinuteOptions): () => void {
  let open = false;
  const minute = () => {
    if (open) return;
    open = true;
    work()
      .catch(onError)
      .finally(() => {
        open = false;
      });
  };
  minute();
  const timer = setInterval(minute, everyMs);
  return () => clearInterval(timer);
}
