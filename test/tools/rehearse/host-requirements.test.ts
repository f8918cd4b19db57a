/** Tests the messages for a host that does not meet a rehearsal's requirements. */

import { readFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import { type Host, PACKAGES, unmetRequirements } from '../../../tools/rehearse/host-requirements.ts';

const GIB = 2 ** 30;
const SUITABLE_HOST: Host = {
  platform: 'linux',
  isRoot: true,
  memoryBytes: 12 * GIB,
  freeDiskBytes: 50 * GIB,
  missingPackages: [],
};

test('reports nothing for a suitable host', () => expect(unmetRequirements(SUITABLE_HOST)).toEqual([]));

test('reports missing packages as one install command', () =>
  expect(unmetRequirements({ ...SUITABLE_HOST, missingPackages: ['haproxy', 'nftables'] })).toEqual([
    'packages are missing: apt-get update && apt-get install --yes --no-install-recommends haproxy nftables',
  ]));

test.each([
  [{ isRoot: false }, 'a rehearsal requires root to create containers and networks: sudo npm run rehearse'],
  [{ memoryBytes: 7.8 * GIB }, '12 GiB of memory are required, found 7.8'],
  [{ freeDiskBytes: 3 * GIB }, '10 GiB of free disk space are required, found 3.0'],
  [{ platform: 'darwin', isRoot: false }, 'a rehearsal requires Linux, but this is darwin'],
])('reports exactly one problem for a host with %j', (lacking, line) =>
  expect(unmetRequirements({ ...SUITABLE_HOST, ...lacking })).toEqual([line]),
);

test.each(Object.keys(PACKAGES))('install-test-packages.sh installs %s', (name) =>
  expect(readFileSync('tools/install-test-packages.sh', 'utf8')).toContain(`\n  ${name} # `),
);
