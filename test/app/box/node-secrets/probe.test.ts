/** Tests the probe of a storage node. */

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, test } from '@jest/globals';
import { probeNode } from '../../../../app/box/node-secrets/rotation.ts';
import { SYNC_SERVICE } from '../../../../app/domain/assignments/services.ts';

test('each probe opens a new connection, so that it follows DNS back after a failover', async () => {
  let connections = 0;
  await using server = createServer((_, response) => response.writeHead(503).end());
  server.on('connection', () => connections++);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const node = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  for (let count = 0; count < 4; count += 1)
    await probeNode(node, { service: SYNC_SERVICE, secret: 'secret', metricsKey: 'key' });
  expect(connections).toBe(4);
});
