/** Checks the confinement of the Compose files' containers, without Docker. */

import { globSync, readFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';

// Docker grants both by default. Others also relax its seccomp profile: DAC_READ_SEARCH allows `open_by_handle_at`,
// which reaches the whole file system behind a bind mount.
test('containers add no capabilities but NET_BIND_SERVICE and DAC_OVERRIDE', () => {
  const lines = globSync('compose*.yaml').flatMap((file) => readFileSync(file, 'utf8').match(/cap_add.*/g) ?? []);
  expect(new Set(lines)).toEqual(new Set(['cap_add: [NET_BIND_SERVICE, DAC_OVERRIDE]']));
});
