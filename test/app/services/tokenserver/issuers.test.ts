/** Tests issuer key discovery and trust, with well-behaved and hostile issuers. */

import { createServer, type RequestListener, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { Agent, MockAgent } from 'undici';
import { createAssertionKey } from '../../../../app/domain/browserid/assertion-maker.ts';
import { HOUR_MS } from '../../../../app/platform/durations.ts';
import { createGuardedAgent } from '../../../../app/platform/http/guarded-agent.ts';
import {
  createIssuers,
  type IssuersOptions,
  IssuerUnavailable,
} from '../../../../app/services/tokenserver/proofs/issuers.ts';
import { until } from '../../../../tools/waiting.ts';
import { withFakeAbortTimeouts } from '../../../support/fake-timers.ts';

const KEY = createAssertionKey().publicKey;

const servers: Server[] = [];
let agent: Agent;
let clock: number;
beforeEach(() => {
  agent = new Agent({ maxResponseSize: 65_536 });
  clock = 1;
});
afterEach(async () => {
  await agent.destroy();
  for (const server of servers.splice(0)) server.close().closeAllConnections();
});

async function serve(handler: RequestListener): Promise<string> {
  const server = createServer(handler);
  servers.push(server);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}
const documentOf =
  (document: unknown): RequestListener =>
  (_request, response) =>
    response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(document));
const issuersAt = (url: string, options: Partial<IssuersOptions> = {}) => {
  const host = new URL(url).host;
  const none = { known: new Map(), any: false, agent, guardedAgent: agent, now: () => clock };
  return { host, issuers: createIssuers({ trusted: new Map([[host, url]]), ...none, ...options }) };
};

test('reads both key fields, shares concurrent fetches and caches for an hour', async () => {
  let asked = 0;
  const url = await serve((request, response) => {
    asked += 1;
    documentOf({ 'public-key': KEY, keys: [{ kty: 'oct' }, KEY] })(request, response);
  });
  const { host, issuers } = issuersAt(url);
  const answers = await Promise.all(Array.from({ length: 20 }, () => issuers.keysOf(host)));
  expect(answers[0]).toEqual([JSON.stringify(KEY), JSON.stringify(KEY)]);
  clock += HOUR_MS - 1;
  await issuers.keysOf(host);
  expect(asked).toBe(1);
  clock += 2;
  await issuers.keysOf(host);
  expect(asked).toBe(2);
});

test('uses stale keys while the issuer is down', async () => {
  let isDown = false;
  const url = await serve((request, response) => {
    if (isDown) response.writeHead(500).end();
    else documentOf({ keys: [KEY] })(request, response);
  });
  const { host, issuers } = issuersAt(url);
  await issuers.keysOf(host);
  isDown = true;
  clock += 24 * HOUR_MS;
  expect(await issuers.keysOf(host)).toHaveLength(1);
});

test('a disabled issuer has no keys', async () => {
  const { host, issuers } = issuersAt(await serve(documentOf({ disabled: true, keys: [KEY] })));
  expect(await issuers.keysOf(host)).toEqual([]);
});

