/** Tests the check that keeps a server with wrong responses from getting a benchmark result. */

import { expect, test } from '@jest/globals';
import { assertSameRecords } from '../../../tools/loadtest/sample-records.ts';

const a = { id: 'a', payload: 'first', sortindex: 1 };
const b = { id: 'b', payload: 'second', sortindex: 2 };

test('accepts the uploaded records in any order', () => {
  expect(() => assertSameRecords('peer', [b, a], [a, b])).not.toThrow();
});

test.each([
  ['a missing record', [a], 'peer returned 1 records, expected 2'],
  ['a duplicate in place of a record', [a, a], 'did not return record b'],
  ['another payload', [a, { ...b, payload: '' }], 'did not return record b'],
  ['another sortindex', [a, { ...b, sortindex: 0 }], 'did not return record b'],
])('rejects %s', (_name, received, message) => {
  expect(() => assertSameRecords('peer', received, [a, b])).toThrow(message);
});
