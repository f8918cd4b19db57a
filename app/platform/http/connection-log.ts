/** Logs failures that happen below HTTP routing, where no error handler of a service sees them. */

import type { FastifyInstance } from 'fastify';
import type { Log } from '../log/log.ts';
import { limitedLog } from '../log/log-limit.ts';

/** Logs malformed requests, oversized headers, requests that time out or break off, and failed TLS handshakes. */
export function logConnectionFailures({ server }: FastifyInstance, log: Log): void {
  // A TLS server reports handshake errors by this event too.
  server.on('clientError', ({ code }: NodeJS.ErrnoException) => {
    // Ignore resets, because load balancers routinely reset idle connections. Log only the code, because the error
    // object also contains the raw request.
    if (code !== 'ECONNRESET')
      limitedLog(log, code).info({ code }, 'a connection failed before its request was complete');
  });
}
