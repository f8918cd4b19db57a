/** Tests which request failures count as errors in rehearsal tests. */

import { expect, test } from '@jest/globals';
import { failures } from './two-regions/traffic.ts';

test.each([
  ['timeouts are tolerated', 'overloaded', false, 0],
  ['broken connections are not', 'broken', false, 2],
  ['broken connections are tolerated after a kill', 'broken', true, 0],
  ['rejections are never tolerated', 'rejected', true, 2],
] as const)('%s', (_name, kind, exceptInFlight, count) => {
  const failed = [1, 2].map((at) => ({ at, took: 1, said: 'an error', kind }));
  expect(failures({ page: { answered: 1, isServing: true, failed } }, { exceptInFlight })).toHaveLength(count);
});

test('a kind of request that does not recover is a failure', () => {
  const failed = [{ at: 1, took: 1, said: '503', kind: 'overloaded' } as const];
  expect(failures({ page: { answered: 5, isServing: false, failed } })).toEqual(['page did not recover: 503']);
});
