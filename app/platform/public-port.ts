/** Keeps idle and stalled connections to a public port of a box (the single-host deployment) from starving its users. */

import type { IncomingMessage, RequestListener, Server, ServerResponse } from 'node:http';
import { type Connections, limitConnections } from './connection-limit.ts';
import type { Log } from './log.ts';
import { limitedLog } from './log-limit.ts';

/** More than the requests that all services together admit, so that there is an idle connection to evict. */
export const PUBLIC_CONNECTIONS_MAX = 1024;
/**
 * Each chunk of a body takes hundreds of bytes of memory, however short it is. Beyond a first allowance, the chunks must
 * have the average size of the smallest TCP segments.
 */
const FREE_CHUNKS = 128;
const BYTES_PER_CHUNK_MIN = 512;

interface PortGuard {
  readonly connections: Connections;
  /** Call this before a request goes to a service that reads small bodies from anyone. */
  readonly watchRequest: RequestListener;
}

export function guardPort(server: Server, log: Log, connectionsMax = PUBLIC_CONNECTIONS_MAX): PortGuard {
  const report = (reason: string) => limitedLog(log, reason).warn({ reason }, 'closed a connection');
  const connections = limitConnections(server, report, connectionsMax);
  // Node has one timeout per server, and the main port raises it for uploads.
  const { requestTimeout } = server;

  const limitBody = (request: IncomingMessage, response: ServerResponse) => {
    const timer = setTimeout(() => {
      const error = Object.assign(new Error('Request timeout'), { code: 'ERR_HTTP_REQUEST_TIMEOUT' });
      if (!request.complete) server.emit('clientError', error, request.socket);
    }, requestTimeout).unref();
    response.on('close', () => clearTimeout(timer));
    let chunks = 0;
    let bytes = 0;
    // Unlike `on`, this does not start the stream before the service is ready to read it.
    request.prependListener('data', ({ length }: Buffer | string) => {
      chunks += 1;
      bytes += length;
      if (chunks <= FREE_CHUNKS + bytes / BYTES_PER_CHUNK_MIN || request.destroyed) return;
      report('a request body has too many small chunks');
      request.destroy();
    });
  };

  return {
    connections,
    watchRequest: (request, response) => {
      const isWaitingForServer = () => request.complete && !response.writableEnded;
      response.on('close', connections.protect(request.socket, isWaitingForServer));
      if ('content-length' in request.headers || 'transfer-encoding' in request.headers) limitBody(request, response);
    },
  };
}
