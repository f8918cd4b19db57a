/** The stretcher asks glibc for huge pages only where they are small. */

import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { allocatorTunables } from '../../../../../app/services/webhead/stretcher/process.ts';

let folder: string;
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'picl-idp-huge-pages-'));
});
afterAll(() => rm(folder, { recursive: true }));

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
