/** Tests valid and invalid OAuth bearer tokens and webhook events, signed with jose. */

import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { decodeJwt, exportJWK, exportSPKI, generateKeyPair, type JWTPayload, SignJWT } from 'jose';
import { Agent } from 'undici';
import { SYNC_SCOPE, THUNDERBIRD_SYNC_SCOPE } from '../../../../app/domain/oauth/scopes.ts';
import { createAssignmentCommands } from '../../../../app/services/dbwriter/assignments/assign-user.ts';
import { createAssigner } from '../../../../app/services/tokenserver/assigning.ts';
import { createOAuthAuthenticator } from '../../../../app/services/tokenserver/proofs/oauth.ts';
import { createPublishedKeys } from '../../../../app/services/tokenserver/proofs/published-keys.ts';
import { createRemoteVerifier } from '../../../../app/services/tokenserver/proofs/remote-verification.ts';
import { registerWebHook } from '../../../../app/services/tokenserver/web-hook.ts';
import { keyIdAt } from '../../../support/sync-requests.ts';
import { ISSUER, startTokenService, type TokenService } from '../../../support/token-service.ts';

const UID = 'a0a1a2a3a4a5a6a7a8a9aaabacadaeaf';
const STATE = 'ab'.repeat(16);
const KEY_ID = `1700000000000-${Buffer.from(STATE, 'hex').toString('base64url')}`;
const CLAIMS = {
  sub: UID,
  client_id: '5882386c6d801776',
  scope: `profile ${SYNC_SCOPE}`,
  'fxa-generation': 1_700_000_000_001,
};
const ISSUER_URL = 'https://accounts.example';

type Keys = Awaited<ReturnType<typeof generateKeyPair>>;
let keys: Keys;
let untrustedKeys: Keys;
let server: Server;
let url: string;
let opaque: Map<string, { status: number; body: unknown }>;
let verifications: number;
let isPublishing = true;
const agent = new Agent();

