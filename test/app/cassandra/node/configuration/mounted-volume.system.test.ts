/** Tests the startup checks on a real mount. Needs root to change file ownership. */

import { rm } from 'node:fs/promises';
import { expect, test } from '@jest/globals';
import { readCassandraNodeConfig } from '../../../../../app/cassandra/node/config.ts';
import { writeJoinMode } from '../../../../../app/cassandra/node/configuration/joining.ts';
import { validateVolume } from '../../../../../app/cassandra/node/configuration/volume.ts';
import { RING_NODE } from '../settings.ts';

const START = { now: Date.parse('2026-10-20T12:00:00Z'), claimVolume: false, thoughAway: false };

test('accepts a mounted volume', async () => {
  // This path is a separate file system on every Linux host.
  const config = readCassandraNodeConfig({
    ...RING_NODE,
    RING_NODE_VOLUME: 'mounted',
    RING_NODE_DATA_FOLDER: '/dev/shm',
  });
  await writeJoinMode('/dev/shm', 'new');
  try {
    expect(await validateVolume(config, START)).toBe(0);
  } finally {
    await rm('/dev/shm/join-mode', { force: true });
    await rm('/dev/shm/ring-node.json', { force: true });
    await rm('/dev/shm/last-seen', { force: true });
  }
});
