/**
 * Starts and stops the box (the single-host deployment). Its services, also called roles, run in this process or as
 * its children. Either way, they call each other over loopback.
 */

import { accessSync, constants, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as wait } from 'node:timers/promises';
import { signingSecretSchema } from '../domain/assignments/signing-secret.ts';
import { smtpLogin } from '../mail/smtp-login.ts';
import type { Environment } from '../platform/config.ts';
import { describeFileError } from '../platform/file-errors.ts';
import { trackNewFiles } from '../platform/file-owner.ts';
import type { LogFields } from '../platform/log-fields.ts';
import { proxyVariables } from '../platform/proxy-variables.ts';
import { readJsonSecret } from '../platform/secrets.ts';
import { readKeyring } from '../services/dbwriter/keyring.ts';
import { openAccessFiles } from './access-files.ts';
import type { Admin } from './admin/start.ts';
import { openBackups } from './backups/open.ts';
import { pendingSqliteMigrations } from './backups/pending-migrations.ts';
import type { StartingScheduler } from './backups/scheduler.ts';
import { resolveStorageNode, storageListenHost, storagePort, withFallbackStorageNode } from './built-in-storage.ts';
import type { BoxCassandraPorts, CassandraConnection } from './cassandra/cluster.ts';
import { futureCertificateWarning, openCertificate } from './certificate.ts';
import { type BoxConfig, hasSeparateProcesses, storeKindOf } from './config.ts';
import { checkData, checkSchemas, readFolderContents, writeKeyringCanary, writeRecordsMarker } from './data-checks.ts';
import { DataFolderInvalid, ensureStorageNodeSecret, openDataFolder, writeOperatorsFile } from './data-folder.ts';
import { bindFolderToAccounts, signUpPolicyOf } from './external-accounts.ts';
import { serveHealth } from './health.ts';
import { httpGet } from './health-checks.ts';
import { LOOPBACK, listenHostOf, trustedProxyCount } from './listening.ts';
import { hasMailSink } from './mail-settings.ts';
import { createBoxChecker, type MonitoringContext, startMetricsServer } from './monitoring.ts';
import { migrateToCurrentUrl } from './move.ts';
import { writeLocalStorage } from './node-secrets/local-storage.ts';
import { optional } from './optional.ts';
import { loadBoxConfig } from './options.ts';
import { openOutput } from './output.ts';
import { type BoxPorts, findPorts, type RequestedPort } from './ports.ts';
import { printReady } from './ready-message.ts';
import type { RoleRunner, RunnerContext } from './role-runner.ts';
import { type BoxPlan, planBox, type Role } from './roles.ts';
import { createShutdown, EXIT_FAILURE, type Shutdown, type Stoppable } from './shutdown.ts';
import { toStartFailure } from './start-errors.ts';
import { startWarnings } from './start-warnings.ts';
import { readHighestUid, readStorageHistory, type StorageHistory } from './storage-history.ts';
import { startPurging, watchRotations } from './storage-nodes.ts';

const POLL_INTERVAL_MS = 100;
/** The startup time, for each kind of database, after which the box logs an error. The box keeps waiting afterwards. */
const SLOW_START_MS = { sqlite: 60_000, cassandra: 180_000, mysql: 120_000 } as const;

/**
 * Runs the box until it receives SIGTERM or SIGINT.
 * @param release the release directory.
 * @param startedAt the time from which startup is measured, in ms since the epoch.
 * @param startedBy the command name to show in `--help`.
 */
