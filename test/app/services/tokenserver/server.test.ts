/** Tests the token server's success and error responses and their headers. */

import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { pino } from 'pino';
import { createAssertionKey } from '../../../../app/domain/browserid/assertion-maker.ts';
import { createAssigner } from '../../../../app/services/tokenserver/assigning.ts';
import { IssuerUnavailable } from '../../../../app/services/tokenserver/proofs/issuers.ts';
import { VerifierUnavailable } from '../../../../app/services/tokenserver/signature-verifier.ts';
import { StoreUnavailable } from '../../../../app/storage/errors.ts';
import {
  ADMIT_ALL,
  ISSUER,
  NODE,
  startTokenService,
  type TokenService,
  type TokenServiceOptions,
} from '../../../support/token-service.ts';

const STATE = 'aa'.repeat(16);
const OTHER_STATE = 'bb'.repeat(16);

let service: TokenService;
beforeEach(async () => {
  service = await startTokenService();
});
afterEach(() => service.close());

/** Replaces the service with one that has different options. */
const restart = async (options: TokenServiceOptions) => {
  await service.close();
  service = await startTokenService(options);
};
const signed = (claims: Readonly<Record<string, unknown>> = {}, clientState = STATE) => ({
  authorization: `BrowserID ${service.assertion({ claims })}`,
  'x-client-state': clientState,
});
const refusal = async (headers: Readonly<Record<string, string>>, path?: string) => {
  const { status, body } = await service.ask(headers, path);
  const { status: word, errors } = body as unknown as { status: string; errors: Record<string, string>[] };
  return [status, word, errors[0]?.['location'], errors[0]?.['name'], errors[0]?.['description']];
};

describe('a request with a valid credential', () => {
  test('returns all expected fields and headers', async () => {
    const { status, headers, body } = await service.ask(signed({ 'fxa-generation': 5, 'fxa-keysChangedAt': 4 }));
    expect(status).toBe(200);
    expect(headers).toMatchObject({
      'content-type': expect.stringMatching(/^application\/json(;|$)/),
      'x-timestamp': String(Math.floor(service.clock.now / 1000)),
      'x-content-type-options': 'nosniff',
      'cache-control': 'no-store',
    });
    expect(body).toEqual({
      id: expect.stringMatching(/^[\w-]+=*$/),
      key: expect.stringMatching(/^[\w-]{43}=$/),
      uid: expect.any(Number),
      api_endpoint: `${NODE}/1.5/${body['uid']}`,
      duration: 300,
      hashalg: 'sha256',
      hashed_fxa_uid: expect.stringMatching(/^[0-9a-f]{32}$/),
      node_type: null,
    });
    const payload = JSON.parse(
      Buffer.from(body['id'] ?? '', 'base64url')
        .subarray(0, -32)
        .toString(),
    );
    expect(payload).toMatchObject({ node: NODE, uid: body['uid'], fxa_uid: 'user', salt: expect.any(String) });
    expect(payload.expires).toBe(Math.floor(service.clock.now / 1000) + 300);
  });

  test.each(['browserid', 'Browser-ID', 'BROWSERID'])('may use the scheme %s', async (scheme) => {
    const { authorization } = signed();
    expect((await service.ask({ authorization: authorization.replace('BrowserID', scheme) })).status).toBe(200);
  });

  test.each([
    ['100', 100],
    ['300', 300],
    ['301', 300],
    ['0', 300],
    ['-5', 300],
    ['x', 300],
  ])('with duration=%s gets %i seconds', async (asked, duration) =>
    expect((await service.ask(signed(), `/1.0/sync/1.5?duration=${asked}`)).body['duration']).toBe(duration),
  );

  test('for a known user costs one read and no write', async () => {
    await service.ask(signed());
    const asked: string[] = [];
    const { store } = service;
    const watched = new Proxy(store, {
      get: (target, name) => {
        asked.push(String(name));
        return Reflect.get(target, name);
      },
    });
    const writer = { settleUser: () => Promise.reject(new Error('asked to write')) } as never;
    const assign = createAssigner({
      reader: watched,
      writer,
      admit: ADMIT_ALL,
      newUsers: true,
      count: () => undefined,
    });
    const proof = {
      email: `user@${ISSUER}`,
      generation: 0n,
      keysChangedAt: 0n,
      clientState: STATE,
      deviceId: undefined,
    };
    expect((await assign({ service: 'sync-1.5', proof })).node).toBe(NODE);
    expect(asked).toEqual(['findUser']);
  });
});

