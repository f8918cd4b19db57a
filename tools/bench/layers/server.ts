/**
 * A worker process for `npm run bench -- --layers`. It serves one route with only the requested processing layers, such
 * as authentication or logging, so that the cost of each layer can be measured.
 */

import assert from 'node:assert';
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { DatabaseSync } from 'node:sqlite';
import fastify, { type FastifyInstance, type FastifyRequest } from 'fastify';
import * as z from 'zod';
import { storedTokenId } from '../../../app/domain/accounts/sealing.ts';
import { decideUser } from '../../../app/domain/assignments/decide-user.ts';
import { createTokenSigner } from '../../../app/domain/assignments/service-token.ts';
import { signingSecretSchema } from '../../../app/domain/assignments/signing-secret.ts';
import { tokenPayload } from '../../../app/domain/assignments/token-payload.ts';
import {
  checkCertificateTimes,
  readBackedAssertion,
  validateAndExtractUser,
} from '../../../app/domain/browserid/assertion.ts';
import { clientPublicKey } from '../../../app/domain/browserid/public-key.ts';
import { createSignatureVerifier } from '../../../app/domain/browserid/signatures.ts';
import { importVerificationKey } from '../../../app/domain/browserid/verification-key.ts';
import { allClients } from '../../../app/domain/oauth/clients.ts';
import { parseHawkHeader } from '../../../app/platform/hawk/header.ts';
import { STALLED_MS } from '../../../app/platform/http/connection-limit.ts';
import { prepareDraining } from '../../../app/platform/http/draining.ts';
import { assignRequestIds } from '../../../app/platform/http/request-id.ts';
import { createLogger } from '../../../app/platform/log/log.ts';
import { createMetrics } from '../../../app/platform/metrics/metrics.ts';
import { measureRequests } from '../../../app/platform/metrics/request-metrics.ts';
import { createServiceCaller } from '../../../app/platform/service-call/caller.ts';
import { keepRawBody } from '../../../app/platform/service-call/verifier.ts';
import { readJsonSecret, readPairSecrets } from '../../../app/platform/settings/secrets.ts';
import { createKeysignerClient } from '../../../app/services/keysigner/client.ts';
import { createAuthentication } from '../../../app/services/syncstorage/authentication.ts';
import { createNodeSecrets } from '../../../app/services/syncstorage/node-secrets.ts';
import { checkConditions } from '../../../app/services/syncstorage/requests/conditions.ts';
import { jsonObject, LAST_MODIFIED, TIMESTAMP } from '../../../app/services/syncstorage/responses.ts';
import { createStorageReader } from '../../../app/services/syncstorage/sqlite/reader.ts';
import { formatSyncTime, toSyncTime } from '../../../app/services/syncstorage/times.ts';
import { registerHeaders as registerTokenHeaders } from '../../../app/services/tokenserver/headers.ts';
import { parseNumericClaim, readClientState } from '../../../app/services/tokenserver/proofs/proof.ts';
import { registerHeaders } from '../../../app/services/webhead/headers.ts';
import { createTokenAuthentication } from '../../../app/services/webhead/token-authentication.ts';
import { createAssignmentReader } from '../../../app/storage/sql/assignments/reader.ts';
import { openSqlite } from '../../../app/storage/sql/dialect/sqlite.ts';
import { createSqlReader } from '../../../app/storage/sql/reader.ts';
import { handleParentRequests } from '../parent-requests.ts';
import { AUDIENCE } from '../token/users.ts';
import type { Layer, LayeredRoute } from './routes.ts';

export interface LayeredServerOptions {
  readonly route: LayeredRoute;
  readonly layers: readonly Layer[];
  readonly path: string;
  readonly sqliteFile: string;
  /** For `sign.end-to-end`: the keysigner's URL, and a reference to the secret that authenticates calls to it. */
  readonly keysigner?: { readonly url: string; readonly secret: string };
  /** For `token.browserid`: the issuer's key as JSON. */
  readonly issuerKey?: string;
  /**
   * For `storage.read`: the storage node URL that the tokens contain, and a reference to the secret that signed them.
   */
  readonly node?: { readonly url: string; readonly secret: string };
}

