/** Tests the schedule of the background load. */

import { expect, test } from '@jest/globals';
import { requestKindAt } from '../../../tools/prove/services/load.ts';

test.each([5, 10])('with %i users, each group of five requests has exactly one login', (users) => {
  const kinds = Array.from({ length: 100 }, (_, tick) => requestKindAt(tick, users));
  const loginTurns = kinds.flatMap((kind, tick) => (kind === 'login' ? [Math.floor(tick / 5)] : []));
  expect(loginTurns).toEqual([...Array(20).keys()]);
});