describe('a request is rejected', () => {
  test.each([
    ['for an unknown application', '/1.0/aitc/1.0', [404, 'error', 'url', 'application', 'Unsupported application']],
    ['for an unknown version', '/1.0/sync/2.0', [404, 'error', 'url', '2.0', 'Unsupported application version']],
    ['for an unknown path', '/1.0/sync', [404, 'error', 'url', '', 'Not Found']],
  ])('%s, before its headers are validated', async (_what, path, expected) =>
    expect(await refusal({ 'x-client-state': '!' }, path)).toEqual(expected),
  );

  test.each([
    ['no authorization', {}, [401, 'error', 'body', '', 'Unauthorized']],
    ['a scheme without credentials', { authorization: 'BrowserID' }, [401, 'error', 'body', '', 'Unauthorized']],
    ['an unknown scheme', { authorization: 'Basic abc' }, [401, 'error', 'body', '', 'Unsupported']],
    ['a disabled scheme', { authorization: 'Bearer abc' }, [401, 'error', 'body', '', 'Unsupported']],
    ['junk', { authorization: 'BrowserID JUNK' }, [401, 'invalid-credentials', 'body', '', 'Unauthorized']],
  ])('for %s', async (_what, headers, expected) => expect(await refusal(headers)).toEqual(expected));

  test.each(['a b', 'xyz', `${STATE}aa`])('for the client state %s, before anything else', async (state) => {
    const expected = [400, 'error', 'header', 'X-Client-State', 'Invalid client state value'];
    expect(await refusal({ 'x-client-state': state })).toEqual(expected);
  });

  test('with WWW-Authenticate naming the expected scheme', async () =>
    expect((await service.ask({ authorization: 'Basic abc' })).headers['www-authenticate']).toBe('BrowserID'));

  test('for an unsupported method', async () => {
    const { statusCode, headers, body } = await service.app.inject({ method: 'POST', url: '/1.0/sync/1.5' });
    expect([statusCode, headers['allow'], JSON.parse(body).status]).toEqual([405, 'GET, HEAD', 'error']);
  });

  test('if X-Client-State does not match X-KeyID', async () => {
    const keyId = `5-${Buffer.from(OTHER_STATE, 'hex').toString('base64url')}`;
    const expected = [401, 'invalid-client-state', 'body', '', 'Unauthorized'];
    expect(await refusal({ ...signed(), 'x-keyid': keyId })).toEqual(expected);
  });
});

test('each rejection is logged with its reason and without client input', async () => {
  const lines: Record<string, unknown>[] = [];
  const log = pino({ level: 'info' }, { write: (line: string) => void lines.push(JSON.parse(line)) });
  await restart({ log });
  const good = signed({}, STATE);
  await service.ask({});
  await service.ask({ ...good, authorization: `${good.authorization}x` });
  await service.ask(signed({ 'fxa-tokenVerified': false }));
  await service.ask({ ...good, 'x-client-state': 'me' });
  await service.ask({ ...good, 'x-keyid': '12' });
  await service.ask(good, '/1.0/sync/1.6');
  await service.ask(good, '/nothing/of/ours');
  await service.ask(good, '/1.0/sync/%zz-private');
  await service.ask(good);
  const common = { route: '/1.0/:application/:version', msg: 'refused a request', statusCode: 401 };
  expect(lines).toMatchObject([
    { ...common, code: 'UNAUTHORIZED', reason: 'no credentials in the Authorization header' },
    { ...common, code: 'INVALID_CREDENTIALS', reason: 'invalid signature' },
    { ...common, code: 'INVALID_CREDENTIALS', reason: 'the session is not confirmed' },
    { ...common, statusCode: 400, code: 'MALFORMED_CLIENT_STATE' },
    { ...common, code: 'INVALID_CREDENTIALS', reason: 'X-KeyID is not in the form TIMESTAMP-HASH' },
    { ...common, statusCode: 404, code: 'UNKNOWN_VERSION', reason: 'Unsupported application version' },
    { msg: 'refused a request', statusCode: 404, code: 'NOT_FOUND' },
    { msg: 'refused a request', statusCode: 400, code: 'MALFORMED_REQUEST' },
  ]);
  expect(JSON.stringify(lines)).not.toContain('private');
  expect(JSON.stringify(lines)).not.toContain(good.authorization.slice(10, 60));
});

