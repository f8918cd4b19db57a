/** Tests behavior common to all routes: headers, errors and Hawk authentication. */

import { afterAll, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { type AccountsService, startAccountsService } from '../../../support/accounts-service.ts';
import { address, authPW, bySession, signedClient } from '../../../support/signed-client.ts';

let accounts: AccountsService;
const { authorization, call, create } = signedClient(() => accounts);
beforeAll(async () => {
  accounts = await startAccountsService();
});
afterAll(async () => {
  await accounts.close();
});

describe('the API', () => {
  test('sets the common headers on successes and errors', async () => {
    for (const url of ['/v1/nothing', '/__lbheartbeat__']) {
      const { headers } = await call('GET', url);
      expect(headers).toMatchObject({
        'strict-transport-security': 'max-age=15552000; includeSubdomains',
        'x-frame-options': 'DENY',
        'x-xss-protection': '1; mode=block',
        'x-download-options': 'noopen',
        'x-content-type-options': 'nosniff',
        'cache-control': 'no-cache',
        'access-control-allow-origin': '*',
        'access-control-expose-headers': 'WWW-Authenticate, Server-Authorization, Timestamp, Accept-Language',
        'content-type': 'application/json; charset=utf-8',
        timestamp: String(Math.floor(accounts.fixture.clock.now / 1000)),
      });
      expect(headers).not.toHaveProperty('www-authenticate');
    }
  });

  test('reveals nothing about an unexpected error', async () => {
    const { limiter } = accounts.service;
    const check = jest.spyOn(limiter, 'check').mockRejectedValue(new Error('a secret detail'));
    const payload = { email: address(), authPW };
    const { statusCode, body } = await accounts.app.inject({ method: 'POST', url: '/v1/account/login', payload });
    check.mockRestore();
    expect(statusCode).toBe(500);
    expect(body).not.toContain('secret');
  });

  test('returns an empty preflight response with CORS headers', async () => {
    const { statusCode, body, headers } = await accounts.app.inject({ method: 'OPTIONS', url: '/v1/account/login' });
    expect([statusCode, body]).toEqual([200, '']);
    expect(headers).toMatchObject({
      'access-control-allow-methods': 'GET, HEAD, POST, PUT, PATCH, DELETE, OPTIONS',
      'access-control-allow-headers': 'Authorization, Content-Type, If-None-Match',
      'access-control-max-age': '86400',
    });
  });

  test.each([
    ['GET', '/v1/nothing', undefined, 404, 999],
    ['GET', '/v1/account/create', undefined, 404, 999],
    ['GET', '/v0/account/create', undefined, 410, 116],
    ['POST', '/v0/x', {}, 410, 116],
    ['POST', '/v1/account/login', '{', 400, 106],
    ['POST', '/v1/account/login', 'x'.repeat(16_385), 413, 113],
    ['POST', '/v1/get_random_bytes', 'x'.repeat(16_385), 413, 113],
    ['POST', '/v1/account/login', {}, 400, 108],
    ['GET', '/v1/session/status', undefined, 401, 110],
  ] as const)('rejects %s %s with the expected status and errno', async (method, url, body, status, errno) => {
    const response = await call(method, url, { body });
    expect(response.status).toBe(status);
    expect(response.body).toMatchObject({
      code: status,
      errno,
      error: expect.any(String),
      message: expect.any(String),
      info: expect.stringMatching(/^https:/),
    });
  });

  test('names the missing or invalid field and its source', async () => {
    expect((await call('POST', '/v1/account/login', { body: { authPW } })).body).toMatchObject({
      errno: 108,
      param: 'email',
      message: 'Missing parameter in request body: email',
    });
    expect((await call('POST', '/v1/account/login', { body: { email: 'a@b', authPW } })).body).toMatchObject({
      errno: 107,
      validation: { source: 'payload', keys: ['email'] },
    });
    expect((await call('GET', '/v1/account/status?uid=zz')).body).toMatchObject({
      errno: 107,
      validation: { source: 'query', keys: ['uid'] },
    });
    expect((await call('GET', '/v1/account/status')).body).toMatchObject({ errno: 108, param: 'uid' });
  });

  test('ignores unknown fields and rejects form bodies', async () => {
    const { status } = await call('POST', '/v1/account/create', {
      body: { email: address(), authPW, preVerified: true, metricsContext: { flowId: 'x' }, foo: 1 },
    });
    expect(status).toBe(200);
    const form = await accounts.app.inject({
      method: 'POST',
      url: '/v1/account/login',
      headers: { 'content-type': 'application/x-www-form-urlencoded' },
      payload: 'email=a',
    });
    expect([form.statusCode, form.json().errno]).toEqual([415, 999]);
  });

  test('returns random bytes for any request body', async () => {
    for (const [type, payload] of [
      ['text/plain', 'x'],
      ['application/json', ''],
      ['application/json', '{}'],
    ] as const) {
      const { statusCode, body } = await accounts.app.inject({
        method: 'POST',
        url: '/v1/get_random_bytes',
        headers: { 'content-type': type },
        payload,
      });
      expect([statusCode, JSON.parse(body).data]).toEqual([200, expect.stringMatching(/^[0-9a-f]{64}$/)]);
    }
  });
});

describe('a signed request', () => {
  test('is accepted with or without a hash, and with up to 20 years of clock skew', async () => {
    const { token } = await create();
    const status = (changes: object) => call('GET', '/v1/session/status', { signed: { ...bySession(token), changes } });
    const now = Math.floor(accounts.fixture.clock.now / 1000);
    expect((await status({})).status).toBe(200);
    expect((await status({ payload: '', contentType: '' })).status).toBe(200);
    expect((await status({ ext: 'some "thing"'.replaceAll('"', '') })).status).toBe(200);
    expect((await status({ timestamp: now - 5 * 365 * 86_400 })).status).toBe(200);
    const late = await status({ timestamp: now - 21 * 365 * 86_400 });
    expect([late.status, late.body.errno, late.body.serverTime]).toEqual([401, 111, now]);
  });

  test('can be replayed, because clients reuse headers', async () => {
    const { token } = await create();
    const headers = { authorization: authorization('/v1/session/status', 'GET', bySession(token)) };
    expect((await call('GET', '/v1/session/status', { headers })).status).toBe(200);
    expect((await call('GET', '/v1/session/status', { headers })).status).toBe(200);
  });

  test('for another path or method is rejected with a bad MAC', async () => {
    const { token } = await create();
    const wrong = [
      authorization('/v1/session/other', 'GET', bySession(token)),
      authorization('/v1/session/status', 'POST', bySession(token)),
    ];
    for (const header of wrong) {
      const { status, body } = await call('GET', '/v1/session/status', { headers: { authorization: header } });
      expect([status, body.errno, body.message]).toEqual([401, 109, 'Bad mac']);
    }
  });

  test('gets the same error for an unknown, malformed or wrong-kind id', async () => {
    const { token } = await create();
    const unknown = await call('GET', '/v1/session/status', { signed: bySession('00'.repeat(32)) });
    const otherKind = await call('GET', '/v1/session/status', { signed: { kind: 'keyFetchToken', token } });
    const notHex = await call('GET', '/v1/session/status', {
      headers: { authorization: 'Hawk id="zz", ts="1", nonce="a", mac="b"' },
    });
    for (const { status, body } of [unknown, otherKind, notHex]) {
      expect([status, body.errno, body.message]).toEqual([
        401,
        110,
        'Invalid authentication token in request signature',
      ]);
    }
  });

  test.each([
    ['', 401, 110],
    ['Bearer abc', 401, 110],
    ['Hawk id="a"', 400, 999],
    ['Hawk', 400, 999],
    [`Hawk id="${'a'.repeat(64)}", ts="x", nonce="a", mac="b"`, 400, 999],
  ])('with the header %j is rejected with %i', async (header, status, errno) => {
    const response = await call(
      'GET',
      '/v1/session/status',
      header === '' ? {} : { headers: { authorization: header } },
    );
    expect([response.status, response.body.errno]).toEqual([status, errno]);
  });

  test('is rejected under strict Hawk if stale or replayed', async () => {
    const strict = await startAccountsService({ hawkSkewSeconds: 60 });
    const { sessionToken } = (
      await strict.app.inject({
        method: 'POST',
        url: '/v1/account/create',
        payload: { email: address(), authPW, preVerified: true },
      })
    ).json();
    const send = (header: string) =>
      strict.app.inject({ method: 'GET', url: '/v1/session/status', headers: { authorization: header } });
    const header = authorization('/v1/session/status', 'GET', bySession(sessionToken));
    expect((await send(header)).statusCode).toBe(200);
    expect((await send(header)).json()).toMatchObject({ code: 401, errno: 115 });
    const late = authorization('/v1/session/status', 'GET', {
      ...bySession(sessionToken),
      changes: { timestamp: Math.floor(accounts.fixture.clock.now / 1000) - 61 },
    });
    expect((await send(late)).json()).toMatchObject({ code: 401, errno: 111 });
    await strict.close();
  });
});

test('the version document is pretty-printed in the expected field order', async () => {
  for (const url of ['/', '/__version__']) {
    const { body } = await accounts.app.inject({ method: 'GET', url });
    expect(body).toMatch(/^\{\n {2}"version": ".*",\n {2}"commit": ".*",\n {2}"source": ".*"/);
    expect(body.endsWith('}\n')).toBe(true);
  }
});