beforeAll(async () => {
  keys = await generateKeyPair('RS256', { extractable: true });
  untrustedKeys = await generateKeyPair('RS256', { extractable: true });
  const jwk = { ...(await exportJWK(keys.publicKey)), kid: 'k1', alg: 'RS256', use: 'sig' };
  server = createServer(async (request, response) => {
    const send = (status: number, body: unknown) =>
      response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
    if (request.url === '/v1/jwks') return void send(isPublishing ? 200 : 502, { keys: [jwk] });
    verifications += 1;
    const text = (await request.toArray()).join('');
    const { status, body } = opaque.get(JSON.parse(text).token) ?? { status: 400, body: { errno: 108 } };
    return void send(status, body);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
});
afterAll(async () => {
  server.close().closeAllConnections();
  await agent.destroy();
});

let service: TokenService;
beforeEach(async () => {
  opaque = new Map();
  verifications = 0;
  service = await startTokenService({
    oauth: createOAuthAuthenticator({
      url,
      keys: createPublishedKeys(url).getKey,
      usersHost: ISSUER,
      agent,
      now: () => service.clock.now,
    }),
  });
  const { app, store } = service;
  const writer = createAssignmentCommands(store);
  registerWebHook(app, {
    oauthUrl: url,
    publicUrl: 'https://token.example.org',
    issuer: ISSUER_URL,
    audience: 'our-client-id',
    usersHost: ISSUER,
    writer,
  });
});
afterEach(() => service.close());

const sign = (claims: JWTPayload, { type = 'at+jwt', by = keys, kid = 'k1' } = {}) =>
  new SignJWT(claims)
    .setProtectedHeader({ alg: 'RS256', typ: type, kid })
    .setIssuedAt()
    .setExpirationTime('1h')
    .sign(by.privateKey);
const requestToken = async (token: string, headers: Readonly<Record<string, string>> = { 'x-keyid': KEY_ID }) => {
  const { status, body } = await service.ask({ authorization: `Bearer ${token}`, ...headers });
  return { status, word: body['status'], body };
};

describe('a bearer token', () => {
  test('identifies the same user as an assertion', async () => {
    const byToken = await requestToken(await sign(CLAIMS));
    expect(byToken.status).toBe(200);
    const claims = { 'fxa-generation': 1_700_000_000_001, 'fxa-keysChangedAt': 1_700_000_000_000 };
    const assertion = service.assertion({ email: `${UID}@${ISSUER}`, claims });
    const headers = { authorization: `BrowserID ${assertion}`, 'x-client-state': STATE };
    expect((await service.ask(headers)).body['uid']).toBe(byToken.body['uid']);
    expect(verifications).toBe(0);
  });

  test('for Thunderbird gets separate storage', async () => {
    const firefox = await requestToken(await sign(CLAIMS));
    const thunderbird = await requestToken(await sign({ ...CLAIMS, scope: `profile ${THUNDERBIRD_SYNC_SCOPE}` }));
    expect([firefox.status, thunderbird.status]).toEqual([200, 200]);
    expect(thunderbird.body['uid']).not.toBe(firefox.body['uid']);
    await createAssignmentCommands(service.store).applyAccountEvent({ kind: 'delete', email: `${UID}@${ISSUER}` });
    for (const scope of [SYNC_SCOPE, THUNDERBIRD_SYNC_SCOPE])
      expect((await requestToken(await sign({ ...CLAIMS, scope }))).status).toBe(401);
  });

  test.each([
    ['with another scope', { ...CLAIMS, scope: 'profile' }, {}],
    ['with a scope that extends the Sync scope', { ...CLAIMS, scope: `${SYNC_SCOPE}/bookmarks` }, {}],
    ['with a scope that extends the Thunderbird scope', { ...CLAIMS, scope: `${THUNDERBIRD_SYNC_SCOPE}x` }, {}],
    ['with a prefix of the Sync scope', { ...CLAIMS, scope: SYNC_SCOPE.slice(0, -1) }, {}],
    ['without a scope', { ...CLAIMS, scope: undefined }, {}],
    ['whose user has a host', { ...CLAIMS, sub: `${UID}@other` }, {}],
    ['whose user has a suffix', { ...CLAIMS, sub: `${UID}:kept1` }, {}],
    ['whose user is empty', { ...CLAIMS, sub: '' }, {}],
    ['whose user has 65 characters', { ...CLAIMS, sub: 'a'.repeat(65) }, {}],
    ['without a user', { ...CLAIMS, sub: undefined }, {}],
    ['without a client', { ...CLAIMS, client_id: undefined }, {}],
    ['that is an id token', CLAIMS, { type: 'JWT' }],
  ])('%s is rejected', async (_what, claims, options) =>
    expect(await requestToken(await sign(claims as JWTPayload, options))).toMatchObject({
      status: 401,
      word: 'invalid-credentials',
    }),
  );

  test('expires at the exact millisecond, without a call to the OAuth server', async () => {
    const token = await sign(CLAIMS);
    service.clock.now = Number(decodeJwt(token).exp) * 1000 - 1;
    expect((await requestToken(token)).status).toBe(200);
    service.clock.now += 1;
    expect([(await requestToken(token)).word, verifications]).toEqual(['invalid-credentials', 0]);
  });

  test('with a key hash of 17 bytes is rejected', async () =>
    expect((await requestToken(await sign(CLAIMS), { 'x-keyid': `${KEY_ID}A` })).status).toBe(400));

  test('that is unsigned, or uses the public key as an HMAC key, is rejected', async () => {
    const header = { typ: 'at+jwt', kid: 'k1' };
    const hmac = await new SignJWT(CLAIMS)
      .setProtectedHeader({ ...header, alg: 'HS256' })
      .setIssuedAt()
      .setExpirationTime('1h')
      .sign(Buffer.from(await exportSPKI(keys.publicKey)));
    const none = Buffer.from(JSON.stringify({ ...header, alg: 'none' })).toString('base64url');
    for (const token of [hmac, `${none}.${hmac.split('.')[1]}.`]) expect((await requestToken(token)).status).toBe(401);
  });

  test('signed by another key is rejected regardless of its kid', async () => {
    for (const kid of ['k1', 'k2'])
      expect(await requestToken(await sign(CLAIMS, { by: untrustedKeys, kid }))).toMatchObject({
        status: 401,
        word: 'invalid-credentials',
      });
  });

  test.each([
    ['no key id', {}, 'invalid-key-id'],
    ['a malformed key id', { 'x-keyid': 'x' }, 'invalid-credentials'],
    ['another client state', { 'x-keyid': KEY_ID, 'x-client-state': 'cd'.repeat(16) }, 'invalid-client-state'],
  ])('with %s is rejected', async (_what, headers, word) =>
    expect(await requestToken(await sign(CLAIMS), headers as Record<string, string>)).toMatchObject({
      status: 401,
      word,
    }),
  );

  test('gets 503 rather than 401 if the keys cannot be fetched', async () => {
    isPublishing = false;
    const answer = await requestToken(await sign(CLAIMS));
    isPublishing = true;
    expect(answer).toMatchObject({ status: 503, word: 'error' });
  });

  test('verifies with cached keys while the OAuth server is down', async () => {
    const token = await sign(CLAIMS);
    const unknownKey = await sign(CLAIMS, { kid: 'k2' });
    expect((await requestToken(token)).status).toBe(200);
    isPublishing = false;
    const clock = jest.spyOn(Date, 'now').mockReturnValue(Date.now() + 86_400_000);
    const known = await requestToken(token);
    const unknown = await requestToken(unknownKey);
    clock.mockRestore();
    isPublishing = true;
    expect(known.status).toBe(200);
    expect(unknown).toMatchObject({ status: 503, word: 'error' });
  });

  test('with keysChangedAt is accepted only with a matching key id', async () => {
    const token = await sign({ ...CLAIMS, 'fxa-keysChangedAt': 1_700_000_000_000 });
    const [, state] = KEY_ID.split('-');
    for (const made of ['1700000000001', '1699999999999'])
      expect(await requestToken(token, { 'x-keyid': `${made}-${state}` })).toMatchObject({
        status: 401,
        word: 'invalid-keysChangedAt',
      });
    expect((await requestToken(token)).status).toBe(200);
  });

  test('with a future key timestamp is rejected, since it would lock out the real key', async () => {
    const token = await sign({ ...CLAIMS, 'fxa-generation': undefined });
    service.clock.now = Number(decodeJwt(token).iat) * 1000 + 1;
    const requestAhead = (ms: number) => requestToken(token, { 'x-keyid': keyIdAt(service.clock.now + ms) });
    expect(await requestAhead(86_400_001)).toMatchObject({ status: 401, word: 'invalid-credentials' });
    expect((await requestAhead(86_400_000)).status).toBe(200);
  });

  test('without a generation cannot move its storage token past a revocation with a future key', async () => {
    const token = await sign({ ...CLAIMS, 'fxa-generation': undefined });
    for (const hours of [1, 2]) {
      const { body } = await requestToken(token, { 'x-keyid': keyIdAt(service.clock.now + hours * 3_600_000) });
      const payload = JSON.parse(Buffer.from(String(body['id']), 'base64url').subarray(0, -32).toString());
      expect(payload.valid_at).toBe(service.clock.now - 300_000);
    }
  });

  test('passes its generation on to the storage token, which therefore works right after a revocation', async () => {
    const { body } = await requestToken(await sign({ ...CLAIMS, 'fxa-generation': service.clock.now }));
    expect(Buffer.from(String(body['id']), 'base64url').toString()).toContain(`"valid_at":${service.clock.now},`);
  });

  test('passes its session on to the storage token', async () => {
    const { body } = await requestToken(await sign({ ...CLAIMS, sid: 'ab'.repeat(32) }));
    expect(Buffer.from(String(body['id']), 'base64url').toString()).toContain(`"sid":"${'ab'.repeat(32)}",`);
  });

  test('whose session cannot be read still gets a node, and the failure is reported', async () => {
    const { store } = service;
    const denied = new Error('command denied');
    const errors: unknown[] = [];
    const assign = createAssigner({
      reader: Object.create(store, { isSignedOut: { value: () => Promise.reject(denied) } }),
      writer: createAssignmentCommands(store),
      admit: async () => undefined,
      newUsers: true,
      count: () => undefined,
      onSessionError: (error) => void errors.push(error),
    });
    const claims = { generation: 1n, keysChangedAt: 1n, clientState: STATE };
    const proof = { ...claims, email: `${UID}@${ISSUER}`, deviceId: undefined, sessionId: 'ab'.repeat(32) };
    expect(await assign({ service: 'sync-1.5', proof })).toMatchObject(claims);
    expect(errors).toEqual([denied]);
  });

  test('that is verified remotely is rejected for an old generation', async () => {
    await requestToken(await sign(CLAIMS));
    const body = { user: UID, client_id: 'x', scope: [SYNC_SCOPE], generation: 1_700_000_000_000 };
    opaque.set('old', { status: 200, body });
    expect((await requestToken('old')).word).toBe('invalid-generation');
  });

  test('is not verified remotely while 64 others are', async () => {
    const verify = createRemoteVerifier({ url, agent });
    const codeOf = (token: string) => verify(token, '').catch(({ code }) => code);
    const codes = await Promise.all(Array.from({ length: 65 }, (_, index) => codeOf(String(index))));
    expect([codes[63], codes[64], await codeOf('64')]).toEqual([
      'INVALID_CREDENTIALS',
      'ISSUER_UNAVAILABLE',
      'INVALID_CREDENTIALS',
    ]);
  });

  test('that is not a JWT is verified remotely and cached', async () => {
    const granted = { user: UID, client_id: 'x', scope: [SYNC_SCOPE], generation: null };
    opaque.set('deadbeef', { status: 200, body: granted });
    for (let times = 0; times < 3; times += 1) expect((await requestToken('deadbeef')).status).toBe(200);
    expect(verifications).toBe(1);
    expect(await requestToken('unknown')).toMatchObject({ status: 401, word: 'invalid-credentials' });
    opaque.set('broken', { status: 500, body: {} });
    expect(await requestToken('broken')).toMatchObject({ status: 503, word: 'error' });
  });
});

describe('when the accounts service issues the tokens', () => {
  beforeEach(async () => {
    await service.close();
    service = await startTokenService({
      oauth: createOAuthAuthenticator({
        url,
        keys: createPublishedKeys(url).getKey,
        issuer: ISSUER_URL,
        usersHost: ISSUER,
        agent,
        now: Date.now,
      }),
    });
  });

  test('the issuer claim must match', async () => {
    expect((await requestToken(await sign({ ...CLAIMS, iss: ISSUER_URL, aud: CLAIMS.client_id }))).status).toBe(200);
    const refused = { status: 401, word: 'invalid-credentials' };
    expect(await requestToken(await sign({ ...CLAIMS, iss: 'https://another.example' }))).toMatchObject(refused);
    expect(await requestToken(await sign(CLAIMS))).toMatchObject(refused);
  });

  test('unrecognized tokens are never verified remotely', async () => {
    opaque.set('deadbeef', { status: 200, body: { user: UID, client_id: 'x', scope: [SYNC_SCOPE], generation: null } });
    const unknownKey = await sign({ ...CLAIMS, iss: ISSUER_URL }, { by: untrustedKeys, kid: 'k2' });
    for (const token of ['deadbeef', 'ab'.repeat(32), unknownKey])
      expect(await requestToken(token)).toMatchObject({ status: 401, word: 'invalid-credentials' });
    expect(verifications).toBe(0);
  });
});

describe('a signed event', () => {
  const postEvent = async (events: object, options: object = {}) => {
    const { audience = 'our-client-id', issuer = `${ISSUER_URL}/`, by = keys } = options as Record<string, never>;
    const token = await new SignJWT({ events })
      .setProtectedHeader({ alg: 'RS256', kid: 'k1', typ: 'secevent+jwt' })
      .setIssuer(issuer)
      .setAudience(audience)
      .setSubject(UID)
      .setIssuedAt()
      .sign((by as Keys).privateKey);
    const headers = { authorization: `Bearer ${token}` };
    return (await service.app.inject({ method: 'POST', url: '/1.0/webhooks/fxa/events', headers })).statusCode;
  };
  const CHANGED = 'https://schemas.accounts.firefox.com/event/password-change';
  const DELETED = 'https://schemas.accounts.firefox.com/event/delete-user';

  test('revokes older credentials', async () => {
    expect((await requestToken(await sign(CLAIMS))).status).toBe(200);
    expect(await postEvent({ [CHANGED]: { changeTime: 1_700_000_000_100 } })).toBe(200);
    expect(await requestToken(await sign(CLAIMS))).toMatchObject({ status: 401, word: 'invalid-generation' });
    const newer = { ...CLAIMS, 'fxa-generation': 1_700_000_000_100 };
    expect((await requestToken(await sign(newer))).status).toBe(200);
    expect(await postEvent({ [DELETED]: {} })).toBe(200);
    expect(await requestToken(await sign({ ...newer, 'fxa-generation': 1_800_000_000_000 }))).toMatchObject({
      word: 'invalid-generation',
    });
  });

  test("leaves other users' credentials valid", async () => {
    const token = await sign({ ...CLAIMS, sub: 'b'.repeat(32) });
    const { uid } = (await requestToken(token)).body;
    await postEvent({ [CHANGED]: { changeTime: 1_700_000_000_100 } });
    await postEvent({ [DELETED]: {} });
    expect(await requestToken(token)).toMatchObject({ status: 200, body: { uid } });
  });

  test('revokes nothing if its type is unknown, or if it is not authentic', async () => {
    await requestToken(await sign(CLAIMS));
    expect(await postEvent({ 'https://schemas.accounts.firefox.com/event/subscription-state-change': {} })).toBe(200);
    expect(await postEvent({ [DELETED]: {} }, { audience: 'another' })).toBe(401);
    expect(await postEvent({ [DELETED]: {} }, { issuer: 'https://another.example' })).toBe(401);
    expect(await postEvent({ [DELETED]: {} }, { by: untrustedKeys })).toBe(401);
    expect((await requestToken(await sign(CLAIMS))).status).toBe(200);
  });
});
