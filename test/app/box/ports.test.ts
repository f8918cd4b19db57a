/** Ports that are found for processes which bind them later. */

import { expect, test } from '@jest/globals';
import { findPorts } from '../../../app/box/ports.ts';

test('a free port is below the ephemeral range, and is not found again while its process starts', async () => {
  const ports: number[] = [];
  // Without the reservation, 300 random ports would have a duplicate in 99 of 100 runs.
  while (ports.length < 300) ports.push((await findPorts({ one: 0 })).one);
  expect(Math.max(...ports)).toBeLessThan(32_768);
  if (process.platform === 'linux') expect(new Set(ports).size).toBe(300);
});
