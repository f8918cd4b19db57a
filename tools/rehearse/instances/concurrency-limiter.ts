/** A FIFO concurrency limiter. */

/** @returns a function that runs a task as soon as a slot is free. */
export function createConcurrencyLimiter(
  maxConcurrency: number,
): <Value>(task: () => Promise<Value>) => Promise<Value> {
  const waiting: (() => void)[] = [];
  let freeSlots = maxConcurrency;
  return async (task) => {
    if (freeSlots > 0) freeSlots -= 1;
    else await new Promise<void>((resolve) => waiting.push(resolve));
    try {
      return await task();
    } finally {
      const next = waiting.shift();
      if (next === undefined) freeSlots += 1;
      else next();
    }
  };
}
