/** Assembles the HTTP server of the webhead, which serves the public accounts API and web pages. */

import type { FastifyInstance } from 'fastify';
import { serviceError } from '../../domain/accounts/service-errors.ts';
import { logConnectionFailures } from '../../platform/http/connection-log.ts';
import { createHttpServer, type HttpServerOptions, registerProbes } from '../../platform/http/http-server.ts';
import { pathPrefixOf } from '../../platform/http/path-prefix.ts';
import { keepRawBody } from '../../platform/service-call/verifier.ts';
import { readReleaseVersion } from '../../platform/version.ts';
import { addBoxHealth, type BoxHealth } from './box-health.ts';
import { registerDiscovery } from './discovery.ts';
import { errorBody, registerErrorHandlers, sendError } from './error-responses.ts';
import { commonHeaders, registerHeaders } from './headers.ts';
import { registerLegacyRoutes } from './legacy-routes.ts';
import { watchProxies } from './proxy-watch.ts';
import { allRoutes } from './routes/all.ts';
import type { WebheadService } from './service.ts';
import { createTokenAuthentication } from './token-authentication.ts';

const BODY_BYTES_MAX = 16_384;

interface WebheadServerOptions {
  readonly service: WebheadService;
  readonly corsOrigin: string;
  /** The number of trusted proxies, which determines the client's entry in X-Forwarded-For. */
  readonly clientAddressDepth: number;
  readonly hawkSkewSeconds: number | undefined;
  readonly drainMs: number;
  readonly tls?: HttpServerOptions['tls'];
  /** Set only on a box (the single-host deployment). In other deployments, each service has a separate health check. */
  readonly boxHealth?: BoxHealth | undefined;
  /** Set only on a box, where the token server and the storage service are served on this server's port too. */
  readonly sharing?: HttpServerOptions['sharing'];
  /** Registers the pages, one of which is at the root. */
  readonly registerPages: (app: FastifyInstance) => void;
}

export function createWebheadServer(options: WebheadServerOptions): FastifyInstance {
  const { service, corsOrigin, clientAddressDepth, hawkSkewSeconds, drainMs, tls, registerPages } = options;
  const { log, now, publicUrl, reader, keysigner, sessionIdleMs } = service;
  const app = createHttpServer({
    log,
    bodyBytesMax: BODY_BYTES_MAX,
    drainMs,
    tls,
    sharing: options.sharing,
    onUnroutable: (error, request, reply) => {
      reply.headers(commonHeaders(corsOrigin, now()));
      sendError(error, { request, reply, log });
    },
    malformedResponse: {
      headers: () => commonHeaders(corsOrigin, now()),
      body: JSON.stringify(errorBody(serviceError('MALFORMED_REQUEST'))),
    },
  });
  keepRawBody(app);
  acceptForms(app);
  // route.ts and error-responses.ts declare these properties, and set them on each request.
  app.decorateRequest('auth', undefined);
  app.decorateRequest('proof', undefined);
  app.decorateRequest('requestContext', undefined);
  app.decorateRequest('errno', undefined);
  registerHeaders(app, { corsOrigin, now });
  registerErrorHandlers(app, log);
  logConnectionFailures(app, log);
  watchProxies(app, { proxies: clientAddressDepth, log, now });

  const heartbeat = async () => {
    await Promise.all([reader.ping(), keysigner.ping()]);
  };
  const pathPrefix = pathPrefixOf(publicUrl);
  if (options.boxHealth !== undefined) addBoxHealth(app, { health: options.boxHealth, log });
  registerProbes(app, { version: readReleaseVersion(), heartbeat, pathPrefix, hasRoot: true });
  const { accessTokens, clients } = service;
  const tokens = createTokenAuthentication({
    reader,
    clients,
    publicUrl,
    sessionIdleMs,
    skewSeconds: hawkSkewSeconds,
    now,
  });
  for (const route of allRoutes(service))
    route.register(app, { tokens, accessTokens, pathPrefix, clientAddressDepth, log });
  registerLegacyRoutes(app, service);
  registerDiscovery(app, service);
  registerPages(app);
  return app;
}

/** Parses forms, for the OAuth routes that accept them. @see RFC 6749, 4.1.3 */
function acceptForms(app: FastifyInstance): void {
  app.addContentTypeParser('application/x-www-form-urlencoded', { parseAs: 'buffer' }, (request, body, done) => {
    request.rawBody = body as Buffer;
    const { takesForms, ignoresBody } = request.routeOptions.config;
    if (takesForms === true) done(null, Object.fromEntries(new URLSearchParams(String(body))));
    else if (ignoresBody === true || body.length === 0) done(null, undefined);
    else done(Object.assign(new Error('Unsupported Media Type'), { statusCode: 415 }), undefined);
  });
}
