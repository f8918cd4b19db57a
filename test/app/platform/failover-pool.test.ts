/** The failover pool against real servers on three loopback addresses. */

import type { ServerResponse } from 'node:http';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import {
  createFailoverPool,
  type FailoverPool,
  type FailoverPoolOptions,
} from '../../../app/platform/failover/pool.ts';
import { until } from '../../../tools/waiting.ts';
import { PROBE_PATH, startZones, type Zone, type Zones } from '../../support/zones.ts';

/** Longer than any test: only the timer that a test shortens can fire. */
const NEVER_MS = 600_000;
/** Where a probe must time out. A healthy address that misses it on a busy host is dropped too, so such tests allow for that. */
const SHORT_PROBES = { probeTimeoutMs: 400, probeIntervalMs: 20 };

let servers: Zones;
let a: Zone;
let b: Zone;
let c: Zone;
let listed: readonly Zone[];
let events: string[];
let pool: FailoverPool;

beforeEach(async () => {
  servers = await startZones();
  [a, b, c] = servers.zones;
  listed = servers.zones;
  events = [];
});
afterEach(async () => {
  await pool.close();
  await servers.close();
});

function open(options: Partial<FailoverPoolOptions> = {}): void {
  pool = createFailoverPool({
    url: `http://service.test:${servers.port}`,
    connections: 6,
    timeoutMs: NEVER_MS,
    probeTimeoutMs: NEVER_MS,
    probeIntervalMs: NEVER_MS,
    resolve: async () => listed.map(({ ip }) => ip),
    onAddressEvent: ({ address, state }) => events.push(`${state} ${address}`),
    ...options,
  });
}

const read = (path = '/read') => pool.request({ method: 'POST', path, body: '{}', idempotent: true });
const write = (path = '/write') => pool.request({ method: 'POST', path, body: '{}' });
const counts = () => servers.zones.map((zone) => zone.requests().length);
const total = () => counts().reduce((sum, count) => sum + count);

async function inSequence(count: number, send: () => Promise<{ statusCode: number }>): Promise<number[]> {
  const statusCodes: number[] = [];
  for (let index = 0; index < count; index += 1) statusCodes.push((await send()).statusCode);
  return statusCodes;
}

/** Makes all servers hold their requests. @returns the responses, in order of arrival */
function holdRequests(): ServerResponse[] {
  const held: ServerResponse[] = [];
  for (const zone of servers.zones) zone.handle = (_request, response) => void held.push(response);
  return held;
}

function failAll(statusCode: number, contentType: string): void {
  for (const zone of servers.zones)
    zone.handle = (_request, response) => response.writeHead(statusCode, { 'content-type': contentType }).end();
}

describe('healthy addresses', () => {
  test('share the requests, without probes', async () => {
    open();
    await inSequence(9, read);
    expect(servers.zones.map(({ paths }) => paths.length)).toEqual([3, 3, 3]);
  });

  test('are probed before a write only if they have not responded recently', async () => {
    open();
    await inSequence(9, write);
    await until('the probes', () => servers.zones.every(({ paths }) => paths.length > 0));
    expect(servers.zones.map(({ paths }) => paths.lastIndexOf(PROBE_PATH))).toEqual([0, 0, 0]);
  });

  test('get at most `connections` requests together, and the others follow in order', async () => {
    open({ connections: 2 });
    const held = holdRequests();
    const all = ['/1', '/2', '/3', '/4'].map(read);
    for (const [index, arrived] of [2, 3, 4, 4].entries()) {
      await until('a request', () => held.length >= arrived);
      expect(held).toHaveLength(arrived);
      held[index]?.end();
    }
    await Promise.all(all);
    expect(held.slice(2).map(({ req }) => req.url)).toEqual(['/3', '/4']);
  });

  test("may belong to another name than the Host header's", async () => {
    const resolve = async (name: string) => (name === 'other.test' ? [b.ip] : []);
    open({ url: 'http://service.test', connectTo: { host: 'other.test', port: servers.port }, resolve });
    expect(JSON.parse((await read()).body.toString())).toEqual({ ip: '127.0.0.12', host: 'service.test' });
  });

  test('are not blamed for a response that is too large', async () => {
    open({ responseBytesMax: 5 });
    await expect(read()).rejects.toMatchObject({ code: 'UND_ERR_RES_EXCEEDED_MAX_SIZE' });
    expect([total(), events]).toEqual([1, []]);
  });
});

describe('an address that stops responding', () => {
  test('fails no idempotent request, loses its connections, and gets only probes until one succeeds', async () => {
    open({ ...SHORT_PROBES, hedgeAfterMs: 3000 });
    await Promise.all(Array.from({ length: 6 }, () => read()));
    const established = [...b.sockets];
    b.isSilent = true;
    while (!events.includes('dropped 127.0.0.12')) expect((await read()).statusCode).toBe(200);
    await until('its connections to close', () => established.every((socket) => socket.destroyed));

    b.paths.length = 0;
    await inSequence(6, read);
    await until('a probe', () => b.paths.length > 0);
    expect(b.requests()).toEqual([]);

    b.isSilent = false;
    await until('its return', () => events.includes('restored 127.0.0.12'));
    await until('a request', async () => (await read()).body.includes('127.0.0.12'));
  });

  test('gets no write after a pause in the traffic', async () => {
    open({ probeIntervalMs: 20 });
    await inSequence(3, read);
    b.isSilent = true;
    await new Promise((resolve) => setTimeout(resolve, 40));
    expect(await inSequence(6, write)).toEqual([200, 200, 200, 200, 200, 200]);
    expect(b.requests()).toEqual(['/read']);
  });

  test('keeps a write that it has received, which is never repeated and may still succeed', async () => {
    open({ ...SHORT_PROBES, hedgeAfterMs: 1 });
    const held = holdRequests();
    const written = write();
    await until('the write', () => held.length === 1);
    const zone = servers.zones.find((one) => one.requests().length === 1) as Zone;
    zone.isSilent = true;
    await until('the drop', () => events.includes(`dropped ${zone.ip}`));
    held[0]?.end('late');
    expect([(await written).body.toString(), total()]).toEqual(['late', 1]);
  });

  test('is still used when all others have failed too', async () => {
    open({ probeTimeoutMs: 20 });
    for (const zone of servers.zones) zone.isSilent = true;
    const first = write().catch(() => undefined);
    await until('three drops', () => events.length === 3);
    for (const zone of servers.zones) zone.isSilent = false;
    expect((await write()).statusCode).toBe(200);
    await pool.close();
    await first;
  });
});

