/**
 * Stores the time of a node's last successful repairs on its volume. Cassandra's own history cannot be used, because it
 * also marks failed repairs as finished.
 */

import { join } from 'node:path';
import * as z from 'zod';
import { DAY_MS } from '../../../platform/durations.ts';
import { readFileIfExists, writeConfiguration } from '../configuration/files.ts';

const FILE = 'repairs.json';

const time = z.iso.datetime();
const schema = z.object({
  /** When tracking began. Used as the repair time of a node that was never repaired. */
  since: time,
  // Time of the last full repair.
  rows: time.optional(),
  // Time of the last Paxos repair.
  decisions: time.optional(),
  /** The last scheduled round whose outcome was recorded. */
  round: z.string().optional(),
  /**
   * For each peer, the number of hints that it had dropped for this node when this node's last manual repair started.
   */
  hintsMadeUp: z.record(z.string(), z.number()).optional(),
});
export type RepairRecords = Readonly<z.infer<typeof schema>>;

/** @returns undefined if the file is missing or invalid. */
export async function readRepairRecords(dataFolder: string): Promise<RepairRecords | undefined> {
  const text = await readFileIfExists(join(dataFolder, FILE));
  if (text === undefined) return undefined;
  try {
    return schema.parse(JSON.parse(text));
  } catch {
    return undefined;
  }
}

/** Merges changes into the stored records. @param now in ms. */
export async function updateRepairRecords(
  dataFolder: string,
  changes: Partial<Omit<RepairRecords, 'since'>>,
  now: number,
): Promise<RepairRecords> {
  const existing = (await readRepairRecords(dataFolder)) ?? { since: new Date(now).toISOString() };
  const records = { ...existing, ...changes };
  await writeConfiguration(dataFolder, [{ name: FILE, text: `${JSON.stringify(records, null, 2)}\n` }]);
  return records;
}

export const repairMetrics = z
  .object({
    /** Time of the last full repair of the node's primary ranges, or null if none is recorded. */
    rows: z.string().nullable(),
    /** Time of the last Paxos repair. */
    decisions: z.string().nullable(),
    /** Full days since the older of the two. */
    days: z.number(),
  })
  .readonly();
export type RepairMetrics = z.infer<typeof repairMetrics>;

/** @throws Error if there are no records yet. */
export async function readRepairMetrics(dataFolder: string, now: number): Promise<RepairMetrics> {
  const records = await readRepairRecords(dataFolder);
  if (records === undefined) throw new Error('no repair is noted yet');
  const { since, rows, decisions } = records;
  const oldest = Math.min(...[rows, decisions].map((at) => Date.parse(at ?? since)));
  return { rows: rows ?? null, decisions: decisions ?? null, days: Math.max(0, Math.floor((now - oldest) / DAY_MS)) };
}
