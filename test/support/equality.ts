/** Makes `toEqual` compare the lengths of arrays. By default, it accepts `[undefined]` for `[]`. */

import { expect } from '@jest/globals';

function rejectDifferentLengths(left: unknown, right: unknown): false | undefined {
  return Array.isArray(left) && Array.isArray(right) && left.length !== right.length ? false : undefined;
}

expect.addEqualityTesters([rejectDifferentLengths]);