/**
 * Runs the enabled layers. A handler returns early, with undefined or a partial result, at the first disabled layer.
 */
type Handler = (request: FastifyRequest) => Promise<object | string | undefined>;

const EMPTY_BODY = '{}';
const SESSION_IDLE_MS = 86_400_000;
const log = createLogger({ service: 'layers' });
const now = Date.now;

handleParentRequests(async (options: LayeredServerOptions) => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  if (options.layers.includes('framework')) await serve(server, url, options);
  else server.on('request', (request, response) => request.resume().on('end', () => response.end(EMPTY_BODY)));
  return { url };
});

async function serve(server: Server, url: string, options: LayeredServerOptions): Promise<void> {
  const { route, layers, path } = options;
  const app = fastify({ serverFactory: (handler) => server.on('request', handler) });
  keepRawBody(app);
  addHooks(app, options);
  if (route === 'storage.read' && layers.includes('protocol checks')) server.timeout = STALLED_MS;
  const handle =
    route === 'token.browserid'
      ? tokenHandler(options)
      : route === 'storage.read'
        ? storageHandler(options)
        : await sessionHandler(url, options);
  const serializes = layers.includes('serialization');
  app.all(path, async (request) => {
    const response = await handle(request);
    return serializes ? response : EMPTY_BODY;
  });
  await app.ready();
}

function addHooks(app: FastifyInstance, { route, layers }: LayeredServerOptions): void {
  if (layers.includes('request id')) assignRequestIds(app);
  if (layers.includes('metrics')) measureRequests(app, createMetrics());
  if (layers.includes('draining hooks')) prepareDraining(app, { drainMs: 0 });
  if (layers.includes('logging'))
    app.addHook('onResponse', (request, { statusCode, elapsedTime }, done) => {
      log.info({ route: request.routeOptions.url, statusCode, ms: Math.round(elapsedTime) }, 'request');
      done();
    });
  if (!layers.includes('response headers')) return;
  if (route === 'token.browserid')
    registerTokenHeaders(app, { cors: false, backoffPercent: 0, backoffSeconds: 0, now });
  else if (route === 'storage.read')
    app.addHook('onRequest', (_request, reply, done) => {
      const time = formatSyncTime(toSyncTime(now()));
      reply.header(TIMESTAMP, time).header(LAST_MODIFIED, time).type('application/json');
      done();
    });
  else registerHeaders(app, { corsOrigin: '*', now });
}

async function sessionHandler(
  publicUrl: string,
  { layers, sqliteFile, keysigner }: LayeredServerOptions,
): Promise<Handler> {
  const reader = createSqlReader(openSqlite({ file: sqliteFile, readOnly: true }));
  const settings = { publicUrl, sessionIdleMs: SESSION_IDLE_MS, skewSeconds: undefined, now };
  const tokens = createTokenAuthentication({ reader, clients: allClients([]), ...settings });
  const schema = z.object({ publicKey: clientPublicKey, duration: z.int() });
  const keysignerClient = keysigner === undefined ? undefined : await connectKeysigner(keysigner);
  return async ({ headers: { authorization = '' }, method, url, body, rawBody }) => {
    const hawkRequest = { authorization, method, url, clientAddress: '127.0.0.1' };
    if (!layers.includes('store read')) return undefined;
    if (!layers.includes('Hawk'))
      return reader.sessionWithAccount(storedTokenId(parseHawkHeader(authorization)?.id ?? ''), hawkRequest);
    const { uid, email, verified, generation, keysChangedAt } = (await tokens.session(hawkRequest)).live.account;
    // A request without a body is a status poll. The remaining layers belong to certificate signing.
    if (rawBody === undefined) return { email, verified, emailVerified: verified, sessionVerified: verified };
    tokens.verifyPayloadHash(hawkRequest, { contentType: 'application/json', body: rawBody });
    if (!layers.includes('validation')) return undefined;
    const { publicKey, duration: durationMs } = schema.parse(body);
    if (!layers.includes('keysigner call')) return undefined;
    const claims = { uid, email, generation, keysChangedAt, lastAuthAt: 0, deviceId: null, publicKey, durationMs };
    const signed = await keysignerClient?.signCertificate(claims);
    if (signed?.outcome !== 'signed') throw new Error(`expected a certificate, got ${signed?.outcome}`);
    return { cert: signed.cert };
  };
}

