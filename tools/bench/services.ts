/** Starts services for a benchmark from the release bundle, with the settings of `npm start -- --separate-processes`. */

import { get } from 'node:http';
import { join } from 'node:path';
import type { CassandraConnection } from '../../app/box/cassandra/cluster.ts';
import { type DataFolder, openDataFolder } from '../../app/box/data-folder/data-folder.ts';
import { ensureStorageNodeSecret } from '../../app/box/data-folder/storage-node-secret.ts';
import { findPorts } from '../../app/box/network/ports.ts';
import { loadBoxConfig } from '../../app/box/options/options.ts';
import { resolveStorageNode } from '../../app/box/plan/built-in-storage.ts';
import type { MysqlAccess } from '../../app/box/plan/role-settings.ts';
import { planBox, type Role } from '../../app/box/plan/roles.ts';
import { forkRole } from '../../app/box/processes/role-process.ts';
import { buildRelease } from '../../cli/release/build.ts';
import type { NodeRuntime } from '../rigs/unit-file.ts';
import { waitWhile } from '../waiting.ts';
import { COMPILE_CACHE, type ManagedProcess, manageProcess, pinToCore } from './processes.ts';
import type { Workbench } from './workbench.ts';

const ROOT = process.cwd();
const READY_TIMEOUT_MS = 60_000;
const POLL_INTERVAL_MS = 50;
const PROBE_TIMEOUT_MS = 5000;
/** The services (roles) that the accounts API needs. */
const ACCOUNT_ROLES: readonly Role['name'][] = ['mail-sink', 'keysigner', 'dbwriter', 'webhead'];

interface ServicesOptions {
  /** @default ACCOUNT_ROLES */
  readonly roles?: readonly Role['name'][];
  /** The data folder, which may already contain a store. @default the benchmark's temporary directory */
  readonly folder?: string;
  /** Additional options for `npm start`. */
  readonly parameters?: readonly string[];
  /** Overrides for the settings that `npm start` would use. Undefined removes a setting. */
  readonly changes?: Readonly<Record<string, string | undefined>>;
  /** The Cassandra cluster to use. @default SQLite */
  readonly ring?: CassandraConnection;
  /** The MySQL server to use. @default SQLite */
  readonly mysql?: MysqlAccess;
  /** Pins the services to this core. @default all cores */
  readonly core?: number | undefined;
  /** A module to preload into each service, relative to the project root. */
  readonly preload?: string;
  /** Replaces the Node flags and adds the variables of each service. @default those of `npm start` */
  readonly runtime?: NodeRuntime | undefined;
}

export interface Services {
  /** Returns a role's base URL. */
  url(role: Role['name']): string;
  process(role: Role['name']): ManagedProcess;
  readonly roles: readonly Role['name'][];
  /** References to the services' shared secrets. */
  readonly secrets: DataFolder['secrets'];
}

/**
 * Creates a data folder and its secrets. Call it before seeding, because the services reject a folder that has data but
 * no secrets.
 */
export async function createDataFolder(folder: string): Promise<void> {
  (await openDataFolder(folder)).unlock();
}

/** Starts the roles and waits until all are healthy. @throws Error on timeout. */
export async function startServices(bench: Workbench, options: ServicesOptions = {}): Promise<Services> {
  const { roles = ACCOUNT_ROLES, folder = bench.folder, parameters = [], changes, ring, core, preload } = options;
  // A smoke test starts one HTTP process instead of one per core, to save startup time.
  const processArgs = bench.isBrief ? ['--processes', '1'] : ['--separate-processes'];
  const given = loadBoxConfig({ parameters: ['--data', folder, ...processArgs, ...parameters], environment: {} });
  // The services listen on loopback, and need the development features whatever their public URLs are.
  const config = { ...given, mode: 'development' } as const;
  const dataFolder = await openDataFolder(folder);
  bench.addCleanup(dataFolder.unlock);
  const ports = await findPorts({
    webhead: 0,
    mailHttp: 0,
    mailSmtp: 0,
    dbwriter: 0,
    keysigner: 0,
    tokenserver: 0,
    syncstorage: roles.includes('syncstorage') ? 0 : undefined,
  });
  await ensureStorageNodeSecret(dataFolder, resolveStorageNode(config, ports.syncstorage));
  const release = buildRelease({ root: ROOT, releases: join(ROOT, 'dist') }).folder;
  const plan = planBox(config, { ports, data: dataFolder, release, cassandra: ring, mysql: options.mysql });
  // The services' temporary files are deleted with the benchmark's directory.
  const commonSettings = { TMPDIR: bench.folder, ...COMPILE_CACHE, ...options.runtime?.environment };
  const started = plan.roles
    .filter(({ name }) => roles.includes(name))
    .map((role) => {
      const program = join(release, `${role.name}.js`);
      const merged = Object.entries<string | undefined>({ ...commonSettings, ...role.settings, ...changes });
      const settings = Object.fromEntries(merged.filter((entry): entry is [string, string] => entry[1] !== undefined));
      const nodeFlags = [...(options.runtime ?? role).nodeFlags];
      if (preload !== undefined) nodeFlags.push(`--import=${preload}`);
      const start = (output: number) => forkRole({ program, settings, nodeFlags, output });
      return { ...role, managed: manageProcess(bench, role.name, start) };
    });
  for (const role of started) {
    await waitUntilHealthy(role);
    if (core !== undefined) pinToCore(role.managed, core);
  }
  const findRole = (name: Role['name']) => {
    const role = started.find((candidate) => candidate.name === name);
    if (role === undefined) throw new RangeError(`${name} was not started`);
    return role;
  };
  return {
    roles,
    secrets: dataFolder.secrets,
    url: (name) => new URL(findRole(name).heartbeatUrl).origin,
    process: (name) => findRole(name).managed,
  };
}

async function waitUntilHealthy({
  name,
  heartbeatUrl,
  managed,
}: Role & { readonly managed: ManagedProcess }): Promise<void> {
  await waitWhile({ timeoutMs: READY_TIMEOUT_MS, intervalMs: POLL_INTERVAL_MS }, async () =>
    (await isServing(heartbeatUrl)) ? undefined : `${name} did not become healthy${managed.outputTail()}`,
  );
}

function isServing(url: string): Promise<boolean> {
  return new Promise((resolve) => {
    const request = get(url, { agent: false, timeout: PROBE_TIMEOUT_MS }, (response) => {
      response.resume();
      resolve(response.statusCode === 200);
    });
    request.on('timeout', () => request.destroy());
    request.on('error', () => resolve(false));
  });
}
