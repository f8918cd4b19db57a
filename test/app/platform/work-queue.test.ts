/** Tests the work queue's limits, cancellation and fairness. */

import { expect, test } from '@jest/globals';
import { createWorkQueue, QueueFull } from '../../../app/platform/concurrency/work-queue.ts';

const newSignal = () => new AbortController().signal;

/** Creates a job that runs until the test calls `end`. */
function heldWork() {
  const { promise, resolve } = Promise.withResolvers<string>();
  const state = { begun: false };
  const work = () => {
    state.begun = true;
    return promise;
  };
  return { work, state, end: () => resolve('done') };
}

const makeQueue = ({ runningMax = 1, waitingMax = 1, maxWaitMs = 10_000 } = {}) =>
  createWorkQueue({ runningMax, waitingMax, maxWaitMs });

test('jobs run in FIFO order', async () => {
  const queue = makeQueue({ waitingMax: 2 });
  const order: number[] = [];
  const numbered = (number: number) => async () => {
    order.push(number);
    return number;
  };
  expect(await Promise.all([1, 2, 3].map((number) => queue.run(numbered(number), newSignal())))).toEqual([1, 2, 3]);
  expect(order).toEqual([1, 2, 3]);
});

test('concurrency never exceeds runningMax', async () => {
  const queue = makeQueue({ runningMax: 2, waitingMax: 10 });
  let running = 0;
  let most = 0;
  const work = async () => {
    running += 1;
    most = Math.max(most, running);
    await new Promise((resolve) => setImmediate(resolve));
    running -= 1;
  };
  await Promise.all(Array.from({ length: 10 }, () => queue.run(work, newSignal())));
  expect(most).toBe(2);
});

test('a job is rejected immediately if the queue is full', async () => {
  const queue = makeQueue();
  const first = heldWork();
  const running = queue.run(first.work, newSignal());
  const waiting = queue.run(async () => 'second', newSignal());
  await expect(queue.run(async () => 'third', newSignal())).rejects.toThrow(QueueFull);
  first.end();
  expect(await Promise.all([running, waiting])).toEqual(['done', 'second']);
});

test('a job that times out in the queue is rejected and never runs', async () => {
  const queue = makeQueue({ maxWaitMs: 10 });
  const first = heldWork();
  const late = heldWork();
  const running = queue.run(first.work, newSignal());
  await expect(queue.run(late.work, newSignal())).rejects.toThrow('waited 10 ms');
  first.end();
  await running;
  expect(late.state.begun).toBe(false);
});

test('an aborted job never runs and frees its place in the queue', async () => {
  const queue = makeQueue();
  const first = heldWork();
  const running = queue.run(first.work, newSignal());
  const gone = new AbortController();
  const dropped = heldWork();
  const waiting = queue.run(dropped.work, gone.signal);
  gone.abort();
  await expect(waiting).rejects.toThrow('the job was aborted');
  const next = queue.run(async () => 'next', newSignal());
  first.end();
  expect(await Promise.all([running, next])).toEqual(['done', 'next']);
  expect(dropped.state.begun).toBe(false);
});

test('a failed job releases its slot', async () => {
  const queue = makeQueue({ waitingMax: 0 });
  const failing = async () => {
    throw new RangeError('broken');
  };
  await expect(queue.run(failing, newSignal())).rejects.toThrow('broken');
  expect(await queue.run(async () => 'next', newSignal())).toBe('next');
});

/** Queues one job per letter, for the client of that name, behind a running job. @returns the order of the jobs that ran, and the errors */
async function runBehindHeldJob(clients: string, options: { waitingMax: number; waitingPerClientMax?: number }) {
  const queue = createWorkQueue({ runningMax: 1, maxWaitMs: 10_000, ...options });
  const held = heldWork();
  const running = queue.run(held.work);
  const order: string[] = [];
  const errors: string[] = [];
  const jobs = [...clients].map((client, index) =>
    queue
      .run(async () => void order.push(client), undefined, client)
      .catch((error) => void errors.push(`${index} ${error.name}`)),
  );
  held.end();
  await Promise.all([running, ...jobs]);
  expect(queue.waiting()).toBe(0);
  return { order: order.join(''), errors: errors.sort() };
}

test('clients are served round-robin', async () => {
  expect(await runBehindHeldJob('aaaabbc', { waitingMax: 10 })).toEqual({ order: 'abcabaa', errors: [] });
});

test('one client fills no more than its share', async () => {
  expect(await runBehindHeldJob('aaab', { waitingMax: 10, waitingPerClientMax: 2 })).toEqual({
    order: 'aba',
    errors: ['2 ClientQueueFull'],
  });
});

test('in a full queue, a new client displaces the newest job of the longest queue', async () => {
  expect(await runBehindHeldJob('aaabbcd', { waitingMax: 5 })).toEqual({
    order: 'abcdb',
    errors: ['1 ClientQueueFull', '2 ClientQueueFull'],
  });
  expect(await runBehindHeldJob('abc', { waitingMax: 2 })).toEqual({ order: 'ab', errors: ['2 QueueFull'] });
});
