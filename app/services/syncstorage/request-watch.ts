/** Watches a Sync storage request that cannot be completed at once, and aborts it if it is evicted or stalls. */

import type { FastifyReply } from 'fastify';
import { type Connections, STALLED_MS } from '../../platform/http/connection-limit.ts';
import { badRequest, type StorageRefused, unavailable } from './errors.ts';
import type { ReportFailure } from './failure-log.ts';
import type { Slot } from './in-flight.ts';
import type { Caller } from './ports.ts';

export const DISCONNECTED = badRequest('the client disconnected before the response');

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

export interface RequestEnd {
  /** The error for unfinished work, such as reading the body. It goes unused after a normal response. */
  readonly errorIfUnfinished: StorageRefused;
}

export interface WatchOptions {
  readonly connections: Connections;
  readonly report: ReportFailure;
}

/**
 * Keeps the connection limit from closing the request's connection as idle, and aborts the request if its client stalls.
 * @returns a promise that resolves when the response or connection closes, or when the request is aborted.
 */
export function watchUntilEnded(
  reply: FastifyReply,
  user: AuthenticatedUser,
  { connections, report }: WatchOptions,
): Promise<RequestEnd> {
  const response = reply.raw;
  const { socket } = reply.request.raw;
  const ended = Promise.withResolvers<RequestEnd>();
  user.onAbort = (error) => ended.resolve({ errorIfUnfinished: error });
  const unprotect = connections.protect(socket);
  const onClose = () => {
    response.off('close', onClose);
    socket.off('close', onClose);
    unprotect();
    ended.resolve({ errorIfUnfinished: DISCONNECTED });
  };
  response.on('close', onClose);
  // Also watch the socket, because a pipelined response that was never assigned the socket does not emit `close`.
  socket.on('close', onClose);
  response.on('timeout', () => {
    // The client is not at fault while the request waits for this server.
    if (user.slot?.isWaiting() !== true) return;
    if (!response.headersSent) response.setHeader('connection', 'close');
    abortRequest(reply, unavailable(`the client sent or read nothing for ${STALLED_MS / 1000} s`), report);
  });
  return ended.promise;
}

/** Ends a request that was evicted or has timed out. */
export function abortRequest(reply: FastifyReply, error: StorageRefused, report: ReportFailure): void {
  const { request } = reply;
  request.user?.slot?.release();
  request.user?.onAbort?.(error);
  // If no response has started, the body reader throws this error and the client receives it as the response.
  if (!reply.raw.headersSent) return;
  report({ request, reason: error.message });
  request.raw.socket.destroy();
}
