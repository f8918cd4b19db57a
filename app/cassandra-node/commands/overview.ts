/**
 * The `overview` node command: a node's status, hints, disk usage, certificate expiry, repairs and pending settings.
 */

import { join } from 'node:path';
import * as z from 'zod';
import type { Difference } from '../configuration/differences.ts';
import { waitsForRestart } from '../configuration/own-configuration.ts';
import { readCertificateDays } from '../health/certificates.ts';
import { find, reason } from '../health/checks.ts';
import { readHintsNotKept } from '../health/others.ts';
import { nodeStatus, readStatus } from '../health/status.ts';
import { hintBytes, readUsage } from '../health/volume.ts';
import { type ManagementClient, reads } from '../management/client.ts';
import { javaStart } from '../repair/questions.ts';
import { readRecords, readRepairFigures, repairFigures } from '../repair/records.ts';
import { foldersOf, NO_PARAMETERS, type NodeParts, nodeCommand } from './node-command.ts';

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
    /** The peers' dropped-hint counts for this node at the start of its last manual repair. Older releases omit it. */
    hintsMadeUp: counts.nullish(),
    volumeUsedPercent: z.number().nullable(),
    /** Full days until the first of the node's certificates expires. */
    certificateDays: z.number().nullable(),
    /** When the node last repaired its primary ranges. */
    repairs: repairFigures.nullable(),
    /** Changed settings that need a restart, for example `cassandra.yaml: num_tokens`. */
    waitsForRestart: z.array(z.string()).readonly().nullable(),
    unknown: z.record(z.string(), z.string()).readonly(),
  })
  .readonly();
export type NodeOverview = z.infer<typeof nodeOverview>;

export const overview = nodeCommand({
  description: "Prints the node's status and maintenance data as JSON. Works while Cassandra is down.",
  parameters: NO_PARAMETERS,
  answer: nodeOverview,
  run: readOverview,
});

const hints = reads('org.apache.cassandra.hints:type=HintsService', {
  PendingHints: z.array(z.object({ host_id: z.string(), total_files: z.coerce.number() })),
});

async function readOverview(parts: NodeParts): Promise<NodeOverview> {
  const { management, name, config } = parts;
  const unknown: Record<string, string> = {};
  const known = async <Value>(member: keyof NodeOverview, look: () => Promise<Value>): Promise<Value | null> => {
    const found = await find(look);
    if ('value' in found) return found.value;
    unknown[member] = reason(found.error);
    return null;
  };
  const below = (what: 'data' | 'configuration') => foldersOf(parts)[what];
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
    waiting,
  ] = await Promise.all([
    known('status', () => readStatus(management, name)),
    known('startedAt', async () => (await management.ask(javaStart))[0].StartTime),
    known('hintFiles', () => readHintFiles(management)),
    known('storedHintBytes', async () => hintBytes(join(below('data'), 'hints'))),
    known('hintsNotKept', () => readHintsNotKept(management)),
    known('hintsMadeUp', async () => (await readRecords(below('data')))?.hintsMadeUp ?? {}),
    known('volumeUsedPercent', async () => (await readUsage(below('data'))).usedPercent),
    known('certificateDays', async () => readCertificateDays(below('configuration'), Date.now())),
    known('repairs', async () => readRepairFigures(below('data'), Date.now())),
    // Test nodes get a fresh configuration at every start.
    known('waitsForRestart', async () => (config === undefined ? [] : settingsOf(await waitsForRestart(config)))),
  ]);
  return {
    ...{ status, startedAt, hintFiles, storedHintBytes, hintsNotKept, volumeUsedPercent, certificateDays },
    hintsMadeUp,
    repairs,
    waitsForRestart: waiting,
    unknown,
  };
}

async function readHintFiles(management: ManagementClient): Promise<Readonly<Record<string, number>>> {
  const [{ PendingHints: stores }] = await management.ask(hints);
  return Object.fromEntries(stores.map(({ host_id: hostId, total_files: files }) => [hostId, files]));
}

function settingsOf(differences: readonly Difference[]): readonly string[] {
  return differences.slice(0, SETTINGS_MAX).map(({ place, setting }) => `${place}: ${setting}`);
}
