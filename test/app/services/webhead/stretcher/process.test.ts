/** The stretcher asks glibc for huge pages only where they are small. */

import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { allocatorTunables } from '../../../../../app/services/webhead/stretcher/process.ts';
import { tempDir } from '../../../../support/temp-dir.ts';

const folder = tempDir();

test.each([
  ['2097152\n', 'glibc.malloc.hugetlb=1'],
  ['536870912\n', undefined],
])('a huge page size of %j gives the tunables %j', async (size, tunables) => {
  const file = join(folder, 'hpage_pmd_size');
  await writeFile(file, size);
  expect(allocatorTunables(file)).toBe(tunables);
});

test('a system without transparent huge pages gets no tunables', () => {
  expect(allocatorTunables(join(folder, 'missing'))).toBeUndefined();
});
