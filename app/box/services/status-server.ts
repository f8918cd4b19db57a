/**
 * The main port of a box (the single-host deployment) with external accounts, which has no webhead. Besides tokens and
 * storage, it serves the heartbeat, the connect page, and at the root what `picl-idp firefox --url` needs.
 */

import { join } from 'node:path';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { createHttpServer, tlsFiles } from '../../platform/http/http-server.ts';
import type { PortSharing } from '../../platform/http/main-port.ts';
import { rootPaths } from '../../platform/http/path-prefix.ts';
import { createConnectPage } from '../external-accounts/connect-page.ts';
import type { ExternalAccounts } from '../external-accounts/firefox-preferences.ts';
import { type CheckHealth, failingNames } from '../health/health.ts';
import type { MonitoringContext } from '../health/monitoring.ts';
import { listenHostOf } from '../network/listening.ts';
import type { Stoppable } from '../processes/shutdown.ts';

/** No route of this server reads a body. */
const BODY_BYTES_MAX = 1024;
/** The same as the webhead's default. */
const DRAIN_MS = 2000;
const CONNECT_PATHS = ['/connect_another_device', '/pair', '/pages/connect'];

interface StatusContext extends MonitoringContext {
  readonly release: string;
  readonly checkHealth: CheckHealth;
  readonly sharing: PortSharing;
}

export async function startStatusServer(accounts: ExternalAccounts, context: StatusContext): Promise<Stoppable> {
  const { config, ports, certificate, release, checkHealth, sharing } = context;
  const tls = tlsFiles(certificate?.certificateFile, certificate?.keyFile);
  const app = createHttpServer({ bodyBytesMax: BODY_BYTES_MAX, drainMs: DRAIN_MS, tls, sharing });
  const sendPage = await createConnectPage(accounts, join(release, 'pages'));
  const sendRoot = (request: FastifyRequest, reply: FastifyReply) => {
    reply.header('vary', 'accept, accept-language');
    return request.headers.accept?.includes('text/html') === true ? sendPage(request, reply) : reply.send(accounts);
  };
  const { pathPrefix } = sharing;
  for (const path of rootPaths(pathPrefix)) app.get(path, sendRoot);
  for (const root of new Set(['', pathPrefix])) for (const path of CONNECT_PATHS) app.get(root + path, sendPage);
  app.setNotFoundHandler(async ({ url }, reply) => {
    // Monitors may use any path prefix and method.
    if (!/^[^?]*\/__heartbeat__(\?|$)/.test(url))
      return reply.code(404).send({ message: 'This server has no accounts: it serves only Sync' });
    const failing = await checkHealth().then(failingNames, () => ['box']);
    return failing.length === 0 ? {} : reply.code(503).send({ failing });
  });
  await app.listen({ host: listenHostOf(config), port: ports.webhead });
  return { stop: () => app.drainAndClose() };
}
