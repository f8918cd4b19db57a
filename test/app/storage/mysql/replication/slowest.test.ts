/** Tests which position counts when a reader endpoint balances over several replicas. */

import { setImmediate as settle } from 'node:timers/promises';
import { expect, test } from '@jest/globals';
import type { Position } from '../../../../../app/storage/mysql/replication/position.ts';
import { slowestPosition } from '../../../../../app/storage/mysql/replication/slowest.ts';

const at = (epoch: number, micros: number) => async (): Promise<Position> => ({ epoch, micros });
const down = (): Promise<Position> => Promise.reject(new Error('down'));

test('the replica that is furthest behind counts, first by epoch', async () => {
  expect(await slowestPosition([at(1, 9), at(1, 5)])()).toEqual({ epoch: 1, micros: 5 });
  expect(await slowestPosition([at(2, 1), at(1, 5)])()).toEqual({ epoch: 1, micros: 5 });
});

test('a failed replica gets one retry at a time, delays nothing, and counts again once it responds', async () => {
  const retry = Promise.withResolvers<Position>();
  let calls = 0;
  const read = slowestPosition([at(1, 9), () => (++calls === 1 ? down() : retry.promise)]);
  for (let round = 0; round < 4; round += 1) expect(await read()).toEqual({ epoch: 1, micros: 9 });
  expect(calls).toBe(2);
  retry.resolve({ epoch: 1, micros: 5 });
  await settle();
  expect(await read()).toEqual({ epoch: 1, micros: 5 });
});

test('there is no position while all replicas are down, and one as soon as a replica is back', async () => {
  let second = down;
  const read = slowestPosition([down, () => second()]);
  await expect(read()).rejects.toThrow('no MySQL replica responds');
  second = at(1, 5);
  expect(await read()).toEqual({ epoch: 1, micros: 5 });
});
