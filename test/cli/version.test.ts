/** Tests that the command, the package and the upgrade notes agree on the version. */

import { readFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import { piclIdp } from '../support/cli/picl-idp.ts';

const { version } = JSON.parse(readFileSync('package.json', 'utf8'));

test('--version prints the version of the package', async () => {
  expect(await piclIdp(['--version'])).toEqual({ code: 0, stdout: `${version}\n`, stderr: '' });
});

test('the newest upgrade notes are those of this version', () => {
  expect(/^## (\d+\.\d+\.\d+)$/m.exec(readFileSync('CHANGELOG.md', 'utf8'))?.[1]).toBe(version);
});
