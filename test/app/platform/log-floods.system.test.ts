/** Floods the public ports of a real box with requests, and counts its log lines. */

import { hkdfSync, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { rm } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
// @ts-expect-error it has no types
import { client as hawk } from '@hapi/hawk';
import { expect, jest, test } from '@jest/globals';
import { createAccountsClient } from '../../../app/client/client.ts';
import { type LogObject, readJsonLine } from '../../../app/platform/log/log-lines.ts';
import { startBox, type TestBox } from '../../../tools/rigs/box.ts';
import { until } from '../../../tools/waiting.ts';

jest.setTimeout(300_000);

type Lines = readonly LogObject[];

const REQUESTS = 250;
const SUMMARY = 'suppressed repeated log lines';
const randomHex = (bytes: number) => randomBytes(bytes).toString('hex');

async function flood(send: () => Promise<unknown>): Promise<void> {
  for (let index = 0; index < REQUESTS; index += 1) await send();
}

async function statusOf(url: string, init?: RequestInit): Promise<number> {
  const response = await fetch(url, init);
  await response.arrayBuffer();
  return response.status;
}

const post = (url: string, body: object) =>
  statusOf(url, { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) });

/** Sends bytes that are neither HTTP nor TLS. */
async function sendGarbage(url: string): Promise<void> {
  const socket = connect(Number(new URL(url).port), '127.0.0.1').resume();
  const closed = new Promise((resolve) => socket.on('close', resolve));
  await once(socket, 'connect');
  socket.on('error', () => undefined).end('\0 garbage\r\n\r\n');
  await closed;
}

/** Runs `body`, stops the box, and returns the lines that the box has logged. */
async function linesOf(parameters: readonly string[], body: (box: TestBox) => Promise<void>): Promise<Lines> {
  const box = await startBox({ parameters, isInMemory: true });
  try {
    await body(box);
  } finally {
    await box.stop();
  }
  return box
    .logs()
    .split('\n')
    .map(readJsonLine)
    .filter((line) => line !== undefined);
}

/** Expects that the log has few lines of a flood, and that its summaries count all others. */
function expectLimited(lines: Lines, match: Readonly<Record<string, unknown>>, kind = match['msg']): void {
  const logged = lines.filter((line) => Object.entries(match).every(([name, value]) => line[name] === value)).length;
  const suppressed = lines
    .filter(({ service, msg, reason }) => service === match['service'] && msg === SUMMARY && reason === kind)
    .reduce((sum, { suppressedLines }) => sum + Number(suppressedLines), 0);
  expect({ ...match, isLimited: logged >= 10 && logged < REQUESTS / 2, total: logged + suppressed }).toEqual({
    ...match,
    isLimited: true,
    total: REQUESTS,
  });
}

test('anonymous requests cause a limited number of lines in every service', async () => {
  const lines = await linesOf([], async ({ accountsUrl, tokensUrl, storageUrl, mailUrl }) => {
    await flood(() => statusOf(`${accountsUrl}/${randomHex(8)}`));
    await flood(() => post(`${accountsUrl}/v1/get_random_bytes`, {}));
    await flood(() => statusOf(tokensUrl));
    await flood(() => statusOf(`${storageUrl}/1.5/7/info/collections`));
    const headers = { 'content-type': 'application/json' };
    await flood(() => statusOf(`${mailUrl}/mail/a`, { method: 'DELETE', headers, body: '{' }));
  });
  expectLimited(lines, { service: 'webhead', msg: 'refused a request' });
  expectLimited(lines, { service: 'webhead', msg: 'request' });
  expectLimited(lines, { service: 'tokenserver', msg: 'refused a request' }, 'refused a request: UNAUTHORIZED');
  expectLimited(lines, { service: 'syncstorage', msg: 'refused a request' }, 'anonymous request: 401');
  expectLimited(lines, { service: 'mail-sink', msg: 'the mail sink rejected a request' });
  expect(lines.length).toBeLessThan(REQUESTS);
  // This field fires an alarm.
  expect(lines.filter((line) => 'lostLines' in line)).toEqual([]);
});

