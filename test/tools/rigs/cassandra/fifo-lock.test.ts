/** Tests the lock on the shared test cluster. */

import { expect, test } from '@jest/globals';
import { createFifoLock } from '../../../../tools/rigs/cassandra/fifo-lock.ts';

test('grants the lock in FIFO order, and only after the cluster has been reset', async () => {
  const events: string[] = [];
  const reset = Promise.withResolvers<void>();
  const take = createFifoLock(async () => {
    events.push('mends');
    await reset.promise;
  });
  const first = await take();
  const others = ['second', 'third'].map(async (name) => {
    const release = await take();
    events.push(name);
    release();
  });
  expect(events).toEqual([]);
  first();
  first();
  await new Promise((resolve) => setImmediate(resolve));
  expect(events).toEqual(['mends']);
  reset.resolve();
  await Promise.all(others);
  expect(events.filter((name) => name !== 'mends')).toEqual(['second', 'third']);
});
