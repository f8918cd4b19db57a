/** Tests lazy opening of a store, with retries and backoff. */

import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from '@jest/globals';
import { pino } from 'pino';
import { StoreUnavailable } from '../../../app/storage/errors.ts';
import { createLazyStore, openAtStart } from '../../../app/storage/lazy-store.ts';
import { until } from '../../../tools/waiting.ts';
import { withFakeTimers } from '../../support/fake-timers.ts';

function setup({ failures = 0, maxBackoffMs = 250 } = {}) {
  const counts = { opened: 0, closed: 0 };
  const clock = { now: 0 };
  const reasons: string[] = [];
  const log = pino({}, { write: (line: string) => void reasons.push(JSON.parse(line).err.message) });
  const store = createLazyStore(
    async () => {
      counts.opened += 1;
      if (counts.opened <= failures) throw new Error('no disk');
      return {
        double: async (value: number) => 2 * value,
        fail: async () => {
          throw new RangeError('of the store itself');
        },
        close: async () => {
          counts.closed += 1;
        },
      };
    },
    { now: () => clock.now, log, maxBackoffMs },
  );
  return { store, counts, clock, reasons };
}

test('opens once on first use, even with concurrent callers', async () => {
  const { store, counts } = setup();
  expect(counts.opened).toBe(0);
  expect(await Promise.all([1, 2, 3].map((value) => store.double(value)))).toEqual([2, 4, 6]);
  expect(counts.opened).toBe(1);
});

test('rejects calls while opening fails, and retries only after the backoff', async () => {
  const { store, counts, clock } = setup({ failures: 2 });
  await expect(store.double(1)).rejects.toThrow(StoreUnavailable);
  clock.now += 249;
  await expect(store.double(1)).rejects.toThrow(StoreUnavailable);
  expect(counts.opened).toBe(1);
  clock.now += 1;
  await expect(store.double(1)).rejects.toThrow(StoreUnavailable);
  expect(counts.opened).toBe(2);
  clock.now += 250;
  expect(await store.double(1)).toBe(2);
});

test('doubles the backoff up to its cap', async () => {
  const { store, counts, clock } = setup({ failures: 1000, maxBackoffMs: 1000 });
  const attemptsAt: number[] = [];
  for (clock.now = 0; clock.now < 5000; clock.now += 50) {
    const before = counts.opened;
    await expect(store.double(1)).rejects.toThrow(StoreUnavailable);
    if (counts.opened > before) attemptsAt.push(clock.now);
  }
  expect(attemptsAt).toEqual([0, 250, 750, 1750, 2750, 3750, 4750]);
});

test('times out a call after two seconds, and keeps opening in the background', async () => {
  const { promise, resolve } = Promise.withResolvers<void>();
  const store = createLazyStore(
    async () => {
      await promise;
      return { answer: async () => 42, close: async () => undefined };
    },
    { now: () => 0, log: pino({ level: 'silent' }) },
  );
  await withFakeTimers(async (advance) => {
    const errors: unknown[] = [];
    store.answer().catch((error: unknown) => errors.push(error));
    await advance(1999);
    expect(errors).toEqual([]);
    await advance(1);
    expect(errors).toEqual([new StoreUnavailable('the store is being opened')]);
  });
  resolve();
  expect(await store.answer()).toBe(42);
});

test('includes the public reason in each error', async () => {
  const open = async (): Promise<{ answer(): Promise<void>; close(): Promise<void> }> => {
    throw new StoreUnavailable('10.0.0.1 is down', { publicReason: 'no Cassandra node responds' });
  };
  const store = createLazyStore(open, { now: () => 0, log: pino({ level: 'silent' }) });
  for (let call = 0; call < 2; call += 1)
    await expect(store.answer()).rejects.toMatchObject({
      message: 'the store cannot be opened',
      publicReason: 'no Cassandra node responds',
    });
});

test('logs the cause once per minute, and does not attach it to errors', async () => {
  const { store, counts, clock, reasons } = setup({ failures: 1000 });
  for (const time of [0, 250, 59_750, 60_000, 119_999]) {
    clock.now = time;
    const refusal = await store.double(1).catch((error: unknown) => error);
    expect(refusal).toEqual(new StoreUnavailable('the store cannot be opened'));
    expect((refusal as StoreUnavailable).cause).toBeUndefined();
  }
  expect(counts.opened).toBe(5);
  expect(reasons).toEqual(['no disk', 'no disk']);
});

test("passes the open store's errors through unchanged", async () => {
  await expect(setup().store.fail()).rejects.toThrow(RangeError);
});

test('rejects calls and does not reopen after close', async () => {
  const { store, counts } = setup();
  await store.double(1);
  await store.close();
  await expect(store.double(1)).rejects.toThrow(StoreUnavailable);
  expect(counts).toEqual({ opened: 1, closed: 1 });
  const unopened = setup();
  await unopened.store.close();
  await expect(unopened.store.double(1)).rejects.toThrow(StoreUnavailable);
  expect(unopened.counts).toEqual({ opened: 0, closed: 0 });
});

test('is not thenable, so awaiting it does not open it', async () => {
  const { store, counts } = setup();
  await store;
  expect(counts.opened).toBe(0);
});

test.each([
  ['opens', async () => undefined],
  ['fails', () => Promise.reject(new Error('no ring'))],
])('openAtStart waits beyond the request timeout for a first attempt that %s', async (_how, end) => {
  let hasEnded = false;
  const open = async () => {
    await new Promise((resolve) => setTimeout(resolve, 20_100));
    hasEnded = true;
    await end();
    return { ping: async () => undefined, close: async () => undefined };
  };
  const store = createLazyStore(open, { now: Date.now, log: pino({ enabled: false }) });
  await withFakeTimers(async (advance) => {
    const starting = openAtStart(store).then(() => hasEnded);
    for (let wait = 0; wait < 10; wait += 1) await advance(2000);
    await advance(100);
    expect(await starting).toBe(true);
  });
  await store.close();
});

test('openAtStart retries in the background until the store opens, and then stops', async () => {
  const counts = { attempts: 0, pings: 0 };
  const open = async () => {
    counts.attempts += 1;
    if (counts.attempts < 3) throw new Error('no ring');
    const ping = async () => {
      counts.pings += 1;
    };
    return { ping, close: async () => undefined };
  };
  await openAtStart(createLazyStore(open, { now: Date.now, log: pino({ enabled: false }) }), 10);
  expect(counts).toEqual({ attempts: 1, pings: 0 });
  await until('the store is open', async () => counts.pings > 0);
  await sleep(100);
  expect(counts).toEqual({ attempts: 3, pings: 1 });
});
