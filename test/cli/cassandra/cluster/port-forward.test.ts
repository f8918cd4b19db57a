/** A port forward is kept alive, and a command waits for one that has closed. A local server stands in for the Session Manager plugin. */

import { once } from 'node:events';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { openCqlSession } from '../../../../app/cassandra/admin/cql-session.ts';
import { watchPortForward } from '../../../../cli/cassandra/cluster/port-forward.ts';
import { until } from '../../../../tools/waiting.ts';

const host = '127.0.0.1';
let server: Server;
let port: number;
let now: number;
let ended: AbortController;
let warnings: string[];

const open = () => once(server.listen(port, host), 'listening');
const close = () => new Promise((resolve) => server.close(resolve));

beforeEach(async () => {
  ended = new AbortController();
  server = createServer((socket) => socket.destroy());
  port = 0;
  now = 0;
  warnings = [];
  await open();
  ({ port } = server.address() as AddressInfo);
});
afterEach(async () => {
  ended.abort();
  await close();
});

/** @param onSleep runs at each poll, which advances the clock by ten minutes. */
function watch(
  onSleep: () => Promise<unknown> = async () => undefined,
  keepAliveMs = 3_600_000,
): Promise<() => Promise<void>> {
  const sleep = () => {
    now += 600_000;
    return onSleep();
  };
  return watchPortForward(
    { host, port },
    { clock: { now: () => now, sleep }, warn: (text) => warnings.push(text), keepAliveMs, signal: ended.signal },
  );
}

test('an idle command keeps connecting to the port', async () => {
  const connections: unknown[] = [];
  server.on('connection', (socket) => connections.push(socket));
  await watch(undefined, 10);
  await until('repeated connections', () => connections.length >= 3);
  expect(warnings).toEqual([]);
});

test('connections wait together, with one warning, until a closed port is forwarded again', async () => {
  const beforeConnect = await watch(async () => now === 1_200_000 && open());
  await close();
  await Promise.all([beforeConnect(), beforeConnect()]);
  expect([now, server.listening]).toEqual([1_200_000, true]);
  expect(warnings).toEqual([expect.stringContaining(`the port forward at 127.0.0.1:${port} has closed`)]);
});

test('the wait ends after 30 minutes, and is not repeated', async () => {
  const beforeConnect = await watch();
  await close();
  await beforeConnect();
  await beforeConnect();
  expect([now, warnings.length]).toEqual([1_800_000, 1]);
});

test('a port that was never open fails at once', async () => {
  await close();
  await (await watch())();
  expect([now, warnings]).toEqual([0, []]);
});

test('a CQL session waits for the port before it connects', async () => {
  const beforeConnect = await watch(open);
  await close();
  const login = { username: 'operator', password: 'ab12', authorityPem: '' };
  // The server speaks no TLS, so the connection is accepted and then fails.
  const session = openCqlSession({ host, port, certificateName: undefined, beforeConnect }, login);
  await expect(session).rejects.not.toThrow('ECONNREFUSED');
  expect(server.listening).toBe(true);
});
