/**
 * The `overview` node command: a node's status, hints, disk usage, certificate expiry, repairs and pending settings.
 */

import { join } from 'node:path';
import * as z from 'zod';
import { findSettingsNeedingRestart } from '../configuration/expected-configuration.ts';
import type { Difference } from '../configuration/running.ts';
import { readCertificateDays } from '../health/certificates.ts';
import { describeReadError, tryRead } from '../health/checks.ts';
import { readDroppedHints } from '../health/peer-metrics.ts';
import { nodeStatus, readStatus } from '../health/status.ts';
import { hintBytes, readUsage } from '../health/volume.ts';
import { jmxRead, type ManagementClient } from '../management/client.ts';
import { jvmStartTimeRequest } from '../repair/jmx-requests.ts';
import { readRepairMetrics, readRepairRecords, repairMetrics } from '../repair/records.ts';
import { NO_PARAMETERS, type NodeContext, nodeCommand, requireFolders } from './node-command.ts';

/** Maximum number of pending settings to report. */
const SETTINGS_MAX = 20;

const counts = z.record(z.string(), z.number()).readonly();

/** A field is null if it could not be read, and `unknown` then holds the reason. */
const nodeOverview = z
  .object({
    status: nodeStatus.nullable(),
    /** When Cassandra started, in ms. */
    startedAt: z.number().nullable(),
    /** Number of pending hint files, by the host ID of the target node. */
    hintFiles: counts.nullable(),
    storedHintBytes: z.number().nullable(),
    /** Hints dropped since Cassandra started, by the address of the target node. */
    hintsNotKept: counts.nullable(),
    /**
     * For each peer, the number of hints that it had dropped for this node when this node's last manual repair started.
     * That repair has recovered those writes.
     */
    hintsMadeUp: counts.nullish(),
    volumeUsedPercent: z.number().nullable(),
    /** Full days until the first of the node's certificates expires. */
    certificateDays: z.number().nullable(),
    /** When the node last repaired its primary ranges. */
    repairs: repairMetrics.nullable(),
    /** Changed settings that need a restart, for example `cassandra.yaml: num_tokens`. */
    waitsForRestart: z.array(z.string()).readonly().nullable(),
    unknown: z.record(z.string(), z.string()).readonly(),
  })
  .readonly();
export type NodeOverview = z.infer<typeof nodeOverview>;

export const overview = nodeCommand({
  description: "Prints the node's status and maintenance data as JSON. Works while Cassandra is down.",
  parameters: NO_PARAMETERS,
  resultSchema: nodeOverview,
  run: readOverview,
});

const pendingHintsRequest = jmxRead('org.apache.cassandra.hints:type=HintsService', {
  PendingHints: z.array(z.object({ host_id: z.string(), total_files: z.coerce.number() })),
});

async function readOverview(deps: NodeContext): Promise<NodeOverview> {
  const { management, name, config } = deps;
  const readErrors: Record<string, string> = {};
  const readOrNull = async <Value>(field: keyof NodeOverview, read: () => Promise<Value>): Promise<Value | null> => {
    const result = await tryRead(read);
    if ('value' in result) return result.value;
    readErrors[field] = describeReadError(result.error);
    return null;
  };
  const directory = (kind: 'data' | 'configuration') => requireFolders(deps)[kind];
  const [
    status,
    startedAt,
    hintFiles,
    storedHintBytes,
    hintsNotKept,
    hintsMadeUp,
    volumeUsedPercent,
    certificateDays,
    repairs,
    pendingSettings,
  ] = await Promise.all([
    readOrNull('status', () => readStatus(management, name)),
    readOrNull('startedAt', async () => (await management.request(jvmStartTimeRequest))[0].StartTime),
    readOrNull('hintFiles', () => readHintFiles(management)),
    readOrNull('storedHintBytes', async () => hintBytes(join(directory('data'), 'hints'))),
    readOrNull('hintsNotKept', () => readDroppedHints(management)),
    readOrNull('hintsMadeUp', async () => (await readRepairRecords(directory('data')))?.hintsMadeUp ?? {}),
    readOrNull('volumeUsedPercent', async () => (await readUsage(directory('data'))).usedPercent),
    readOrNull('certificateDays', async () => readCertificateDays(directory('configuration'), Date.now())),
    readOrNull('repairs', async () => readRepairMetrics(directory('data'), Date.now())),
    // Only test nodes lack `config`. They get a fresh configuration at every start.
    readOrNull('waitsForRestart', async () =>
      config === undefined ? [] : formatSettingNames(await findSettingsNeedingRestart(config)),
    ),
  ]);
  return {
    status,
    startedAt,
    hintFiles,
    storedHintBytes,
    hintsNotKept,
    volumeUsedPercent,
    certificateDays,
    hintsMadeUp,
    repairs,
    waitsForRestart: pendingSettings,
    unknown: readErrors,
  };
}

async function readHintFiles(management: ManagementClient): Promise<Readonly<Record<string, number>>> {
  const [{ PendingHints: stores }] = await management.request(pendingHintsRequest);
  return Object.fromEntries(stores.map(({ host_id: hostId, total_files: files }) => [hostId, files]));
}

function formatSettingNames(differences: readonly Difference[]): readonly string[] {
  return differences.slice(0, SETTINGS_MAX).map(({ place, setting }) => `${place}: ${setting}`);
}
