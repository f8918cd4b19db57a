/**
 * The storage service's internal API, which dbwriters call to get an account's usage, delete its data and revoke its
 * tokens.
 */

import type { FastifyError, FastifyInstance } from 'fastify';
import type { Log } from '../../platform/log.ts';
import type { PairSecrets } from '../../platform/secrets.ts';
import { createServiceCallVerifier } from '../../platform/service-call/verifier.ts';
import { callInput, STORAGE_CALLS, WRONG_NODE_STATUS } from './client.ts';
import type { StorageReader } from './store/reader.ts';
import type { RevokedUsers } from './store/revoked-users.ts';
import type { StorageWriter } from './store/writer.ts';

const RETRY_AFTER_SECONDS = 5;

export interface ServiceCalls {
  /** This service's URL as configured on its callers. */
  readonly url: string;
  /** Shared with the dbwriters. */
  readonly secrets: PairSecrets;
  /** @default - revocation calls get 404 */
  readonly revoked?: RevokedUsers;
}

interface ServiceCallOptions extends ServiceCalls {
  readonly log: Log;
  readonly reader: StorageReader;
  readonly writer: StorageWriter;
  /** This node's current and former URLs. */
  readonly addresses: readonly string[];
  /** ms since the epoch */
  readonly now: () => number;
}

/**
 * Registers the routes in a separate Fastify scope, with the body parser and error format of service-to-service calls.
 */
export function registerServiceCalls(app: FastifyInstance, options: ServiceCallOptions): void {
  const { url, secrets, revoked, reader, writer, addresses, now, log } = options;
  app.register(async (scope) => {
    const verifier = createServiceCallVerifier(scope, { url, callers: { dbwriter: secrets }, now });
    scope.setErrorHandler((error: FastifyError, { routeOptions }, reply) => {
      const { statusCode = 503, message } = error;
      const logFields = { route: routeOptions.url, statusCode, reason: message };
      if (statusCode >= 500) log.error({ ...logFields, err: error }, 'a call failed');
      else log.warn(logFields, 'refused a call');
      if (statusCode >= 500) reply.header('retry-after', RETRY_AFTER_SECONDS);
      return reply.code(statusCode).send({ error: message });
    });
    const addRoute = (
      path: string,
      handle: (uids: readonly number[], before?: number) => Readonly<Record<string, number>>,
    ) =>
      scope.post(path, async (request) => {
        verifier.verify(request);
        const { data } = callInput.safeParse(request.body);
        if (data === undefined) throw httpError(400, 'wrong input');
        if (!data.users.every(({ node }) => addresses.includes(node)))
          throw httpError(WRONG_NODE_STATUS, 'a user of another node');
        return {
          collections: handle(
            data.users.map(({ uid }) => uid),
            data.before,
          ),
        };
      });
    addRoute(STORAGE_CALLS.usage, (uids) => {
      const collections = new Map<string, number>();
      for (const [name, bytes] of uids.flatMap((uid) => [...reader.usage(uid)]))
        collections.set(name, (collections.get(name) ?? 0) + bytes);
      return Object.fromEntries(collections);
    });
    addRoute(STORAGE_CALLS.deletion, (uids) => {
      for (const uid of uids) writer.deleteCollections(uid);
      return {};
    });
    if (revoked === undefined) return;
    addRoute(STORAGE_CALLS.revocation, (uids) => {
      revoked.add(uids);
      return {};
    });
    addRoute(STORAGE_CALLS.tokenRevocation, (uids, before) => {
      if (before === undefined) throw httpError(400, 'before: got nothing, allowed: ms since the epoch');
      for (const uid of uids) revoked.revokeTokens(uid, before);
      return {};
    });
  });
}

function httpError(statusCode: number, message: string): Error {
  return Object.assign(new Error(message), { statusCode });
}
