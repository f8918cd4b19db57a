/**
 * `cassandra-node configuration`: writes Cassandra's configuration files before startup (`render`). While Cassandra
 * runs, `show` lists drift (differences from the expected configuration), and `correct` fixes it.
 */

import { Command } from 'commander';
import { HOUR_MS } from '../../../platform/durations.ts';
import type { Log } from '../../../platform/log/log.ts';
import { type CassandraNodeConfig, readCassandraNodeConfig } from '../config.ts';
import { createManagementClient, type ManagementClient, ManagementError, managementUrl } from '../management/client.ts';
import { removeEmptySegments } from './commit-log.ts';
import { HINT_WINDOW_MS } from './description.ts';
import { fileDifferences } from './differences.ts';
import {
  filesOnDisk,
  findSettingsNeedingRestart,
  readStartupRecord,
  renderExpectedFiles,
  STARTED_WITH_FILE,
  serializeStartupRecord,
} from './expected-configuration.ts';
import { type RenderedFile, writeConfiguration } from './files.ts';
import { isIsolated, isolateIfRestored } from './isolation.ts';
import { readJoinMode } from './joining.ts';
import {
  applyRuntimeSettings,
  CERTIFICATE_RELOAD_TIMEOUT_MS,
  type Difference,
  diffRuntimeSettings,
  reloadCertificates,
} from './running.ts';
import { validateVolume } from './volume.ts';

/** Exit code when there are differences, as in `diff`. */
const EXIT_DIFFERENT = 1;

interface CommandDeps {
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly log: Log;
  readonly now: () => number;
  /** Prints the output of `show`. */
  readonly print: (text: string) => void;
}

/** The result of a drift check. */
interface DriftReport {
  /** Files and runtime settings that differ from the expected configuration. */
  readonly differences: readonly Difference[];
  /** Settings that changed since Cassandra started and need a restart. */
  readonly waitsForRestart: readonly Difference[];
  /** `asked` if Cassandra reported its runtime settings, `silent` if it did not respond. */
  readonly cassandra: 'asked' | 'silent';
}

export function configurationCommand(deps: CommandDeps): Command {
  const command = new Command('configuration').description(
    "Manages Cassandra's configuration files, which are generated from this node's settings.",
  );
  command
    .command('render')
    .description('Writes the configuration before Cassandra starts. Fails if starting would be unsafe.')
    .option('--claim-volume', 'confirm that the data on a volume without an identity file belongs to this node', false)
    .option('--though-away', 'start even if the node was down for so long that deleted data may reappear', false)
    .action((options: RenderOptions) => render(deps, options));
  command
    .command('show')
    .description('Lists configuration drift. Exits with 0 if there is none, otherwise with 1.')
    .option('--json', 'print JSON', false)
    .action(async ({ json }: { json: boolean }) => {
      const { findings } = await inspect(deps);
      deps.print(json ? JSON.stringify(findings, null, 2) : describeFindings(findings));
      const hasDrift = findings.differences.length + findings.waitsForRestart.length > 0;
      if (hasDrift) process.exitCode = EXIT_DIFFERENT;
    });
  command
    .command('correct')
    .description(
      'Rewrites drifted files, applies runtime settings to Cassandra, and lists the settings that need a restart.',
    )
    .action(() => correctDrift(deps));
  return command;
}

interface RenderOptions {
  readonly claimVolume: boolean;
  readonly thoughAway: boolean;
}

async function render({ environment, log, now }: CommandDeps, options: RenderOptions): Promise<void> {
  const config = readCassandraNodeConfig(environment);
  const joinMode = await readJoinMode(config.RING_NODE_DATA_FOLDER);
  const files = await renderExpectedFiles(config, { now: now(), joins: joinMode });
  const downtimeMs = await validateVolume(config, { ...options, now: now() });
  if (downtimeMs > HINT_WINDOW_MS)
    log.warn({ awayHours: Math.round(downtimeMs / HOUR_MS) }, 'down for longer than the hint window: repair this node');
  const emptySegments = removeEmptySegments(config.RING_NODE_DATA_FOLDER);
  if (emptySegments.length > 0)
    log.warn({ files: emptySegments }, 'removed empty commit log segments left by a full disk');
  const startupRecordFile = {
    name: STARTED_WITH_FILE,
    text: serializeStartupRecord(files, { now: now(), joins: joinMode }),
  };
  const filesToWrite = isolateIfRestored(files, joinMode);
  await writeConfiguration(config.RING_NODE_CONFIGURATION_FOLDER, [...filesToWrite, startupRecordFile]);
  log.info({ files: files.map(({ name }) => name) }, 'configuration written');
}

