/** Computes the local node's expected configuration and compares it with the files on disk. */

import { availableParallelism, totalmem } from 'node:os';
import { join } from 'node:path';
import * as z from 'zod';
import { readJsonSecret } from '../../../platform/secrets.ts';
import type { RingNodeConfig } from '../config.ts';
import { describeNode, type RingNodeDescription } from './description.ts';
import { type FileTexts, fileDifferences } from './differences.ts';
import { type RenderedFile, readFileIfExists } from './files.ts';
import { JOIN_MODES, type JoinMode } from './joining.ts';
import { nodeSecretSchema } from './node-secret.ts';
import { renderNode, renderSettings } from './render.ts';
import type { Difference } from './running.ts';

/** Records the configuration that Cassandra last started with, to detect pending restarts. */
export const STARTED_WITH_FILE = 'started-with.json';
const BYTES_PER_MIB = 1_048_576;

const startedWithSchema = z.strictObject({
  at: z.string(),
  files: z.record(z.string(), z.string()),
  /** The join mode of this start. The configuration keeps it until the next start, even after the node has joined. */
  joins: z.enum(JOIN_MODES).optional(),
});
type StartedWith = z.infer<typeof startedWithSchema>;

interface WantedOptions {
  readonly now: number;
  readonly joins: JoinMode | undefined;
}

/**
 * Renders all expected files. @throws SecretUnavailable, NodeSecretUnusable; RangeError if the instance is too small.
 */
export async function renderExpectedFiles(
  config: RingNodeConfig,
  { now, joins }: WantedOptions,
): Promise<readonly RenderedFile[]> {
  const secret = await readJsonSecret(config.RING_NODE_SECRET, nodeSecretSchema);
  return renderNode(describeLocalNode(config, joins), secret, { now });
}

export async function filesOnDisk(folder: string, names: readonly string[]): Promise<FileTexts> {
  return Object.fromEntries(
    await Promise.all(names.map(async (name) => [name, await readFileIfExists(join(folder, name))])),
  );
}

/** Returns the contents of `started-with.json`. */
export function startedWithText(files: readonly RenderedFile[], { now, joins }: WantedOptions): string {
  const open = files.filter(({ secret }) => !secret).map(({ name, text }) => [name, text]);
  const startedWith: StartedWith = {
    at: new Date(now).toISOString(),
    files: Object.fromEntries(open),
    ...(joins === undefined ? {} : { joins }),
  };
  return `${JSON.stringify(startedWith, null, 2)}\n`;
}

/** @returns undefined if the file is invalid, or missing because this program did not configure the last start. */
export async function readStartedWith(folder: string): Promise<StartedWith | undefined> {
  const text = await readFileIfExists(join(folder, STARTED_WITH_FILE));
  if (text === undefined) return undefined;
  try {
    return startedWithSchema.parse(JSON.parse(text));
  } catch {
    return undefined;
  }
}

/** Returns the settings that changed since Cassandra started and need a restart. */
export async function waitsForRestart(config: RingNodeConfig): Promise<readonly Difference[]> {
  const startedWith = await readStartedWith(config.RING_NODE_CONFIGURATION_FOLDER);
  if (startedWith === undefined) return [];
  return fileDifferences(startedWith.files, renderSettings(describeLocalNode(config, startedWith.joins))).filter(
    ({ applies }) => applies === 'restart',
  );
}

/** Returns the names of drifted files, excluding certificates and keys. Cheap enough to run every minute. */
export async function configurationDrift(config: RingNodeConfig): Promise<readonly string[]> {
  const startedWith = await readStartedWith(config.RING_NODE_CONFIGURATION_FOLDER);
  const wanted = renderSettings(describeLocalNode(config, startedWith?.joins));
  const found = await filesOnDisk(
    config.RING_NODE_CONFIGURATION_FOLDER,
    wanted.map(({ name }) => name),
  );
  return [...new Set(fileDifferences(found, wanted).map(({ place }) => place))];
}

function describeLocalNode(config: RingNodeConfig, joins: JoinMode | undefined): RingNodeDescription {
  return describeNode(config, {
    memoryMiB: Math.floor(totalmem() / BYTES_PER_MIB),
    processors: availableParallelism(),
    joins,
  });
}
