/** The wait for another device's first sync, on real connections and behind the proxies that we configure. */

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, test } from '@jest/globals';
import { STALLED_MS } from '../../../../app/platform/http/connection-limit.ts';
import { LEASE_WAIT_MS } from '../../../../app/services/syncstorage/lease/wait.ts';
import { until } from '../../../../tools/waiting.ts';
import { authorizationOf, openStorageService, START, tokenOf } from './support/storage-service.ts';

/** The default of nginx and of AWS load balancers, and the lowest `idleTimeoutSeconds` of an environment. */
const PROXY_TIMEOUT_MS = 60_000;
const META = '/storage/meta/global';

async function startFirstSync(cleanup: AsyncDisposableStack, sleep: () => Promise<unknown>) {
  const lines: string[] = [];
  const service = openStorageService({ lines, waitClock: { now: () => 0, sleep } });
  cleanup.defer(service.close);
  await service.app.ready();
  // Passes requests to the service as a box's main port does.
  const mainPort = createServer(service.app.routing).listen(0, '127.0.0.1');
  cleanup.defer(() => void mainPort.close());
  await once(mainPort, 'listening');
  const { port } = mainPort.address() as AddressInfo;
  await service.user(7, { salt: 'first' })('PUT', META, { body: { payload: '{"syncID":"a"}' } });
  const open = (salt: string, method: string, path: string) => {
    const resource = `/1.5/7${path}`;
    const authorization = authorizationOf(tokenOf({ uid: 7, salt }), { method, resource });
    const headers = { authorization, 'content-type': 'application/json' };
    return request(`http://127.0.0.1:${port}${resource}`, { method, headers, agent: false });
  };
  return { service, lines, mainPort, open };
}

test('the sockets and the proxies allow for the whole wait', () => {
  const caddyfile = readFileSync('app/host/units/picl-idp.caddyfile', 'utf8');
  const caddyMs = 1000 * Number(/response_header_timeout (\d+)s/.exec(caddyfile)?.[1]);
  expect(Math.min(STALLED_MS, PROXY_TIMEOUT_MS, caddyMs) - LEASE_WAIT_MS).toBeGreaterThanOrEqual(10_000);
});

test('the wait is logged, and ends when its client disconnects', async () => {
  await using cleanup = new AsyncDisposableStack();
  const { lines, open } = await startFirstSync(cleanup, () => new Promise(setImmediate));
  const waiting = open('second', 'GET', '/info/collections').on('error', () => undefined);
  waiting.end();
  await until('the wait', async () => lines.join().includes('a request waits for a first sync'));
  waiting.destroy();
  await until('its end', async () => lines.join().includes('the client disconnected before the response'));
});

test("the wait ends with 503 when a box's main port closes", async () => {
  await using cleanup = new AsyncDisposableStack();
  const { lines, mainPort, open } = await startFirstSync(cleanup, () => new Promise(setImmediate));
  const waiting = open('second', 'GET', '/info/collections').setHeader('connection', 'keep-alive').end();
  await until('the wait', async () => lines.join().includes('a request waits for a first sync'));
  mainPort.close();
  const [response] = (await once(waiting, 'response')) as [IncomingMessage];
  expect(response.resume()).toMatchObject({ statusCode: 503, headers: { connection: 'close', 'retry-after': '10' } });
});

test.each([
  { seconds: 49, outcome: 'keeps the lease', expected: [503, 200] },
  { seconds: 50, outcome: 'is taken over, and cannot disturb its successor', expected: [200, 503] },
])('an upload whose body takes $seconds s $outcome', async ({ seconds, expected }) => {
  await using cleanup = new AsyncDisposableStack();
  const { service, mainPort, open } = await startFirstSync(cleanup, async () => undefined);
  const upload = open('first', 'POST', '/storage/passwords');
  const arrival = once(mainPort, 'request');
  upload.write('[{"id":"a",');
  await arrival;
  service.clock.ms += seconds * 1000;
  const start = { body: { payload: '{"syncID":"b"}' } };
  const takeover = await service.user(7, { salt: 'second' })('PUT', META, start);
  const [response] = (await once(upload.end('"payload":"first"}]'), 'response')) as [IncomingMessage];
  expect([takeover.status, response.resume().statusCode]).toEqual(expected);
});

test('after a takeover, a new token can read the collections of a database that cannot be written', async () => {
  await using cleanup = new AsyncDisposableStack();
  const clock = { ms: START };
  const service = openStorageService({ clock });
  cleanup.defer(service.close);
  const put = (salt: string, path: string, payload: string) =>
    service.user(7, { salt })('PUT', path, { body: { payload } });
  await put('first', META, '{"syncID":"a"}');
  await put('first', '/storage/clients/a', 'client');
  clock.ms += 60_000;
  await service.user(7, { salt: 'second' })('GET', META);
  await service.user(7, { salt: 'second' })('DELETE', '');
  await put('second', META, '{"syncID":"b"}');
  await put('second', META, '{"syncID":"b","engines":{"passwords":{"version":1,"syncID":"c"}}}');

  service.database.exec('PRAGMA query_only = ON');
  const response = await service.user(7, { salt: 'renewed' })('GET', '/info/collections');
  expect(response).toMatchObject({ status: 200, json: { meta: expect.any(Number) } });
});