export async function runBox({
  release,
  parameters,
  environment,
  startedAt,
  startedBy,
}: {
  release: string;
  parameters: readonly string[];
  environment: Environment;
  startedAt: number;
  startedBy: string;
}): Promise<void> {
  // Make all files that the box and its child processes create private to their owner.
  process.umask(0o077);
  try {
    const config = loadBoxConfig({ parameters, environment }, startedBy);
    const { BOX_SMTP_LOGIN_FILE: loginFile } = config;
    // Fail early on a bad login file. Otherwise the dbwriter would crash in a loop.
    if (loginFile !== undefined) await readJsonSecret(`file:${loginFile}`, smtpLogin);
    if (hasSeparateProcesses(config)) checkTemporaryFolder();
    const data = await openDataFolder(config.BOX_DATA_FOLDER);
    // Under sudo, the services create their databases and logs as root. Give those files to the owner of the data
    // folder, so that a later start without sudo can use them.
    const chownNewFiles = trackNewFiles(config.BOX_DATA_FOLDER);
    process.once('exit', chownNewFiles);
    const { keyring } = await readKeyring(data.secrets.sealingKeyring);
    const store = storeKindOf(config);
    const needsRecords = config.BOX_STORAGE_NODE === undefined;
    const dataWarnings = await checkData(data, { store, keyring, needsRecords });
    await checkSchemas(data, { store, needsRecords });
    const listenHost = listenHostOf(config);
    const certificate =
      config.BOX_HTTPS === true
        ? await openCertificate(join(config.BOX_DATA_FOLDER, 'https'), Date.now(), listenHost)
        : undefined;
    const { nodeSecrets } = await readJsonSecret(data.secrets.tokenSigning, signingSecretSchema);
    const storageHistory = readStorageHistory(data, nodeSecrets);
    const portRequests = requestedPorts(config, storageHistory);
    const ports = await findPorts(portRequests, {
      webhead: listenHost,
      tokenserver: listenHost,
      mailHttp: listenHost,
      metrics: listenHost,
      syncstorage: storageListenHost(config),
    });
    // On MySQL, this needs a connection. See mysql/start.ts.
    if (store !== 'mysql') await bindFolderToAccounts(config, data, () => readFolderContents(data));
    const isStoragePortTaken = isPortTaken(portRequests.syncstorage, ports.syncstorage);
    const effectiveConfig = withFallbackStorageNode(config, portRequests.syncstorage, ports.syncstorage);
    const { addresses } = storageHistory;
    await ensureStorageNodeSecret(data, resolveStorageNode(effectiveConfig, ports.syncstorage), {
      isOwn: ports.syncstorage !== 0,
      addresses,
    });
    const output = await openOutput(config.BOX_DATA_FOLDER);
    const proxies = trustedProxyCount(config);
    output.log.info(
      { host: listenHost, proxies },
      'listening; client IP addresses are read from behind this many trusted proxies',
    );
    for (const notice of data.notices) output.log.info(notice);
    for (const warning of dataWarnings) output.log.warn(warning);
    if (certificate?.isReplaced === true)
      output.log.warn(`the HTTPS certificate was replaced: import ${certificate.authorityFile} into browsers again`);
    const certificateWarning = certificate && futureCertificateWarning(certificate, Date.now());
    if (certificateWarning !== undefined) output.log.warn(certificateWarning);
    const slowStartMs = SLOW_START_MS[store];
    const slowStartTimer = setTimeout(
      () => output.log.error({ readyMsMax: slowStartMs }, 'not ready yet; see the lines above'),
      slowStartMs,
    );
    const authorityFile = certificate?.authorityFile;
    const ca = authorityFile === undefined ? undefined : readFileSync(authorityFile, 'utf8');
    const context = {
      config: effectiveConfig,
      data,
      ports,
      output,
      release,
      certificate,
      environment,
      keyring,
      ca,
      isStoragePortTaken,
    };
    const { plan, backups, admin, usersByNode = storageHistory.usersByNode } = await startAll(context);
    const storageBefore = { ...storageHistory, usersByNode };
    const endpoints = { ...plan, isStoragePortTaken, storageBefore, storagePort: ports.syncstorage };
    for (const doubt of startWarnings({ parameters, environment }, config, endpoints)) output.log.warn(doubt);
    await awaitRoles(plan, context, chownNewFiles);
    await applyStorageCapacity(plan, context, storageHistory);
    clearTimeout(slowStartTimer);
    backups?.startSchedule();
    printReady(plan, { config, authorityFile, admin, startedBy, startupMs: Date.now() - startedAt });
    output.endStartup();
  } catch (error) {
    const failure = toStartFailure(error);
    if (failure === undefined) throw error;
    process.stderr.write(`${failure.message}\n`);
    process.exit(failure.exitCode);
  }
}

/**
 * Checks that the temporary folder is writable. The webhead creates a socket there, and would otherwise crash in a
 * loop.
 */
function checkTemporaryFolder(): void {
  try {
    accessSync(tmpdir(), constants.W_OK | constants.X_OK);
  } catch (cause) {
    throw new DataFolderInvalid(
      `the temporary folder ${tmpdir()} cannot be used: ${describeFileError(cause, tmpdir())}. Set TMPDIR to another folder`,
      { cause },
    );
  }
}

/** Whether a port was requested but is already in use. */
function isPortTaken(requested: RequestedPort | undefined, allocatedPort: number): boolean {
  return requested !== undefined && allocatedPort === 0;
}

type Ports = BoxPorts & BoxCassandraPorts & { readonly metrics: number };

