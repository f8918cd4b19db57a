/** Tests which calls share a batch. */

import { expect, test } from '@jest/globals';
import { batched } from '../../../../app/storage/sql/batching.ts';
import { until } from '../../../../tools/waiting.ts';

const nextIteration = () => new Promise(setImmediate);

function startBatches(maxWaitMs: number) {
  const batches: (PromiseWithResolvers<void> & { items: string[] })[] = [];
  const add = batched(
    (items: string[]) => {
      const batch = { ...Promise.withResolvers<void>(), items: [...items] };
      batches.push(batch);
      return batch.promise;
    },
    { maxWaitMs },
  );
  return { add, batches, sent: () => batches.map(({ items }) => items) };
}

test('calls collect while a batch runs, never join it, and are sent even if it fails', async () => {
  const { add, batches, sent } = startBatches(60_000);
  const first = add('a');
  await nextIteration();
  for (const item of ['b', 'c']) {
    void add(item);
    await nextIteration();
  }
  expect(sent()).toEqual([['a']]);
  batches[0]?.reject(new Error('lost'));
  await expect(first).rejects.toThrow('lost');
  await until('the second batch', () => batches.length === 2);
  expect(sent()).toEqual([['a'], ['b', 'c']]);
});

test.each([0, 1])('a stalled batch does not block the next one with maxWaitMs %d', async (maxWaitMs) => {
  const { add, batches, sent } = startBatches(maxWaitMs);
  void add('a');
  await nextIteration();
  void add('b');
  await until('the second batch', () => batches.length === 2);
  expect(sent()).toEqual([['a'], ['b']]);
});
