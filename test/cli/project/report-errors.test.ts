/** Tests that configuration errors are printed without a stack trace. */

import { afterEach, expect, jest, test } from '@jest/globals';
import { reportConfigErrors } from '../../../cli/project/report-errors.ts';
import { NotBaked } from '../../../lib/machine/not-baked.ts';

afterEach(() => {
  jest.restoreAllMocks();
  process.exitCode = undefined;
});

test('reports outdated recorded images line by line, with the fix', async () => {
  const write = jest.spyOn(process.stderr, 'write').mockReturnValue(true);
  await reportConfigErrors(() => {
    throw new NotBaked(['prod webhead, release 773a41798a71: WEBHEAD_COLOUR is not supported by the release']);
  });
  expect(write.mock.calls.map(([text]) => text)).toEqual([
    [
      'the recorded images do not support the settings in these templates:',
      '  prod webhead, release 773a41798a71: WEBHEAD_COLOUR is not supported by the release',
      'bake new images first: npx picl-idp release pipelines && npx picl-idp release bake',
      '',
    ].join('\n'),
  ]);
  expect(process.exitCode).toBe(1);
});

test('rethrows an unexpected error', () =>
  expect(
    reportConfigErrors(() => {
      throw new TypeError('ours');
    }),
  ).rejects.toThrow('ours'));
