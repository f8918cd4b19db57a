/** Starts the health and metrics endpoints of a box (the single-host deployment). */

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { SealingKeyring } from '../domain/accounts/sealing.ts';
import { pathPrefixOf } from '../platform/path-prefix.ts';
import type { BoxCertificate } from './certificate.ts';
import { type BoxConfig, storeKindOf } from './config.ts';
import type { DataFolder } from './data-folder.ts';
import { createHealthChecker, serveHealth } from './health.ts';
import { createHealthChecks } from './health-checks.ts';
import { listenHostOf } from './listening.ts';
import { serveMetrics } from './metrics.ts';
import type { Output } from './output.ts';
import type { BoxPorts } from './ports.ts';
import type { BoxPlan } from './roles.ts';

export interface MonitoringContext {
  readonly config: BoxConfig;
  readonly data: DataFolder;
  readonly ports: BoxPorts;
  readonly output: Output;
  readonly certificate: BoxCertificate | undefined;
  /** The CA certificate that signed `certificate`, as PEM. */
  readonly ca: string | undefined;
  readonly keyring: SealingKeyring;
  readonly isStoragePortTaken: boolean;
}

/** @returns the URL from which the webhead fetches the results, or undefined if there is no webhead */
export async function startHealthServer(plan: BoxPlan, context: MonitoringContext): Promise<string | undefined> {
  const { data, keyring, ca, output, isStoragePortTaken } = context;
  const databases = sqliteFiles(plan, context);
  // If another program uses the storage port, a development box treats that program as its storage node. A production
  // box does not, so its users have no storage.
  const lacksStorage = isStoragePortTaken && plan.storageNode === undefined;
  const checks = createHealthChecks({ plan, data, databases, keyring, ca, lacksStorage });
  const failingChecks = createHealthChecker(checks, { log: output.log, now: () => performance.now() });
  if (plan.externalAccounts === undefined) return serveHealth(failingChecks);
  await serveStatus(plan, context, failingChecks);
  return undefined;
}

/**
 * Takes the webhead's port, so that proxies and monitors need no other settings with external accounts. Serves the
 * heartbeat, and at the root what `picl-idp firefox --url` needs.
 */
async function serveStatus(
  { publicUrl, externalAccounts }: BoxPlan,
  { config, ports, certificate }: MonitoringContext,
  failingChecks: () => Promise<readonly string[]>,
): Promise<void> {
  const prefix = pathPrefixOf(publicUrl);
  const listener: RequestListener = async ({ url = '' }, response) => {
    const send = (status: number, body: unknown) =>
      response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
    const [path = ''] = url.split('?');
    if (['/', prefix, `${prefix}/`].includes(path)) return send(200, externalAccounts);
    if (!path.endsWith('/__heartbeat__'))
      return send(404, { message: 'This server has no accounts: it serves only Sync' });
    const failing = await failingChecks().catch(() => ['box']);
    return failing.length === 0 ? send(200, {}) : send(503, { failing });
  };
  const tls = certificate && {
    cert: readFileSync(certificate.certificateFile),
    key: readFileSync(certificate.keyFile),
  };
  const server = tls === undefined ? createServer(listener) : createTlsServer(tls, listener);
  await once(server.listen(ports.webhead, listenHostOf(config)), 'listening');
}

/** @returns the listener for the services' reports, or undefined if metrics are off */
export async function startMetricsServer(plan: BoxPlan, context: MonitoringContext) {
  const { config, output } = context;
  const { BOX_METRICS_PORT: port, BOX_DATA_FOLDER: dataFolder } = config;
  if (port === undefined) return undefined;
  const databases = sqliteFiles(plan, context);
  return serveMetrics({ host: listenHostOf(config), port, dataFolder, databases, log: output.log });
}

function sqliteFiles(plan: BoxPlan, { config, data }: MonitoringContext): readonly string[] {
  return [
    ...(storeKindOf(config) === 'sqlite' ? [data.sqliteFile] : []),
    ...(plan.storageUrl === undefined ? [] : [data.recordsFile]),
  ];
}