interface Inspection {
  readonly config: CassandraNodeConfig;
  readonly expectedFiles: readonly RenderedFile[];
  readonly findings: DriftReport;
}

async function inspect(deps: CommandDeps): Promise<Inspection> {
  const config = readCassandraNodeConfig(deps.environment);
  const folder = config.RING_NODE_CONFIGURATION_FOLDER;
  const startedWith = await readStartupRecord(folder);
  const files = await renderExpectedFiles(config, { now: deps.now(), joins: startedWith?.joins });
  const expectedFiles = (await isIsolated(folder)) ? isolateIfRestored(files, startedWith?.joins) : files;
  const onDisk = await filesOnDisk(
    folder,
    expectedFiles.map(({ name }) => name),
  );
  const runtimeDrift = await readRuntimeDrift(config, findCassandraYaml(expectedFiles));
  return {
    config,
    expectedFiles,
    findings: {
      differences: [...fileDifferences(onDisk, expectedFiles), ...(runtimeDrift ?? [])],
      waitsForRestart: await findSettingsNeedingRestart(config),
      cassandra: runtimeDrift === undefined ? 'silent' : 'asked',
    },
  };
}

async function correctDrift(deps: CommandDeps): Promise<void> {
  const { config, expectedFiles, findings } = await inspect(deps);
  const { log } = deps;
  // Log first, so that the old values are on record if the correction fails partway.
  for (const difference of findings.differences) log.info({ ...difference }, 'correcting configuration drift');
  for (const difference of findings.waitsForRestart) log.warn({ ...difference }, 'a setting needs a restart');
  // For a difference in a file, `place` is the file's name.
  const driftedNames = new Set(findings.differences.map(({ place }) => place));
  const changed = expectedFiles.filter(({ name }) => driftedNames.has(name));
  await writeConfiguration(config.RING_NODE_CONFIGURATION_FOLDER, changed);
  if (findings.cassandra === 'asked')
    await withManagement({ ...config, timeoutMs: CERTIFICATE_RELOAD_TIMEOUT_MS }, async (management) => {
      if (changed.some(({ secret }) => secret)) await reloadCertificates(management);
      await applyRuntimeSettings(management, await diffRuntimeSettings(management, findCassandraYaml(expectedFiles)));
    });
  else log.warn('Cassandra is not responding: the files take effect at its next start');
  log.info({ corrected: findings.differences.length }, 'configuration is up to date');
}

/** @returns undefined if Cassandra does not respond, or is still registering its MBeans during startup. */
async function readRuntimeDrift(config: CassandraNodeConfig, yaml: string): Promise<readonly Difference[] | undefined> {
  try {
    const runtimeDrift = await withManagement(config, (management) => diffRuntimeSettings(management, yaml));
    return runtimeDrift.map(({ difference }) => difference);
  } catch (error) {
    if (error instanceof ManagementError && error.code !== 'UNEXPECTED') return undefined;
    throw error;
  }
}

async function withManagement<Result>(
  { RING_NODE_MANAGEMENT_PORT: port, timeoutMs }: CassandraNodeConfig & { readonly timeoutMs?: number },
  useClient: (management: ManagementClient) => Promise<Result>,
): Promise<Result> {
  const management = createManagementClient({
    url: managementUrl(port),
    ...(timeoutMs === undefined ? {} : { timeoutMs }),
  });
  try {
    return await useClient(management);
  } finally {
    await management.close();
  }
}

function findCassandraYaml(files: readonly RenderedFile[]): string {
  return files.find(({ name }) => name === 'cassandra.yaml')?.text ?? '';
}

function describeFindings({ differences, waitsForRestart, cassandra }: DriftReport): string {
  const formatDifference = ({ place, setting, before, after }: Difference) =>
    `  ${place}: ${setting}: ${before ?? 'nothing'} -> ${after ?? 'nothing'}`;
  const formatSection = (title: string, list: readonly Difference[]) =>
    list.length === 0 ? [] : [title, ...list.map(formatDifference)];
  const lines = [
    ...formatSection(
      'drift that `configuration correct` fixes at runtime:',
      differences.filter(({ applies }) => applies === 'live'),
    ),
    ...formatSection(
      'drift that `configuration correct` fixes for the next start:',
      differences.filter(({ applies }) => applies === 'restart'),
    ),
    ...formatSection('needs a Cassandra restart:', waitsForRestart),
    ...(cassandra === 'silent' ? ['Cassandra is not responding: only files were checked'] : []),
  ];
  return lines.length === 0 ? 'no configuration drift' : lines.join('\n');
}
