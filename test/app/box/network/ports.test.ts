/** Ports that are found for processes which bind them later. */

import { readFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import { findPorts, withFreePort } from '../../../../app/box/network/ports.ts';
import { loadBoxConfig } from '../../../../app/box/options/options.ts';
import { tokenServerPort } from '../../../../app/box/prepare-start.ts';
import { withFakeTimers } from '../../../support/fake-timers.ts';

/** Of the data folders in `test/releases`, apart from the default storage port. */
const LOWEST_RELEASED_PORT = 19_400;

test('a free port is below the ephemeral and the released ports, and is not found again, even hours later', async () => {
  const ports: number[] = [];
  // Without the reservation, 300 random ports would have a duplicate in 99 of 100 runs.
  await withFakeTimers(async (advance) => {
    while (ports.length < 300) {
      ports.push((await findPorts({ one: 0 })).one);
      await advance(3_600_000);
    }
  });
  expect(Math.max(...ports)).toBeLessThan(LOWEST_RELEASED_PORT);
  if (process.platform === 'linux') expect(new Set(ports).size).toBe(300);
});

test.each(['preferred', 'ifFree'])(
  'a random port is reserved again when a later start requests it as %s',
  async (kind) => {
    const port = await withFreePort(async (found) => found);
    const storage = kind === 'preferred' ? { preferred: port } : { ifFree: port };
    expect(await findPorts({ storage })).toEqual({ storage: port });
    if (process.platform === 'linux')
      expect(readFileSync('/proc/net/unix', 'utf8')).toContain(`@picl-idp-port-${port}`);
  },
);

test('a preferred port is used if it is free, unless another service needs it', async () => {
  const { free } = await findPorts({ free: 0 });
  expect(await findPorts({ storage: { preferred: free } })).toEqual({ storage: free });
  const { storage, metrics } = await findPorts({ storage: { preferred: free }, metrics: free });
  expect(metrics).toBe(free);
  expect([0, free]).not.toContain(storage);
});

const PRODUCTION = ['--production', '--no-mail', '--url', 'https://sync.example.org'];

test.each<[string[], unknown]>([
  [[], { from: 9002 }],
  [PRODUCTION, { preferred: 9002 }],
  [[...PRODUCTION, '--token-port', '9002'], 9002],
  [['--token-url', 'http://192.168.1.9:9002'], { from: 9002 }],
  [['--token-url', 'https://tokens.example.org:9002'], { from: 9002 }],
  [['--url', 'http://localhost:9002'], { from: 9002 }],
])('with %j, the token server requests port %j', (parameters, request) => {
  expect(tokenServerPort(loadBoxConfig({ parameters, environment: {} }))).toEqual(request);
});