describe('an issuer is reported unavailable within the timeout, and retried after 30 s, when it', () => {
  const hostile: readonly (readonly [string, RequestListener])[] = [
    [
      'sends a huge body',
      (_request, response) => response.writeHead(200, { 'content-type': 'application/json' }).end('x'.repeat(1e6)),
    ],
    [
      'sends a body that never ends',
      (_request, response) => {
        response.writeHead(200, { 'content-type': 'application/json' });
        const timer = setInterval(() => response.write(' '), 50);
        response.on('close', () => clearInterval(timer));
      },
    ],
    ['sends nothing', () => undefined],
    [
      'sends the wrong content type',
      (_request, response) => response.writeHead(200, { 'content-type': 'text/html' }).end('{}'),
    ],
    [
      'sends invalid JSON',
      (_request, response) => response.writeHead(200, { 'content-type': 'application/json' }).end('{'),
    ],
    ['sends a redirect', (_request, response) => response.writeHead(302, { location: 'http://127.0.0.1/' }).end()],
    ['sends keys that are not an array', documentOf({ keys: 5 })],
    ['breaks the connection', (request) => request.socket.destroy()],
  ];
  const hanging = ['sends a body that never ends', 'sends nothing'];
  test.each(hostile)('%s', (what, handler) =>
    withFakeAbortTimeouts(async ({ requestedMs, expire }) => {
      let asked = 0;
      const url = await serve((request, response) => {
        asked += 1;
        handler(request, response);
        // Late enough for the client to be reading the body; any other moment must give the same result.
        if (hanging.includes(what)) setTimeout(expire, 100);
      });
      const { host, issuers } = issuersAt(url);
      await expect(issuers.keysOf(host)).rejects.toThrow(IssuerUnavailable);
      await expect(issuers.keysOf(host)).rejects.toThrow(IssuerUnavailable);
      expect({ asked, requestedMs }).toEqual({ asked: 1, requestedMs: [5000] });
      clock += 30_001;
      issuers.keysOf(host).catch(() => undefined);
      await until('a second request', () => asked === 2);
    }),
  );
});

describe('issuer trust', () => {
  test('configured issuers are trusted for all hosts, and others for none', async () => {
    const { host, issuers } = issuersAt('http://127.0.0.1:1');
    expect(await issuers.isTrustedFor(host, 'example.org')).toBe(true);
    expect(await issuers.isTrustedFor('example.org', 'example.org')).toBe(false);
  });

  test('an issuer with a preconfigured key is trusted only for its own users, without a fetch', async () => {
    const known = new Map([['loadtest.local', ['key']]]);
    const { issuers } = issuersAt('http://127.0.0.1:1', { known });
    expect(await issuers.keysOf('loadtest.local')).toEqual(['key']);
    expect(await issuers.isTrustedFor('loadtest.local', 'loadtest.local')).toBe(true);
    expect(await issuers.isTrustedFor('loadtest.local', 'example.org')).toBe(false);
  });

  test('with any issuer allowed, hosts certify their own users and may delegate a limited number of times', async () => {
    const mock = new MockAgent();
    mock.disableNetConnect();
    const publish = (host: string, document: unknown) =>
      mock
        .get(`https://${host}`)
        .intercept({ path: '/.well-known/browserid' })
        .reply(200, JSON.stringify(document), { headers: { 'content-type': 'application/json' } });
    publish('a.example', { authority: 'b.example' });
    publish('b.example', { authority: 'c.example' });
    publish('c.example', { keys: [KEY] });
    for (let n = 0; n < 10; n += 1) publish(`${n}.example`, { authority: `${n + 1}.example` });
    publish('round.example', { authority: 'round.example' });
    const { issuers } = issuersAt('http://127.0.0.1:1', { any: true, guardedAgent: mock });
    expect(await issuers.isTrustedFor('z.example', 'z.example')).toBe(true);
    expect(await issuers.isTrustedFor('c.example', 'a.example')).toBe(true);
    expect(await issuers.isTrustedFor('a.example', 'c.example')).toBe(false);
    expect(await issuers.isTrustedFor('6.example', '0.example')).toBe(true);
    expect(await issuers.isTrustedFor('7.example', '0.example')).toBe(false);
    expect(await issuers.isTrustedFor('x.example', 'round.example')).toBe(false);
    await mock.close();
  });

  test('never connects to a client-supplied host with a private address', async () => {
    const guardedAgent = createGuardedAgent({
      connectionsMax: 1,
      timeoutMs: 30_000,
      responseBytesMax: 1000,
      allowPrivate: false,
    });
    const { issuers } = issuersAt('http://127.0.0.1:1', { any: true, guardedAgent });
    const { port } = new URL(await serve(documentOf({ keys: [KEY] })));
    let connections = 0;
    servers.at(-1)?.on('connection', () => {
      connections += 1;
    });
    for (const host of [`localhost:${port}`, `127.0.0.1:${port}`])
      await expect(issuers.keysOf(host)).rejects.toThrow(IssuerUnavailable);
    expect(connections).toBe(0);
    await guardedAgent.destroy();
  });
});
