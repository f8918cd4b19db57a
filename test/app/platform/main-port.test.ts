/** Tests the main port of a box, with the other services in the same process and behind the forwarder. */

import { once } from 'node:events';
import { createServer, type RequestListener, type Server } from 'node:http';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { afterEach, describe, expect, test } from '@jest/globals';
import { limitConnections } from '../../../app/platform/http/connection-limit.ts';
import { forwardingOf } from '../../../app/platform/http/forwarding.ts';
import { createHttpServer } from '../../../app/platform/http/http-server.ts';
import { until } from '../../../tools/waiting.ts';
import { SILENT } from '../../support/store-fixture.ts';
import { sendTinyChunks } from '../../support/tiny-chunks.ts';

const CONNECTIONS_MAX = 1024;
const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

const portOf = (server: Server) => (server.address() as AddressInfo).port;
const echo =
  (name: string): RequestListener =>
  (request, response) =>
    void text(request).then(
      (body) => response.end(`${name} ${request.url} ${body.length}`),
      () => undefined,
    );

async function serve(listener: RequestListener): Promise<Server> {
  const server = createServer(listener);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  cleanups.push(() => server.close().closeAllConnections());
  return server;
}

async function start(
  isForwarded: boolean,
  { storage = echo('storage'), pathPrefix = '', requestTimeoutMs = 30_000, bodyBytesMax = 100 } = {},
) {
  const tokens = echo('tokens');
  const tokenServer = await serve(tokens);
  const storageServer = await serve(storage);
  const originOf = (server: Server) => `http://127.0.0.1:${portOf(server)}`;
  const sharing = isForwarded
    ? forwardingOf({ tokenserver: originOf(tokenServer), syncstorage: originOf(storageServer), pathPrefix }, SILENT)
    : { tokenserver: tokens, syncstorage: storage, pathPrefix, log: SILENT };
  const app = createHttpServer({ bodyBytesMax, drainMs: 0, requestTimeoutMs, sharing });
  const slowWork = Promise.withResolvers<string>();
  app.get('/slow', () => slowWork.promise);
  app.all('/*', async ({ url }) => `owner ${url}`);
  await app.listen({ host: '127.0.0.1', port: 0 });
  cleanups.push(
    () => app.close(),
    () => app.server.closeAllConnections(),
  );
  const url = originOf(app.server);
  const open = async (sent = '') => {
    const socket = connect(portOf(app.server), '127.0.0.1').on('error', () => undefined);
    cleanups.push(() => socket.destroy());
    await once(socket, 'connect');
    socket.write(sent);
    return socket;
  };
  const get = async (path: string) => (await fetch(url + path)).text();
  return { app, url, open, get, storageServer, slowWork };
}

const head = (line: string, length = 0) =>
  `${line} HTTP/1.1\r\nhost: a\r\ncontent-type: text/plain\r\ncontent-length: ${length}\r\n\r\n`;
const nextData = async (socket: Socket) => String((await once(socket, 'data'))[0]);

