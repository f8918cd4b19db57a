/** Tests the shared polling loops. */

import { expect, test } from '@jest/globals';
import { poll } from '../../../app/platform/concurrency/waiting.ts';

test('polls with a growing interval until the timeout, and returns the last result', async () => {
  let now = 0;
  const clock = { now: () => now, sleep: async (ms: number) => (now += ms) };
  const times: number[] = [];
  const read = async () => times.push(now);
  expect(await poll({ clock, timeoutMs: 50, intervalMs: (sleeps) => 10 * 2 ** sleeps }, read, () => false)).toBe(4);
  expect(times).toEqual([0, 10, 30, 70]);
});

test('reads once more after a read that ran past the timeout', async () => {
  let now = 0;
  const clock = { now: () => now, sleep: async () => undefined };
  const startTimes: number[] = [];
  const slowRead = async () => {
    startTimes.push(now);
    now += 30;
  };
  expect(await poll({ clock, timeoutMs: 50 }, slowRead)).toBeUndefined();
  expect(startTimes).toEqual([0, 30, 60]);
});

test('consecutive waits with one start share the timeout', async () => {
  let now = 0;
  const clock = { now: () => now, sleep: async (ms: number) => (now += ms) };
  const options = { clock, startedAt: 0, timeoutMs: 50, intervalMs: 10 };
  expect(await poll(options, async () => (now === 30 ? 'found' : undefined))).toBe('found');
  expect(await poll(options, async () => undefined)).toBeUndefined();
  expect(now).toBe(50);
});
