/** The bound on what all connections of a router hold in memory. */

import { expect, test } from '@jest/globals';
import { createMemoryBudget } from '../../../../app/services/log-router/memory-budget.ts';
import { createFrameReader } from '../../../../app/services/log-router/relp.ts';

function budgetOf(bytesMax: number) {
  const evicted: string[] = [];
  return { evicted, budget: createMemoryBudget<string>({ bytesMax, evict: (name) => void evicted.push(name) }) };
}

test('the connection that holds most is evicted, not the one that came last', () => {
  const { budget, evicted } = budgetOf(100);
  budget.setBuffered('large', 60);
  budget.setBuffered('medium', 40);
  budget.setBuffered('small', 1);
  expect(evicted).toEqual(['large']);
});

test('releasing a connection twice, or after its eviction, does not raise the bound', () => {
  const { budget, evicted } = budgetOf(100);
  budget.setBuffered('first', 101);
  budget.setBuffered('first', 0);
  budget.setBuffered('first', 0);
  budget.setBuffered('second', 101);
  expect(evicted).toEqual(['first', 'second']);
});

test('frames that wait for the queue count until they are stored or rejected', async () => {
  const { budget, evicted } = budgetOf(100);
  const disk = Promise.withResolvers<void>();
  const storing = budget.pin(90, () => disk.promise);
  budget.setBuffered('during', 11);
  disk.reject(new Error('no room'));
  await expect(storing).rejects.toThrow('no room');
  budget.setBuffered('after', 100);
  expect(evicted).toEqual(['during']);
});

test('a frame that arrives byte by byte is read whole', () => {
  const reader = createFrameReader();
  const data = 'abcdefg'.repeat(1000);
  const frames = [...`1 syslog 7000 ${data}\n`].flatMap((character) => reader.read(Buffer.from(character)));
  expect(frames.map((frame) => String(frame.data))).toEqual([data]);
});
