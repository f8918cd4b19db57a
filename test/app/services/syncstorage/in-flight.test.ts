/** The bounds on connections, requests and bytes in flight: they hold, and lock nobody else out. */

import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { connect, type Socket } from 'node:net';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { listeningPort } from '../../../../app/platform/http/http-server.ts';
import { createAdmission } from '../../../../app/services/syncstorage/in-flight.ts';
import { until } from '../../../../tools/waiting.ts';
import { testOnLinux } from '../../../support/linux-only.ts';
import { sendTinyChunks } from '../../../support/tiny-chunks.ts';
import { authorizationOf, openStorageService, type StorageService, tokenOf } from './support/storage-service.ts';

const MIB = 1_048_576;

describe('admission', () => {
  let evicted: number[];
  let admit: (uid: number) => ReturnType<ReturnType<typeof createAdmission>>;
  beforeEach(() => {
    const admission = createAdmission();
    evicted = [];
    admit = (uid) => admission(uid, () => evicted.push(uid));
  });

  test("a request has siblings only while the same user's other requests are in flight", () => {
    const first = admit(1);
    const ofAnother = admit(2);
    const second = admit(1);
    expect([first, ofAnother, second].map((slot) => slot.userHasOtherRequests())).toEqual([true, false, true]);
    first.release();
    expect(second.userHasOtherRequests()).toBe(false);
  });

  test('a user holds at most 6 MiB, and has them back when a request ends', () => {
    const first = admit(1);
    first.markWaiting(6 * MIB);
    expect(() => admit(1).markWaiting(MIB)).toThrow('more than 6291456 bytes');
    first.release();
    first.markWaiting(6 * MIB);
    admit(1).markWaiting(6 * MIB);
    expect(evicted).toEqual([]);
  });

  test('beyond 16 MiB, the large request that has waited longest for its client is ended', () => {
    admit(1).markWaiting(1000);
    const working = admit(2);
    working.markWaiting(3 * MIB);
    working.markProcessing();
    for (const uid of [3, 4, 5]) admit(uid).markWaiting(6 * MIB);
    expect(evicted).toEqual([3]);
  });

  test('when all bytes are being worked on, a large request is rejected and a small one admitted', () => {
    for (const slot of [1, 2, 3, 4].map(admit)) {
      slot.markWaiting(4 * MIB);
      slot.markProcessing();
    }
    expect(() => admit(5).markWaiting(MIB)).toThrow('more than 16777216 bytes');
    admit(5).markWaiting(1000);
    expect(evicted).toEqual([]);
  });

  test('while 128 requests are in flight, a user gets 16', () => {
    for (let index = 0; index < 128; index += 1) admit(1);
    for (let index = 0; index < 16; index += 1) admit(2);
    for (const uid of [1, 2]) expect(() => admit(uid)).toThrow('16 or more requests in flight');
  });

  test('the 257th request ends the one that has waited longest', () => {
    for (let uid = 1; uid <= 257; uid += 1) admit(uid).markWaiting(0);
    expect(evicted).toEqual([1]);
  });

  test('users who hold the most bytes lose their requests first, not an older slow upload', () => {
    admit(1).markWaiting(100_000);
    for (const uid of [2, 3, 4, 2, 3]) admit(uid).markWaiting(6 * MIB);
    expect(evicted).toEqual([2, 3, 4]);
  });

  test('a new upload outlasts older requests that are slightly smaller', () => {
    for (const uid of [1, 2, 3]) admit(uid).markWaiting(4 * MIB - 1);
    for (const uid of [4, 5]) admit(uid).markWaiting(4 * MIB);
    expect(evicted).toEqual([1]);
  });

  test('users who have the most requests lose theirs first, not an older slow upload', () => {
    admit(1).markWaiting(1000);
    for (let index = 0; index < 256; index += 1) admit(2 + (index % 32)).markWaiting(0);
    expect(evicted).toEqual([2]);
  });
});

