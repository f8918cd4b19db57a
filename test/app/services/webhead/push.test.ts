/** Tests push encryption, concurrency limits and logging. */

import { createECDH, randomBytes } from 'node:crypto';
import { createServer, type IncomingHttpHeaders, type Server } from 'node:http';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { Agent } from 'undici';
import { metricsOf } from '../../../../app/platform/metrics/metrics.ts';
import { createPush } from '../../../../app/services/webhead/push.ts';
import type { DeviceRecord } from '../../../../app/storage/records.ts';
import { until } from '../../../../tools/waiting.ts';
import { SILENT } from '../../../support/store-fixture.ts';

/** Decrypts messages as a device would. */
const ece = createRequire(join(process.cwd(), 'package.json'))('http_ece') as {
  decrypt(body: Buffer, parameters: object): Buffer;
};

interface Pushed {
  readonly url: string | undefined;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

let pushService: Server;
let url = '';
let pushed: Pushed[] = [];
let answerStatus = 201;
let arrived = Promise.withResolvers<void>();
/** Requests to `/slow` get no response until this resolves. */
let slow = Promise.withResolvers<void>();
beforeEach(async () => {
  slow = Promise.withResolvers<void>();
  pushed = [];
  answerStatus = 201;
  arrived = Promise.withResolvers<void>();
  pushService = createServer((request, response) => {
    const chunks: Buffer[] = [];
    request.on('data', (chunk: Buffer) => chunks.push(chunk));
    request.on('end', () => {
      pushed.push({ url: request.url, headers: request.headers, body: Buffer.concat(chunks) });
      if (request.url?.startsWith('/reset/')) request.socket.resetAndDestroy();
      else if (request.url === '/slow') void slow.promise.then(() => response.writeHead(201).end());
      else response.writeHead(answerStatus).end();
      arrived.resolve();
    });
  });
  await new Promise<void>((resolve) => pushService.listen(0, '127.0.0.1', resolve));
  url = `http://127.0.0.1:${(pushService.address() as AddressInfo).port}`;
});
afterEach(async () => {
  await new Promise((resolve) => pushService.close(resolve));
});

function makePush() {
  const lines: { line: object; text: string }[] = [];
  const logged = Promise.withResolvers<void>();
  const record = (line: object, text: string) => {
    lines.push({ line, text });
    logged.resolve();
  };
  const agent = new Agent({ keepAliveTimeout: 1, connections: 4 });
  const clock = { now: 0 };
  const log = Object.assign(Object.create(SILENT), { info: record, warn: record });
  return {
    push: createPush({ agent, log, now: () => clock.now }),
    clock,
    lines,
    logged: logged.promise,
    metrics: metricsOf(log),
  };
}

const device = (changes: Partial<DeviceRecord> = {}): DeviceRecord => ({
  uid: 'ab'.repeat(16),
  id: 'cd'.repeat(16),
  sessionStoredId: 'ef'.repeat(32),
  name: 'Laptop',
  type: 'desktop',
  createdAt: 1,
  pushCallback: `${url}/wake/secret-of-a-browser`,
  pushPublicKey: null,
  pushAuthKey: null,
  availableCommands: null,
  ...changes,
});

test('a ping has an empty body and a TTL of 0', async () => {
  const { push } = makePush();
  push.ping([device({ pushCallback: null }), device()]);
  await arrived.promise;
  expect(pushed).toMatchObject([{ url: '/wake/secret-of-a-browser', headers: { ttl: '0' }, body: Buffer.alloc(0) }]);
});

test('only the device can decrypt a message', async () => {
  const { push } = makePush();
  const keys = createECDH('prime256v1');
  const pushPublicKey = keys.generateKeys('base64url');
  const authSecret = randomBytes(16);
  const payload = '{"version":1,"command":"fxaccounts:device_connected","data":{"deviceName":"Phone"}}';
  // The device without keys is skipped.
  push.send([device(), device({ pushPublicKey, pushAuthKey: authSecret.toString('base64url') })], {
    payload,
    ttlSeconds: 60,
  });
  await arrived.promise;
  const [message] = pushed;
  expect(pushed).toHaveLength(1);
  expect(message?.headers).toMatchObject({ ttl: '60', 'content-encoding': 'aes128gcm' });
  expect(message?.body.toString('latin1')).not.toContain('Phone');
  const parameters = { version: 'aes128gcm', privateKey: keys, authSecret };
  expect(ece.decrypt(message?.body ?? Buffer.alloc(0), parameters).toString()).toBe(payload);
});

test.each([
  ['a rejected push', () => device()],
  ['a connection reset', () => device({ pushCallback: `${url}/reset/secret-of-a-browser` })],
  ['an invalid push key', () => device({ pushPublicKey: 'ab'.repeat(32), pushAuthKey: 'abc' })],
])('%s is logged without the push URL', async (_what, makeDevice) => {
  answerStatus = 410;
  const { push, lines, logged } = makePush();
  const refused = makeDevice();
  if (refused.pushPublicKey === null) push.ping([refused]);
  else push.send([refused], { payload: '{}', ttlSeconds: 0 });
  await logged;
  expect(lines).toMatchObject([{ line: { uid: refused.uid, deviceId: refused.id } }]);
  expect(JSON.stringify(lines)).not.toContain('secret-of-a-browser');
});

test('pushes over the per-account limit are dropped and logged without affecting other accounts', async () => {
  const { push, lines } = makePush();
  const ofOne = Array.from({ length: 66 }, () => device());
  push.ping([...ofOne, device({ uid: 'ba'.repeat(16) })]);
  expect(lines.map(({ text }) => text)).toEqual(['a push was dropped']);
  while (pushed.length < 65) await new Promise((resolve) => setImmediate(resolve));
});

test('pushes over the global limit are dropped', async () => {
  const { push, lines } = makePush();
  push.ping(Array.from({ length: 513 }, (_, index) => device({ uid: String(index) })));
  expect(lines.map(({ text }) => text)).toEqual(['a push was dropped']);
  while (pushed.length < 512) await new Promise((resolve) => setImmediate(resolve));
});

test("an account's failures are all counted, and logged once a minute", async () => {
  answerStatus = 410;
  const { push, lines, clock, metrics } = makePush();
  const uid = 'cc'.repeat(16);
  let refused = 0;
  const refusals = () => {
    refused += metrics.take()['pushes.refused'] ?? 0;
    return refused;
  };
  push.ping(Array.from({ length: 500 }, () => device({ uid })));
  expect(metrics.take()['pushes.dropped']).toBe(436);
  await until('64 refusals', () => refusals() === 64);
  expect(lines.map(({ text }) => text)).toEqual(['a push was dropped', 'a push service refused a message']);
  clock.now += 60_000;
  push.ping([device({ uid })]);
  await until('another refusal', () => refusals() === 65);
  expect(lines).toHaveLength(3);
});

test("an account's stalled pushes leave connections to the same push service for other accounts", async () => {
  const { push } = makePush();
  push.ping(Array.from({ length: 64 }, () => device({ pushCallback: `${url}/slow` })));
  push.ping([device({ uid: 'ba'.repeat(16), pushCallback: `${url}/other` })]);
  await until('three pushes', () => pushed.length === 3);
  expect(pushed.map((one) => one.url).sort()).toEqual(['/other', '/slow', '/slow']);
  slow.resolve();
  await until('the others', () => pushed.length === 65);
});

test('eight accounts with 64 devices each leave slots for another account', async () => {
  const { push } = makePush();
  push.ping(Array.from({ length: 512 }, (_, index) => device({ uid: String(index >> 6) })));
  push.ping([device({ pushCallback: `${url}/other` })]);
  await until('all accepted pushes', () => pushed.length === 4 * 64 + 4 * 4 + 1);
  expect(pushed.map((one) => one.url)).toContain('/other');
});
