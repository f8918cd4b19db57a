/** Tests which environment variables commands in the sandbox inherit. */

import { expect, test } from '@jest/globals';
import { sandboxEnvironment } from '../../../tools/rehearse/sandbox-environment.ts';

test('removes AWS and proxy variables instead of setting them to empty values', () => {
  const own = { HOME: '/root', AWS_PROFILE: 'work', AWS_REGION: '', https_proxy: 'http://proxy', NO_PROXY: '*' };
  const left = sandboxEnvironment(own);
  expect(left).toMatchObject({ HOME: '/root', NO_PROXY: '*' });
  for (const name of ['AWS_PROFILE', 'AWS_REGION', 'https_proxy']) expect(left).not.toHaveProperty(name);
});
