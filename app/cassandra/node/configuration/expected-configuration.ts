/** Computes the local node's expected configuration and compares it with the files on disk. */

import { availableParallelism, totalmem } from 'node:os';
import { join } from 'node:path';
import * as z from 'zod';
import { readJsonSecret } from '../../../platform/settings/secrets.ts';
import type { CassandraNodeConfig } from '../config.ts';
import { type CassandraNodeDescription, describeNode } from './description.ts';
import { type FileTexts, fileDifferences } from './differences.ts';
import { type RenderedFile, readFileIfExists } from './files.ts';
import { JOIN_MODES, type JoinMode } from './joining.ts';
import { nodeSecretSchema } from './node-secret.ts';
import { renderNode, renderSettings } from './render.ts';
import type { Difference } from './running.ts';

/** Records the configuration that Cassandra last started with, to detect pending restarts. */
export const STARTED_WITH_FILE = 'started-with.json';
const BYTES_PER_MIB = 1_048_576;

const startupRecordSchema = z.strictObject({
  at: z.string(),
  files: z.record(z.string(), z.string()),
  /**
   * The join mode that Cassandra started with. Drift checks use this mode until the next start, even after the node has
   * joined.
   */
  joins: z.enum(JOIN_MODES).optional(),
});
type StartupRecord = z.infer<typeof startupRecordSchema>;

interface RenderOptions {
  readonly now: number;
  readonly joins: JoinMode | undefined;
}

/**
 * Renders all expected files. @throws SecretUnavailable, NodeSecretUnusable; RangeError if the instance is too small.
 */
export async function renderExpectedFiles(
  config: CassandraNodeConfig,
  { now, joins }: RenderOptions,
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
export function serializeStartupRecord(files: readonly RenderedFile[], { now, joins }: RenderOptions): string {
  const nonSecretFiles = files.filter(({ secret }) => !secret).map(({ name, text }) => [name, text]);
  const startupRecord: StartupRecord = {
    at: new Date(now).toISOString(),
    files: Object.fromEntries(nonSecretFiles),
    ...(joins === undefined ? {} : { joins }),
  };
  return `${JSON.stringify(startupRecord, null, 2)}\n`;
}

/** @returns undefined if the file is invalid, or missing because this program did not configure the last start. */
export async function readStartupRecord(folder: string): Promise<StartupRecord | undefined> {
  const text = await readFileIfExists(join(folder, STARTED_WITH_FILE));
  if (text === undefined) return undefined;
  try {
    return startupRecordSchema.parse(JSON.parse(text));
  } catch {
    return undefined;
  }
}

/** Returns the settings that changed since Cassandra started and need a restart. */
export async function findSettingsNeedingRestart(config: CassandraNodeConfig): Promise<readonly Difference[]> {
  const startupRecord = await readStartupRecord(config.RING_NODE_CONFIGURATION_FOLDER);
  if (startupRecord === undefined) return [];
  return fileDifferences(startupRecord.files, renderSettings(describeLocalNode(config, startupRecord.joins))).filter(
    ({ applies }) => applies === 'restart',
  );
}

/** Returns the names of drifted files, excluding certificates and keys. Cheap enough to run every minute. */
export async function configurationDrift(config: CassandraNodeConfig): Promise<readonly string[]> {
  const startupRecord = await readStartupRecord(config.RING_NODE_CONFIGURATION_FOLDER);
  const expectedFiles = renderSettings(describeLocalNode(config, startupRecord?.joins));
  const actualFiles = await filesOnDisk(
    config.RING_NODE_CONFIGURATION_FOLDER,
    expectedFiles.map(({ name }) => name),
  );
  return [...new Set(fileDifferences(actualFiles, expectedFiles).map(({ place }) => place))];
}

function describeLocalNode(config: CassandraNodeConfig, joins: JoinMode | undefined): CassandraNodeDescription {
  return describeNode(config, {
    memoryMiB: Math.floor(totalmem() / BYTES_PER_MIB),
    processors: availableParallelism(),
    joins,
  });
}
