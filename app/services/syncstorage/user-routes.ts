/**
 * The request pipeline for the Sync storage API: authenticate, apply the in-flight limits, read the body, and run the
 * handler on the user's queue.
 */

import type { IncomingMessage } from 'node:http';
import { Readable } from 'node:stream';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { type Connections, STALLED_MS } from '../../platform/connection-limit.ts';
import { rootAndPrefix } from '../../platform/path-prefix.ts';
import { badRequest, StorageRefused, unavailable } from './errors.ts';
import { createAdmission, type Slot } from './in-flight.ts';
import type { Caller, Task } from './ports.ts';
import { readBody } from './requests/body.ts';
import { infoRoutes } from './routes/info.ts';
import { readingRoutes } from './routes/reading.ts';
import type { RouteOptions, UserRequest, UserRoutes } from './routes/routes.ts';
import { writingRoutes } from './routes/writing.ts';
import { createUserScheduler } from './turns.ts';

const UID = /^\d{1,10}$/;
/** Firefox for iOS before version 20 crashes on lowercase response header names, which HTTP/2 always uses. */
const CRASHING_CLIENT = /^Firefox-iOS-Sync\/(?:[1-9]|1\d)\./;
const METHODS = ['GET', 'PUT', 'POST', 'DELETE', 'PATCH', 'OPTIONS'] as const;
/**
 * Responses longer than this are converted to a Buffer. Node would otherwise keep both the string and an encoded copy
 * until the client has read the response.
 */
const TEXT_CHARACTERS_MAX = 8192;
const DISCONNECTED = badRequest('the client disconnected before the response');

interface AuthenticatedUser extends Caller {
  /** Set once the request is admitted. */
  slot: Slot | undefined;
  /** Called if the request is evicted or times out. */
  onAbort: ((error: StorageRefused) => void) | undefined;
}

declare module 'fastify' {
  interface FastifyRequest {
    /** Set once a request to the storage service is authenticated. */
    user?: AuthenticatedUser;
  }
}

export interface UserRouteOptions extends RouteOptions {
  /** Finds the user who signed a request. */
  readonly authenticate: (request: FastifyRequest) => Promise<Caller>;
  readonly connections: Connections;
  readonly bufferBytesMax?: number;
  /** Triggers garbage collection if memory use has grown too much. */
  readonly boundGarbage: () => void;
  /** Limits how fast a request's body is read. */
  readonly paceBody: (request: IncomingMessage) => void;
}

export function registerUserRoutes(app: FastifyInstance, options: UserRouteOptions): void {
  const routes = { ...infoRoutes(options), ...readingRoutes(options), ...writingRoutes(options) };
  const serve = createRequestHandler(options);
  const paths = Map.groupBy(Object.entries(routes), ([route]) => route.slice(route.indexOf(' ') + 1));
  for (const root of new Set(options.store.addresses.flatMap(rootAndPrefix))) {
    for (const [path, pathRoutes] of paths) {
      const url = `${root}/1.5/:uid${path}`;
      for (const [route, handle] of pathRoutes) {
        app.route({
          method: route.slice(0, route.indexOf(' ')),
          url,
          // Authenticate before reading the body, so that a rejected request uses no memory.
          onRequest: (request) => authenticateUser(request, options),
          // Not async, because Fastify would then wait for each response to be sent.
          handler: (request, reply) => serve(request, reply, handle),
          onSend: trackResponseBytes,
        });
      }
      const unsupportedMethods = METHODS.filter(
        (method) => !pathRoutes.some(([route]) => route.startsWith(`${method} `)),
      );
      const rejectMethod = async () => {
        throw new StorageRefused('the path has no such method', { statusCode: 405 });
      };
      if (unsupportedMethods.length > 0)
        app.route({ method: [...unsupportedMethods], url, onRequest: rejectMethod, handler: rejectMethod });
    }
  }
}

async function authenticateUser(request: FastifyRequest, { authenticate }: UserRouteOptions): Promise<void> {
  const { uid } = request.params as { uid: string };
  if (!UID.test(uid)) throw new StorageRefused('no such user', { statusCode: 404 });
  if (CRASHING_CLIENT.test(request.headers['user-agent'] ?? '')) throw unavailable('the client would crash');
  const caller = await authenticate(request);
  if (caller.uid !== Number(uid)) throw new StorageRefused('the token is for another user', { statusCode: 401 });
  request.user = { uid: caller.uid, validAt: caller.validAt, owner: caller.owner, slot: undefined, onAbort: undefined };
}

