/**
 * Chooses a storage node for a user, and tracks the free capacity of nodes. Each user occupies one slot.
 * A node's free slots are released in batches, and the `available` column counts the released slots that are still
 * unused. A nonzero `backoff` column closes the node to new users. Callers hold the `assignments` lock.
 */

import { sql, type Transaction } from 'kysely';
import type { Tables } from '../schema.ts';

/** The share of a node's capacity that is released at a time, so that a new node does not receive all new users. */
const RELEASE_FRACTION = 0.1;

export interface ChosenNode {
  readonly id: number;
  readonly service: number;
  readonly node: string;
  readonly revokedBefore: number;
}

/**
 * Returns one of the two least utilized nodes of a service, or undefined if all are full. The choice is random, because
 * a batch of a very large capacity never runs out, and the emptier node would get all new users.
 * @param currentNodeIds nodes on which the user already has a slot. They qualify even when full.
 */
export async function chooseNode(
  transaction: Transaction<Tables>,
  service: string,
  currentNodeIds: readonly number[],
): Promise<ChosenNode | undefined> {
  const findLeastUtilized = () =>
    nodeQuery(transaction, service)
      .where(({ and, eb, or, ref }) =>
        or([
          and([eb('n.available', '>', 0), eb('n.capacity', '>', ref('n.current_load'))]),
          ...currentNodeIds.map((id) => eb('n.id', '=', id)),
        ]),
      )
      .where('n.downed', '=', 0)
      .where('n.backoff', '=', 0)
      // `1e0` is a double. With `1.0`, MySQL would round the quotient to five decimals.
      .orderBy(sql`n.current_load * 1e0 / n.capacity`)
      .orderBy('n.id')
      .limit(2)
      .execute();
  let candidates = await findLeastUtilized();
  if (candidates.length === 0) {
    await releaseCapacity(transaction, service);
    candidates = await findLeastUtilized();
  }
  return candidates[Math.floor(Math.random() * candidates.length)];
}

/** Finds a node by URL, even if it is full. */
export function findNode(
  transaction: Transaction<Tables>,
  service: string,
  node: string,
): Promise<ChosenNode | undefined> {
  return nodeQuery(transaction, service).where('n.node', '=', node).executeTakeFirst();
}

function nodeQuery(transaction: Transaction<Tables>, service: string) {
  return transaction
    .selectFrom('services as s')
    .innerJoin('nodes as n', 'n.service', 's.id')
    .leftJoin('node_meta as m', 'm.node_id', 'n.id')
    .select(['n.id', 'n.service', 'n.node'])
    .select(sql<number>`coalesce(m.revoked_before, 0)`.as('revokedBefore'))
    .where('s.service', '=', service);
}

export async function takeSlot(transaction: Transaction<Tables>, nodeId: number): Promise<void> {
  await transaction
    .updateTable('nodes')
    .set(({ fn }) => ({ current_load: sql`current_load + 1`, available: fn('max', [sql`available - 1`, sql`0`]) }))
    .where('id', '=', nodeId)
    .execute();
}

/** Marks assignments as replaced and frees their slots. Skips those that are already replaced. */
export async function releaseAssignments(
  transaction: Transaction<Tables>,
  { uids, leftAt }: { readonly uids: readonly number[]; readonly leftAt: number },
): Promise<void> {
  if (uids.length === 0) return;
  const replacedRows = await transaction
    .selectFrom('users')
    .select('nodeid')
    .where('uid', 'in', uids)
    .where('replaced_at', 'is', null)
    .execute();
  await transaction
    .updateTable('users')
    .set({ replaced_at: leftAt })
    .where('uid', 'in', uids)
    .where('replaced_at', 'is', null)
    .execute();
  for (const [node, { length }] of Map.groupBy(replacedRows, ({ nodeid }) => nodeid)) {
    await transaction
      .updateTable('nodes')
      .set(({ fn }) => ({
        current_load: fn('max', [sql`current_load - ${length}`, sql`0`]),
        available: sql`available + ${length}`,
      }))
      .where('id', '=', node)
      .execute();
  }
}

/** Returns the number of slots that are released at a time. */
export function releaseBatchSize(capacity: number): number {
  return Math.ceil(capacity * RELEASE_FRACTION);
}

async function releaseCapacity(transaction: Transaction<Tables>, service: string): Promise<void> {
  await transaction
    .updateTable('nodes')
    .set(({ fn }) => ({
      available: fn('min', [sql`ceil(capacity * ${sql.lit(RELEASE_FRACTION)})`, sql`capacity - current_load`]),
    }))
    .where('service', 'in', transaction.selectFrom('services').select('id').where('service', '=', service))
    .where('available', '<=', 0)
    .whereRef('capacity', '>', 'current_load')
    .where('downed', '=', 0)
    .execute();
}
