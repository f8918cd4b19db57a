/** A connection that is in use gets a heartbeat once its node falls silent, on the driver's own connections and a real socket. */

import { once } from 'node:events';
import { createRequire } from 'node:module';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { afterEach, expect, jest, test } from '@jest/globals';
import cassandra from 'cassandra-driver';
import { createSilenceCheck } from '../../../../app/storage/cassandra/silent-connections.ts';

const require = createRequire(join(process.cwd(), 'package.json'));
const cleanups: (() => void)[] = [];
afterEach(() => {
  for (const cleanup of cleanups.splice(0)) cleanup();
});

async function watchConnection(inFlight: number) {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  const [node] = (await once(server, 'connection')) as [Socket];
  const { options } = new cassandra.Client({ contactPoints: ['127.0.0.1'] }) as unknown as { options: object };
  const host = new (require('cassandra-driver/lib/host').Host)('127.0.0.1:1', 4, options);
  const connection = new (require('cassandra-driver/lib/connection'))('127.0.0.1:1', 4, options);
  for (let count = 0; count < inFlight; count += 1) connection._getStreamId();
  connection.netClient = socket.resume();
  const sent = jest.spyOn(connection, 'sendStream').mockImplementation(() => undefined);
  host.pool.connections = [connection];
  const check = createSilenceCheck({ hosts: { values: () => [host] } } as never, 5000);
  const pass = (seconds: number) => Array.from({ length: seconds }, check);
  cleanups.push(
    () => void server.close(),
    () => void socket.destroy(),
    () => void node.destroy(),
  );
  return { pass, sent, connection, respond: () => Promise.all([once(socket, 'data'), node.write('response')]) };
}

test('a silent connection with requests in flight gets one heartbeat, whose failure the pool learns of', async () => {
  const { pass, sent, connection } = await watchConnection(3);
  pass(5);
  expect(sent).not.toHaveBeenCalled();
  pass(5);
  expect(sent).toHaveBeenCalledTimes(1);
  const failed = once(connection, 'idleRequestError');
  const [, , callback] = sent.mock.calls[0] as [unknown, unknown, (error: Error) => void];
  callback(new Error('timed out'));
  expect((await failed)[1]).toBe(connection);
});

test('a slow node that still responds gets none', async () => {
  const { pass, sent, respond } = await watchConnection(3);
  for (let round = 0; round < 3; round += 1) {
    pass(4);
    await respond();
  }
  expect(sent).not.toHaveBeenCalled();
});

test("an idle connection is left to the driver's own heartbeat", async () => {
  const { pass, sent } = await watchConnection(0);
  pass(20);
  expect(sent).not.toHaveBeenCalled();
});
