/**
 * The request pipeline for user routes: authenticate, apply the in-flight limits, read the body, and run the handler on
 * the user's queue.
 */

import type { IncomingMessage } from 'node:http';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { rootAndPrefix } from '../../platform/path-prefix.ts';
import type { Connections } from './connections.ts';
import { badRequest, StorageRefused, unavailable } from './errors.ts';
import { createAdmission, type Slot } from './in-flight.ts';
import { BOUNDS } from './limits.ts';
import { readBody } from './requests/body.ts';
import { infoRoutes } from './routes/info.ts';
import { readingRoutes } from './routes/reading.ts';
import type { RouteOptions, UserRequest, UserRoutes } from './routes/routes.ts';
import { writingRoutes } from './routes/writing.ts';
import type { Steps } from './store/steps.ts';
import { createTurns } from './turns.ts';

const UID = /^\d{1,10}$/;
/** Firefox for iOS before version 20 crashes on lowercase response header names, which HTTP/2 always uses. */
const CRASHING_CLIENT = /^Firefox-iOS-Sync\/(?:[1-9]|1\d)\./;
const METHODS = ['GET', 'PUT', 'POST', 'DELETE', 'PATCH', 'OPTIONS'] as const;
/** A longer response is converted to bytes: Node would hold both the string and a copy until the client has read it. */
const TEXT_CHARACTERS_MAX = 8192;
const DISCONNECTED = badRequest('the client disconnected before the response');

declare module 'fastify' {
  interface FastifyRequest {
    /** Set once a request to the storage service is authenticated. */
    user?: { readonly uid: number; slot: Slot | undefined };
  }
}

export interface UserRouteOptions extends RouteOptions {
  /** Finds the uid of the user who signed a request. */
  readonly authenticate: (request: FastifyRequest) => Promise<number>;
  /** The addresses of the node, the current one last. */
  readonly addresses: readonly string[];
  readonly connections: Connections;
  readonly boundGarbage: () => void;
  readonly paceBody: (request: IncomingMessage) => void;
}

export function registerUserRoutes(app: FastifyInstance, options: UserRouteOptions): void {
  const routes = { ...infoRoutes(options), ...readingRoutes(options), ...writingRoutes(options) };
  const serve = createServing(options);
  const paths = Map.groupBy(Object.entries(routes), ([route]) => route.slice(route.indexOf(' ') + 1));
  for (const root of new Set(options.addresses.flatMap(rootAndPrefix))) {
    for (const [path, own] of paths) {
      const url = `${root}/1.5/:uid${path}`;
      for (const [route, handle] of own) {
        app.route({
          method: route.slice(0, route.indexOf(' ')),
          url,
          // Before the body is read: a rejected request holds no memory.
          onRequest: (request) => identify(request, options),
          // Not async, because Fastify would then wait for each response to be sent.
          handler: (request, reply) => void serve(request, reply, handle).catch((error) => reply.send(error)),
          onSend: holdResponse,
        });
      }
      const others = METHODS.filter((method) => !own.some(([route]) => route.startsWith(`${method} `)));
      const refuse = async () => {
        throw new StorageRefused('the path has no such method', { statusCode: 405 });
      };
      if (others.length > 0) app.route({ method: [...others], url, onRequest: refuse, handler: refuse });
    }
  }
}

async function identify(request: FastifyRequest, { authenticate }: UserRouteOptions): Promise<void> {
  const { uid } = request.params as { uid: string };
  if (!UID.test(uid)) throw new StorageRefused('no such user', { statusCode: 404 });
  if (CRASHING_CLIENT.test(request.headers['user-agent'] ?? '')) throw unavailable('the client would crash');
  if ((await authenticate(request)) !== Number(uid))
    throw new StorageRefused('the token is for another user', { statusCode: 401 });
  request.user = { uid: Number(uid), slot: undefined };
}

function createServing({ authenticate, writer, connections, report, boundGarbage, paceBody }: UserRouteOptions) {
  const admit = createAdmission();
  const takeTurn = createTurns(boundGarbage);

  /** Takes a slot. `ended` resolves when the response or its connection is closed, or when the request is evicted or stalls. */
  const begin = (request: FastifyRequest, { raw: response }: FastifyReply, uid: number) => {
    const { socket } = request.raw;
    const { promise: ended, resolve } = Promise.withResolvers<StorageRefused>();
    const abort = (refusal: StorageRefused) => {
      slot.release();
      resolve(refusal);
      // An upload that is still arriving gets the error as its response.
      if (!response.headersSent) return;
      report({ request, reason: refusal.message });
      socket.destroy();
    };
    const slot = admit(uid, abort);
    const unprotect = connections.protect(socket);
    const close = () => {
      response.off('close', close);
      socket.off('close', close);
      unprotect();
      resolve(DISCONNECTED);
    };
    response.on('close', close);
    // A pipelined response that never got the socket has no event of its own.
    socket.on('close', close);
    response.on('timeout', () => {
      if (!slot.isWaiting()) return;
      if (!response.headersSent) response.setHeader('connection', 'close');
      abort(unavailable(`the client sent or read nothing for ${BOUNDS.stalledMs / 1000} s`));
    });
    return { slot, ended };
  };

  // Declared once: V8 gives each generator function that it creates a prototype and a hidden class of its own.
  function* inOrder<Result>({ raw }: FastifyRequest, user: UserRequest, work: () => Steps<Result>): Steps<Result> {
    if (user.slot.isReleased() || raw.socket.destroyed) throw DISCONNECTED;
    // A commit that a crash or a full disk interrupted.
    yield* writer.finish(user.uid);
    return yield* work();
  }

  return async (request: FastifyRequest, reply: FastifyReply, handle: UserRoutes[string]): Promise<void> => {
    const { user, method, raw } = request;
    if (user === undefined) throw new Error('the request was not authenticated');
    if (raw.socket.destroyed) return;
    const { uid } = user;
    const { slot, ended } = begin(request, reply, uid);
    user.slot = slot;
    const admitted: UserRequest = { uid, slot, inTurn: (work) => takeTurn(uid, inOrder(request, admitted, work)) };
    try {
      if (method === 'PUT' || method === 'POST') {
        if (slot.hasSiblings()) paceBody(raw);
        else raw.on('data', boundGarbage);
        request.body = await readBody(raw, { slot, ended });
        // Again for the payload hash, and for a revocation during the upload.
        await authenticate(request);
      }
      await admitted.inTurn(() => {
        const result = handle(request, reply, admitted);
        return Symbol.iterator in result ? result : noSteps();
      });
    } finally {
      // Not earlier: a request whose client has disconnected holds its body until it leaves the user's queue.
      void ended.then(slot.release);
    }
  };
}

function* noSteps(): Steps {}

/** Counts a response toward the bounds until the client has read it. A stream counts its own parts. */
function holdResponse(
  { user }: FastifyRequest,
  _reply: FastifyReply,
  payload: unknown,
  done: (error: Error | null, payload?: unknown) => void,
): void {
  if (typeof payload === 'object' && payload !== null) {
    done(null, payload);
    return;
  }
  const text = typeof payload === 'string' ? payload : '';
  try {
    user?.slot?.waitForClient(Buffer.byteLength(text));
  } catch (error) {
    done(error as Error);
    return;
  }
  done(null, text.length > TEXT_CHARACTERS_MAX ? Buffer.from(text) : payload);
}
