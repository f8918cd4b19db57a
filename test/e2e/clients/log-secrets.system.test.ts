/**
 * Checks that malformed requests and service outages leak no secrets into the logs. Slow because it uses real scrypt
 * and timeouts.
 */

import { randomBytes } from 'node:crypto';
import { connect } from 'node:net';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { createAccountsClient } from '../../../app/client/client.ts';
import { deriveTokenKeys } from '../../../app/client/onepw.ts';
import { waitForEmails } from '../../../tools/prove/services/mailbox.ts';
import { startBox, type TestBox } from '../../../tools/rigs/box.ts';
import { bearerFetch } from '../../support/bearer-fetch.ts';
import { leakedSecrets } from '../../support/leaked-secrets.ts';

const PASSWORD = 'a password that no log may tell';
const STEP_MS = 90_000;
const AUTH_PW = 'ab'.repeat(32);

let box: TestBox;
beforeAll(async () => {
  box = await startBox({ parameters: ['--separate-processes'] });
}, STEP_MS);
afterAll(async () => {
  await box?.stop();
}, STEP_MS);

const client = () => createAccountsClient({ url: box.accountsUrl, retriesMax: 0 });
/** This client's Authorization header is enough to hijack the session. */
const bearerClient = () => createAccountsClient({ url: box.accountsUrl, retriesMax: 0, fetch: bearerFetch(fetch) });
const address = () => `${randomBytes(6).toString('hex')}@restmail.test`;
const post = (path: string, body: string, headers: Record<string, string> = {}) =>
  fetch(box.accountsUrl + path, { method: 'POST', body, headers: { 'content-type': 'application/json', ...headers } });

/** Suspends a service's processes while a request runs. */
const whileSuspended = async (role: string, send: () => Promise<unknown>): Promise<void> => {
  const found = (await box.processes()).filter(({ command }) => command.includes(`/${role}.js`));
  expect(found.length).toBeGreaterThan(0);
  for (const { pid } of found) process.kill(pid, 'SIGSTOP');
  try {
    await send();
  } finally {
    for (const { pid } of found) process.kill(pid, 'SIGCONT');
  }
};
const expectUnavailableWithout = (role: string, send: () => Promise<unknown>): Promise<void> =>
  whileSuspended(role, () => expect(send()).rejects.toMatchObject({ errno: 201 }));

test(
  'malformed requests and outages are logged without secrets',
  async () => {
    const email = address();
    const { uid, sessionToken } = await client().createAccount({ email, password: PASSWORD });
    const [mail] = await waitForEmails(box.mailUrl, email, 1);
    const code = mail?.headers['x-verify-code'] ?? '';

    const id = deriveTokenKeys('sessionToken', sessionToken).id;
    const broken = [
      post('/v1/account/login', `{"email":"${email}","authPW":"${AUTH_PW}"`),
      post('/v1/account/login', JSON.stringify({ email, authPW: AUTH_PW, password: PASSWORD, device: PASSWORD })),
      post('/v1/account/create', JSON.stringify({ email: [email], authPW: [AUTH_PW] })),
      post(`/v1/account/create?email=${email}&code=${code}`, JSON.stringify({ email, authPW: PASSWORD })),
      post(`/v1/${email}/${sessionToken}`, '{}'),
      post('/v1/recovery_email/verify_code', JSON.stringify({ uid, code: `${code}x` })),
      post('/v1/session/destroy', '{}', { authorization: `Hawk id="${sessionToken}", mac="${AUTH_PW}", ts="1"` }),
      post('/v1/session/destroy', '{}', { authorization: `Bearer ${sessionToken}`, 'user-agent': email }),
      post('/v1/session/destroy', `{"${id}`, { authorization: `Bearer fxs_${id}` }),
      post('/v1/certificate/sign', '{}', { authorization: `Hawk id="${id}", ts="1", nonce="a", mac="${AUTH_PW}"` }),
      post(`/v1/account/device?id=fxs_${id}`, '{}', { authorization: `Bearer fxk_${id}`, 'user-agent': `fxs_${id}` }),
      post('/v1/account/login', PASSWORD.repeat(2000), { 'x-forwarded-for': email }),
      post('/v1/account/login', email, { 'content-type': `text/plain; ${email}` }),
    ];
    const statusCodes = (await Promise.all(broken)).map(({ status }) => status);
    expect(statusCodes).toEqual([400, 400, 400, 400, 404, 400, 400, 401, 400, 401, 401, 413, 415]);
    await sendRaw(`GET /v1/${email} HTTP/9.9\r\nAuthorization: ${sessionToken}\r\n\r\n`);

    // The email is queued, so the request succeeds without the mail server.
    await whileSuspended('mail-sink', () => client().sendForgotCode(email));
    await expectUnavailableWithout('dbwriter', () => client().createAccount({ email: address(), password: PASSWORD }));
    await expectUnavailableWithout('dbwriter', () =>
      bearerClient().putDevice(sessionToken, { name: 'Laptop', type: 'desktop' }),
    );
    await expectUnavailableWithout('stretcher', () => client().login({ email, password: PASSWORD }));
    await client().verifyEmail({ uid, code });
    const publicKey = { algorithm: 'RS' as const, n: '1', e: '3' };
    for (const one of [client(), bearerClient()])
      await expectUnavailableWithout('keysigner', () =>
        one.signCertificate(sessionToken, { publicKey, durationMs: 1000 }),
      );

    const logs = box.logs();
    expect(logs).toContain('returned 503: a dependency is unavailable');
    expect(leakedSecrets(logs, [PASSWORD, code])).toEqual([]);
  },
  STEP_MS,
);

/** Sends invalid HTTP and waits for the connection to close. */
function sendRaw(text: string): Promise<void> {
  const { hostname, port } = new URL(box.accountsUrl);
  return new Promise((resolve) => {
    const socket = connect(Number(port), hostname, () => socket.end(text));
    socket.on('error', () => undefined).on('close', () => resolve());
    socket.resume();
  });
}
