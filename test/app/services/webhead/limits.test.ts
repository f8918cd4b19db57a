/** Tests rate limits through the HTTP API: who is blocked, and for how long. */

import { randomBytes } from 'node:crypto';
import { describe, expect, test } from '@jest/globals';
import { startAccountsService } from '../../../support/accounts-service.ts';
import { bearer } from '../../../support/bearer-fetch.ts';

const authPW = 'ab'.repeat(32);
const address = () => `Some.${randomBytes(6).toString('hex')}@Example.org`;

describe('limits', () => {
  test('return 429 with Retry-After, keyed by the IP that the load balancer saw', async () => {
    const limited = await startAccountsService({ limits: true, clientAddressDepth: 1 });
    const ask = (forwarded: string) =>
      limited.app.inject({
        method: 'POST',
        url: '/v1/account/status',
        headers: { 'x-forwarded-for': forwarded },
        payload: { email: address() },
      });
    for (let count = 0; count < 5; count += 1) expect((await ask(`${count}.2.3.4, 192.0.2.9`)).statusCode).toBe(200);
    const blocked = await ask('9.2.3.4, 192.0.2.9');
    expect([
      blocked.statusCode,
      blocked.json().errno,
      blocked.json().retryAfter,
      blocked.headers['retry-after'],
    ]).toEqual([429, 114, 900, '900']);
    expect((await ask('192.0.2.10')).statusCode).toBe(200);
    limited.fixture.clock.now += 901_000;
    expect((await ask('192.0.2.9')).statusCode).toBe(200);
    await limited.close();
  });

  test('allow three password guesses per IP, even if they are concurrent', async () => {
    const limited = await startAccountsService({ limits: true, clientAddressDepth: 1, remote: true });
    const email = address();
    const post = async (url: string, payload: object, clientAddress = '192.0.2.9') =>
      (
        await limited.app.inject({ method: 'POST', url, payload, headers: { 'x-forwarded-for': clientAddress } })
      ).json();
    await post('/v1/account/create', { email, authPW, preVerified: true });
    const guesses = await Promise.all(
      Array.from({ length: 25 }, () => post('/v1/account/login', { email, authPW: '00'.repeat(32) })),
    );
    expect(guesses.filter(({ errno }) => errno === 103)).toHaveLength(3);
    const refused = guesses.filter(({ errno }) => errno !== 103);
    for (const answer of refused) expect(answer).toMatchObject({ code: 429, errno: 114, retryAfter: 900 });
    // Other IP addresses are not affected.
    expect(await post('/v1/account/login', { email, authPW }, '192.0.2.10')).toMatchObject({ verified: true });
    await limited.close();
  });

  test('block the attempt after three wrong passwords until the password is reset', async () => {
    const limited = await startAccountsService({ limits: true });
    const email = address();
    const post = async (url: string, payload: object, headers = {}) =>
      (await limited.app.inject({ method: 'POST', url, payload, headers })).json();
    await post('/v1/account/create', { email, authPW, preVerified: true });
    for (let count = 0; count < 3; count += 1)
      expect(await post('/v1/account/login', { email, authPW: '00'.repeat(32) })).toMatchObject({ errno: 103 });
    expect(await post('/v1/account/login', { email, authPW })).toMatchObject({ errno: 114 });
    const { passwordForgotToken } = await post('/v1/password/forgot/send_code', { email });
    const mail = limited.fixture.mails.findLast(({ kind }) => kind === 'reset-password');
    const code = mail !== undefined && 'code' in mail ? mail.code : '';
    const forgotten = bearer('passwordForgotToken', passwordForgotToken);
    const { accountResetToken } = await post('/v1/password/forgot/verify_code', { code }, forgotten);
    await post('/v1/account/reset', { authPW }, bearer('accountResetToken', accountResetToken));
    expect(await post('/v1/account/login', { email, authPW })).toMatchObject({ verified: true });
    await limited.close();
  });
});
