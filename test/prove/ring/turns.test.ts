/** Tests the lock on the shared test cluster. */

import { expect, test } from '@jest/globals';
import { createTurns } from '../../../tools/prove/ring/turns.ts';

test('grants the lock in FIFO order, and only after the cluster has been reset', async () => {
  const told: string[] = [];
  const mending = Promise.withResolvers<void>();
  const take = createTurns(async () => {
    told.push('mends');
    await mending.promise;
  });
  const first = await take();
  const others = ['second', 'third'].map(async (name) => {
    const giveBack = await take();
    told.push(name);
    giveBack();
  });
  expect(told).toEqual([]);
  first();
  first();
  await new Promise((resolve) => setImmediate(resolve));
  expect(told).toEqual(['mends']);
  mending.resolve();
  await Promise.all(others);
  expect(told.filter((name) => name !== 'mends')).toEqual(['second', 'third']);
});
