/** What operators look at of a ring node: its status, and what will soon need somebody. */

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

/** Settings that are listed at most. */
const SETTINGS_MAX = 20;

const counts = z.record(z.string(), z.number()).readonly();

/** A member is null when it is not known; `unknown` says why. */
const nodeOverview = z
  .object({
    status: nodeStatus.nullable(),
    /** When Cassandra started, in ms. */
    startedAt: z.number().nullable(),
    /** Writes that wait here for other nodes: files by the nodes' host ids. */
    hintFiles: counts.nullable(),
    storedHintBytes: z.number().nullable(),
    /** Writes that other nodes have missed for good since Cassandra started here, by their addresses. */
    hintsNotKept: counts.nullable(),
    /** Those that others had counted for this node when its last repair by hand began. Older releases do not say. */
    hintsMadeUp: counts.nullish(),
    volumeUsedPercent: z.number().nullable(),
    /** Whole days until the first of the node's certificates ends. */
    certificateDays: z.number().nullable(),
    /** When the node last repaired its share of the ring. */
    repairs: repairFigures.nullable(),
    /** Settings that Cassandra takes at its next start, for example `cassandra.yaml: num_tokens`. */
    waitsForRestart: z.array(z.string()).readonly().nullable(),
    unknown: z.record(z.string(), z.string()).readonly(),
  })
  .readonly();
export type NodeOverview = z.infer<typeof nodeOverview>;

export const overview = nodeCommand({
  description: 'Prints, as JSON, the status and what will soon need an operator; also while Cassandra does not answer.',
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
    // Nodes of tests are configured by whoever starts them, each time.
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