function requestedPorts(
  config: BoxConfig,
  storageHistory: StorageHistory,
): Record<keyof Ports, RequestedPort | undefined> {
  const { BOX_PORT, BOX_MAIL_PORT, BOX_TOKEN_PORT } = config;
  const cassandraPorts = { cassandraCql: 0, cassandraInternode: 0, cassandraManagement: 0, cassandraJmx: 0 };
  // Prefer the same token server port on every start, because browsers remember the URL.
  const nextPort = Math.max(BOX_PORT, BOX_MAIL_PORT) + 1;
  // In production with BOX_URL, the token server's port is fixed, because the reverse proxy's configuration contains
  // it.
  const isFixed = config.BOX_PRODUCTION && config.BOX_URL !== undefined;
  const tokenserver = BOX_TOKEN_PORT ?? (BOX_PORT === 0 ? 0 : isFixed ? nextPort : { from: nextPort });
  const publicPorts = { webhead: BOX_PORT, mailHttp: hasMailSink(config) ? BOX_MAIL_PORT : 0, tokenserver };
  return {
    ...publicPorts,
    syncstorage: storagePort(config, storageHistory),
    metrics: config.BOX_METRICS_PORT,
    mailSmtp: 0,
    dbwriter: 0,
    keysigner: 0,
    ...cassandraPorts,
  };
}

interface StartContext extends MonitoringContext {
  readonly ports: Ports;
  readonly release: string;
  readonly environment: Environment;
}

interface Started {
  readonly plan: BoxPlan;
  readonly backups: StartingScheduler | undefined;
  readonly admin: Admin | undefined;
  readonly usersByNode: StorageHistory['usersByNode'] | undefined;
}

/** Installs the shutdown handlers and starts all services. The database is ready before its clients start. */
async function startAll(context: StartContext): Promise<Started> {
  const { config, data, ports, output, release, certificate, environment } = context;
  const children: Stoppable[] = [];
  const shutdown = createShutdown(children, output.log, async () => {
    await output.ended();
    data.unlock();
  });
  const backups = await openBackups(context);
  if (backups !== undefined) children.push(backups);
  const beforeMigrations = async (mysqlSteps: readonly string[] = []) =>
    backups?.backUpBefore([...mysqlSteps, ...pendingSqliteMigrations(data, config)]);
  if (storeKindOf(config) === 'sqlite') await beforeMigrations();
  const cassandra =
    config.BOX_STORE === 'cassandra' ? await bringUpCassandra(context, { children, shutdown }) : undefined;
  const mysql =
    storeKindOf(config) === 'mysql'
      ? await (await import('./mysql/start.ts')).startBoxMysql({ ...context, log: output.log, beforeMigrations })
      : undefined;
  if (mysql !== undefined) children.push(mysql.child);
  if (config.BOX_ACCOUNTS !== undefined) await openAccessFiles(config.BOX_DATA_FOLDER, signUpPolicyOf(config));
  const highestUid = readHighestUid(data.recordsFile);
  const plan = planBox(config, { ports, data, release, cassandra, mysql, certificate, highestUid });
  await migrateToCurrentUrl({ data, plan, log: output.log });
  await writeLocalStorage(config.BOX_DATA_FOLDER, plan.builtInStorage);
  const checkHealth = createBoxChecker(plan, context);
  const healthUrl = plan.externalAccounts === undefined ? await serveHealth(checkHealth) : undefined;
  const collectMetrics = await startMetricsServer(plan, context, backups);
  const admin =
    config.BOX_ADMIN === true
      ? await (await import('./admin/start.ts')).startAdmin(plan, { ...context, checkHealth, backups })
      : undefined;
  if (admin !== undefined) children.push(admin);
  const { createRoleRunner } = await loadRoleRunner(config);
  const runner = createRoleRunner({ plan, release, certificate, output, collectMetrics, shutdown, admin });
  const commonSettings = { ...proxyVariables(environment), ...optional('BOX_HEALTH_URL', healthUrl) };
  for (const role of plan.roles) {
    // If a shutdown signal has arrived, start nothing more and wait for the process to exit.
    if (shutdown.hasBegun()) return new Promise(() => undefined);
    children.push(await runner.start({ ...role, settings: { ...commonSettings, ...role.settings } }));
  }
  if (plan.externalAccounts !== undefined) {
    const { startStatusServer } = await import('./status-server.ts');
    children.push(
      await startStatusServer(plan.externalAccounts, { ...context, checkHealth, sharing: runner.sharing() }),
    );
  }
  if (plan.tokenEndpoint !== undefined) {
    const program = join(release, 'picl-idp.js');
    children.push(watchRotations({ reference: data.secrets.tokenSigning, local: plan.builtInStorage, log: output.log }));
    children.push(startPurging({ program, folder: config.BOX_DATA_FOLDER, log: output.log }));
  }
  return { plan, backups, admin, usersByNode: mysql?.usersByNode };
}

