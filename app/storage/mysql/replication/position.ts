/** The single row of the table `replication`: which region writes, and how much of its history a server has. */

import { sql } from 'kysely';
import * as z from 'zod';
import type { Database } from '../../sql/schema.ts';

export const positionSchema = z.object({
  /** Increases with every switchover and promotion. */
  epoch: z.int(),
  /** The writer's clock in µs since 1970, made strictly increasing. It orders writes only within one epoch. */
  micros: z.int(),
});
export type Position = z.infer<typeof positionSchema>;

export interface ReplicationRow extends Position {
  /** The only region whose dbwriters may write. Null until the first dbwriter has written. */
  readonly region: string | null;
}

export async function readReplicationRow(database: Database): Promise<ReplicationRow> {
  const { rows } = await sql<ReplicationRow>`select region, epoch, micros from replication`.execute(database);
  if (rows[0] === undefined) throw new Error('the table replication is empty');
  return rows[0];
}

/**
 * Commits a new position. Replicas commit in the writer's order, so one that has it also has all earlier commits.
 * @returns undefined unless the region is the writer of this epoch.
 */
export async function advancePosition(
  database: Database,
  { region, epoch }: { region: string; epoch: number },
): Promise<Position | undefined> {
  const { insertId } = await sql`update replication set region = ${region},
      micros = last_insert_id(greatest(micros + 1, timestampdiff(microsecond, '1970-01-01', utc_timestamp(6))))
    where epoch = ${epoch} and (region is null or region = ${region})`.execute(database);
  return insertId ? { epoch, micros: Number(insertId) } : undefined;
}
