/** Tests the token bucket rate limiter. */

import { expect, test } from '@jest/globals';
import { createRateLimit } from '../../../app/platform/concurrency/rate-limit.ts';

function limitWithClock(options: { burst: number; perMinute: number; keysMax: number }) {
  const clock = { now: 1_000_000 };
  return { clock, limit: createRateLimit({ ...options, now: () => clock.now }) };
}

test('allows a burst, then one call per interval', () => {
  const { clock, limit } = limitWithClock({ burst: 3, perMinute: 6, keysMax: 10 });
  expect([1, 2, 3, 4].map(() => limit.take('a'))).toEqual([0, 0, 0, 10]);
  clock.now += 9_999;
  expect(limit.take('a')).toBe(1);
  clock.now += 1;
  expect([limit.take('a'), limit.take('a')]).toEqual([0, 10]);
});

test('rejected calls do not extend the wait', () => {
  const { clock, limit } = limitWithClock({ burst: 1, perMinute: 1, keysMax: 10 });
  limit.take('a');
  for (let count = 0; count < 100; count += 1) expect(limit.take('a')).toBe(60);
  clock.now += 60_000;
  expect(limit.take('a')).toBe(0);
});

test('a long idle time allows only one burst', () => {
  const { clock, limit } = limitWithClock({ burst: 2, perMinute: 60, keysMax: 10 });
  clock.now += 86_400_000;
  expect([1, 2, 3].map(() => limit.take('a'))).toEqual([0, 0, 1]);
});

test('setting the clock back neither adds nor removes tokens', () => {
  const { clock, limit } = limitWithClock({ burst: 2, perMinute: 1, keysMax: 10 });
  limit.take('a');
  clock.now -= 3_600_000;
  expect([limit.take('a'), limit.take('a')]).toEqual([0, 60]);
  clock.now -= 3_600_000;
  expect(limit.take('a')).toBe(60);
  clock.now += 60_000;
  expect(limit.take('a')).toBe(0);
});

test('keys are independent', () => {
  const { limit } = limitWithClock({ burst: 1, perMinute: 1, keysMax: 10 });
  expect([limit.take('a'), limit.take('b'), limit.take('a')]).toEqual([0, 0, 60]);
});

test('evicts the least recently used key beyond keysMax', () => {
  const { limit } = limitWithClock({ burst: 2, perMinute: 1, keysMax: 2 });
  limit.take('a');
  limit.take('b');
  limit.take('a');
  limit.take('c');
  expect([limit.take('a'), limit.take('b'), limit.take('b')]).toEqual([60, 0, 0]);
});
