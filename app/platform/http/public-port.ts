/** Keeps idle and stalled connections to a public port of a box (the single-host deployment) from starving its users. */

import type { IncomingMessage, RequestListener, Server } from 'node:http';
import type { Log } from '../log/log.ts';
import { limitedLog } from '../log/log-limit.ts';
import { type Connections, limitConnections } from './connection-limit.ts';

/**
 * The default limit on a port's open connections. At the limit, a new connection evicts an idle one. With this limit
 * there always is one, because all services together accept fewer concurrent requests.
 */
export const PUBLIC_CONNECTIONS_MAX = 1024;

// The chunks of a request body are limited, because even a one-byte chunk takes hundreds of bytes of memory.
/** The number of chunks that a body may have regardless of its size. */
const FREE_CHUNKS = 128;
/** A body may have one more chunk per this many bytes, which is about the size of the smallest full TCP segment. */
const BYTES_PER_EXTRA_CHUNK = 512;

interface PortGuard {
  /** Lets the caller protect a connection from eviction, for requests that it does not pass to `watchRequest`. */
  readonly connections: Connections;
  /**
   * Limits the duration and the chunks of a request's body, and protects the connection from eviction while the client
   * waits for the response. Call it before passing a request to a service that accepts small, unauthenticated bodies.
   */
  readonly watchRequest: RequestListener;
}

/** Limits the server's connections, and returns the means to limit its requests. */
export function guardPort(server: Server, log: Log, connectionsMax = PUBLIC_CONNECTIONS_MAX): PortGuard {
  const logClosed = (reason: string) => limitedLog(log, reason).warn({ reason }, 'closed a connection');
  const connections = limitConnections(server, logClosed, connectionsMax);
  // Node has one request timeout per server, which the caller may raise for uploads. Small bodies keep this value.
  const bodyTimeoutMs = server.requestTimeout;

  const watchRequest: RequestListener = (request, response) => {
    const isWaitingForServer = () => request.complete && !response.writableEnded;
    const endProtection = connections.protect(request.socket, isWaitingForServer);
    response.on('close', endProtection);

    const hasBody = 'content-length' in request.headers || 'transfer-encoding' in request.headers;
    if (!hasBody) return;
    const timer = setTimeout(() => failIfIncomplete(server, request), bodyTimeoutMs).unref();
    response.on('close', () => clearTimeout(timer));
    limitBodyChunks(request, logClosed);
  };

  return { connections, watchRequest };
}

/** Raises the same error as Node's own request timeout, unless the whole body has arrived. */
function failIfIncomplete(server: Server, request: IncomingMessage): void {
  if (request.complete) return;
  const error = Object.assign(new Error('Request timeout'), { code: 'ERR_HTTP_REQUEST_TIMEOUT' });
  server.emit('clientError', error, request.socket);
}

/** Destroys the request if its body arrives in too many chunks for its size. */
function limitBodyChunks(request: IncomingMessage, logClosed: (reason: string) => void): void {
  let chunks = 0;
  let bytes = 0;
  // `prependListener` leaves the stream paused. `on` would start it before the service is ready to read it.
  request.prependListener('data', (chunk: Buffer | string) => {
    chunks += 1;
    bytes += chunk.length;
    const allowedChunks = FREE_CHUNKS + bytes / BYTES_PER_EXTRA_CHUNK;
    if (chunks <= allowedChunks || request.destroyed) return;
    logClosed('a request body has too many small chunks');
    request.destroy();
  });
}
