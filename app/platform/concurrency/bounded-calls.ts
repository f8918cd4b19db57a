/** Timeouts and request coalescing for calls that are expensive, slow or may hang. */

/** The call did not return in time. */
class CallTimedOut extends Error {
  override readonly name = 'CallTimedOut';
}

/**
 * Caches a function's result or error for `intervalMs`. Callers wait at most `timeoutMs`, and a pending call is not
 * repeated until it times out.
 */
export function cachedCall<Result>(
  { intervalMs, timeoutMs, now }: { intervalMs: number; timeoutMs: number; now: () => number },
  call: () => Promise<Result>,
): () => Promise<Result> {
  let calledAt = Number.NEGATIVE_INFINITY;
  let result: Promise<Result> | undefined;
  let settled = true;
  return () => {
    // A clock that was set back must not extend the cache's lifetime.
    if (result === undefined || (settled && Math.abs(now() - calledAt) >= intervalMs)) {
      calledAt = now();
      settled = false;
      result = withTimeout(call(), timeoutMs).finally(() => {
        settled = true;
      });
      // Prevent an unhandled rejection. Callers still receive the error.
      result.catch(() => undefined);
    }
    return result;
  };
}

/**
 * Coalesces concurrent callers onto one call, and lets each wait at most `timeoutMs`. No new call starts until the
 * previous one settles, so a hung disk blocks at most one thread.
 */
export function singleFlight<Result>(timeoutMs: number, call: () => Promise<Result>): () => Promise<Result> {
  let pending: Promise<Result> | undefined;
  return () => {
    pending ??= call().finally(() => {
      pending = undefined;
    });
    return withTimeout(pending, timeoutMs);
  };
}

/** Rejects with CallTimedOut if `promise` does not settle in time. */
export function withTimeout<Value>(promise: Promise<Value>, timeoutMs: number): Promise<Value> {
  // This allocates one promise. Promise.race and finally would add five to every Cassandra read.
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new CallTimedOut(`no response within ${timeoutMs} ms`)), timeoutMs);
    promise.then(
      (value) => {
        clearTimeout(timer);
        resolve(value);
      },
      (error: unknown) => {
        clearTimeout(timer);
        reject(error);
      },
    );
  });
}
