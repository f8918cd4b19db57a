/** When a ring node last led a repair that succeeded, written down on its volume. Cassandra itself also notes those that failed as done. */

import { join } from 'node:path';
import * as z from 'zod';
import { readIfThere, writeConfiguration } from '../configuration/files.ts';

const FILE = 'repairs.json';
const DAY_MS = 86_400_000;
/** Whole days without a repair. Two rounds in a row have failed after them, and three days are left until deletions are forgotten. */
export const REPAIR_DAYS_MAX = 6;

const time = z.iso.datetime();
const schema = z.object({
  /** Since when repairs are noted: the age of one that never was counts from here. */
  since: time,
  rows: time.optional(),
  decisions: time.optional(),
  /** The newest scheduled round whose end was noted. */
  round: z.string().optional(),
  /** Writes that others had not kept for this node when its last repair by hand began, by who counted them. */
  hintsMadeUp: z.record(z.string(), z.number()).optional(),
});
export type RepairRecords = Readonly<z.infer<typeof schema>>;

/** @returns undefined when there are none yet, or none that can be read. */
export async function readRecords(dataFolder: string): Promise<RepairRecords | undefined> {
  const text = await readIfThere(join(dataFolder, FILE));
  if (text === undefined) return undefined;
  try {
    return schema.parse(JSON.parse(text));
  } catch {
    return undefined;
  }
}

/** Adds to the records. @param now in ms. */
export async function record(
  dataFolder: string,
  changes: Partial<Omit<RepairRecords, 'since'>>,
  now: number,
): Promise<RepairRecords> {
  const before = (await readRecords(dataFolder)) ?? { since: new Date(now).toISOString() };
  const records = { ...before, ...changes };
  await writeConfiguration(dataFolder, [{ name: FILE, text: `${JSON.stringify(records, null, 2)}\n` }]);
  return records;
}

export const repairFigures = z
  .object({
    /** When all rows of the node's share were last repaired; null: never since they are noted. */
    rows: z.string().nullable(),
    /** The same for what conditional writes decided. */
    decisions: z.string().nullable(),
    /** Whole days since the older of the two. */
    days: z.number(),
  })
  .readonly();
export type RepairFigures = z.infer<typeof repairFigures>;

/** @throws Error as long as nothing is noted. */
export async function readRepairFigures(dataFolder: string, now: number): Promise<RepairFigures> {
  const records = await readRecords(dataFolder);
  if (records === undefined) throw new Error('no repair is noted yet');
  const { since, rows, decisions } = records;
  const oldest = Math.min(...[rows, decisions].map((at) => Date.parse(at ?? since)));
  return { rows: rows ?? null, decisions: decisions ?? null, days: Math.max(0, Math.floor((now - oldest) / DAY_MS)) };
}
