/** Temporary directories that are removed after the test file, once its own hooks have stopped their processes. */

import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** The global key of the current file's directories. The Jest environment and the file each load their own copy of this module. */
export const TEMP_DIRS = Symbol.for('picl-idp.tempDirs');

/** Creates an empty directory, which `worker-environment.ts` removes. */
export function tempDir(parent = tmpdir()): string {
  const created: string[] | undefined = Reflect.get(globalThis, TEMP_DIRS);
  if (created === undefined) throw new Error('tempDir() works only in a Jest test file; use mkdtemp elsewhere');
  const path = mkdtempSync(join(parent, 'picl-idp-test-'));
  created.push(path);
  return path;
}
