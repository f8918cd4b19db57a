/** Starts the database server, services and background jobs of a box. */

import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { proxyVariables } from '../platform/http/proxy-variables.ts';
import type { LogFields } from '../platform/log-fields.ts';
import type { Environment } from '../platform/settings/config.ts';
import type { Admin } from './admin/start.ts';
import { createBackupMonitor } from './backup/schedule/monitor.ts';
import { openBackups } from './backup/schedule/open.ts';
import type { StartingScheduler } from './backup/schedule/scheduler.ts';
import type { CassandraConnection } from './cassandra/cluster.ts';
import { readFolderContents, writeKeyringCanary } from './data-folder/data-checks.ts';
import { pendingSqliteMigrations } from './data-folder/pending-migrations.ts';
import { readHighestUid, type StorageHistory } from './data-folder/storage-history.ts';
import { hasAllowedUsers, openAccessFiles } from './external-accounts/access-files.ts';
import { serveHealth } from './health/health.ts';
import { createBoxChecker, type MonitoringContext, startMetricsServer } from './health/monitoring.ts';
import type { StartedMysql } from './mysql/start.ts';
import { writeLocalStorage } from './node-secrets/local-storage.ts';
import { type BoxConfig, hasSeparateProcesses, storeKindOf } from './options/config.ts';
import { signUpPolicyOf } from './options/mode.ts';
import { optional } from './options/optional.ts';
import { type BoxPlan, planBox } from './plan/roles.ts';
import type { AllPorts } from './prepare-start.ts';
import { createShutdown, EXIT_FAILURE, type Shutdown, type Stoppable } from './processes/shutdown.ts';
import type { CreateRoleRunner } from './services/role-runner.ts';
import { toStartFailure } from './start-errors.ts';
import { migrateToCurrentUrl } from './storage-nodes/move.ts';
import { startPurging, watchRotations } from './storage-nodes/storage-nodes.ts';

export interface StartContext extends MonitoringContext {
  readonly ports: AllPorts;
  readonly release: string;
  readonly environment: Environment;
  /** The command that started the box, such as `npm start --`. */
  readonly startedBy: string;
}

interface Started {
  readonly plan: BoxPlan;
  readonly backups: StartingScheduler | undefined;
  readonly admin: Admin | undefined;
  /** The user counts from MySQL, which could not be read before it was connected. Undefined with another store. */
  readonly mysqlUsersByNode: StorageHistory['usersByNode'] | undefined;
}

interface Lifecycle {
  /** Everything that has started so far. The shutdown stops it in reverse order. */
  readonly children: Stoppable[];
  readonly shutdown: Shutdown;
}

/** The server that holds the accounts. SQLite needs none. */
interface DatabaseServer {
  readonly cassandra?: CassandraConnection;
  readonly mysql?: StartedMysql;
}

/**
 * Installs the shutdown handlers and starts everything. The services may not be ready yet when the promise resolves. If
 * a shutdown begins first, the promise may never resolve.
 */
export async function startServices(context: StartContext): Promise<Started> {
  const { config, data, ports, output, release, certificate, environment } = context;
  const children: Stoppable[] = [];
  const shutdown = createShutdown(children, output.log, async () => {
    await output.ended();
    data.unlock();
  });

  // Backups come first, because one is made before any schema migration.
  const backups = await openBackups(context);
  if (backups !== undefined) children.push(backups);
  const { cassandra, mysql } = await prepareDatabase(context, { children, shutdown }, backups);
  if (config.BOX_ACCOUNTS !== undefined) await openAccessFiles(config.BOX_DATA_FOLDER, signUpPolicyOf(config));
  if (backups !== undefined && !(await hasEverHadUsers(context, mysql))) await backups.checkForForeignBackups();

  const highestUid = readHighestUid(data.recordsFile);
  const plan = planBox(config, { ports, data, release, cassandra, mysql, certificate, highestUid });
  // Sync user ids and the storage node are named after the box's URL. If that has changed, they are renamed before any
  // service runs, or users would get empty storage.
  await migrateToCurrentUrl({ data, plan, log: output.log });
  // Operator commands read this file to reach the storage service without its public URL.
  await writeLocalStorage(config.BOX_DATA_FOLDER, plan.builtInStorage);

  const checkHealth = createBoxChecker(plan, context);
  // The webhead's heartbeat fetches the box's checks from this URL. With external accounts, there is no webhead.
  const healthUrl = plan.externalAccounts === undefined ? await serveHealth(checkHealth) : undefined;
  const collectMetrics = await startMetricsServer(plan, context, backups);
  let admin: Admin | undefined;
  if (config.BOX_ADMIN === true) {
    const { startAdmin } = await import('./admin/start.ts');
    admin = await startAdmin(plan, { ...context, checkHealth, backups });
    children.push(admin);
  }

  const { createRoleRunner } = await loadRoleRunner(config);
  const backupMonitor = backups && createBackupMonitor(backups);
  const runnerContext = { plan, release, certificate, output, collectMetrics, shutdown, admin, backupMonitor };
  const runner = await createRoleRunner(runnerContext);
  const commonSettings = { ...proxyVariables(environment), ...optional('BOX_HEALTH_URL', healthUrl) };
  for (const role of plan.roles) {
    if (shutdown.hasBegun()) return waitForExit();
    children.push(await runner.start({ ...role, settings: { ...commonSettings, ...role.settings } }));
  }
  if (plan.externalAccounts !== undefined) {
    // The status server takes the webhead's place on the main port.
    const { startStatusServer } = await import('./services/status-server.ts');
    const statusContext = { ...context, checkHealth, sharing: runner.sharing() };
    children.push(await startStatusServer(plan.externalAccounts, statusContext));
  }

  if (plan.tokenEndpoint !== undefined) startStorageNodeJobs(plan, context, children);
  return { plan, backups, admin, mysqlUsersByNode: mysql?.usersByNode };
}

