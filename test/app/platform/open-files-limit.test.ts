/** Tests how the limits on connections follow the limit on open files. */

import { expect, test } from '@jest/globals';
import { PUBLIC_CONNECTIONS_MAX } from '../../../app/platform/http/public-port.ts';
import { fitConnections, OPEN_FILES_NEEDED } from '../../../app/platform/process/open-files-limit.ts';
import { INTERNAL_LIMITS } from '../../../app/services/syncstorage/limits.ts';

test.each([
  [256, [52, 26]],
  [1024, [205, 103]],
  [OPEN_FILES_NEEDED, [1024, 512]],
  [Number.POSITIVE_INFINITY, [1024, 512]],
])('with %d open files, the main and storage ports keep %j connections', (openFiles, expected) => {
  const defaults = [PUBLIC_CONNECTIONS_MAX, INTERNAL_LIMITS.connections];
  expect(defaults.map((connections) => fitConnections(connections, openFiles))).toEqual(expected);
});

test('a higher configured limit leaves files for other uses', () => {
  expect([fitConnections(16_384, 4096), fitConnections(16_384, 65_536)]).toEqual([3584, 16_384]);
});
