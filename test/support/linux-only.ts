/** Registers tests that need `/proc`, `prlimit` or another feature of Linux. */

import { test } from '@jest/globals';

/** On other systems the test does not exist, because a skipped test fails a run with CI=true. */
export function testOnLinux(...parameters: Parameters<typeof test>): void {
  if (process.platform === 'linux') test(...parameters);
}
