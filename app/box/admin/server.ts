/** The HTTP side of the admin page: its headers, signing in, and the guard in front of every other route. */

import type { RequestListener } from 'node:http';
import type { FastifyError, FastifyInstance } from 'fastify';
import * as z from 'zod';
import { createHttpServer } from '../../platform/http/http-server.ts';
import { pathPrefixOf } from '../../platform/http/path-prefix.ts';
import type { Log } from '../../platform/log/log.ts';
import { limitedLog } from '../../platform/log/log-limit.ts';
import { explain } from '../../platform/text/explain.ts';
import { StoreUnavailable } from '../../storage/errors.ts';
import { assignClientIds, type ClientIdOptions, clientFields, sessionOf } from './client-ids.ts';
import type { AdminPage } from './page.ts';
import { AdminError, parseInput } from './requests.ts';
import { createSessions, type Sessions } from './sessions.ts';
import { adminUrlOf, revealToken } from './token-file.ts';

const BODY_BYTES_MAX = 4096;

/** No response has a CORS header, so other origins can neither send a session nor read anything. */
const HEADERS = new Map([
  ['cache-control', 'no-store'],
  ['content-security-policy', "default-src 'none'; frame-ancestors 'none'"],
  ['cross-origin-opener-policy', 'same-origin'],
  ['cross-origin-resource-policy', 'same-origin'],
  ['referrer-policy', 'no-referrer'],
  ['x-content-type-options', 'nosniff'],
  ['x-frame-options', 'DENY'],
]);

const secret = z.string().trim().toLowerCase();

interface AdminServerOptions extends ClientIdOptions {
  /** The data folder. */
  readonly folder: string;
  readonly publicUrl: string;
  readonly page: AdminPage;
  /**
   * Adds the routes that need a session. They have no path parameters: a proxy that restricts `/admin` resolves `..` in
   * a parameter, and would take such a request for another path.
   */
  readonly registerRoutes: (api: FastifyInstance) => void;
  readonly now: () => number;
  readonly log: Log;
}

/** @returns the listener for the main port's requests below `/admin` */
export async function createAdminServer(options: AdminServerOptions): Promise<RequestListener> {
  const { folder, publicUrl, page, registerRoutes, now, log } = options;
  const base = pathPrefixOf(adminUrlOf(publicUrl));
  const sessions = createSessions(folder, now);
  const app = createHttpServer({ bodyBytesMax: BODY_BYTES_MAX, drainMs: 0 });
  assignClientIds(app, options);
  registerErrorHandlers(app, log);
  for (const path of [base, `${base}/`])
    app.get(path, (_request, reply) =>
      reply.type('text/html; charset=utf-8').header('content-security-policy', page.policy).send(page.html),
    );
  const prefix = `${base}/api`;
  app.register(async (api) => registerSignIn(api, sessions, options), { prefix });
  app.register(
    async (api) => {
      requireSession(api, sessions, log);
      registerRoutes(api);
    },
    { prefix },
  );
  await app.ready();
  return (request, response) => app.routing(request, response.setHeaders(HEADERS));
}

/** These need no rate limit, because 256 bits cannot be guessed. A lockout would let anyone shut the operator out. */
function registerSignIn(api: FastifyInstance, sessions: Sessions, { folder, now, log }: AdminServerOptions): void {
  api.post('/token', async ({ body, adminClient }) => {
    const { code } = parseInput(z.object({ code: secret }), body);
    const token = await revealToken(folder, code, now());
    if (token === undefined) {
      limitedLog(log, adminClient).warn({ client: adminClient }, 'refused an admin setup link');
      throw new AdminError(
        403,
        'This link was used, has expired, or is from an earlier start. If you saved the token, sign in with it.',
      );
    }
    log.info({ client: adminClient }, 'a setup link revealed a new admin token');
    return { token };
  });

  api.post('/sign-in', async (request) => {
    const { body, adminClient } = request;
    const { token } = parseInput(z.object({ token: secret }), body);
    const session = await sessions.signIn(token);
    if (session === undefined) {
      limitedLog(log, adminClient).warn({ client: adminClient }, 'refused an admin sign-in');
      throw new AdminError(403, 'That is not the admin token, which has 64 hexadecimal digits.');
    }
    log.info(clientFields(request, session), 'the admin signed in');
    return { session };
  });
}

function requireSession(api: FastifyInstance, sessions: Sessions, log: Log): void {
  // This hook runs after the body has arrived, so that a slow request cannot outlast its session.
  api.addHook('preHandler', async (request) => {
    if (!(await sessions.use(sessionOf(request)))) throw new AdminError(401, 'Your session has ended. Sign in again.');
  });
  // Only the operator may see the cause of an error, which can name files.
  api.setErrorHandler(async (error: FastifyError, _request, reply) => {
    if (error.statusCode !== undefined && error.statusCode < 500) throw error;
    limitedLog(log, error.message).error({ err: error }, 'an admin request failed');
    const isUncertain = error instanceof StoreUnavailable && error.outcomeUnknown;
    const advice = isUncertain ? '. A change may have been applied nevertheless' : '';
    return reply.code(error instanceof StoreUnavailable ? 503 : 500).send({ message: `${explain(error)}${advice}` });
  });
  api.post('/sign-out', async (request) => {
    sessions.signOut(sessionOf(request));
    log.info(clientFields(request), 'the admin signed out');
    return {};
  });
}

function registerErrorHandlers(app: FastifyInstance, log: Log): void {
  app.setNotFoundHandler((_request, reply) => reply.code(404).send({ message: 'Not found' }));
  app.setErrorHandler(async (error: FastifyError, _request, reply) => {
    const { statusCode = 500, message } = error;
    if (statusCode === 401) reply.header('www-authenticate', 'Bearer');
    if (statusCode < 500) return reply.code(statusCode).send({ message });
    limitedLog(log, message).error({ err: error }, 'an admin request failed');
    return reply.code(500).send({ message: 'The request failed. The server’s log has the reason.' });
  });
}
