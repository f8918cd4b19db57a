/** Tests that child processes can still be spawned after the Node executable is deleted. */

import { execFileSync } from 'node:child_process';
import { constants, copyFileSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { nodeProgram } from '../../../app/platform/process/node-program.ts';
import { testOnLinux } from '../../support/linux-only.ts';
import { tempDir } from '../../support/temp-dir.ts';

test('returns process.execPath while that file exists', () => expect(nodeProgram()).toBe(process.execPath));

testOnLinux('returns a working path after the executable is deleted', () => {
  const folder = tempDir();
  const node = join(folder, 'node');
  copyFileSync(process.execPath, node, constants.COPYFILE_FICLONE);
  const program = `
    import { execFileSync } from 'node:child_process';
    import { rmSync } from 'node:fs';
    import { nodeProgram } from './app/platform/process/node-program.ts';
    rmSync(process.execPath);
    process.stdout.write(execFileSync(nodeProgram(), ['--print', '6 * 7']));`;
  expect(execFileSync(node, ['--input-type=module', '--eval', program], { encoding: 'utf8' })).toBe('42\n');
  expect(existsSync(node)).toBe(false);
});
