/** Tests the shared polling loops. */

import { expect, test } from '@jest/globals';
import { poll, pollUntil } from '../../../app/platform/wait-for-condition.ts';

test('polls with a growing interval until the timeout, and returns the last result', async () => {
  let now = 0;
  const clock = { now: () => now, sleep: async (ms: number) => (now += ms) };
  const times: number[] = [];
  const read = async () => times.push(now);
  expect(await poll({ clock, timeoutMs: 50, intervalMs: (sleeps) => 10 * 2 ** sleeps }, read, () => false)).toBe(4);
  expect(times).toEqual([0, 10, 30, 70]);
});

test('pollUntil tries once more after an attempt that ran past the deadline', async () => {
  let now = 0;
  const startTimes: number[] = [];
  const slowCheck = async () => {
    startTimes.push(now);
    now += 30;
    return undefined;
  };
  expect(await pollUntil({ endsAt: 50, intervalMs: 1, now: () => now }, slowCheck)).toBeUndefined();
  expect(startTimes).toEqual([0, 30, 60]);
});
