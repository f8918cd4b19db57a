/** Tests how the review describes a changed setting. */

import { expect, test } from '@jest/globals';
import { valueChange } from '../../../cli/review/value-change.ts';

test.each([
  ['[1,2]', '[2,3]', 'removes 1 and adds 3'],
  ['[::1]:80', '[::1]:81', '`[::1]:80` -> `[::1]:81`'],
])('describes the change from %s to %s', (from, to, expected) => {
  expect(valueChange(from, to)).toBe(expected);
});
