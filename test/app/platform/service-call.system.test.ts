/** Tests TCP keepalive on service-to-service connections. Requires Linux and `ss`. */

import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, test } from '@jest/globals';
import { createServiceCaller } from '../../../app/platform/service-call/caller.ts';
import { until } from '../../../tools/waiting.ts';

test('an idle connection gets a keepalive probe within seconds, to detect a failed zone early', async () => {
  const server = createServer({ keepAliveTimeout: 75_000 }, (_request, response) => response.end('{}'));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const secrets = { current: { id: 'webhead-1', key: 'aa'.repeat(32) } };
  const limits = { connectionsMax: 1, callsMax: 1, timeoutMs: 10_000 };
  const caller = createServiceCaller({ url: `http://127.0.0.1:${port}`, secrets, ...limits });
  try {
    await caller.get('/');
    const connection = () => execFileSync('ss', ['-Htno', 'dport', `:${port}`], { encoding: 'utf8' });
    await until('the keepalive timer', () => connection().includes('keepalive'));
    expect(connection()).toMatch(/timer:\(keepalive,([0-3](\.\d+ms|sec)|\d{1,3}ms)?,0\)/);
  } finally {
    await caller.close();
    server.close();
  }
});
