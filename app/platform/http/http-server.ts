/** The Fastify server that all services use, with size limits, timeouts and health check routes. */

import { readFileSync } from 'node:fs';
import { createServer as createPlainServer, type Server } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { Socket } from 'node:net';
import fastify, { type FastifyInstance, type FastifyReply, type FastifyRequest } from 'fastify';
import { cachedCall } from '../concurrency/bounded-calls.ts';
import type { Log } from '../log/log.ts';
import { metricsOf } from '../metrics/metrics.ts';
import { reportRequests } from '../metrics/prometheus.ts';
import { measureRequests } from '../metrics/request-metrics.ts';
import { JsonTooDeep, parseBoundedJson } from '../text/json-depth.ts';
import { type ReleaseVersion, versionText } from '../version.ts';
import { prepareDraining } from './draining.ts';
import { type PortSharing, sharePort } from './main-port.ts';
import { decodeRoutePath } from './path-prefix.ts';
import { assignRequestIds } from './request-id.ts';

/**
 * Exceeds the longest idle timeout that a load balancer may have (175 s), so the load balancer never reuses a connection that we
 * closed.
 */
const KEEP_ALIVE_MS = 190_000;
/** Timeout for receiving a complete request, so that slow clients cannot hold connections indefinitely. */
const REQUEST_TIMEOUT_MS = 30_000;
const HEADERS_TIMEOUT_MS = 10_000;
/** How often the two timeouts above are enforced. Node's default of 30 s would effectively extend them. */
const TIMEOUT_CHECK_INTERVAL_MS = 5000;
const HEADER_BYTES_MAX = 16_384;
/** Maximum length of a path parameter. */
const PARAMETER_CHARACTERS_MAX = 512;
const HEARTBEAT_TIMEOUT_MS = 5000;

declare module 'fastify' {
  interface FastifyContextConfig {
    /** The route is a health check, which load balancers call without credentials. */
    isProbe?: boolean;
  }
}

export interface HttpServerOptions {
  /** The logger of the service whose metrics count the requests. @default - they are not counted */
  readonly log?: Log;
  readonly bodyBytesMax: number;
  /** Timeout for receiving a complete request. @default 30 s */
  readonly requestTimeoutMs?: number;
  /** How long to drain connections before shutdown. */
  readonly drainMs: number;
  /** PEM files. Without them the server uses plain HTTP. */
  readonly tls?: { readonly certificateFile: string; readonly keyFile: string } | undefined;
  /** The response to a malformed HTTP request. */
  readonly malformedResponse?: { readonly headers: () => Record<string, string>; readonly body: string };
  /** Handles a request whose path cannot be decoded. No route or hook runs for such a request. */
  readonly onUnroutable?: (error: Error, request: FastifyRequest, reply: FastifyReply) => void;
  /** Makes this server the main port of a box, which also serves the token server and the storage service. */
  readonly sharing?: PortSharing | undefined;
}

/** Creates a server without routes. The caller handles route errors with `setErrorHandler`. */
export function createHttpServer({
  log,
  bodyBytesMax,
  requestTimeoutMs = REQUEST_TIMEOUT_MS,
  drainMs,
  tls,
  malformedResponse,
  onUnroutable,
  sharing,
}: HttpServerOptions): FastifyInstance {
  const limits = {
    keepAliveTimeout: KEEP_ALIVE_MS,
    requestTimeout: requestTimeoutMs,
    headersTimeout: Math.min(HEADERS_TIMEOUT_MS, requestTimeoutMs),
    connectionsCheckingInterval: TIMEOUT_CHECK_INTERVAL_MS,
    maxHeaderSize: HEADER_BYTES_MAX,
  };
  const app: FastifyInstance = fastify({
    // Fastify's logger would log URLs, which can contain secret codes.
    logger: false,
    bodyLimit: bodyBytesMax,
    return503OnClosing: false,
    forceCloseConnections: 'idle',
    routerOptions: { maxParamLength: PARAMETER_CHARACTERS_MAX },
    ...(onUnroutable === undefined ? {} : { frameworkErrors: onUnroutable }),
    clientErrorHandler: (error, socket) => respondToMalformed(error, socket, malformedResponse),
    serverFactory: (listener) => {
      const certificate = tls && { cert: readFileSync(tls.certificateFile), key: readFileSync(tls.keyFile) };
      const server: Server = certificate ? createTlsServer({ ...limits, ...certificate }) : createPlainServer(limits);
      if (sharing === undefined) return server.on('request', listener);
      return sharePort(server, { ...sharing, listener, isDraining: () => app.isDraining() });
    },
  });
  app.addContentTypeParser('application/json', { parseAs: 'string' }, async (_request: FastifyRequest, body: string) =>
    parseJsonBody(body),
  );
  app.addHook('onRoute', (route) => {
    route.url = decodeRoutePath(route.url);
  });
  assignRequestIds(app);
  if (log !== undefined) {
    measureRequests(app, metricsOf(log));
    reportRequests(app, log);
  }
  prepareDraining(app, { drainMs });
  return app;
}

