/**
 * The startup sequence of the box (the single-host deployment). Its services, also called roles, run in this process or
 * as its children. Either way, they call each other over loopback.
 */

import { readFileSync } from 'node:fs';
import type { Log } from '../platform/log/log.ts';
import type { Environment } from '../platform/settings/config.ts';
import type { StorageHistory } from './data-folder/storage-history.ts';
import { awaitRoles } from './health/readiness.ts';
import { openOutput } from './logs/output.ts';
import { futureCertificateWarning } from './network/certificate.ts';
import { LOOPBACK, listenHostOf, trustedProxyCount } from './network/listening.ts';
import { type BoxConfig, storeKindOf } from './options/config.ts';
import { loadBoxConfig } from './options/options.ts';
import type { BoxPlan } from './plan/roles.ts';
import { type Preparation, prepareStart } from './prepare-start.ts';
import { printReady } from './ready-message.ts';
import { toStartFailure } from './start-errors.ts';
import { type StartContext, startServices } from './start-services.ts';
import { hostWarnings, startWarnings } from './start-warnings.ts';

/** The startup time, for each kind of database, after which the box logs an error. The box keeps waiting afterwards. */
const SLOW_START_MS = { sqlite: 60_000, cassandra: 180_000, mysql: 120_000 } as const;

interface RunOptions {
  /** The release directory. */
  readonly release: string;
  /** The command-line arguments. */
  readonly parameters: readonly string[];
  readonly environment: Environment;
  /** The time from which startup is measured, in ms since the epoch. */
  readonly startedAt: number;
  /** The command that started the box, to show in `--help`. */
  readonly startedBy: string;
}

/**
 * Starts the box, and resolves once all services are ready. They keep running until the process receives SIGTERM or
 * SIGINT. If the start fails for a known reason, this prints the reason and exits the process.
 */
export async function runBox(options: RunOptions): Promise<void> {
  // Make all files that the box and its child processes create private to their owner.
  process.umask(0o077);
  try {
    await startBox(options);
  } catch (error) {
    const failure = toStartFailure(error);
    if (failure === undefined) throw error;
    process.stderr.write(`${failure.message}\n`);
    process.exit(failure.exitCode);
  }
}

async function startBox({ release, parameters, environment, startedAt, startedBy }: RunOptions): Promise<void> {
  const request = { parameters, environment };
  const config = loadBoxConfig(request, startedBy);
  const preparation = await prepareStart(config, startedBy);
  const { effectiveConfig, certificate, ports, isStoragePortTaken, replacedPorts, storageHistory } = preparation;

  const output = await openOutput(config.BOX_DATA_FOLDER);
  logPreparation(config, preparation, output.log);
  const slowStartMs = SLOW_START_MS[storeKindOf(config)];
  const slowStartTimer = setTimeout(
    () => output.log.error({ readyMsMax: slowStartMs }, 'not ready yet; see the lines above'),
    slowStartMs,
  );

  const authorityFile = certificate?.authorityFile;
  const context: StartContext = {
    ...preparation,
    config: effectiveConfig,
    output,
    release,
    environment,
    startedBy,
    ca: authorityFile === undefined ? undefined : readFileSync(authorityFile, 'utf8'),
  };
  const { plan, backups, admin, mysqlUsersByNode } = await startServices(context);

  const storageBefore = { ...storageHistory, usersByNode: mysqlUsersByNode ?? storageHistory.usersByNode };
  const startupState = { ...plan, isStoragePortTaken, replacedPorts, storageBefore, ports };
  // The warnings are about what the operator has set, so they get `config` and not `effectiveConfig`.
  for (const warning of startWarnings(request, config, startupState)) output.log.warn(warning);

  await awaitRoles(plan, context, preparation.chownNewFiles);
  await applyStorageCapacity(plan, context, storageHistory);
  clearTimeout(slowStartTimer);
  backups?.startSchedule();
  const backupStatus = backups?.status();
  printReady(plan, { config, authorityFile, admin, backupStatus, startedBy, startupMs: Date.now() - startedAt });
  output.endStartup();
}

/** Logs what `prepareStart` found before the log was open. */
function logPreparation(config: BoxConfig, { data, dataWarnings, certificate }: Preparation, log: Log): void {
  log.info(
    { host: listenHostOf(config), proxies: trustedProxyCount(config) },
    'listening; client IP addresses are read from behind this many trusted proxies',
  );
  for (const notice of data.notices) log.info(notice);
  for (const warning of [...dataWarnings, ...hostWarnings()]) log.warn(warning);
  if (certificate === undefined) return;
  if (certificate.isReplaced)
    log.warn(`the HTTPS certificate was replaced: import ${certificate.authorityFile} into browsers again`);
  const certificateWarning = futureCertificateWarning(certificate, Date.now());
  if (certificateWarning !== undefined) log.warn(certificateWarning);
}

async function applyStorageCapacity(
  { builtInStorage }: BoxPlan,
  { config, data, ports, output }: StartContext,
  { hasRecords }: StorageHistory,
): Promise<void> {
  const { BOX_STORAGE_CAPACITY: capacity, BOX_DATA_FOLDER: folder } = config;
  const node = builtInStorage?.node;
  if (capacity === undefined || node === undefined) return;
  // Imported lazily, because with separate processes, this process otherwise needs no dbwriter client.
  const { applyCapacityAtStart } = await import('./storage-nodes/storage-capacity.ts');
  const dbwriter = { url: `http://${LOOPBACK}:${ports.dbwriter}`, operatorSecret: data.secrets.operatorToDbwriter };
  await applyCapacityAtStart(dbwriter, { folder, node, capacity, isFirstStart: !hasRecords, log: output.log });
}