/** Starts or connects to the server that holds the accounts, and makes a backup if a schema migration is pending. */
async function prepareDatabase(
  context: StartContext,
  lifecycle: Lifecycle,
  backups: StartingScheduler | undefined,
): Promise<DatabaseServer> {
  const { config, data, keyring, output } = context;
  const backUpIfMigrating = async (mysqlSteps: readonly string[] = []) =>
    backups?.backUpBefore([...mysqlSteps, ...pendingSqliteMigrations(data, config)]);
  switch (storeKindOf(config)) {
    case 'sqlite':
      // The SQLite files are migrated later, when they are opened for writing.
      await backUpIfMigrating();
      return {};
    case 'cassandra':
      // The configuration rejects backups with Cassandra.
      return { cassandra: await bringUpCassandra(context, lifecycle) };
    case 'mysql': {
      const { startBoxMysql } = await import('./mysql/start.ts');
      const { log } = output;
      const mysql = await startBoxMysql({ config, data, keyring, log, beforeMigrations: backUpIfMigrating });
      lifecycle.children.push(mysql.child);
      return { mysql };
    }
  }
}

/** Deleted accounts count too, because they show that the data folder was not lost. */
async function hasEverHadUsers({ config, data }: StartContext, mysql: StartedMysql | undefined): Promise<boolean> {
  const contents = mysql?.contents ?? readFolderContents(data);
  return contents === 'used' || (await hasAllowedUsers(config.BOX_DATA_FOLDER));
}

/** Starts and initializes Cassandra. The promise never resolves if the box is shutting down. */
async function bringUpCassandra(
  { config, data, ports, keyring, output: { log } }: StartContext,
  { children, shutdown }: Lifecycle,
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
    // The next start checks the keyring before Cassandra runs, so it decrypts this file instead of an account.
    await writeKeyringCanary(data, keyring);
    if (!shutdown.hasBegun()) return cassandra.connection;
  } catch (error) {
    // Errors are expected during shutdown, and the stopping processes log their own.
    if (!shutdown.hasBegun()) fail({ err: error });
  }
  return waitForExit();
}

/** Loads only one of the two modules, so that a process that only supervises the services holds none of their code. */
function loadRoleRunner(config: BoxConfig): Promise<{ createRoleRunner: CreateRoleRunner }> {
  return hasSeparateProcesses(config)
    ? import('./services/separate-processes.ts')
    : import('./services/one-process.ts');
}

/** Starts the jobs that activate the storage nodes' rotated secrets and purge their abandoned Sync data. */
function startStorageNodeJobs(plan: BoxPlan, context: StartContext, children: Stoppable[]): void {
  const { config, data, release } = context;
  const { log } = context.output;
  children.push(watchRotations({ reference: data.secrets.tokenSigning, local: plan.builtInStorage, log }));
  children.push(startPurging({ program: join(release, 'picl-idp.js'), folder: config.BOX_DATA_FOLDER, log }));
}

/** Never resolves, so that nothing more starts while the shutdown ends the process. */
function waitForExit(): Promise<never> {
  return new Promise(() => undefined);
}
