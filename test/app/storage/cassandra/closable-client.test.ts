/** Tests that closing the driver client closes all its sockets. */

import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from '@jest/globals';
import cassandra from 'cassandra-driver';
import { closableClient } from '../../../../app/storage/cassandra/closable-client.ts';

const collectGarbage = () => {
  setFlagsFromString('--expose-gc');
  runInNewContext('gc')();
};

test('closes a connection that never became ready, even after garbage collection', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { client, close } = closableClient(cassandra, {
    contactPoints: [`127.0.0.1:${(server.address() as AddressInfo).port}`],
    localDataCenter: 'one',
    sslOptions: { ca: [], rejectUnauthorized: true },
    socketOptions: { connectTimeout: 60_000 },
  });
  const connecting = client.connect().then(
    () => 'connected',
    () => 'ended',
  );
  const [socket] = (await once(server, 'connection')) as [Socket];
  socket.resume();
  collectGarbage();
  expect(socket.closed).toBe(false);
  await close();
  await once(socket, 'close');
  expect(await connecting).toBe('ended');
  server.close();
});