function createRequestHandler({
  authenticate,
  connections,
  bufferBytesMax,
  report,
  boundGarbage: collectGarbageIfNeeded,
  paceBody: throttleBody,
}: UserRouteOptions) {
  const admit = createAdmission(bufferBytesMax);
  const runUserTask = createUserScheduler(collectGarbageIfNeeded);

  /** Ends a request that was evicted or has timed out. */
  const abort = ({ request, raw: response }: FastifyReply, error: StorageRefused) => {
    request.user?.slot?.release();
    request.user?.onAbort?.(error);
    // If no response has started, the body reader throws this error and the client receives it as the response.
    if (!response.headersSent) return;
    report({ request, reason: error.message });
    request.raw.socket.destroy();
  };

  /**
   * Protects the connection of a request that has to wait, and aborts the request if its client stalls.
   * @returns a promise that resolves when the response or connection closes, or when the request is aborted
   */
  const watchUntilEnded = (reply: FastifyReply, user: AuthenticatedUser) => {
    const { request, raw: response } = reply;
    const { socket } = request.raw;
    const { promise: ended, resolve } = Promise.withResolvers<StorageRefused>();
    user.onAbort = resolve;
    const unprotect = connections.protect(socket);
    const close = () => {
      response.off('close', close);
      socket.off('close', close);
      unprotect();
      resolve(DISCONNECTED);
    };
    response.on('close', close);
    // Also watch the socket, because a pipelined response that was never assigned the socket does not emit `close`.
    socket.on('close', close);
    response.on('timeout', () => {
      if (user.slot?.isWaiting() !== true) return;
      if (!response.headersSent) response.setHeader('connection', 'close');
      abort(reply, unavailable(`the client sent or read nothing for ${STALLED_MS / 1000} s`));
    });
    return ended;
  };

  const receiveBody = async (request: FastifyRequest, slot: Slot, ended: Promise<StorageRefused>) => {
    if (slot.userHasOtherRequests()) throttleBody(request.raw);
    else request.raw.on('data', collectGarbageIfNeeded);
    request.body = await readBody(request.raw, { slot, ended });
    // Authenticate again, to verify the payload hash.
    await authenticate(request);
  };

  // Declared here instead of once per request, because V8 allocates a new prototype and hidden class each time a
  // generator function is created.
  function* userTask<Result>({ raw }: FastifyRequest, user: UserRequest, work: () => Task<Result>): Task<Result> {
    if (user.slot.isReleased() || raw.socket.destroyed) throw DISCONNECTED;
    return yield* work();
  }

  return (request: FastifyRequest, reply: FastifyReply, handle: UserRoutes[string]): void => {
    const { user, method, raw } = request;
    if (user === undefined) throw new Error('the request was not authenticated');
    if (raw.socket.destroyed) return;
    const { uid, validAt, owner } = user;
    const slot = admit(uid, (error) => abort(reply, error));
    user.slot = slot;
    const admitted: UserRequest = {
      uid,
      validAt,
      owner,
      slot,
      enqueue: (work) => runUserTask(uid, userTask(request, admitted, work)),
    };
    const respond = () => admitted.enqueue(() => handle(request, reply, admitted));
    const sendError = (error: unknown) => void reply.send(error);
    // A request without a body starts at once. Usually its whole response is then already written to the socket, and
    // nothing remains to be watched.
    const started = method === 'PUT' || method === 'POST' ? undefined : respond().catch(sendError);
    if (reply.raw.writableEnded && reply.raw.writableLength === 0) {
      slot.release();
      return;
    }
    const ended = watchUntilEnded(reply, user);
    const handled = started ?? receiveBody(request, slot, ended).then(respond).catch(sendError);
    // Release the slot only after the handler is done. Even if the client disconnects, the body stays in memory while
    // the request is queued.
    void handled.then(() => ended).then(slot.release);
  };
}

/**
 * Counts a response toward the memory limits until the client has read it. Streams are skipped, because they account
 * for each chunk themselves.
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
    user?.slot?.waitForClient(Buffer.byteLength(body ?? ''));
  } catch (error) {
    done(error as Error);
    return;
  }
  done(null, body);
}
