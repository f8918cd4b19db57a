/** Tests the equality that Jest's setup adds. */

import { expect, test } from '@jest/globals';

test('toEqual notices a trailing undefined in an array', () => {
  expect([undefined]).not.toEqual([]);
  expect({ names: ['a', undefined] }).not.toEqual({ names: ['a'] });
});
