/**
 * Rejects the requests that a DNS failover sends here under the other storage node's host name.
 *
 * After an operator has moved a user, a running Firefox presents its renewed token at the old URL, and leaves that URL
 * only after a 401. All other requests get 503: a 404 can make a client start over with empty storage, and a dbwriter
 * takes a 404 or 409 as final.
 */

import type { FastifyRequest } from 'fastify';
import type { Log } from '../../platform/log/log.ts';
import { limitedLog } from '../../platform/log/log-limit.ts';
import { metricsOf } from '../../platform/metrics/metrics.ts';
import { createAuthentication } from './authentication.ts';
import { hostNameOf } from './config.ts';
import { StorageRefused } from './errors.ts';
import type { NodeSecretsReader } from './node-secrets.ts';

const OUTCOMES = {
  moved: { statusCode: 401, reason: 'the user has moved to this node' },
  unavailable: { statusCode: 503, reason: 'only the other node can serve the request' },
} as const;

export interface Failover {
  isForOtherNode(request: FastifyRequest): boolean;
  /** Chooses, logs and counts the error response, without reading the body. Never rejects. */
  refuse(request: FastifyRequest): Promise<StorageRefused>;
}

interface FailoverOptions {
  readonly otherNodeUrl: string;
  /** This node's secrets. */
  readonly secrets: NodeSecretsReader;
  /** ms since the epoch */
  readonly now: () => number;
  readonly log: Log;
}

export function createFailover({ otherNodeUrl, secrets, now, log }: FailoverOptions): Failover {
  const otherHostName = hostNameOf(new URL(otherNodeUrl).host);
  const metrics = metricsOf(log);
  const authenticate = createAuthentication({
    secrets: {
      // The other node's URL may be a former URL of this one.
      current: async () => (await secrets.current()).filter(({ node }) => node !== otherNodeUrl),
      // Unrecognized tokens are normal here, so they must not reload the secrets every second.
      renewed: async () => [],
    },
    signedUrl: otherNodeUrl,
    now,
  });

  const chooseOutcome = async (request: FastifyRequest) => {
    if (!request.routeOptions.url?.includes('/1.5/:uid')) return 'unavailable';
    // The path still has the old uid, so it is not compared with the token's.
    const caller = await authenticate(request).catch(() => undefined);
    return caller === undefined ? 'unavailable' : 'moved';
  };

  return {
    isForOtherNode: ({ headers }) => hostNameOf(headers.host ?? '') === otherHostName,
    refuse: async (request) => {
      const outcome = await chooseOutcome(request);
      const { statusCode, reason } = OUTCOMES[outcome];
      const line = { node: otherNodeUrl, route: request.routeOptions.url, method: request.method, statusCode, reason };
      metrics.count(`failover.${outcome}`);
      limitedLog(log, line.route)[outcome === 'unavailable' ? 'warn' : 'info'](
        line,
        'refused a request for the other node',
      );
      return new StorageRefused(reason, { statusCode });
    },
  };
}
