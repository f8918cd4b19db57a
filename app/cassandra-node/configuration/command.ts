/** `cassandra-node configuration`: writes Cassandra's configuration before it starts; shows and corrects it later, without a restart. */

import { Command } from 'commander';
import type { Log } from '../../platform/log.ts';
import { type RingNodeConfig, readRingNodeConfig } from '../config.ts';
import { createManagementClient, type ManagementClient, ManagementError, managementUrl } from '../management/client.ts';
import { removeUnbegunSegments } from './commit-log.ts';
import { HINT_WINDOW_MS } from './description.ts';
import { type Difference, fileDifferences } from './differences.ts';
import { writeConfiguration } from './files.ts';
import { readJoinMode } from './joining.ts';
import {
  filesOnDisk,
  readStartedWith,
  STARTED_WITH_FILE,
  startedWithText,
  waitsForRestart,
  wantedFiles,
} from './own-configuration.ts';
import type { RenderedFile } from './render.ts';
import { RELOAD_MS_MAX, reloadCertificates, runningDifferences, setRunning } from './running.ts';
import { isSecluded, secludedIfRestored } from './seclusion.ts';
import { takeVolume } from './volume.ts';

const HOUR_MS = 3_600_000;
/** Exit code when something differs, as of `diff`. */
const EXIT_DIFFERENT = 1;

interface CommandParts {
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly log: Log;
  readonly now: () => number;
  /** Prints the output of `show`. */
  readonly print: (text: string) => void;
}

/** What was found, and what `correct` did about it. */
interface Findings {
  /** Files, and settings that Cassandra runs with, that are not as they should be. */
  readonly differences: readonly Difference[];
  /** Settings that Cassandra was started with, and whose files have changed since. */
  readonly waitsForRestart: readonly Difference[];
  /** Whether Cassandra answered which settings it runs with. */
  readonly cassandra: 'asked' | 'silent';
}

export function configurationCommand(parts: CommandParts): Command {
  const command = new Command('configuration').description(
    "This ring node's configuration: one description of the node makes every file.",
  );
  command
    .command('render')
    .description('Writes the configuration before Cassandra starts, or says why it must not start.')
    .option('--claim-volume', 'the rows on a volume without a name are this node’s', false)
    .option('--though-away', 'start although the node was away for longer than deletions are remembered', false)
    .action((options: RenderOptions) => render(parts, options));
  command
    .command('show')
    .description('Lists what is not as it should be. Exit code 0 when there is nothing, 1 when there is something.')
    .option('--json', 'answer for programs', false)
    .action(async ({ json }: { json: boolean }) => {
      const { findings } = await inspect(parts);
      parts.print(json ? JSON.stringify(findings, null, 2) : describeFindings(findings));
      const different = findings.differences.length + findings.waitsForRestart.length > 0;
      if (different) process.exitCode = EXIT_DIFFERENT;
    });
  command
    .command('correct')
    .description(
      'Writes files that are not as they should be, applies to Cassandra what it can change while it runs, and lists what needs a restart.',
    )
    .action(() => correct(parts));
  return command;
}

interface RenderOptions {
  readonly claimVolume: boolean;
  readonly thoughAway: boolean;
}

async function render({ environment, log, now }: CommandParts, options: RenderOptions): Promise<void> {
  const config = readRingNodeConfig(environment);
  const joins = await readJoinMode(config.RING_NODE_DATA_FOLDER);
  const files = await wantedFiles(config, { now: now(), joins });
  const awayMs = await takeVolume(config, { ...options, now: now() });
  if (awayMs > HINT_WINDOW_MS)
    log.warn({ awayHours: Math.round(awayMs / HOUR_MS) }, 'away for longer than writes were kept: repair this node');
  const unbegun = removeUnbegunSegments(config.RING_NODE_DATA_FOLDER);
  if (unbegun.length > 0) log.warn({ files: unbegun }, 'the disk was full: empty files of the commit log are removed');
  const startedWith = { name: STARTED_WITH_FILE, text: startedWithText(files, { now: now(), joins }) };
  const written = secludedIfRestored(files, joins);
  await writeConfiguration(config.RING_NODE_CONFIGURATION_FOLDER, [...written, startedWith]);
  log.info({ files: files.map(({ name }) => name) }, 'configuration written');
}

