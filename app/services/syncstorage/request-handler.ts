/**
 * The pipeline of an authenticated Sync storage request: apply the in-flight limits, read the body, and run the route's
 * handler on the user's queue.
 */

import type { IncomingMessage } from 'node:http';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { LeaseHeld, unavailable } from './errors.ts';
import { createAdmission, type Slot } from './in-flight.ts';
import type { WaitForLease } from './lease/wait.ts';
import type { Caller, RecordStore, Task } from './ports.ts';
import { abortRequest, DISCONNECTED, type RequestEnd, type WatchOptions, watchUntilEnded } from './request-watch.ts';
import { readBody } from './requests/body.ts';
import type { UserRequest, UserRoutes } from './routes/routes.ts';
import { signedOutError } from './rules.ts';
import type { RunUserTask } from './scheduler.ts';

export interface RequestHandlerOptions extends WatchOptions {
  /** Finds the user who signed a request. */
  readonly authenticate: (request: FastifyRequest) => Promise<Caller>;
  readonly store: RecordStore;
  readonly bufferBytesMax?: number;
  /** Triggers garbage collection if memory use has grown too much. */
  readonly collectGarbageIfNeeded: () => void;
  readonly runUserTask: RunUserTask;
  /** Limits how fast a request's body is read. */
  readonly throttleBody: (request: IncomingMessage) => void;
  readonly waitForLease: WaitForLease;
}

type RequestHandler = (request: FastifyRequest, reply: FastifyReply, handleRoute: UserRoutes[string]) => void;

export function createRequestHandler(options: RequestHandlerOptions): RequestHandler {
  const admit = createAdmission(options.bufferBytesMax);
  const { store, runUserTask, waitForLease } = options;

  return (request, reply, handleRoute) => {
    const { user, method, raw } = request;
    if (user === undefined) throw new Error('the request was not authenticated');
    if (raw.socket.destroyed) return;
    const { uid, validAt, owner, keyId, tokenId, sessionId } = user;
    const slot = admit(uid, (error) => abortRequest(reply, error, options.report));
    user.slot = slot;
    const userRequest: UserRequest = {
      uid,
      validAt,
      owner,
      keyId,
      tokenId,
      sessionId,
      slot,
      // A streamed response also uses this, to read each further page.
      enqueue: (work) => runUserTask(uid, runUnlessEnded(request, { slot, store }, work)),
    };
    const respond = () => userRequest.enqueue(() => handleRoute(request, reply, userRequest));
    const sendError = (error: unknown) => void reply.send(error);
    const respondAfterLease = async () => {
      const hasResponded = await waitForLease(uid, () => {
        rejectIfStopping(reply);
        return respond();
      });
      if (hasResponded) return;
      // A caller without a token id ignores the lease.
      await userRequest.enqueue(() => handleRoute(request, reply, { ...userRequest, tokenId: undefined }));
    };

    const hasBody = method === 'PUT' || method === 'POST';
    if (hasBody) {
      const ended = watchUntilEnded(reply, user, options);
      const handled = receiveBody(request, slot, ended, options).then(respond).catch(sendError);
      releaseWhenDone(slot, handled, ended);
    } else {
      // The scheduler runs a task synchronously unless it has to wait. A read from SQLite has therefore usually written
      // its whole response by the time `respond` returns, and nothing remains to be watched.
      const handled = respond().catch((error: unknown) =>
        error instanceof LeaseHeld ? respondAfterLease().catch(sendError) : sendError(error),
      );
      if (isResponseWritten(reply)) slot.release();
      else releaseWhenDone(slot, handled, watchUntilEnded(reply, user, options));
    }
  };
}

/**
 * Ends a wait at a shutdown. Collections that were sent now could be outdated when the device's next request gets through.
 * @throws StorageRefused 503
 */
function rejectIfStopping(reply: FastifyReply): void {
  // A box closes its main port before it stops this service, and waits for that port's requests.
  const { server } = reply.request.raw.socket;
  if (!reply.server.isDraining() && server?.listening !== false) return;
  reply.header('connection', 'close');
  throw unavailable("a shutdown has ended the wait for another device's first sync");
}

/** Whether the response is complete, and none of it is still buffered in this process. */
function isResponseWritten({ raw }: FastifyReply): boolean {
  return raw.writableEnded && raw.writableLength === 0;
}

/**
 * Releases the slot once the handler has finished and the request has ended. Both are needed: a response stays in
 * memory until the client has read it, and a queued request keeps its body even if the client has disconnected.
 */
function releaseWhenDone(slot: Slot, handled: Promise<void>, ended: Promise<unknown>): void {
  void handled.then(() => ended).then(slot.release);
}

/** Reads the body into `request.body`. @throws StorageRefused if the request ends first. */
async function receiveBody(
  request: FastifyRequest,
  slot: Slot,
  ended: Promise<RequestEnd>,
  { authenticate, collectGarbageIfNeeded, throttleBody }: RequestHandlerOptions,
): Promise<void> {
  if (slot.userHasOtherRequests()) {
    // The throttle also calls `collectGarbageIfNeeded` after each chunk.
    throttleBody(request.raw);
  } else {
    // A user's only upload is not throttled, because a slower upload is more likely to be evicted.
    request.raw.on('data', collectGarbageIfNeeded);
  }
  request.body = await readBody(request.raw, { slot, ended });
  // Authenticate again, to verify the payload hash.
  await authenticate(request);
}

/**
 * Runs `work`, unless the request was evicted or its client disconnected while it was queued, or its session is
 * signed out.
 *
 * Keep this generator at the top level. If it were defined inside the request handler, V8 would allocate a new
 * prototype and hidden class for it on every request.
 */
function* runUnlessEnded<Result>(
  { raw, user }: FastifyRequest,
  { slot, store }: { readonly slot: Slot; readonly store: RecordStore },
  work: () => Task<Result>,
): Task<Result> {
  if (slot.isReleased() || raw.socket.destroyed) throw DISCONNECTED;
  if (user?.sessionId !== undefined && (yield* store.isSignedOut(user.sessionId))) throw signedOutError();
  return yield* work();
}
