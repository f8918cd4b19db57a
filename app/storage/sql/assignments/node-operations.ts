/**
 * Manages the list of storage nodes in a SQL store. In Mozilla's column names, `backoff` means closed to new
 * users.
 */

import { sql } from 'kysely';
import type { AssignmentStore } from '../../assignment-ports.ts';
import type { SqlStoreContext } from '../dialect/dialect.ts';
import { createTransactionRunner, withStoreErrors } from '../unavailable.ts';
import { findNode, releaseAssignments, releaseBatchSize } from './node-choice.ts';

type NodeOperations = Pick<
  AssignmentStore,
  'nodesOf' | 'addNode' | 'updateNode' | 'removeNode' | 'unassignNode' | 'recountNodes'
>;

export function createNodeOperations({ connection, now }: SqlStoreContext): NodeOperations {
  const { database } = connection;
  const { withLock } = createTransactionRunner(connection);
  return {
    nodesOf: (service) =>
      withStoreErrors(async () => {
        const rows = await database
          .selectFrom('services as s')
          .innerJoin('nodes as n', 'n.service', 's.id')
          .leftJoin('node_meta as m', 'm.node_id', 'n.id')
          .select(['n.node', 'n.capacity', 'n.current_load as load', 'n.backoff', 'n.downed'])
          .select(sql<number>`coalesce(m.revoked_before, 0)`.as('revokedAt'))
          .where('s.service', '=', service)
          .orderBy('n.node')
          .execute();
        return rows.map(({ backoff, downed, ...node }) => ({ ...node, closed: backoff !== 0, down: downed !== 0 }));
      }),

    addNode: (service, { node, capacity }) =>
      withLock(['assignments'], async (transaction) => {
        const serviceRow = await transaction
          .selectFrom('services')
          .select('id')
          .where('service', '=', service)
          .executeTakeFirst();
        if (serviceRow === undefined) return 'unknown-service';
        if ((await findNode(transaction, service, node)) !== undefined) return 'known-node';
        const initialState = { current_load: 0, downed: 0, backoff: 0 };
        await transaction
          .insertInto('nodes')
          .values({ service: serviceRow.id, node, capacity, available: releaseBatchSize(capacity), ...initialState })
          .execute();
        return 'added';
      }),

    updateNode: (service, { node, capacity, closed, down, revokedAt }) =>
      withLock(['assignments'], async (transaction) => {
        const storedNode = await findNode(transaction, service, node);
        if (storedNode === undefined) return 'unknown-node';
        // Without a new batch, the node would get no users until all other nodes had used up theirs.
        const available = capacity && releaseBatchSize(capacity);
        await transaction
          .updateTable('nodes')
          // Kysely skips undefined fields.
          .set({ node, capacity, available, backoff: asNumber(closed), downed: asNumber(down) })
          .where('id', '=', storedNode.id)
          .execute();
        if (revokedAt !== undefined) {
          await transaction
            .insertInto('node_meta')
            .values({ node_id: storedNode.id, revoked_before: revokedAt })
            .onConflict((conflict) => conflict.column('node_id').doUpdateSet({ revoked_before: revokedAt }))
            .execute();
        }
        return 'updated';
      }),

    removeNode: (service, node) =>
      withLock(['assignments'], async (transaction) => {
        const storedNode = await findNode(transaction, service, node);
        if (storedNode === undefined) return 'unknown-node';
        await transaction.deleteFrom('node_meta').where('node_id', '=', storedNode.id).execute();
        await transaction.deleteFrom('nodes').where('id', '=', storedNode.id).execute();
        return 'removed';
      }),

    unassignNode: (service, { node, after = '0', usersMax }) =>
      withLock(['assignments'], async (transaction) => {
        const storedNode = await findNode(transaction, service, node);
        if (storedNode === undefined) return { unassigned: 0, next: undefined };
        const users = await transaction
          .selectFrom('users')
          .select('uid')
          .where('nodeid', '=', storedNode.id)
          .where('replaced_at', 'is', null)
          .where('uid', '>', Number(after))
          .orderBy('uid')
          .limit(usersMax)
          .execute();
        const uids = users.map(({ uid }) => uid);
        await releaseAssignments(transaction, { uids, leftAt: now() });
        return { unassigned: uids.length, next: uids.length < usersMax ? undefined : uids.at(-1)?.toString() };
      }),

    recountNodes: ({ service, node }) =>
      withLock(['assignments'], async (transaction) => {
        // When a single node is recounted, former users with unpurged data count toward its load.
        const userFilter = node === undefined ? sql`and users.replaced_at is null` : sql``;
        await transaction
          .updateTable('nodes')
          .set({ current_load: sql`(select count(*) from users where users.nodeid = nodes.id ${userFilter})` })
          .where('service', '=', ({ selectFrom }) =>
            selectFrom('services').select('id').where('services.service', '=', service),
          )
          .$if(node !== undefined, (update) => update.where('node', '=', String(node)))
          .execute();
      }),
  };
}

function asNumber(flag: boolean | undefined): number | undefined {
  return flag === undefined ? undefined : Number(flag);
}
