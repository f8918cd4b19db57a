/** A virtual clock that jumps to the next timer, which makes simulations fast and deterministic. */

import type { TestbedClock } from '../../../../tools/prove/workload/testbed.ts';

interface VirtualClock extends TestbedClock {
  /** Advances time until the promise settles. @throws Error if no timers remain. */
  drive<Value>(promise: Promise<Value>): Promise<Value>;
}

export function createVirtualClock(startsAt = 1_700_000_000_000): VirtualClock {
  let now = startsAt;
  const sleepers: { readonly at: number; readonly wake: () => void }[] = [];
  return {
    now: () => now,
    time: () => now,
    sleep: (ms) =>
      new Promise((wake) => {
        const at = now + ms;
        const place = sleepers.findIndex((sleeper) => sleeper.at > at);
        sleepers.splice(place === -1 ? sleepers.length : place, 0, { at, wake });
      }),
    drive: async (promise) => {
      let settled = false;
      const settle = () => {
        settled = true;
      };
      promise.then(settle, settle);
      for (;;) {
        // Drain the microtasks of the last timer before advancing.
        await new Promise((resolve) => setImmediate(resolve));
        if (settled) return promise;
        const next = sleepers.shift();
        if (next === undefined) throw new Error('nothing is left to wait for');
        now = Math.max(now, next.at);
        next.wake();
      }
    },
  };
}
