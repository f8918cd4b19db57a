/** Tests the launcher of a clone's CDK app. */

import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, test } from '@jest/globals';
import { tempDir } from '../support/temp-dir.ts';

test("the app sorts names in the same way whatever the user's language", () => {
  const cwd = tempDir();
  writeFileSync(join(cwd, 'app.ts'), "console.log(...['Internet', 'image'].sort((a, b) => a.localeCompare(b)));");
  const options = { cwd, env: { LC_ALL: 'tr_TR.UTF-8' }, encoding: 'utf8' } as const;
  expect(execFileSync(process.execPath, [resolve('bin/launch.cjs'), 'app.ts'], options)).toBe('image Internet\n');
});