describe.each([
  ['in one process', false],
  ['with forwarding', true],
])('%s', (_name, isForwarded) => {
  test.each([
    ['', '/1.0/sync/1.5', 'tokens'],
    ['', '/1.5/1/storage/1.0/a?x=1', 'storage'],
    ['', '/rewritten/1.5/1/info/collections', 'storage'],
    ['', '/v1/account/status?next=/1.5/', 'owner'],
    ['', '/1.50/a', 'owner'],
    ['', '/7/storage/meta/global', 'storage'],
    ['/sync', '/sync/1.0/sync/1.5', 'tokens'],
    ['', '/token/1.0/sync/1.5', 'tokens'],
    ['/sync', '/sync/token/1.0/sync/1.5', 'tokens'],
    ['/sync', '/1.5/1', 'storage'],
    ['/api/1.0', '/api/1.0/v1/jwks', 'owner'],
    ['/api/1.0', '/api/1.0/1.5/1', 'storage'],
  ])('with the prefix %j, %s goes unchanged to the %s', async (pathPrefix, path, service) => {
    const { get } = await start(isForwarded, { pathPrefix });
    expect((await get(path)).split(' ', 2)).toEqual([service, path]);
  });

  test("the owner's body limit does not apply to storage", async () => {
    const { url } = await start(isForwarded);
    const post = (path: string) => fetch(url + path, { method: 'POST', body: 'x'.repeat(2_500_000) });
    expect(await (await post('/1.5/1')).text()).toBe('storage /1.5/1 2500000');
    expect((await fetch(`${url}/v1/a`, { method: 'POST', body: 'x'.repeat(101) })).status).toBe(413);
  });

  test("the owner's timeout for a body does not apply to storage", async () => {
    const { open } = await start(isForwarded, { requestTimeoutMs: 200 });
    const upload = await open(head('POST /1.5/1', 1));
    const login = await open(head('POST /v1/account/login', 1));
    expect(await nextData(login)).toMatch(/^HTTP\/1.1 400 /);
    upload.write('x');
    expect(await nextData(upload)).toContain('storage /1.5/1 1');
  });

  test('a client can finish an upload that was rejected early, and reuse its connection', async () => {
    const { open } = await start(isForwarded, { storage: (_request, response) => response.writeHead(401).end() });
    const socket = await open(head('POST /1.5/1', 2_000_000));
    expect(await nextData(socket)).toMatch(/^HTTP\/1.1 401 /);
    let received = '';
    socket.on('data', (data) => (received += data)).write('x'.repeat(2_000_000) + head('GET /a'));
    await until('the second response', () => received.includes('owner /a'));
  });

  test('a client that is still sending gets a rejection that closes its connection, and the rest is not read', async () => {
    const storage: RequestListener = (_request, response) => response.writeHead(413, { connection: 'close' }).end('17');
    const { app, open, storageServer } = await start(isForwarded, { storage });
    limitConnections(storageServer, () => undefined, CONNECTIONS_MAX);
    const accepted: Socket[] = [];
    app.server.on('connection', (socket) => accepted.push(socket));
    const piece = Buffer.alloc(50_000);
    for (let count = 0; count < 10; count += 1) {
      const socket = await open(head('POST /1.5/1', 100_000_000));
      Readable.from(Array(2000).fill(piece)).pipe(socket);
      expect(await nextData(socket)).toMatch(/^HTTP\/1.1 413 /);
      expect(accepted.at(-1)?.destroyed).toBe(false);
    }
    await until('the connections to close', () => accepted.every(({ destroyed }) => destroyed));
    expect(Math.max(...accepted.map(({ bytesRead }) => bytesRead))).toBeLessThan(50_000_000);
  }, 60_000);

  test.each([
    ['a fragment', 'GET /a#/1.5/', '', 'owner'],
    ['a host name like a version', 'GET http://1.5/a', '', 'owner'],
    ['an absolute URL', 'GET http://a/1.5/1', '', 'storage'],
    ['a trailer without chunks', 'GET /1.5/1', 'trailer: x\r\n', 'storage /1.5/1 0'],
    ['too many headers', 'GET /1.5/1', 'x: y\r\n'.repeat(130), 'HTTP/1.1 431'],
  ])('handles %s', async (_what, line, headers, expected) => {
    const { open } = await start(isForwarded);
    const socket = await open(`${line} HTTP/1.1\r\nhost: a\r\nconnection: close\r\n${headers}\r\n`);
    expect(await text(socket)).toContain(expected);
  });

  test('only storage may get a body in hundreds of chunks', async () => {
    const { open } = await start(isForwarded, { bodyBytesMax: 1000 });
    const post = async (path: string, chunks: number, ending = '') => {
      const headers = 'host: a\r\nconnection: close\r\ncontent-type: text/plain\r\ntransfer-encoding: chunked';
      const socket = await open(`POST ${path} HTTP/1.1\r\n${headers}\r\n\r\n`);
      const response = text(socket).catch(() => '');
      await sendTinyChunks(socket, chunks);
      socket.write(ending);
      return response;
    };
    expect(await post('/v1/a', 128, '0\r\n\r\n')).toContain('owner');
    expect(await post('/1.5/1', 500, '0\r\n\r\n')).toContain('storage /1.5/1 500');
    expect([await post('/v1/a', 500), await post('/1.0/a', 500)]).toEqual(['', '']);
  });

  test('an HTTP/1.0 client gets a streamed response without chunks', async () => {
    const storage: RequestListener = (_request, response) => void response.write('a', () => response.end('b'));
    const { open } = await start(isForwarded, { storage });
    expect(await text(await open('GET /1.5/1 HTTP/1.0\r\nhost: a\r\n\r\n'))).toMatch(/\r\n\r\nab$/);
  });

  test('a response that breaks off is an error for the client', async () => {
    const storage: RequestListener = (_request, response) => void response.write('a', () => response.destroy());
    const { get } = await start(isForwarded, { storage });
    await expect(get('/1.5/1')).rejects.toThrow('terminated');
  });

  test.each([
    ['idle connections', ''],
    ['stalled headers', 'GET /1.5/1 HTTP/1.1\r\n'],
    ['stalled logins', head('POST /v1/account/login', 50)],
    ['stalled token requests', head('POST /1.0/sync/1.5', 50)],
  ])(
    'a flood of %s ends no request in progress, and keeps out no new one',
    async (_what, sent) => {
      const { app, open, get, slowWork } = await start(isForwarded);
      let requests = 0;
      app.server.on('request', () => (requests += 1));
      const upload = await open(head('POST /1.5/1', 1));
      const slow = get('/slow');
      await until('both requests', () => requests === 2);
      let closed = 0;
      for (let count = 0; count < CONNECTIONS_MAX + 50; count += 1)
        (await open(sent)).resume().on('close', () => (closed += 1));
      await until('the evictions', () => closed === 52);
      slowWork.resolve('done');
      upload.write('x');
      expect(await nextData(upload)).toContain('storage /1.5/1 1');
      expect([await slow, await get('/a'), await get('/1.0/a')]).toEqual(['done', 'owner /a', 'tokens /1.0/a 0']);
    },
    60_000,
  );
});

test('a service that is down gets its clients a 503 with Retry-After', async () => {
  const { url, storageServer } = await start(true);
  await once(storageServer.close(), 'close');
  const { status, headers } = await fetch(`${url}/1.5/1`, { method: 'POST', body: 'x'.repeat(2_000_000) });
  expect([status, headers.get('retry-after')]).toEqual([503, '10']);
});

test('without a storage service, its paths get 503, because a 404 would make Firefox wipe its data', async () => {
  const sharing = { tokenserver: undefined, syncstorage: undefined, pathPrefix: '', log: SILENT };
  const app = createHttpServer({ bodyBytesMax: 1, drainMs: 0, sharing });
  const url = await app.listen({ host: '127.0.0.1', port: 0 });
  cleanups.push(() => app.close());
  expect((await fetch(`${url}/1.5/7/info/collections`)).status).toBe(503);
  expect((await fetch(`${url}/1.0/sync/1.5`)).status).toBe(404);
});

test('a forwarded request ends when its client leaves', async () => {
  const { open, storageServer } = await start(true);
  const arrived = once(storageServer, 'request');
  const socket = await open(head('POST /1.5/1', 1));
  const [, response] = await arrived;
  socket.destroy();
  await once(response, 'close');
  expect(response.writableEnded).toBe(false);
});
