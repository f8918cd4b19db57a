/**
 * The pipeline of an authenticated Sync storage request: apply the in-flight limits, read the body, and run the route's
 * handler on the user's queue.
 */

import type { IncomingMessage } from 'node:http';
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { StorageRefused } from './errors.ts';
import { createAdmission, type Slot } from './in-flight.ts';
import type { Caller, Task } from './ports.ts';
import { abortRequest, DISCONNECTED, type WatchOptions, watchUntilEnded } from './request-watch.ts';
import { readBody } from './requests/body.ts';
import type { UserRequest, UserRoutes } from './routes/routes.ts';
import { createUserScheduler } from './scheduler.ts';

export interface RequestHandlerOptions extends WatchOptions {
  /** Finds the user who signed a request. */
  readonly authenticate: (request: FastifyRequest) => Promise<Caller>;
  readonly bufferBytesMax?: number;
  /** Triggers garbage collection if memory use has grown too much. */
  readonly collectGarbageIfNeeded: () => void;
  /** Limits how fast a request's body is read. */
  readonly throttleBody: (request: IncomingMessage) => void;
}

type RequestHandler = (request: FastifyRequest, reply: FastifyReply, handleRoute: UserRoutes[string]) => void;

export function createRequestHandler(options: RequestHandlerOptions): RequestHandler {
  const admit = createAdmission(options.bufferBytesMax);
  const runUserTask = createUserScheduler(options.collectGarbageIfNeeded);

  return (request, reply, handleRoute) => {
    const { user, method, raw } = request;
    if (user === undefined) throw new Error('the request was not authenticated');
    if (raw.socket.destroyed) return;
    const { uid, validAt, owner } = user;
    const slot = admit(uid, (error) => abortRequest(reply, error, options.report));
    user.slot = slot;
    const admitted: UserRequest = {
      uid,
      validAt,
      owner,
      slot,
      enqueue: (work) => runUserTask(uid, runUnlessEnded(request, slot, work)),
    };
    const respond = () => admitted.enqueue(() => handleRoute(request, reply, admitted));
    const sendError = (error: unknown) => void reply.send(error);

    // A request without a body starts at once. Usually its whole response is then already written to the socket, and
    // nothing remains to be watched.
    const hasBody = method === 'PUT' || method === 'POST';
    const started = hasBody ? undefined : respond().catch(sendError);
    if (reply.raw.writableEnded && reply.raw.writableLength === 0) {
      slot.release();
      return;
    }

    const ended = watchUntilEnded(reply, user, options);
    const handled = started ?? receiveBody(request, slot, ended, options).then(respond).catch(sendError);
    // Release the slot only after the handler is done. Even if the client disconnects, the body stays in memory while
    // the request is queued.
    void handled.then(() => ended).then(slot.release);
  };
}

/** Reads the body into `request.body`. Rejects if `ended` resolves first. */
async function receiveBody(
  request: FastifyRequest,
  slot: Slot,
  ended: Promise<StorageRefused>,
  { authenticate, collectGarbageIfNeeded, throttleBody }: RequestHandlerOptions,
): Promise<void> {
  if (slot.userHasOtherRequests()) throttleBody(request.raw);
  else request.raw.on('data', collectGarbageIfNeeded);
  request.body = await readBody(request.raw, { slot, ended });
  // Authenticate again, to verify the payload hash.
  await authenticate(request);
}

/**
 * Runs `work`, unless the request was evicted or its client disconnected while it was queued. This is not a closure of
 * the request, because V8 allocates a new prototype and hidden class each time a generator function is created.
 */
function* runUnlessEnded<Result>({ raw }: FastifyRequest, slot: Slot, work: () => Task<Result>): Task<Result> {
  if (slot.isReleased() || raw.socket.destroyed) throw DISCONNECTED;
  return yield* work();
}
