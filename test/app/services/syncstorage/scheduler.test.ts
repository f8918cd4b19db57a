/** Tests how the scheduler handles a rejected promise, and how it shares the event loop after a long step. */

import { setImmediate as nextIteration } from 'node:timers/promises';
import { afterEach, expect, jest, test } from '@jest/globals';
import { createUserScheduler } from '../../../../app/services/syncstorage/scheduler.ts';

afterEach(() => void jest.restoreAllMocks());

test('a task can catch the error of a promise that it yielded, and go on', async () => {
  const run = createUserScheduler(() => undefined);
  function* work() {
    try {
      yield Promise.reject(new Error('the database is down'));
      return 'not thrown';
    } catch (error) {
      yield Promise.resolve();
      return `caught: ${(error as Error).message}`;
    }
  }
  await expect(run(1, work())).resolves.toBe('caught: the database is down');
});

test("a rejected promise runs the task's finally block to its end, before the user's next task starts", async () => {
  const run = createUserScheduler(() => undefined);
  const events: string[] = [];
  function* failing() {
    try {
      yield Promise.reject(new Error('the database is down'));
    } finally {
      yield nextIteration();
      events.push('cleaned up');
    }
  }
  function* following() {
    events.push('next task');
    yield;
  }
  const failed = run(1, failing());
  const followed = run(1, following());
  await expect(failed).rejects.toThrow('the database is down');
  await followed;
  expect(events).toEqual(['cleaned up', 'next task']);
});

test('pauses are short for a lone user, and longer for two seconds after another user was served', async () => {
  let now = 0;
  jest.spyOn(performance, 'now').mockImplementation(() => now);
  const timers = jest.spyOn(globalThis, 'setTimeout');
  const run = createUserScheduler(() => undefined);
  function* work(ms: number) {
    yield;
    now += ms;
  }
  const pauseAfter40Ms = async () => {
    await run(1, work(40));
    return timers.mock.calls.at(-1)?.[1];
  };
  const alone = await pauseAfter40Ms();
  await run(2, work(0));
  const shared = await pauseAfter40Ms();
  now += 2000;
  expect([alone, shared, await pauseAfter40Ms()]).toEqual([2, 10, 2]);
});

test.each([
  { taskMs: 0.125, perIteration: [1, 40, 40] },
  { taskMs: 6, perIteration: [1, 1, 1] },
])('each iteration after a stall spends its time slice on waiting tasks of $taskMs ms', async (example) => {
  let now = 0;
  jest.spyOn(performance, 'now').mockImplementation(() => now);
  const run = createUserScheduler(() => undefined);
  let started = 0;
  function* work(ms: number) {
    yield;
    started += 1;
    now += ms;
  }
  const backlog = Array.from({ length: 101 }, (_, uid) => run(uid, work(uid === 0 ? 100 : example.taskMs)));
  const perIteration: number[] = [];
  while (perIteration.length < 3) {
    perIteration.push(started);
    started = 0;
    await nextIteration();
  }
  await Promise.all(backlog);
  expect(perIteration).toEqual(example.perIteration);
});