async function connectKeysigner({ url, secret }: NonNullable<LayeredServerOptions['keysigner']>) {
  const secrets = await readPairSecrets(secret);
  const caller = createServiceCaller({ url, secrets, connectionsMax: 8, callsMax: 256, timeoutMs: 10_000 });
  return createKeysignerClient({ caller, certificateCaller: caller, signaturesMax: 256, now, log });
}

function tokenHandler({ layers, sqliteFile, issuerKey = '' }: LayeredServerOptions): Handler {
  const reader = createAssignmentReader(openSqlite({ file: sqliteFile, readOnly: true }));
  const { checkLater } = createSignatureVerifier();
  const sign = createTokenSigner('the secret of a storage node');
  return async ({ headers }) => {
    const { authorization = '' } = headers;
    if (!layers.includes('validation')) return undefined;
    const backedAssertion = readBackedAssertion(authorization.slice('BrowserID '.length));
    const {
      email,
      userKey,
      claims: certified,
    } = validateAndExtractUser(backedAssertion, { audience: AUDIENCE, now: now() });
    if (!layers.includes('key import')) return undefined;
    if (!layers.includes('signatures')) return importVerificationKey(userKey);
    const signed = { certificate: backedAssertion.certificate.signed, assertion: backedAssertion.assertion.signed };
    if (!(await checkLater({ issuerKeys: [issuerKey], userKey, ...signed }))) throw new Error('a signature is wrong');
    if (!layers.includes('store read')) return undefined;
    const { user } = await reader.findUser({ service: 'sync-1.5', email });
    assert(user !== undefined, 'the user has no storage node');
    if (!layers.includes('serialization')) return undefined;
    if (layers.includes('protocol checks')) {
      checkCertificateTimes(backedAssertion, now());
      checkUser(user, certified, headers);
    }
    const claims = { metricsKey: 'key', expiresAt: Math.floor(now() / 1000), salt: 'abcdef' };
    return sign(tokenPayload({ email, deviceId: undefined, ...user }, claims));
  };
}

/** Rejects a certificate or client state that is older than the stored user's. */
function checkUser(
  user: Parameters<typeof decideUser>[0],
  claims: Readonly<Record<string, unknown>>,
  headers: FastifyRequest['headers'],
): void {
  const identity = {
    clientState: readClientState(headers['x-client-state']?.toString()),
    generation: parseNumericClaim(claims['fxa-generation'], 'INVALID_GENERATION'),
    keysChangedAt: parseNumericClaim(claims['fxa-keysChangedAt'], 'MALFORMED_KEYS_CHANGED_AT'),
  };
  assert.equal(decideUser(user, identity, { newUsers: false }).decision, 'accept');
}

function storageHandler({ layers, sqliteFile, node }: LayeredServerOptions): Handler {
  const reader = createStorageReader(new DatabaseSync(sqliteFile, { readOnly: true }), () => toSyncTime(now()));
  const readSecret = () => readJsonSecret(node?.secret ?? '', signingSecretSchema);
  const secrets = createNodeSecrets({ nodes: [node?.url ?? ''], readSecret, now, log });
  const authenticate = createAuthentication({ secrets, now });
  // Like the real service, cache each user's collections until the user's data changes.
  const collectionsCache = new Map<number, { readonly modified: number; readonly text: string }>();
  return async (request) => {
    if (!layers.includes('Hawk')) return undefined;
    const { uid } = await authenticate(request);
    if (!layers.includes('store read')) return undefined;
    const modified = reader.userModified(uid);
    if (layers.includes('protocol checks')) {
      if (Number((request.params as { uid: string }).uid) !== uid) throw new Error('the token is for another user');
      checkConditions(request, modified);
    }
    if (collectionsCache.get(uid)?.modified !== modified) {
      const text = jsonObject(reader.collections(uid).map(({ name, modified: time }) => [name, formatSyncTime(time)]));
      collectionsCache.set(uid, { modified, text });
    }
    return collectionsCache.get(uid)?.text;
  };
}