describe('a load balancer with a lost target', () => {
  test('gets an unanswered idempotent request again on another address', async () => {
    open({ hedgeAfterMs: 1 });
    const held = holdRequests();
    const response = read();
    await until('all attempts', () => held.length === 3);
    held[1]?.end('second');
    expect([(await response).body.toString(), counts()]).toEqual(['second', [1, 1, 1]]);
    await until('the others to be cancelled', () => held[0]?.destroyed === true && held[2]?.destroyed === true);
  });

  test.each([502, 503, 504])('has its own %i retried for idempotent requests only', async (statusCode) => {
    open();
    failAll(statusCode, 'text/html');
    expect([(await write()).statusCode, total()]).toEqual([statusCode, 1]);
    expect([(await read()).statusCode, total()]).toEqual([statusCode, 4]);
  });

  test('does not exhaust the retry budget while a third of the requests reach that target', async () => {
    open();
    const lost = new Set(Array.from({ length: 50 }, (_, index) => `/${3 * index}`));
    for (const zone of servers.zones)
      zone.handle = ({ url = '' }, response) => response.writeHead(lost.delete(url) ? 504 : 200).end();
    let sent = 0;
    expect(await inSequence(150, () => read(`/${sent++}`))).toEqual(Array(150).fill(200));
    expect(total()).toBe(200);
  });

  test('has a reset connection retried for idempotent requests only', async () => {
    open();
    for (const zone of servers.zones) zone.handle = (request) => request.socket.resetAndDestroy();
    await expect(write()).rejects.toMatchObject({ code: 'ECONNRESET' });
    expect(total()).toBe(1);
    await expect(read()).rejects.toMatchObject({ code: 'ECONNRESET' });
    expect(total()).toBe(4);
  });
});

describe('an overloaded service', () => {
  test('does not get a request again that it has refused', async () => {
    open();
    failAll(503, 'application/json; charset=utf-8');
    await inSequence(5, read);
    expect([total(), events]).toEqual([5, []]);
  });

  test('gets ten retries in all, and one more for two prompt responses', async () => {
    open();
    failAll(504, 'text/html');
    await inSequence(30, read);
    expect(total()).toBe(40);
    failAll(200, 'application/json');
    await inSequence(3, read);
    failAll(504, 'text/html');
    await inSequence(5, read);
    expect(total()).toBe(49);
  });

  test('that is slow gets no more than ten extra requests, and none fails', async () => {
    let retries = 0;
    open({ hedgeAfterMs: 1, onRetry: () => (retries += 1) });
    for (const zone of servers.zones) zone.handle = (_request, response) => setTimeout(() => response.end(), 150);
    const responses = await Promise.all(Array.from({ length: 24 }, () => read()));
    expect(responses.filter(({ statusCode }) => statusCode === 200)).toHaveLength(24);
    expect(retries).toBeLessThanOrEqual(10);
    expect(total()).toBeLessThanOrEqual(34);
    expect(events).toEqual([]);
  });

  test('fails sent and waiting requests at their deadline', async () => {
    open({ connections: 1, timeoutMs: 50 });
    holdRequests();
    const results = await Promise.allSettled([write(), write()]);
    expect(results).toMatchObject([{ reason: { name: 'RequestTimedOut' } }, { reason: { name: 'RequestTimedOut' } }]);
  });
});

describe('DNS', () => {
  test('adds and removes addresses', async () => {
    listed = [a];
    open({ probeIntervalMs: 5 });
    await read();
    listed = [c];
    await until('the new address', async () => (await read()).body.includes('127.0.0.13'));
    await until('the old connections to close', () => a.sockets.size === 0);
    expect(b.paths).toEqual([]);
  });

  test('that fails leaves the known addresses in use', async () => {
    let lookups = 0;
    const resolve = async () => (++lookups === 1 ? [a.ip] : lookups % 2 === 0 ? [] : Promise.reject(new Error('down')));
    open({ probeIntervalMs: 2, resolve });
    await read();
    await until('failed lookups', () => lookups > 3);
    expect((await read()).statusCode).toBe(200);
  });

  test('that fails at the start fails the request with its error, and is asked again by the next', async () => {
    listed = [];
    open();
    await expect(read()).rejects.toThrow('service.test has no address');
    listed = [a];
    expect((await read()).statusCode).toBe(200);
  });
});

test('closing rejects sent, waiting and later requests', async () => {
  open({ connections: 1 });
  const held = holdRequests();
  const pending = Promise.allSettled([read(), read()]);
  await until('the request', () => held.length === 1);
  await pool.close();
  expect(await pending).toMatchObject([{ status: 'rejected' }, { status: 'rejected' }]);
  await expect(read()).rejects.toThrow('is closed');
  await until('the connection to close', () => servers.zones.every(({ sockets }) => sockets.size === 0));
});