interface Inspection {
  readonly config: RingNodeConfig;
  readonly wanted: readonly RenderedFile[];
  readonly findings: Findings;
}

async function inspect(parts: CommandParts): Promise<Inspection> {
  const config = readRingNodeConfig(parts.environment);
  const folder = config.RING_NODE_CONFIGURATION_FOLDER;
  const startedWith = await readStartedWith(folder);
  const files = await wantedFiles(config, { now: parts.now(), joins: startedWith?.joins });
  const wanted = (await isSecluded(folder)) ? secludedIfRestored(files, startedWith?.joins) : files;
  const onDisk = await filesOnDisk(
    folder,
    wanted.map(({ name }) => name),
  );
  const running = await askRunning(config, yamlOf(wanted));
  return {
    config,
    wanted,
    findings: {
      differences: [...fileDifferences(onDisk, wanted), ...(running ?? [])],
      waitsForRestart: await waitsForRestart(config),
      cassandra: running === undefined ? 'silent' : 'asked',
    },
  };
}

async function correct(parts: CommandParts): Promise<void> {
  const { config, wanted, findings } = await inspect(parts);
  const { log } = parts;
  // Logged before anything is changed: should that fail midway, the log has the old values.
  for (const difference of findings.differences) log.info({ ...difference }, 'a difference is corrected');
  for (const difference of findings.waitsForRestart) log.warn({ ...difference }, 'a setting waits for a restart');
  const places = new Set(findings.differences.map(({ place }) => place));
  const changed = wanted.filter(({ name }) => places.has(name));
  await writeConfiguration(config.RING_NODE_CONFIGURATION_FOLDER, changed);
  if (findings.cassandra === 'asked')
    await withManagement({ ...config, timeoutMs: RELOAD_MS_MAX }, async (management) => {
      if (changed.some(({ secret }) => secret)) await reloadCertificates(management);
      await setRunning(management, await runningDifferences(management, yamlOf(wanted)));
    });
  else log.warn('Cassandra does not answer: its next start reads the files');
  log.info({ corrected: findings.differences.length }, 'configuration is as it should be');
}

/** @returns undefined when Cassandra does not answer, as while it starts: its management beans are registered one after another. */
async function askRunning(config: RingNodeConfig, yaml: string): Promise<readonly Difference[] | undefined> {
  try {
    const running = await withManagement(config, (management) => runningDifferences(management, yaml));
    return running.map(({ difference }) => difference);
  } catch (error) {
    if (error instanceof ManagementError && error.code !== 'UNEXPECTED') return undefined;
    throw error;
  }
}

async function withManagement<Result>(
  { RING_NODE_MANAGEMENT_PORT: port, timeoutMs }: RingNodeConfig & { readonly timeoutMs?: number },
  ask: (management: ManagementClient) => Promise<Result>,
): Promise<Result> {
  const management = createManagementClient({
    url: managementUrl(port),
    ...(timeoutMs === undefined ? {} : { timeoutMs }),
  });
  try {
    return await ask(management);
  } finally {
    await management.close();
  }
}

function yamlOf(files: readonly RenderedFile[]): string {
  return files.find(({ name }) => name === 'cassandra.yaml')?.text ?? '';
}

function describeFindings({ differences, waitsForRestart, cassandra }: Findings): string {
  const line = ({ place, setting, before, after }: Difference) =>
    `  ${place}: ${setting}: ${before ?? 'nothing'} -> ${after ?? 'nothing'}`;
  const part = (title: string, list: readonly Difference[]) => (list.length === 0 ? [] : [title, ...list.map(line)]);
  const lines = [
    ...part(
      'is not as it should be; `configuration correct` fixes it while Cassandra runs:',
      differences.filter(({ applies }) => applies === 'live'),
    ),
    ...part(
      'is not as it should be; `configuration correct` writes it for the next start:',
      differences.filter(({ applies }) => applies === 'restart'),
    ),
    ...part('waits for a restart of Cassandra:', waitsForRestart),
    ...(cassandra === 'silent' ? ['Cassandra does not answer: only files were looked at'] : []),
  ];
  return lines.length === 0 ? 'everything is as it should be' : lines.join('\n');
}
