/** Tests that configuration errors are printed without a stack trace. */

import { afterEach, expect, jest, test } from '@jest/globals';
import { reportConfigErrors } from '../../../cli/project/report-errors.ts';
import { EnvironmentsWrong } from '../../../regions/environments.ts';

afterEach(() => {
  jest.restoreAllMocks();
  process.exitCode = undefined;
});

test('reports an invalid environment line by line', async () => {
  const write = jest.spyOn(process.stderr, 'write').mockReturnValue(true);
  await reportConfigErrors(() => {
    throw new EnvironmentsWrong(['dev.account: got "12", must be twelve digits']);
  });
  expect(write.mock.calls.map(([text]) => text)).toEqual([
    'invalid environment configuration:\n  dev.account: got "12", must be twelve digits\n',
  ]);
  expect(process.exitCode).toBe(1);
});

test('rethrows an unexpected error', () =>
  expect(
    reportConfigErrors(() => {
      throw new TypeError('ours');
    }),
  ).rejects.toThrow('ours'));
