/** The databases that the restore of one user works on in the staging folder. */

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { RECORDS_FILE, realPathOf, SIDE_FILE_SUFFIXES } from '../../data-folder/layout.ts';

export function recordsPaths(staging: string) {
  const staged = realPathOf(join(staging, RECORDS_FILE));
  return { staged, extract: `${staged}.user`, presentExtract: `${staged}.user-present` };
}

export function removeDatabase(file: string): void {
  for (const suffix of ['', ...SIDE_FILE_SUFFIXES]) rmSync(file + suffix, { force: true });
}