test("commands for random uids cause a limited number of lines, and a user's lines are all kept", async () => {
  const credentials = { email: 'ana@example.org', authPW: 'ab'.repeat(32) };
  const lines = await linesOf([], async ({ accountsUrl }) => {
    await flood(() =>
      post(`${accountsUrl}/v1/recovery_email/verify_code`, { uid: randomHex(16), code: randomHex(16) }),
    );
    await post(`${accountsUrl}/v1/account/create`, credentials);
    for (let index = 0; index < 15; index += 1) await post(`${accountsUrl}/v1/account/login`, credentials);
  });
  expectLimited(lines, { service: 'dbwriter', command: 'verifyEmail' }, 'command: verifyEmail unknown-account');
  expect(lines.filter(({ command }) => command === 'login')).toHaveLength(15);
  expect(lines.filter(({ route }) => route === '/v1/account/login')).toHaveLength(15);
});

test('a signed-in user causes a limited number of lines, and hides none of another user or kind', async () => {
  const lines = await linesOf([], async ({ accountsUrl }) => {
    const signUp = async (email: string) => {
      const client = createAccountsClient({ url: accountsUrl });
      const { sessionToken } = await client.createAccount({ email, password: 'a long password', preVerified: true });
      const info = 'identity.mozilla.com/picl/v1/sessionToken';
      const keys = Buffer.from(hkdfSync('sha256', Buffer.from(sessionToken, 'hex'), '', info, 64));
      const credentials = { id: keys.toString('hex', 0, 32), key: keys.subarray(32), algorithm: 'sha256' };
      return (path: string, payload: object) => {
        const url = accountsUrl + path;
        const body = JSON.stringify(payload);
        const contentType = 'application/json';
        const { header } = hawk.header(url, 'POST', { credentials, payload: body, contentType });
        return statusOf(url, { method: 'POST', body, headers: { authorization: header, 'content-type': contentType } });
      };
    };
    const postAsAna = await signUp('ana@example.org');
    const postAsBen = await signUp('ben@example.org');
    await flood(() => postAsAna('/v1/account/device', { name: 5 }));
    await flood(() => postAsAna('/v1/recovery_email/resend_code', {}));
    await postAsBen('/v1/account/device', { name: 'laptop', type: 'desktop' });
    await postAsAna('/v1/session/destroy', {});
  });
  const request = { service: 'webhead', msg: 'request' };
  expectLimited(lines, { ...request, statusCode: 400 }, 'request: /v1/account/device 400');
  const route = '/v1/recovery_email/resend_code';
  expectLimited(lines, { ...request, route }, `request: ${route} 200`);
  expectLimited(lines, { service: 'dbwriter', command: 'resendVerifyCode' }, 'command: resendVerifyCode done');
  const routes = lines.filter(({ msg }) => msg === 'request').map((line) => line['route']);
  expect(routes.slice(-2)).toEqual(['/v1/account/device', '/v1/session/destroy']);
});

test('a failing heartbeat causes a limited number of lines', async () => {
  const lines = await linesOf([], async ({ accountsUrl, dataFolder }) => {
    await rm(join(dataFolder, 'secrets/sealing-keyring.json'));
    await until('the heartbeat to fail', async () => (await statusOf(`${accountsUrl}/__heartbeat__`)) === 503);
    for (let index = 1; index < REQUESTS; index += 1) await statusOf(`${accountsUrl}/__heartbeat__`);
  });
  expectLimited(lines, { service: 'webhead', msg: 'the health check failed' });
});

test.each([
  ['malformed requests', []],
  ['failed TLS handshakes', ['--https']],
])('%s cause a limited number of lines', async (_name, parameters) => {
  const lines = await linesOf(parameters, async ({ accountsUrl, tokensUrl, storageUrl }) => {
    for (const url of [accountsUrl, tokensUrl, storageUrl]) await flood(() => sendGarbage(url));
  });
  for (const service of ['webhead', 'tokenserver'])
    expectLimited(lines, { service, msg: 'a connection failed before its request was complete' });
  expectLimited(lines, { service: 'syncstorage', msg: 'closed a connection' }, 'anonymous request: no response');
});
