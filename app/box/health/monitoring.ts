/** Sets up the health checks and the metrics endpoint of a box (the single-host deployment). */

import type { SealingKeyring } from '../../domain/accounts/sealing.ts';
import type { BackupScheduler } from '../backup/schedule/scheduler.ts';
import type { DataFolder } from '../data-folder/data-folder.ts';
import type { Output } from '../logs/output.ts';
import type { BoxCertificate } from '../network/certificate.ts';
import { listenHostOf } from '../network/listening.ts';
import type { BoxPorts } from '../network/ports.ts';
import { type BoxConfig, hasSeparateProcesses, storeKindOf } from '../options/config.ts';
import type { BoxPlan } from '../plan/roles.ts';
import { type CheckHealth, createHealthChecker } from './health.ts';
import { createHealthChecks } from './health-checks.ts';
import { serveMetrics } from './metrics.ts';
import { publicProbes, watchPublicUrls } from './public-urls.ts';

export interface MonitoringContext {
  readonly config: BoxConfig;
  readonly data: DataFolder;
  readonly ports: BoxPorts;
  readonly output: Output;
  readonly certificate: BoxCertificate | undefined;
  /** The CA certificate that signed `certificate`, as PEM. */
  readonly ca: string | undefined;
  readonly keyring: SealingKeyring;
}

export function createBoxChecker(plan: BoxPlan, context: MonitoringContext): CheckHealth {
  const { config, data, keyring, ca, output } = context;
  const databases = sqliteFiles(plan, context);
  const checks = createHealthChecks({
    plan,
    data,
    databases,
    keyring,
    ca,
    hasSeparateProcesses: hasSeparateProcesses(config),
  });
  const checkHealth = createHealthChecker(checks, { log: output.log, now: () => performance.now() });
  const checkPublicUrls = watchPublicUrls(publicProbes(config, plan), { ca, log: output.log });
  return () => {
    void checkPublicUrls();
    return checkHealth();
  };
}

/** @returns the listener for the services' reports, or undefined if metrics are off */
export async function startMetricsServer(plan: BoxPlan, context: MonitoringContext, backups?: BackupScheduler) {
  const { config, output } = context;
  const { BOX_METRICS_PORT: port, BOX_DATA_FOLDER: dataFolder } = config;
  if (port === undefined) return undefined;
  const databases = sqliteFiles(plan, context);
  return serveMetrics({ host: listenHostOf(config), port, dataFolder, databases, backups, log: output.log });
}

function sqliteFiles(plan: BoxPlan, { config, data }: MonitoringContext): readonly string[] {
  return [
    ...(storeKindOf(config) === 'sqlite' ? [data.sqliteFile] : []),
    ...(plan.builtInStorage === undefined ? [] : [data.recordsFile]),
  ];
}
