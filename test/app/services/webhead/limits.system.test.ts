/**
 * Tests that rate limits apply across webhead processes in production mode. Slow because it starts a box and hashes
 * passwords.
 */

import { request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { SMTPServer } from 'smtp-server';
import { startBox, type TestBox } from '../../../../tools/rigs/box.ts';
import { until } from '../../../../tools/waiting.ts';

const TIME_MS = 90_000;
const PROCESSES = 3;

let box: TestBox;
let port = 0;
const mailServer = new SMTPServer({
  disabledCommands: ['STARTTLS', 'AUTH'],
  onData: (stream, _session, done) => void stream.resume().on('end', () => done()),
});
beforeAll(async () => {
  await new Promise<void>((resolve) => void mailServer.listen(0, '127.0.0.1', resolve));
  box = await startBox({
    parameters: [
      '--production',
      '--sign-up',
      'open',
      '--no-backups',
      '--public-url',
      'https://accounts.example',
      '--processes',
      String(PROCESSES),
      '--smtp',
      `127.0.0.1:${(mailServer.server.address() as AddressInfo).port}`,
      '--sender',
      'no-reply@accounts.example',
    ],
  });
  // The box reports ready after its first worker, so wait for the rest.
  while (listening().length < PROCESSES) await new Promise((resolve) => setTimeout(resolve, 20));
  port = Number(listening()[0]?.[1]);
}, TIME_MS);
afterAll(async () => {
  await box?.stop();
  mailServer.close();
}, TIME_MS);

const listening = () => [...box.logs().matchAll(/"service":"webhead-primary".*"port":(\d+).*"listening"/g)];

interface ApiResponse {
  readonly status: number;
  readonly retryAfter: number;
  readonly body: { readonly errno?: number; readonly retryAfter?: number };
}

/** Uses a new connection per request, so that requests are spread over the workers. */
function post(clientAddress: string, path: string, body: object): Promise<ApiResponse> {
  const headers = { 'content-type': 'application/json', 'x-forwarded-for': `10.9.8.7, ${clientAddress}` };
  return new Promise((resolve, reject) => {
    const asked = request({ host: '127.0.0.1', port, method: 'POST', path, headers, agent: false }, (response) => {
      let text = '';
      response.setEncoding('utf8').on('data', (chunk: string) => {
        text += chunk;
      });
      response.on('end', () => {
        const { statusCode = 0, headers: answered } = response;
        resolve({ status: statusCode, retryAfter: Number(answered['retry-after']), body: JSON.parse(text) });
      });
    });
    asked.on('error', reject).end(JSON.stringify(body));
  });
}

const pidsThatAnswered = (route: string): Set<string> =>
  new Set([...box.logs().matchAll(new RegExp(`"pid":(\\d+),"route":"${route}"`, 'g'))].map(([, pid = '']) => pid));

test(
  'allows only five account status checks across all processes',
  async () => {
    const answers = await Promise.all(
      Array.from({ length: 15 }, (_, index) =>
        post('192.0.2.1', '/v1/account/status', { email: `someone.${index}@example.org` }),
      ),
    );
    expect(answers.filter(({ status }) => status === 200)).toHaveLength(5);
    const refused = answers.filter(({ status }) => status !== 200);
    for (const { status, retryAfter, body } of refused) {
      expect([status, body.errno, body.retryAfter]).toEqual([429, 114, retryAfter]);
      expect(retryAfter).toBeGreaterThanOrEqual(900 - TIME_MS / 1000);
      expect(retryAfter).toBeLessThanOrEqual(900);
    }
    // A request is logged after its response.
    await until('a log line of each process', () => pidsThatAnswered('/v1/account/status').size === PROCESSES);
    expect((await post('192.0.2.2', '/v1/account/status', { email: 'someone@example.org' })).status).toBe(200);
  },
  TIME_MS,
);

test(
  'allows only three emails of each kind per recipient across all processes',
  async () => {
    const email = 'Mail.Limit@example.org';
    const statuses: number[] = [];
    const forget = async (index: number) => {
      const spelt = index % 2 === 0 ? email : email.toLowerCase();
      statuses.push((await post(`192.0.2.${10 + index}`, '/v1/password/forgot/send_code', { email: spelt })).status);
    };
    // The account does not exist yet, and requests that send no email are not counted.
    for (let index = 0; index < 4; index += 1) await forget(index);
    const signUp = { email, authPW: '00'.repeat(32) };
    statuses.push((await post('192.0.2.20', '/v1/account/create', signUp)).status);
    for (let index = 4; index < 8; index += 1) await forget(index);
    expect(statuses).toEqual([400, 400, 400, 400, 200, 200, 200, 200, 429]);
    const signUpAgain = async () => (await post('192.0.2.20', '/v1/account/create', signUp)).status;
    expect([await signUpAgain(), await signUpAgain(), await signUpAgain()]).toEqual([200, 200, 429]);
  },
  TIME_MS,
);

test(
  'wrong passwords block one IP and email pair across all processes',
  async () => {
    const email = 'login.limit@example.org';
    const right = { email, authPW: 'ab'.repeat(32) };
    const wrong = { email, authPW: 'cd'.repeat(32) };
    expect((await post('192.0.2.30', '/v1/account/create', right)).status).toBe(200);
    const login = async (address: string, credentials: object) =>
      (await post(address, '/v1/account/login', credentials)).body.errno;
    expect([
      await login('192.0.2.31', wrong),
      await login('192.0.2.31', wrong),
      await login('192.0.2.31', wrong),
    ]).toEqual([103, 103, 103]);
    expect([await login('192.0.2.31', right), await login('192.0.2.31', right)]).toEqual([114, 114]);
    expect(await login('192.0.2.32', right)).toBeUndefined();
  },
  TIME_MS,
);
