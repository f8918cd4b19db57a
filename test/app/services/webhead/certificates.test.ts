/** Tests certificate signing and the BrowserID support document. */

import { generateKeyPairSync } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { until } from '../../../../tools/waiting.ts';
import { type AccountsService, startAccountsService } from '../../../support/accounts-service.ts';
import { bySession, signedClient } from '../../../support/signed-client.ts';
import { storedIdOf } from '../../../support/signed-in-clients.ts';

let accounts: AccountsService;
const { call, create } = signedClient(() => accounts);
beforeAll(async () => {
  accounts = await startAccountsService();
});
afterAll(async () => {
  await accounts.close();
});

describe('a certificate', () => {
  const { n = '', e = '' } = generateKeyPairSync('rsa', { modulusLength: 2048 }).publicKey.export({ format: 'jwk' });
  const key = { algorithm: 'RS', n, e };
  const sign = (token: string, body: object, changes: object = {}) => {
    const payload = JSON.stringify(body);
    return call('POST', '/v1/certificate/sign', { body: payload, signed: { ...bySession(token), payload, changes } });
  };

  test('has the expected identity and time claims', async () => {
    const { token, uid, email } = await create();
    const { clock } = accounts.fixture;
    const { cert } = (await sign(token, { publicKey: key, duration: 3_600_000 })).body;
    const [header = '', payload = ''] = cert.split('.');
    const read = (part: string) => JSON.parse(Buffer.from(part, 'base64url').toString());
    expect(read(header)).toEqual({ alg: 'RS256', kid: expect.any(String) });
    const claims = read(payload);
    // The keysigner uses the real clock, because it also checks the timestamps of incoming calls.
    expect(claims.iat).toBe(accounts.fixture.clock.now - 10_000);
    expect(claims).toEqual({
      iss: 'accounts.example:9000',
      iat: expect.any(Number),
      exp: claims.iat + 10_000 + 3_600_000,
      'public-key': key,
      principal: { email: `${uid}@accounts.example:9000` },
      sid: storedIdOf(token),
      'fxa-generation': clock.now,
      'fxa-lastAuthAt': Math.floor(clock.now / 1000),
      'fxa-verifiedEmail': email,
      'fxa-deviceId': null,
      'fxa-tokenVerified': true,
      'fxa-keysChangedAt': clock.now,
    });
  });

  test("is signed before the write of its session's access time starts", async () => {
    const { token } = await create();
    const { keysigner } = accounts.service;
    const { signCertificate } = keysigner;
    const write = jest.spyOn(accounts.fixture.writer, 'touchSession');
    let writesWhenSigned: number | undefined;
    const signing = jest.spyOn(keysigner, 'signCertificate').mockImplementation((request) =>
      signCertificate(request).finally(() => {
        writesWhenSigned = write.mock.calls.length;
      }),
    );
    expect((await sign(token, { publicKey: key, duration: 1000 })).status).toBe(200);
    await until('the write', () => write.mock.calls.length === 1);
    for (const spy of [write, signing]) spy.mockRestore();
    expect(writesWhenSigned).toBe(0);
  });

  test('requires a signed payload hash', async () => {
    const { token } = await create();
    const body = JSON.stringify({ publicKey: key, duration: 1000 });
    const without = await call('POST', '/v1/certificate/sign', { body, signed: bySession(token) });
    expect([without.status, without.body.errno, without.body.message]).toEqual([
      401,
      110,
      'Missing payload authentication',
    ]);
    const other = await call('POST', '/v1/certificate/sign', { body, signed: { ...bySession(token), payload: '{}' } });
    expect([other.status, other.body.errno, other.body.message]).toEqual([401, 109, 'Payload is invalid']);
    const charset = { ...bySession(token), payload: body, contentType: 'application/json; charset=utf-8' };
    expect((await call('POST', '/v1/certificate/sign', { body, signed: charset })).status).toBe(200);
  });

  test.each([
    [{ publicKey: { algorithm: 'RS', n: '1' }, duration: 1 }, 108, { param: 'e' }],
    [{ publicKey: { algorithm: 'DS', y: '1', p: '1', q: '1' }, duration: 1 }, 108, { param: 'g' }],
    [
      { publicKey: { algorithm: 'RS', n: '1', e: '3', foo: 1 }, duration: 1 },
      107,
      { validation: { source: 'payload', keys: ['publicKey.foo'] } },
    ],
    [{ publicKey: { algorithm: 'XX' }, duration: 1 }, 107, {}],
    [{ publicKey: { algorithm: 'RS', n: '1', e: '3' }, duration: 86_400_001 }, 107, {}],
    [{ publicKey: { algorithm: 'RS', n: '1', e: '3' } }, 108, { param: 'duration' }],
  ])('is refused for %j', async (body, errno, extras) => {
    const { token } = await create();
    expect((await sign(token, body)).body).toMatchObject({ errno, ...extras });
  });

  test('accepts a string duration and requires a verified account', async () => {
    const { token } = await create();
    expect((await sign(token, { publicKey: key, duration: '1000' })).status).toBe(200);
    const unverified = await create({ preVerified: false });
    expect((await sign(unverified.token, { publicKey: key, duration: 1000 })).body).toMatchObject({ errno: 104 });
  });

  test('has a support document with one key, and pages for legacy verifiers', async () => {
    const document = await call('GET', '/.well-known/browserid?domain=x');
    expect(document.headers['cache-control']).toBe('max-age=10, must-revalidate, public');
    expect(document.body).toEqual({
      'public-key': { algorithm: 'RS', n: expect.stringMatching(/^\d+$/), e: '65537' },
      authentication: '/.well-known/browserid/sign_in.html',
      provisioning: '/.well-known/browserid/provision.html',
      keys: [
        {
          kid: expect.any(String),
          kty: 'RSA',
          algorithm: 'RS',
          use: 'sig',
          n: expect.stringMatching(/^[\w-]{342}$/),
          e: 'AQAB',
        },
      ],
    });
    for (const page of ['sign_in.html', 'provision.html']) {
      const { statusCode, headers } = await accounts.app.inject({
        method: 'GET',
        url: `/.well-known/browserid/${page}`,
      });
      expect([statusCode, headers['content-type']]).toEqual([200, 'text/html; charset=utf-8']);
    }
  });
});