/** Loads only one of the two modules, so that a supervisor holds none of the services' code. */
function loadRoleRunner(config: BoxConfig): Promise<{ createRoleRunner: (context: RunnerContext) => RoleRunner }> {
  return hasSeparateProcesses(config) ? import('./separate-processes.ts') : import('./one-process.ts');
}

/** Starts and initializes Cassandra. The promise never resolves if the box is shutting down. */
async function bringUpCassandra(
  { config, data, ports, keyring, output: { log } }: StartContext,
  { children, shutdown }: { children: Stoppable[]; shutdown: Shutdown },
): Promise<CassandraConnection> {
  const fail = (fields: LogFields) => {
    log.fatal({ ...fields, logFolder: join(data.cassandraFolder, 'log') }, 'failed to start Cassandra');
    void shutdown.exit(toStartFailure(fields.err)?.exitCode ?? EXIT_FAILURE);
  };
  try {
    // Imported lazily, because most boxes use SQLite.
    const { startBoxCassandra } = await import('./cassandra/cluster.ts');
    const cassandra = await startBoxCassandra({
      folder: data.cassandraFolder,
      secretsFolder: data.secretsFolder,
      jarsFolder: config.BOX_CASSANDRA_JARS ?? '',
      ports,
      log,
      output: (stream) =>
        createInterface({ input: stream }).on('line', (line) => log.info({ process: 'cassandra' }, line)),
      onFatalExit: () => fail({ reason: 'Cassandra exited during startup' }),
    });
    children.push(cassandra.child);
    await cassandra.bringUp();
    await writeKeyringCanary(data, keyring);
    if (!shutdown.hasBegun()) return cassandra.connection;
  } catch (error) {
    // Errors are expected during shutdown, and the stopping processes log their own.
    if (!shutdown.hasBegun()) fail({ err: error });
  }
  return new Promise(() => undefined);
}

/**
 * Waits for each role in dependency order. A webhead that is polled too early would log errors about its dependencies.
 * @param onServing called after each role is ready and has created its files
 */
async function awaitRoles(plan: BoxPlan, context: StartContext, onServing: () => void): Promise<void> {
  const { data, ports, certificate, ca } = context;
  const { roles, publicUrl } = plan;
  for (const role of roles) {
    while (!(await isServing(readinessUrlOf(role, plan), ca))) await wait(POLL_INTERVAL_MS);
    // Write these files only after the service has created its database. If a later start finds such a file but no
    // database, it reports the database as lost.
    if (role.name === 'dbwriter') {
      const certificateFile = certificate?.certificateFile;
      await writeOperatorsFile(data, { accountsUrl: publicUrl, certificateFile, dbwriterPort: ports.dbwriter });
    }
    if (role.name === 'syncstorage') writeRecordsMarker(data.recordsFile);
    onServing();
  }
}

async function applyStorageCapacity(
  { builtInStorage }: BoxPlan,
  { config, data, ports, output }: StartContext,
  { hasRecords }: StorageHistory,
): Promise<void> {
  const { BOX_STORAGE_CAPACITY: capacity, BOX_DATA_FOLDER: folder } = config;
  const node = builtInStorage?.node;
  if (capacity === undefined || node === undefined) return;
  // Imported lazily, because a supervisor otherwise needs no dbwriter client.
  const { applyCapacityAtStart } = await import('./storage-capacity.ts');
  const dbwriter = { url: `http://${LOOPBACK}:${ports.dbwriter}`, operatorSecret: data.secrets.operatorToDbwriter };
  await applyCapacityAtStart(dbwriter, { folder, node, capacity, isFirstStart: !hasRecords, log: output.log });
}

/** Returns the health check that shows whether a role has started. It ignores what may start after the box. */
function readinessUrlOf({ name, heartbeatUrl }: Role, { externalAccounts }: BoxPlan): string {
  // `?self` skips the checks of the whole box.
  if (name === 'webhead') return `${heartbeatUrl}?self`;
  // The heartbeat needs the keys of the accounts service.
  if (name === 'tokenserver' && externalAccounts !== undefined) return new URL('__lbheartbeat__', heartbeatUrl).href;
  return heartbeatUrl;
}

function isServing(url: string, ca: string | undefined): Promise<boolean> {
  return httpGet(url, ca).then(
    ({ statusCode }) => statusCode === 200,
    () => false,
  );
}
