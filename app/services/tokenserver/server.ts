/** The token server's HTTP routes. */

import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { APPLICATIONS } from '../../domain/assignments/services.ts';
import { endpointOf } from '../../domain/assignments/token-payload.ts';
import { logConnectionFailures } from '../../platform/http/connection-log.ts';
import { createHttpServer, type HttpServerOptions, registerProbes } from '../../platform/http/http-server.ts';
import { pathPrefixOf, rootAndPrefix, rootPaths } from '../../platform/http/path-prefix.ts';
import type { Log } from '../../platform/log/log.ts';
import { limitedLog } from '../../platform/log/log-limit.ts';
import type { Count } from '../../platform/metrics/metrics.ts';
import { readReleaseVersion } from '../../platform/version.ts';
import type { createAssigner } from './assigning.ts';
import { type Authenticators, authenticate } from './authentication.ts';
import { registerErrorHandlers, sendError } from './error-responses.ts';
import { commonHeaders, type HeaderOptions, registerHeaders } from './headers.ts';
import type { Minter } from './minting.ts';
import { createReplayCheck, type ReplayCheck } from './replay-check.ts';
import { TokenRefused, tokenErrorBody } from './token-errors.ts';
import type { TokenResponse } from './token-response.ts';

/** Only webhook requests have a body. */
const BODY_BYTES_MAX = 16_384;
/** Mozilla's Python syncserver issued tokens below this path, and devices that used it keep that setting. */
const PYTHON_SERVER_PATH = '/token';

export interface TokenServerOptions extends HeaderOptions {
  readonly log: Log;
  readonly authenticators: Authenticators;
  readonly assign: ReturnType<typeof createAssigner>;
  readonly minter: Minter;
  readonly count: Count;
  /** The document at `/`, for clients and operators. */
  readonly discovery: Readonly<Record<string, unknown>>;
  readonly tokenSeconds: number;
  /** The terms of service that clients must accept. */
  readonly conditionsUrl: string | undefined;
  /** Resolves if the store and the signature verifier are healthy. */
  readonly heartbeat: () => Promise<void>;
  /** Adds a route that fails, so that an operator can see how an unexpected error is logged. */
  readonly development: boolean;
  readonly drainMs: number;
  /** The URL that clients use. Routes work whether or not a proxy strips its path. @default a URL without a path */
  readonly publicUrl?: string;
  readonly tls?: HttpServerOptions['tls'];
}

export function createTokenServer(options: TokenServerOptions): FastifyInstance {
  const { log, discovery, development, drainMs, publicUrl = 'https://localhost', tls } = options;
  const app = createHttpServer({
    log,
    bodyBytesMax: BODY_BYTES_MAX,
    drainMs,
    tls,
    onUnroutable: (error, request, reply) => {
      reply.headers(commonHeaders(options));
      sendError(error, { request, reply, log });
    },
    malformedResponse: {
      headers: () => commonHeaders(options),
      body: JSON.stringify(tokenErrorBody(new TokenRefused('MALFORMED_REQUEST'))),
    },
  });
  registerHeaders(app, options);
  registerErrorHandlers(app, log);
  logConnectionFailures(app, log);
  const version = readReleaseVersion();
  const describe = (error?: unknown) => {
    if (error !== undefined) limitedLog(log, String(error)).warn({ err: error }, 'the health check failed');
    const state = error === undefined ? { database: 'Ok', status: 'Ok' } : { database: 'Unknown', status: 'Err' };
    return { version: version.version, ...state };
  };
  const pathPrefix = pathPrefixOf(publicUrl);
  const replayCheck = createReplayCheck();
  const heartbeat = () => options.heartbeat().then(replayCheck.check);
  registerProbes(app, { version, heartbeat, pathPrefix, hasRoot: true, describe });
  for (const path of rootPaths(pathPrefix)) app.get(path, async () => discovery);
  if (development)
    app.get('/__error__', async () => {
      throw new Error('test error triggered by /__error__');
    });
  const roots = new Set(rootAndPrefix(publicUrl).flatMap((root) => [root, root + PYTHON_SERVER_PATH]));
  for (const root of roots) registerTokenRoute(app, { ...options, root, replayCheck });
  return app;
}

interface TokenRouteOptions extends TokenServerOptions {
  readonly root: string;
  readonly replayCheck: ReplayCheck;
}

interface TokenRequest {
  Params: { readonly application: string; readonly version: string };
  Querystring: { readonly duration?: unknown };
}

/** Registers GET /1.0/{application}/{version}, which returns a token. Errors are listed in `token-errors.ts`. */
function registerTokenRoute(app: FastifyInstance, options: TokenRouteOptions): void {
  const path = `${options.root}/1.0/:application/:version`;
  app.get<TokenRequest>(path, (request) => issueToken(request, options));
  const rejectMethod = async (_request: FastifyRequest, reply: FastifyReply) => {
    reply.header('allow', 'GET, HEAD');
    throw new TokenRefused('METHOD_NOT_ALLOWED');
  };
  // Reject in `onRequest` to avoid reading the body.
  app.route({
    method: ['POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS'],
    url: path,
    onRequest: rejectMethod,
    handler: rejectMethod,
  });
}

async function issueToken(request: FastifyRequest<TokenRequest>, options: TokenRouteOptions): Promise<TokenResponse> {
  const { authenticators, assign, minter, count, conditionsUrl, replayCheck } = options;
  const service = resolveService(request.params);
  if (conditionsUrl !== undefined && request.headers['x-conditions-accepted'] === undefined) {
    const urls = { tos: conditionsUrl };
    // Clients differ in which of the two fields they read.
    throw new TokenRefused('CONDITIONS_NOT_ACCEPTED', { extras: { urls, condition_urls: urls } });
  }
  const identity = await authenticate(request.headers, authenticators);
  const seconds = tokenLifetime(request.query.duration, options.tokenSeconds);
  const { assigned, id, key, hashedUserId, duration } = await replayCheck.watch(async () => {
    const assignment = await assign({ service, proof: identity });
    const user = { ...assignment, email: identity.email, deviceId: identity.deviceId };
    const { generation, sessionId, passwordHistory } = identity;
    const token = await minter.mint(user, { seconds, credentialGeneration: generation, sessionId, passwordHistory });
    return { ...token, assigned: assignment };
  });
  count('token.issued');
  return {
    id,
    key,
    uid: assigned.uid,
    api_endpoint: endpointOf(assigned.pattern, { ...assigned, service }),
    duration,
    hashalg: 'sha256',
    hashed_fxa_uid: hashedUserId,
    node_type: null,
  };
}

/** @throws TokenRefused */
function resolveService({ application, version }: TokenRequest['Params']): string {
  const versions = APPLICATIONS.get(application);
  if (versions === undefined) throw new TokenRefused('UNKNOWN_APPLICATION');
  if (!versions.includes(version)) throw new TokenRefused('UNKNOWN_VERSION', { changes: { name: version } });
  return `${application}-${version}`;
}

/** Returns the token lifetime. A client may request less than the default, and other values are ignored. */
function tokenLifetime(requested: unknown, tokenSeconds: number): number {
  const seconds = typeof requested === 'string' && /^\d{1,9}$/.test(requested) ? Number(requested) : 0;
  return seconds > 0 && seconds < tokenSeconds ? seconds : tokenSeconds;
}