describe('a failed assertion gets the right response and metric', () => {
  const unauthorized = (word: string) => [401, word, 'body', '', 'Unauthorized'];
  const counted = () => Object.keys(service.figures.take()).filter((name) => !name.endsWith('verify_failure'));

  test('for an unreachable issuer (503 with Retry-After)', async () => {
    const gone = () => Promise.reject(new IssuerUnavailable('gone'));
    await restart({ issuers: { keysOf: gone, isTrustedFor: async () => true } });
    const { status, headers, body } = await service.ask(signed());
    expect([status, Number(headers['retry-after']) >= 30, body['status']]).toEqual([503, true, 'error']);
    expect(body['errors']).toEqual([{ location: 'body', name: '', description: 'Resource is not available' }]);
    expect(counted()).toEqual(['token.assertion.connection_error']);
  });
  test('for malformed input', async () => {
    expect(await refusal({ authorization: 'BrowserID a.b.c~d' })).toEqual(unauthorized('invalid-credentials'));
    expect(counted()).toEqual(['token.assertion.invalid_assertion']);
  });
  test.each([
    [0, 1],
    [1, 0],
  ])('for expiry, with %i ms left of it and %i of its certificate', async (ms, certificateMs) => {
    const { now } = service.clock;
    const authorization = `BrowserID ${service.assertion({ expiresAt: now + ms, claims: { exp: now + certificateMs } })}`;
    expect(await refusal({ authorization })).toEqual(unauthorized('invalid-timestamp'));
    expect(counted()).toEqual(['token.assertion.expired_signature_error']);
  });
  test('for an invalid signature', async () => {
    const authorization = `BrowserID ${service.assertion({ issuerKey: createAssertionKey() })}`;
    expect(await refusal({ authorization })).toEqual(unauthorized('invalid-credentials'));
    expect(counted()).toEqual(['token.assertion.invalid_signature_error']);
  });
  test.each([
    ['for another audience', { audience: 'https://other.example' }, 'audience_mismatch_error'],
    ['for an untrusted issuer', { issuer: 'other.example' }, 'invalid_issuer_error'],
    ["for another host's user", { email: 'user@other.example' }, 'invalid_issuer_error'],
  ])('%s', async (_what, changes, name) => {
    const authorization = `BrowserID ${service.assertion(changes)}`;
    expect(await refusal({ authorization })).toEqual(unauthorized('invalid-credentials'));
    expect(counted()).toEqual([`token.assertion.${name}`]);
  });
  test.each([
    ['a session that is not confirmed', { 'fxa-tokenVerified': false }, 'invalid-credentials', 'Unauthorized'],
    ['a null fxa-tokenVerified', { 'fxa-tokenVerified': null }, 'invalid-credentials', 'Unauthorized'],
    ['a null generation', { 'fxa-generation': null }, 'invalid-generation', 'Unauthorized'],
    ['a negative generation', { 'fxa-generation': -1 }, 'invalid-generation', 'Unauthorized'],
    ['a string generation', { 'fxa-generation': '5' }, 'invalid-generation', 'Unauthorized'],
    ['a non-numeric keysChangedAt', { 'fxa-keysChangedAt': [] }, 'invalid-credentials', 'invalid keysChangedAt'],
  ])('for %s', async (_what, claims, word, description) =>
    expect(await refusal(signed(claims))).toEqual([401, word, 'body', '', description]),
  );
});

