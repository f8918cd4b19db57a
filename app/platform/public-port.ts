/** Keeps idle and stalled connections to a public port of a box (the single-host deployment) from starving its users. */

import type { IncomingMessage, RequestListener, Server, ServerResponse } from 'node:http';
import { type Connections, limitConnections } from './connection-limit.ts';
import type { Log } from './log.ts';
import { limitedLog } from './log-limit.ts';

/** More than the requests that all services together admit, so that there is an idle connection to evict. */
export const PUBLIC_CONNECTIONS_MAX = 1024;
/** Each chunk takes hundreds of bytes, however short it is. The largest body, 16 KiB, needs about 30 packets. */
const BODY_CHUNKS_MAX = 128;

interface PortGuard {
  readonly connections: Connections;
  /** Call this before a request goes to a service that reads small bodies from anyone. */
  readonly watchRequest: RequestListener;
}

export function guardPort(server: Server, log: Log, connectionsMax = PUBLIC_CONNECTIONS_MAX): PortGuard {
  const report = (reason: string) => limitedLog(log, reason).warn({ reason }, 'closed a connection');
  const connections = limitConnections(server, report, connectionsMax);
  // Node has one timeout per server, and a shared port raises it for uploads.
  const { requestTimeout } = server;

  const limitBody = (request: IncomingMessage, response: ServerResponse) => {
    const timer = setTimeout(() => {
      const error = Object.assign(new Error('Request timeout'), { code: 'ERR_HTTP_REQUEST_TIMEOUT' });
      if (!request.complete) server.emit('clientError', error, request.socket);
    }, requestTimeout).unref();
    response.on('close', () => clearTimeout(timer));
    let chunks = 0;
    // Unlike `on`, this does not start the stream before the service is ready to read it.
    request.prependListener('data', () => {
      chunks += 1;
      if (chunks !== BODY_CHUNKS_MAX + 1) return;
      report(`a request body has more than ${BODY_CHUNKS_MAX} chunks`);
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
