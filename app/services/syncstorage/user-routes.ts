/**
 * Registers the routes of the Sync storage API. Each request is authenticated here, and then passed to the pipeline in
 * request-handler.ts.
 */

import { Readable } from 'node:stream';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { rootAndPrefix } from '../../platform/http/path-prefix.ts';
import { StorageRefused, unavailable } from './errors.ts';
import { createRequestHandler, type RequestHandlerOptions } from './request-handler.ts';
import { infoRoutes } from './routes/info.ts';
import { checkRouteAllowed, passwordHistoryRoutes } from './routes/password-history.ts';
import { readingRoutes } from './routes/reading.ts';
import type { RouteOptions, UserRoutes } from './routes/routes.ts';
import { writingRoutes } from './routes/writing.ts';

const UID = /^\d{1,10}$/;
/** Firefox for iOS before version 20 crashes on lowercase response header names, which HTTP/2 always uses. */
const CRASHING_CLIENT = /^Firefox-iOS-Sync\/(?:[1-9]|1\d)\./;
const METHODS = ['GET', 'PUT', 'POST', 'DELETE', 'PATCH', 'OPTIONS'] as const;
/**
 * Responses longer than this are converted to a Buffer. Node would otherwise keep both the string and an encoded copy
 * until the client has read the response.
 */
const TEXT_CHARACTERS_MAX = 8192;

export interface UserRouteOptions extends RouteOptions, RequestHandlerOptions {}

interface Route {
  readonly method: string;
  /** Relative to the user's endpoint. */
  readonly path: string;
  readonly handle: UserRoutes[string];
}

export function registerUserRoutes(app: FastifyInstance, options: UserRouteOptions): void {
  const routes = listRoutes({
    ...infoRoutes(options),
    ...readingRoutes(options),
    ...writingRoutes(options),
    ...passwordHistoryRoutes(options),
  });
  const routesByPath = Map.groupBy(routes, ({ path }) => path);
  const serve = createRequestHandler(options);
  // A proxy may or may not strip the path of the node's URL, so each route exists both with and without that prefix.
  const prefixes = new Set(options.store.addresses.flatMap(rootAndPrefix));
  for (const prefix of prefixes) {
    for (const [path, pathRoutes] of routesByPath) {
      const url = `${prefix}/1.5/:uid${path}`;
      for (const route of pathRoutes) {
        const { method, handle } = route;
        app.route({
          method,
          url,
          // Authenticate before reading the body, so that a rejected request uses no memory.
          onRequest: (request) => authenticateUser(request, route, options),
          // `serve` returns nothing and sends the response when it is ready. An async handler would have to stay
          // pending until then, because Fastify sends an empty response for a handler that resolves without one.
          handler: (request, reply) => serve(request, reply, handle),
          onSend: trackResponseBytes,
        });
      }
      rejectOtherMethods(app, url, pathRoutes);
    }
  }
}

/** Splits the keys of a route table, such as `PUT /storage/:collection/:id`, into method and path. */
function listRoutes(table: UserRoutes): Route[] {
  return Object.entries(table).map(([key, handle]) => {
    const [method = '', path = ''] = key.split(' ');
    return { method, path, handle };
  });
}

/** Responds with 405 to the methods for which `url` has no route. */
function rejectOtherMethods(app: FastifyInstance, url: string, routes: readonly Route[]): void {
  const otherMethods = METHODS.filter((method) => !routes.some((route) => route.method === method));
  if (otherMethods.length === 0) return;
  const rejectMethod = async () => {
    throw new StorageRefused('the path has no such method', { statusCode: 405 });
  };
  app.route({ method: otherMethods, url, onRequest: rejectMethod, handler: rejectMethod });
}

async function authenticateUser(
  request: FastifyRequest,
  route: Route,
  { authenticate }: UserRouteOptions,
): Promise<void> {
  const { uid } = request.params as { uid: string };
  if (!UID.test(uid)) throw new StorageRefused('no such user', { statusCode: 404 });
  if (CRASHING_CLIENT.test(request.headers['user-agent'] ?? '')) throw unavailable('the client would crash');
  const caller = await authenticate(request);
  if (caller.uid !== Number(uid)) throw new StorageRefused('the token is for another user', { statusCode: 401 });
  checkRouteAllowed(request, caller, route);
  // The request pipeline fills in `slot` and `onAbort` later.
  const { validAt, owner, keyId, tokenId, sessionId, isPasswordHistorySignIn = false } = caller;
  request.user = {
    uid: caller.uid,
    validAt,
    owner,
    keyId,
    tokenId,
    sessionId,
    isPasswordHistorySignIn,
    slot: undefined,
    onAbort: undefined,
  };
}

/**
 * Counts a response toward the memory limits until the client has read it, or fails the request with 503 if the
 * response does not fit. Streams are skipped, because they account for each chunk themselves.
 */
function trackResponseBytes(
  { user }: FastifyRequest,
  _reply: FastifyReply,
  payload: unknown,
  done: (error: Error | null, payload?: unknown) => void,
): void {
  if (payload instanceof Readable) {
    done(null, payload);
    return;
  }
  const isLongText = typeof payload === 'string' && payload.length > TEXT_CHARACTERS_MAX;
  const body = isLongText ? Buffer.from(payload) : (payload as string | Buffer | undefined);
  try {
    user?.slot?.markWaiting(Buffer.byteLength(body ?? ''));
  } catch (error) {
    done(error as Error);
    return;
  }
  done(null, body);
}