describe('a known user', () => {
  const claimsOf = (generation: number, keysChangedAt: number) => ({
    'fxa-generation': generation,
    'fxa-keysChangedAt': keysChangedAt,
  });
  const badState = (why: string) => [
    401,
    'invalid-client-state',
    'header',
    'X-Client-State',
    `Unacceptable client-state value ${why}`,
  ];
  beforeEach(async () => {
    expect((await service.ask(signed(claimsOf(10, 10), OTHER_STATE))).status).toBe(200);
    expect((await service.ask(signed(claimsOf(20, 20), STATE))).status).toBe(200);
  });

  test.each([
    ['an old generation', claimsOf(19, 20), STATE, [401, 'invalid-generation', 'body', '', 'Unauthorized']],
    ['old keys', claimsOf(20, 19), STATE, [401, 'invalid-keysChangedAt', 'body', '', 'Unauthorized']],
    [
      'keys newer than the generation',
      claimsOf(20, 21),
      STATE,
      [401, 'invalid-keysChangedAt', 'body', '', 'Unauthorized'],
    ],
    ['no client state', claimsOf(21, 21), '', badState('empty string')],
    ['a previous client state', claimsOf(21, 21), OTHER_STATE, badState('stale value')],
    ['a new client state alone', claimsOf(20, 20), 'cc', badState('new value with no generation change')],
    ['a new client state without keys', claimsOf(21, 20), 'cc', badState('new value with no keys_changed_at change')],
  ])('is rejected for %s', async (_what, claims, clientState, expected) =>
    expect(await refusal(signed(claims, clientState))).toEqual(expected),
  );

  test('gets a new uid on the same node after a key change', async () => {
    const before = await service.ask(signed(claimsOf(20, 20), STATE));
    const after = await service.ask(signed(claimsOf(30, 30), 'cc'.repeat(16)));
    expect(after.status).toBe(200);
    expect(after.body['uid']).not.toBe(before.body['uid']);
    expect(after.body['api_endpoint']).toBe(`${NODE}/1.5/${after.body['uid']}`);
  });

  test('is rejected at any generation once retired', async () => {
    await service.store.retireUser(`user@${ISSUER}`);
    for (const claims of [{}, claimsOf(2 ** 52, 2 ** 52)])
      expect(await refusal(signed(claims))).toEqual([401, 'invalid-generation', 'body', '', 'Unauthorized']);
  });
});

describe('degraded operation', () => {
  const serverError = (status: number) => [status, 'internal-error', 'internal', '', 'Server error'];

  test('returns 503 and counts it if no node has capacity', async () => {
    await service.store.updateNode('sync-1.5', { node: NODE, closed: true });
    expect(await refusal(signed())).toEqual(serverError(503));
    expect(service.figures.take()).toMatchObject({ 'token.no_capacity': 1 });
  });
  test('returns 503 with Retry-After and fails the heartbeat if the store is down', async () => {
    await service.store.close();
    const { status, headers, body } = await service.ask(signed());
    expect([status, body['status'], Number(headers['retry-after']) >= 30]).toEqual([503, 'internal-error', true]);
    expect(await service.ask({}, '/__heartbeat__')).toMatchObject({
      status: 503,
      body: { database: 'Unknown', status: 'Err' },
    });
    expect((await service.ask({}, '/__lbheartbeat__')).status).toBe(200);
  });
  test('accepts a newer generation while writes are unavailable', async () => {
    const { body } = await service.ask(signed({ 'fxa-generation': 10 }));
    const reader = service.store;
    const writer = { settleUser: () => Promise.reject(new StoreUnavailable('cut')) } as never;
    const assign = createAssigner({ reader, writer, admit: ADMIT_ALL, newUsers: true, count: () => undefined });
    const proof = { email: `user@${ISSUER}`, keysChangedAt: 0n, deviceId: undefined };
    const newer = await assign({ service: 'sync-1.5', proof: { ...proof, generation: 11n, clientState: STATE } });
    expect(newer).toMatchObject({ uid: body['uid'], node: NODE, generation: 11n });
    const changed = assign({ service: 'sync-1.5', proof: { ...proof, generation: 11n, clientState: OTHER_STATE } });
    await expect(changed).rejects.toThrow(StoreUnavailable);
  });
  test('returns 503 if the verifier is unavailable', async () => {
    const verifier = { verify: () => Promise.reject(new VerifierUnavailable('full')) };
    await restart({ verifier });
    expect(await refusal(signed())).toEqual(serverError(503));
  });
  test('returns a generic 500 for an unexpected error', async () =>
    expect(await refusal({}, '/__error__')).toEqual(serverError(500)));
  test('rejects new users if they are disabled', async () => {
    await restart({ newUsers: false });
    expect(await refusal(signed())).toEqual([401, 'new-users-disabled', 'body', '', 'Unauthorized']);
  });
});

