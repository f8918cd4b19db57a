/** Tests cached calls, timeouts and restart backoff. */

import { expect, test } from '@jest/globals';
import { cachedCall, withTimeout } from '../../../app/platform/concurrency/bounded-calls.ts';
import { createRestartBackoff } from '../../../app/platform/process/restart-backoff.ts';

function setUp() {
  const asked: PromiseWithResolvers<number>[] = [];
  const clock = { now: 0 };
  const ask = cachedCall({ intervalMs: 1000, timeoutMs: 50, now: () => clock.now }, () => {
    const result = Promise.withResolvers<number>();
    asked.push(result);
    return result.promise;
  });
  return { ask, asked, clock };
}

test('callers share one result until the interval has passed', async () => {
  const { ask, asked, clock } = setUp();
  const both = [ask(), ask()];
  asked[0]?.resolve(1);
  expect(await Promise.all(both)).toEqual([1, 1]);
  clock.now = 999;
  expect(await ask()).toBe(1);
  clock.now = 1000;
  const third = ask();
  asked[1]?.resolve(2);
  expect(await third).toBe(2);
  expect(asked).toHaveLength(2);
});

test('an error is cached for the same interval as a result', async () => {
  const { ask, asked, clock } = setUp();
  const failed = ask();
  asked[0]?.reject(new Error('no store'));
  await expect(failed).rejects.toThrow('no store');
  await expect(ask()).rejects.toThrow('no store');
  clock.now = 1000;
  const next = ask();
  asked[1]?.resolve(1);
  expect(await next).toBe(1);
});

test('a hung call times out and is not repeated before then', async () => {
  const { ask, asked, clock } = setUp();
  const pending = ask();
  clock.now = 5000;
  expect(ask()).toBe(pending);
  await expect(pending).rejects.toMatchObject({ name: 'CallTimedOut' });
  void ask().catch(() => undefined);
  expect(asked).toHaveLength(2);
});

test('withTimeout passes through a timely result or error', async () => {
  expect(await withTimeout(Promise.resolve('answer'), 1000)).toBe('answer');
  await expect(withTimeout(Promise.reject(new RangeError('theirs')), 1000)).rejects.toThrow(RangeError);
});

test('the restart delay doubles from 100 ms to 10 s, and resets after a healthy run', () => {
  const wait = createRestartBackoff();
  expect([0, 10, 0, 1999, 0, 0, 0, 0, 0].map(wait)).toEqual([100, 200, 400, 800, 1600, 3200, 6400, 10_000, 10_000]);
  expect([2000, 0].map(wait)).toEqual([100, 200]);
});