/**
 * Parses a request's JSON body. An empty body is `undefined`.
 * @throws an error with the status 400 and the code `JSON_TOO_DEEP` or `INVALID_JSON`.
 */
export function parseJsonBody(text: string): unknown {
  try {
    return text === '' ? undefined : parseBoundedJson(text);
  } catch (error) {
    // Do not pass on the parser's message, because it quotes the body.
    const [code, reason] =
      error instanceof JsonTooDeep ? ['JSON_TOO_DEEP', `: ${error.message}`] : ['INVALID_JSON', ''];
    throw Object.assign(new Error(`Invalid JSON in request body${reason}`), { statusCode: 400, code });
  }
}

/** The port of a listening server. */
export function listeningPort(app: FastifyInstance): number {
  const address = app.server.address();
  if (address === null || typeof address === 'string') throw new RangeError('the server is not listening on a port');
  return address.port;
}

/** Builds the `tls` option from a service's settings. Returns undefined unless both files are set. */
export function tlsFiles(certificateFile: string | undefined, keyFile: string | undefined): HttpServerOptions['tls'] {
  return certificateFile === undefined || keyFile === undefined ? undefined : { certificateFile, keyFile };
}

function respondToMalformed(
  error: NodeJS.ErrnoException,
  socket: Socket,
  response: HttpServerOptions['malformedResponse'],
): void {
  if (error.code === 'ECONNRESET' || !socket.writable) {
    socket.destroy();
    return;
  }
  const tooLarge = error.code === 'HPE_HEADER_OVERFLOW';
  const status = tooLarge ? '431 Request Header Fields Too Large' : '400 Bad Request';
  const body = response?.body ?? '{"error":"Bad Request"}';
  const headers = { 'content-type': 'application/json; charset=utf-8', connection: 'close', ...response?.headers() };
  const headerLines = Object.entries({ ...headers, 'content-length': String(Buffer.byteLength(body)) }).map(
    ([name, value]) => `${name}: ${value}\r\n`,
  );
  socket.end(`HTTP/1.1 ${status}\r\n${headerLines.join('')}\r\n${body}`);
}

/**
 * Registers the health check routes:
 * - `/__lbheartbeat__` checks no dependencies and fails only until `isReady`, and while the server drains.
 * - `/__heartbeat__` checks dependencies at most once a second. A failure includes the error's `publicReason`, if any.
 * - `/__version__` returns the release. So does `/`, unless the service has a page there.
 * @param pathPrefix the path of the public URL. The routes are also registered under it.
 * @param hasRoot whether the service has its own page at `/`.
 * @param describe returns extra fields for the `/__heartbeat__` response. It receives any error and must log it.
 */
export function registerProbes(
  app: FastifyInstance,
  {
    version,
    heartbeat,
    pathPrefix = '',
    hasRoot = false,
    describe,
    isReady = () => true,
  }: {
    version: ReleaseVersion;
    heartbeat: () => Promise<void>;
    pathPrefix?: string;
    hasRoot?: boolean;
    describe?: (error?: unknown) => Readonly<Record<string, unknown>>;
    isReady?: () => boolean;
  },
): void {
  const check = cachedCall(
    { intervalMs: 1000, timeoutMs: HEARTBEAT_TIMEOUT_MS, now: () => performance.now() },
    heartbeat,
  );
  const probe = { config: { isProbe: true } };
  for (const prefix of new Set(['', pathPrefix])) {
    app.get(`${prefix}/__lbheartbeat__`, probe, async (_request, reply) => {
      if (app.isDraining()) return reply.code(503).send({ draining: true });
      return isReady() ? {} : reply.code(503).send({ starting: true });
    });
    app.get(`${prefix}/__heartbeat__`, probe, async (_request, reply) => {
      try {
        await check();
        return describe?.() ?? {};
      } catch (error) {
        const { publicReason } = error as { readonly publicReason?: unknown };
        const reason = typeof publicReason === 'string' ? { reason: publicReason } : undefined;
        if (describe === undefined && reason === undefined) throw error;
        return reply.code(503).send({ ...describe?.(error), ...reason });
      }
    });
    for (const path of hasRoot ? ['/__version__'] : ['/', '/__version__'])
      app.get(prefix + path, probe, async (_request, reply) =>
        reply.type('application/json; charset=utf-8').send(versionText(version)),
      );
  }
}