describe('operators may', () => {
  test('use a public URL with a path, whether or not the proxy strips it', async () => {
    await restart({ publicUrl: 'https://example.org/sync/tokens' });
    for (const path of ['/sync/tokens/1.0/sync/1.5', '/1.0/sync/1.5'])
      expect((await service.ask(signed(), path)).status).toBe(200);
    for (const path of ['/sync/tokens', '/sync/tokens/', '/sync/tokens/__heartbeat__', '/'])
      expect((await service.ask({}, path)).status).toBe(200);
    expect((await service.ask(signed(), '/sync/1.0/sync/1.5')).status).toBe(404);
  });

  test.each([
    ['https://example.org', '/token/1.0/sync/1.5'],
    ['https://example.org/sync', '/sync/token/1.0/sync/1.5'],
    ['https://example.org/sync', '/token/1.0/sync/1.5'],
    ['https://example.org/token', '/token/1.0/sync/1.5'],
  ])("replace Mozilla's Python server at %s, whose devices request %s", async (publicUrl, path) => {
    await restart({ publicUrl });
    const { uid } = (await service.ask(signed())).body;
    expect(await service.ask(signed(), path)).toMatchObject({ status: 200, body: { uid } });
    expect((await service.ask({}, path)).status).toBe(401);
  });

  test('enable backoff headers', async () => {
    await restart({ backoffPercent: 100, backoffSeconds: 77 });
    for (const { headers } of [await service.ask(signed()), await service.ask({})])
      expect(headers).toMatchObject({ 'x-backoff': '77', 'x-weave-backoff': '77' });
  });
  test('require acceptance of terms', async () => {
    await restart({ conditionsUrl: 'https://example.org/conditions' });
    const { status, body } = await service.ask(signed());
    expect([status, body['urls'], body['condition_urls']]).toEqual([
      403,
      { tos: 'https://example.org/conditions' },
      { tos: 'https://example.org/conditions' },
    ]);
    expect((await service.ask({ ...signed(), 'x-conditions-accepted': '1' })).status).toBe(200);
  });
  test('enable CORS', async () => {
    expect((await service.ask(signed())).headers).not.toHaveProperty('access-control-allow-origin');
    await restart({ cors: true });
    const asked = await service.app.inject({ method: 'OPTIONS', url: '/1.0/sync/1.5' });
    expect([asked.statusCode, asked.headers['access-control-allow-origin']]).toEqual([204, '*']);
    expect(asked.headers['access-control-allow-headers']).toContain('X-KeyID');
  });
  test('check health and version', async () => {
    expect((await service.ask({}, '/__heartbeat__')).body).toMatchObject({ database: 'Ok', status: 'Ok' });
    expect((await service.ask({}, '/__version__')).status).toBe(200);
  });
});

test('mutated assertions get a well-formed 401 and do not affect later requests', async () => {
  const good = service.assertion();
  // Compare decoded parts, because the last base64url character of each has unused bits.
  const bytesOf = (text: string) => text.split(/[.~]/).map((part) => Buffer.from(part, 'base64url').toString('hex'));
  const mutation = fc.oneof(
    fc
      .tuple(fc.nat(good.length - 1), fc.string({ maxLength: 3 }))
      .map(([at, text]) => good.slice(0, at) + text + good.slice(at + 1)),
    fc.tuple(fc.nat(good.length), fc.nat(good.length)).map(([from, to]) => good.slice(0, from) + good.slice(to)),
    fc.shuffledSubarray(good.split(/([.~])/)).map((parts) => parts.join('')),
    fc.string(),
  );
  await fc.assert(
    fc.property(mutation, async (text) => {
      const authorization = `BrowserID ${text.replace(/[^\x20-\x7e]/g, '')}`;
      const { status, headers, body } = await service.ask({ authorization });
      if (status === 200) expect(bytesOf(text)).toEqual(bytesOf(good));
      else expect([status, typeof body['status'], headers['x-timestamp']]).toEqual([401, 'string', expect.any(String)]);
    }),
    { numRuns: Number(process.env['FUZZ_CASES'] ?? 3000) },
  );
  expect((await service.ask({ authorization: `BrowserID ${good}` })).status).toBe(200);
}, 60_000);