describe('on real connections', () => {
  let service: StorageService;
  let lines: string[];
  let sockets: Socket[];
  beforeEach(async () => {
    lines = [];
    sockets = [];
    const secrets = { current: { id: 'dbwriter-1', key: 'ef'.repeat(32) } };
    service = openStorageService({ lines, serviceCalls: { url: 'http://127.0.0.1:8000', secrets } });
    await service.app.listen({ host: '127.0.0.1', port: 0 });
  });
  afterEach(async () => {
    for (const socket of sockets) socket.destroy();
    await service.close();
  });

  const open = async (text: string, localAddress = '127.0.0.1') => {
    const port = listeningPort(service.app);
    const socket = connect({ host: '127.0.0.1', port, localAddress }).on('error', () => undefined);
    sockets.push(socket);
    await once(socket, 'connect');
    socket.write(text);
    return socket;
  };
  const signed = (method: string, uid: number, path: string) => {
    const resource = `/1.5/${uid}${path}`;
    const authorization = authorizationOf(tokenOf({ uid }), { method, resource });
    return `${method} ${resource} HTTP/1.1\r\nhost: a\r\nauthorization: ${authorization}\r\n`;
  };
  const unfinishedUpload = (uid: number) => open(`${signed('POST', uid, '/storage/tabs')}content-length: 2\r\n\r\n[`);
  const responseOf = async (socket: Socket) => String((await once(socket, 'data'))[0]);
  const statusOf = async (uid: number) => (await service.user(uid)('GET', '/info/collections')).status;
  const logs = (text: string) => until(`a log line with ${text}`, () => lines.join('').includes(text));

  test.each([
    ['/1.5/7/nothing', 404],
    ['/nothing', 404],
    ['/1.5/7/storage/tabs', 401],
    ['/v1/usage', 401],
  ])('POST %s without a token gets %d before its body is sent', async (path, status) => {
    const socket = await open(
      `POST ${path} HTTP/1.1\r\nhost: a\r\ncontent-type: application/json\r\ncontent-length: 9000\r\n\r\n`,
    );
    expect(await responseOf(socket)).toMatch(`HTTP/1.1 ${status}`);
  });

  test("a user's 129th request gets 503 with Retry-After until one ends, and others are served", async () => {
    for (let index = 0; index < 128; index += 1) await unfinishedUpload(7);
    await until('the bound', async () => (await statusOf(7)) === 503);
    expect(await responseOf(await unfinishedUpload(7))).toMatch(/^HTTP\/1.1 503.*retry-after: 10\r\n/s);
    expect(await statusOf(8)).toBe(200);
    sockets[0]?.destroy();
    await until('a free slot', async () => (await statusOf(7)) === 200);
  });

  test('100 parallel uploads of one user are all stored', async () => {
    const ids = Array.from({ length: 100 }, (_, index) => `r${index}`);
    await Promise.all(ids.map((id) => service.user(7)('PUT', `/storage/tabs/${id}`, { body: {} })));
    expect((await service.user(7)('GET', '/info/collection_counts')).text).toBe('{"tabs":100}');
  });

  test('queued uploads count toward the bound after their clients disconnect', async () => {
    await service.user(7)('PUT', '/storage/tabs/a', { body: {} });
    // A commit that holds the user's turn until the trigger is dropped.
    service.database.exec(`INSERT INTO batchRecords (batch, id) VALUES ('b', 'a');
      INSERT INTO batches (id, uid, collection, startedAt, records, bytes) VALUES ('b', 7, 'tabs', 1, 1, 0);
      CREATE TRIGGER endless AFTER DELETE ON batchRecords BEGIN INSERT INTO batchRecords (batch, id) VALUES ('b', 'a'); END`);
    service.writer.commitBatch({ uid: 7, collection: 'tabs' }, 'b');
    const blocked = statusOf(7);
    const body = JSON.stringify({ payload: 'x'.repeat(2_600_000) });
    const upload = `${signed('PUT', 7, '/storage/tabs/large')}content-length: ${body.length}\r\n\r\n${body}`;
    const received = async () => {
      const arriving = once(service.app.server, 'request');
      const socket = await open(upload);
      const [request] = (await arriving) as [IncomingMessage];
      await until('the whole upload', () => request.readableEnded);
      return { socket, request };
    };
    for (let index = 0; index < 2; index += 1) {
      const { socket, request } = await received();
      socket.destroy();
      await until('the disconnection', () => request.socket.closed);
    }
    const third = responseOf((await received()).socket);
    service.database.exec('DROP TRIGGER endless');
    expect([await blocked, await third]).toEqual([200, expect.stringMatching('HTTP/1.1 503')]);
    expect((await service.user(7)('GET', '/storage/tabs')).json).toEqual(['a']);
    expect(await responseOf(await open(upload))).toMatch('HTTP/1.1 200');
  });

  test('an upload that stalls gets 503', async () => {
    service.app.server.timeout = 200;
    expect(await responseOf(await unfinishedUpload(7))).toMatch(/^HTTP\/1.1 503.*connection: close/is);
    await logs('sent or read nothing');
  });

  test('a response that is not read is ended', async () => {
    const body = { payload: 'x'.repeat(2_600_000) };
    for (let index = 0; index < 14; index += 1) await service.user(7)('PUT', `/storage/tabs/r${index}`, { body });
    service.app.server.timeout = 200;
    const socket = await open(`${signed('GET', 7, '/storage/tabs?full=1')}\r\n`);
    await logs('sent or read nothing');
    await new Promise((resolve) => socket.resume().once('close', resolve));
    expect(socket.bytesRead).toBeLessThan(14 * 2_600_000);
  });

  test('a body in tiny chunks is rejected', async () => {
    const arriving = once(service.app.server, 'request');
    const socket = await open(`${signed('POST', 7, '/storage/tabs')}transfer-encoding: chunked\r\n\r\n`);
    const response = responseOf(socket);
    await arriving;
    await sendTinyChunks(socket, 20_001);
    expect(await response).toMatch(/^HTTP\/1.1 400.*connection: close/is);
  });

  test('a connection with many pipelined requests is closed, and its slots are free again', async () => {
    let parsed = 0;
    service.app.server.on('request', () => {
      parsed += 1;
    });
    const socket = await open(`${signed('GET', 7, '/info/collections')}\r\n`.repeat(40));
    await new Promise((resolve) => socket.resume().once('close', resolve));
    await logs('pipelined');
    expect([parsed, await statusOf(7)]).toEqual([5, 200]);
  });

  test('finished requests count toward neither the pipelining limit nor the in-flight limit', async () => {
    let received = '';
    const socket = (await open('')).on('data', (chunk) => {
      received += chunk;
    });
    // The first response of each round is written at once, and the other three are queued behind it.
    for (let round = 1; round <= 130; round += 1) {
      socket.write(`${signed('GET', 7, '/info/collections')}\r\n`.repeat(4));
      while (received.split('HTTP/1.1 ').length <= 4 * round) await once(socket, 'data');
    }
    expect(received.match(/HTTP\/1.1 200/g)).toHaveLength(520);
  });

  test('the 513th connection closes the longest idle one, but no upload', async () => {
    const upload = await unfinishedUpload(7);
    const idle = await open('GET /__lbheartbeat__ HTTP/1.1\r\nhost: a\r\n\r\n');
    await responseOf(idle);
    const closed = once(idle, 'close');
    for (let index = 0; index < 511; index += 1) await open('');
    await closed;
    upload.write(']');
    expect(await responseOf(upload)).toMatch('HTTP/1.1 200');
  });

  // Only Linux has a second loopback address by default.
  testOnLinux('an address that opens many connections loses its own, not those of others', async () => {
    const other = await open('', '127.0.0.2');
    for (let index = 0; index < 512; index += 1) await open('');
    await until('a closed connection', () => sockets.some((socket) => socket.resume().closed));
    expect(sockets.findIndex((socket) => socket.closed)).toBe(1);
    other.write(`${signed('GET', 7, '/info/collections')}\r\n`);
    expect(await responseOf(other)).toMatch('HTTP/1.1 200');
  });

  test('the limits on connections and buffered bytes can be configured', async () => {
    await service.close();
    service = openStorageService({ lines, limits: { connectionsMax: 2, bufferBytesMax: 100_000 } });
    await service.app.listen({ host: '127.0.0.1', port: 0 });
    const body = { payload: 'x'.repeat(200_000) };
    expect((await service.user(7)('PUT', '/storage/tabs/a', { body })).status).toBe(503);
    for (let index = 0; index < 3; index += 1) await open('');
    await logs('2 connections are open');
  });

  test('bytes that are not HTTP are logged', async () => {
    expect(await responseOf(await open('hello\r\n\r\n'))).toMatch('HTTP/1.1 400');
    await logs('malformed');
  });
});
