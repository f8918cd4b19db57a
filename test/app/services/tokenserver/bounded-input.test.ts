/** The token server bounds the size and depth of tokens, web hook bodies and the documents that issuers publish. */

import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { exportJWK, generateKeyPair, type JWTPayload, SignJWT } from 'jose';
import { pino } from 'pino';
import { Agent } from 'undici';
import { secretsOf } from '../../../../app/domain/assignments/node-secrets.ts';
import { SERVICE_PATTERNS } from '../../../../app/domain/assignments/services.ts';
import { SYNC_SCOPE } from '../../../../app/domain/oauth/scopes.ts';
import { createAssignmentCommands } from '../../../../app/services/dbwriter/assignments/assign-user.ts';
import { createIssuers } from '../../../../app/services/tokenserver/proofs/issuers.ts';
import { createOAuthAuthenticator } from '../../../../app/services/tokenserver/proofs/oauth.ts';
import { createPublishedKeys } from '../../../../app/services/tokenserver/proofs/published-keys.ts';
import { registerWebHook } from '../../../../app/services/tokenserver/web-hook.ts';
import { ISSUER, startTokenService, type TokenService } from '../../../support/token-service.ts';

const nested = (depth: number): unknown => JSON.parse('['.repeat(depth) + ']'.repeat(depth));
const keyPair = generateKeyPair('RS256', { extractable: true });

let server: Server;
let url: string;
let agent: Agent;
let service: TokenService;
/** A further field of each document that the issuer publishes. */
let extra: unknown;
let lines: { reason?: string }[];
beforeEach(async () => {
  extra = undefined;
  lines = [];
  const keys = [{ ...(await exportJWK((await keyPair).publicKey)), kid: 'k1', alg: 'RS256' }];
  server = createServer((_request, response) =>
    response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify({ keys, extra })),
  );
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  agent = new Agent();
  service = await startTokenService({
    oauth: createOAuthAuthenticator({
      url,
      keys: createPublishedKeys(url).getKey,
      usersHost: ISSUER,
      agent,
      now: Date.now,
    }),
    log: pino({}, { write: (line: string) => void lines.push(JSON.parse(line)) }),
  });
  const writer = createAssignmentCommands(service.store);
  registerWebHook(service.app, {
    oauthUrl: url,
    publicUrl: url,
    issuer: url,
    audience: 'a',
    usersHost: ISSUER,
    writer,
  });
});
afterEach(async () => {
  server.close().closeAllConnections();
  await Promise.all([service.close(), agent.destroy()]);
});

const statusOf = async (token: string) =>
  (await service.ask({ authorization: `Bearer ${token}`, 'x-keyid': '1700000000000-qqqq' })).status;
const sign = async (claims: JWTPayload = {}, header = {}) =>
  new SignJWT({ sub: 'a0a1', client_id: 'firefox', scope: SYNC_SCOPE, ...claims })
    .setProtectedHeader({ alg: 'RS256', typ: 'at+jwt', kid: 'k1', ...header })
    .setExpirationTime('1h')
    .sign((await keyPair).privateKey);

test('a token whose header or claims are nested too deeply is rejected', async () => {
  expect(await statusOf(await sign({ extra: nested(10) }))).toBe(200);
  expect(await statusOf(await sign({ extra: nested(100) }))).toBe(401);
  expect(await statusOf(await sign({}, { extra: nested(100) }))).toBe(401);
});

test('a long field of a token does not make a long log line', async () => {
  const header = Buffer.from(JSON.stringify({ alg: 'RS256', crit: ['x'.repeat(5000)] })).toString('base64url');
  expect(await statusOf(`${header}.e30.AAAA`)).toBe(401);
  expect(lines.map(({ reason }) => reason?.length)).toEqual([200]);
});

test.each([
  ['large', 'x'.repeat(70_000)],
  ['deep', nested(100)],
])('a key set that is too %s is a failure of the issuer', async (_what, value) => {
  extra = value;
  expect(await statusOf(await sign())).toBe(503);
});

test('a BrowserID support document that is too deep is a failure of the issuer', async () => {
  extra = nested(100);
  const trusted = new Map([[ISSUER, url]]);
  const issuers = createIssuers({ trusted, known: new Map(), any: false, agent, guardedAgent: agent, now: () => 1 });
  await expect(issuers.keysOf(ISSUER)).rejects.toMatchObject({ cause: { name: 'JsonTooDeep' } });
});

test('the web hook rejects a body over the limit', async () => {
  const post = async (bytes: number) => {
    const headers = { 'content-type': 'text/plain' };
    const payload = 'x'.repeat(bytes);
    return (await service.app.inject({ method: 'POST', url: '/1.0/webhooks/fxa/events', headers, payload })).statusCode;
  };
  expect([await post(16_384), await post(16_385)]).toEqual([401, 400]);
});

test.each(['constructor', '__proto__'])('%s is neither a service nor a node', (name) => {
  expect(SERVICE_PATTERNS[name]).toBeUndefined();
  expect(secretsOf({ kind: 'listed', nodes: {} }, name)).toEqual([]);
});
