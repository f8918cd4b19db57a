/** An in-memory token bucket rate limiter with a bounded number of keys. */

import { LRUCache } from 'lru-cache';
import { MINUTE_MS } from '../durations.ts';

export interface RateLimit {
  /** Takes one token. @returns 0 if the call is allowed, otherwise the seconds to wait. */
  take(key: string): number;
}

/**
 * Allows each key a burst of `burst` calls and a sustained rate of `perMinute`. Beyond `keysMax` keys, the least
 * recently used bucket is evicted, which can only relax the limit.
 */
export function createRateLimit({
  burst,
  perMinute,
  keysMax,
  now,
}: {
  burst: number;
  perMinute: number;
  keysMax: number;
  now: () => number;
}): RateLimit {
  /** The tokens that remained after each key's last call. */
  const buckets = new LRUCache<string, { readonly left: number; readonly at: number }>({ max: keysMax });
  return {
    take: (key) => {
      const at = now();
      const { left, at: lastCallAt } = buckets.get(key) ?? { left: burst, at };
      const tokens = Math.min(burst, left + (Math.max(0, at - lastCallAt) * perMinute) / MINUTE_MS);
      if (tokens >= 1) {
        buckets.set(key, { left: tokens - 1, at });
        return 0;
      }
      // If the clock went backwards, resume refilling from now instead of waiting for it to catch up.
      if (at < lastCallAt) buckets.set(key, { left, at });
      return Math.ceil(((1 - tokens) * MINUTE_MS) / perMinute / 1000);
    },
  };
}
