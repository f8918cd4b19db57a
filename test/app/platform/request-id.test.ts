/** Tests that request ids propagate across services and cannot be set by clients. */

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as wait } from 'node:timers/promises';
import { afterEach, expect, test } from '@jest/globals';
import { createHttpServer, listeningPort } from '../../../app/platform/http/http-server.ts';
import { currentRequestId, withRequestId } from '../../../app/platform/http/request-id.ts';
import { createLogger } from '../../../app/platform/log/log.ts';
import { createServiceCaller } from '../../../app/platform/service-call/caller.ts';
import { requireSignedCalls } from '../../../app/platform/service-call/verifier.ts';
import { until } from '../../../tools/waiting.ts';

const SECRETS = { current: { id: 'webhead-1', key: 'aa'.repeat(32) } };
const HOST = '127.0.0.1';

const closing: (() => Promise<unknown>)[] = [];
afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close();
});

interface Line {
  readonly service: string;
  readonly requestId?: string;
  readonly uid?: string;
  readonly msg: string;
}

/** Starts a front service that calls a back service. Both log during and after each request. */
async function startServices() {
  const lines: Line[] = [];
  const logOf = (service: string) => createLogger({ service, write: (line) => void lines.push(JSON.parse(line)) });
  const port = await freePort();
  const [front, back] = ['front', 'back'].map((service) => {
    const log = logOf(service);
    const app = createHttpServer({ bodyBytesMax: 1000, drainMs: 0 });
    app.addHook('onResponse', (request, _reply, done) => {
      log.info({ uid: (request.body as { uid: string } | undefined)?.uid }, 'answered');
      done();
    });
    return { app, log };
  });
  if (front === undefined || back === undefined) throw new Error('expected two services');
  const url = `http://${HOST}:${port}`;
  const caller = createServiceCaller({ url, secrets: SECRETS, connectionsMax: 4, callsMax: 100, timeoutMs: 10_000 });
  requireSignedCalls(back.app, { url, callers: { webhead: SECRETS }, now: Date.now });
  back.app.post('/', async (request) => {
    await wait(1);
    back.log.info(request.body as { uid: string }, 'stored');
    return {};
  });
  front.app.post('/', async (request) => {
    await wait(1);
    front.log.info(request.body as { uid: string }, 'asked');
    await caller.call('/', request.body);
    front.log.info(request.body as { uid: string }, 'stored');
    return {};
  });
  await back.app.listen({ host: HOST, port });
  await front.app.listen({ host: HOST, port: 0 });
  closing.push(
    () => back.app.close(),
    () => caller.close(),
    () => front.app.close(),
  );
  return { lines, frontUrl: `http://${HOST}:${listeningPort(front.app)}`, backUrl: url };
}

async function freePort(): Promise<number> {
  const server = createServer().listen(0, HOST);
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  server.close();
  await once(server, 'close');
  return port;
}

const send = (url: string, uid: string) =>
  fetch(url, {
    method: 'POST',
    body: JSON.stringify({ uid }),
    headers: { 'content-type': 'application/json', 'x-request-id': 'chosen-by-a-client' },
  });

test("all of a request's log lines share one unique id across services", async () => {
  const { lines, frontUrl } = await startServices();
  const uids = Array.from({ length: 20 }, (_, number) => `uid-${number}`);
  await Promise.all(uids.map((uid) => send(frontUrl, uid)));
  await until('all lines', () => lines.length === 5 * uids.length);
  const idsOf = (uid: string) => new Set(lines.filter((line) => line.uid === uid).map(({ requestId }) => requestId));
  const ids = uids.map((uid) => [...idsOf(uid)]);
  for (const one of ids) expect(one).toEqual([expect.stringMatching(/^[0-9a-f]{20}-[0-9a-z]+$/)]);
  expect(new Set(ids.flat()).size).toBe(uids.length);
});

test('the id of an unsigned request is ignored', async () => {
  const { lines, backUrl } = await startServices();
  expect((await send(backUrl, 'a')).status).toBe(401);
  await until('a line', () => lines.length === 1);
  expect(lines[0]?.requestId).toMatch(/^[0-9a-f]{20}-/);
});

test('deferred work keeps its request id, and other work has none', async () => {
  expect(currentRequestId()).toBeUndefined();
  const work = async () => {
    await wait(1);
    return currentRequestId();
  };
  expect(await withRequestId('a-1', work)).toBe('a-1');
  expect(await withRequestId(undefined, work)).toBeUndefined();
});
