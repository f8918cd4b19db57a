/** Tests which request failures count as errors in rehearsal tests. */

import { expect, test } from '@jest/globals';
import { failures } from '../../e2e/rehearsals/two-regions/traffic.ts';

test.each([
  ['two timeouts are tolerated', 'overloaded', false, 0],
  ['broken connections are not', 'broken', false, 2],
  ['broken connections are tolerated after a kill', 'broken', true, 0],
  ['rejections are never tolerated', 'rejected', true, 2],
] as const)('%s', (_name, kind, exceptInFlight, count) => {
  const failed = [1, 2].map((at) => ({ at, took: 1, said: 'an error', kind }));
  expect(
    failures({ page: { answered: 1, isServing: true, failuresInARowMax: 2, failed } }, { exceptInFlight }),
  ).toHaveLength(count);
});

test('a kind of request that does not recover is a failure', () => {
  const failed = [{ at: 1, took: 1, said: '503', kind: 'overloaded' } as const];
  expect(failures({ page: { answered: 5, isServing: false, failuresInARowMax: 1, failed } })).toEqual([
    'page did not recover: 503',
  ]);
});

test('four failures in a row are an outage, although the service recovers', () => {
  const failed = [1, 2, 3, 4].map((at) => ({ at, took: 1, said: '503', kind: 'overloaded' }) as const);
  const outcomes = { page: { answered: 500, isServing: true, failuresInARowMax: 4, failed } };
  expect(failures(outcomes, { exceptInFlight: true })).toEqual(['page had an outage of 4 requests: 503']);
});
