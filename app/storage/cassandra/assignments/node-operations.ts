/**
 * Manages the list of storage nodes in Cassandra. The operations use plain writes instead of LWTs, so that a node
 * can be revoked while another region is unreachable.
 */

import { SERVICE_PATTERNS } from '../../../domain/assignments/services.ts';
import type { AssignmentStore, NodeRecord } from '../../assignment-ports.ts';
import type { Row } from '../client.ts';
import { numberOf, textOf } from '../columns.ts';
import { hasAbandonedUid } from './assignment-row.ts';
import { nodeValues } from './columns.ts';
import { countUnpurgedUsers } from './left-data-operations.ts';
import { ASSIGNMENT_STATEMENTS } from './statements.ts';
import { bucketOf, changeAssignment, nextBucket } from './user-change.ts';
import type { AssignmentContext } from './user-operations.ts';

type NodeOperations = Pick<
  AssignmentStore,
  'nodesOf' | 'addNode' | 'updateNode' | 'removeNode' | 'unassignNode' | 'recountNodes'
>;

interface NodeContext extends AssignmentContext {
  readonly invalidateNodeCache: () => void;
}

const PAGE_SIZE = 1000;

export function createNodeOperations(context: NodeContext): NodeOperations {
  const { client, nodesOf, invalidateNodeCache, slots, now } = context;
  const reloadNodes = async (service: string) => {
    invalidateNodeCache();
    return (await nodesOf(service)).nodes;
  };
  const isKnown = async (service: string, node: string) =>
    (await reloadNodes(service)).some((candidate) => candidate.node === node);
  /** Writes only the given fields, so that it cannot undo a revocation that has not yet replicated to this region. */
  const write = async (
    service: string,
    storageNode: Pick<NodeRecord, 'node'> & Partial<NodeRecord>,
    removed?: boolean,
  ) => {
    const values = { service, ...nodeValues(storageNode), removed };
    await client.write(ASSIGNMENT_STATEMENTS.writeNode, { ...values, written_at: client.timestamp() });
    invalidateNodeCache();
  };
  return {
    nodesOf: async (service) => {
      const nodes = await reloadNodes(service);
      return Promise.all(
        nodes.map(async (storageNode) => ({
          ...storageNode,
          load: await slots.readLoad({ service, node: storageNode.node }),
        })),
      );
    },

    addNode: async (service, { node, capacity }) => {
      if (SERVICE_PATTERNS[service] === undefined) return 'unknown-service';
      if (await isKnown(service, node)) return 'known-node';
      // Setting `revokedAt` invalidates assignments to an earlier node with the same URL.
      await write(service, { node, capacity, closed: false, down: false, revokedAt: now() }, false);
      return 'added';
    },

    updateNode: async (service, changes) => {
      if (!(await isKnown(service, changes.node))) return 'unknown-node';
      await write(service, changes);
      return 'updated';
    },

    removeNode: async (service, node) => {
      if (!(await isKnown(service, node))) return 'unknown-node';
      await write(service, { node }, true);
      return 'removed';
    },

    unassignNode: async (service, { node, after = '0-0', usersMax }) => {
      const [bucket = 0, lastUid = 0] = after.split('-').map(Number);
      const query = { service, node, bucket, after: lastUid, rows_max: usersMax };
      const rows = await client.read(ASSIGNMENT_STATEMENTS.readNodeUsers, query);
      let unassigned = 0;
      const unassign = async (row: Row) => {
        const uid = numberOf(row, 'uid');
        const email = textOf(row, 'email');
        let isAssignedHere = false;
        await changeAssignment(context, { service, email }, (stored) => {
          isAssignedHere = !hasAbandonedUid(stored, uid);
          return isAssignedHere ? { ...stored, isUnassigned: true } : undefined;
        });
        if (isAssignedHere) unassigned += 1;
      };
      await Promise.all(rows.map(unassign));
      const cursorBucket = rows.length < usersMax ? nextBucket(bucket) : bucketOf(numberOf(rows.at(-1), 'uid'));
      const cursorUid = rows.length < usersMax ? 0 : numberOf(rows.at(-1), 'uid');
      return { unassigned, next: cursorBucket === undefined ? undefined : `${cursorBucket}-${cursorUid}` };
    },

    recountNodes: async ({ service, node: selectedNode }) => {
      const nodes = (await reloadNodes(service)).map(({ node }) => node);
      // When a single node is recounted, former users with unpurged data count toward its load.
      const unpurgedCounts = selectedNode === undefined ? await countUnpurgedUsers(client, service) : undefined;
      for (const node of nodes.filter((candidate) => selectedNode === undefined || candidate === selectedNode)) {
        let users = 0;
        for await (const _user of scanNodeUsers(client, { service, node })) users += 1;
        await slots.recount({ service, node }, Math.max(0, users - (unpurgedCounts?.get(node) ?? 0)));
      }
    },
  };
}

/** Yields a node's rows in `node_users`, one for each uid that has data on the node. */
export async function* scanNodeUsers(
  client: AssignmentContext['client'],
  { service, node }: { readonly service: string; readonly node: string },
): AsyncGenerator<Row> {
  for (let bucket: number | undefined = 0; bucket !== undefined; bucket = nextBucket(bucket)) {
    let rows: readonly Row[] = [];
    do {
      const query = { service, node, bucket, after: numberOf(rows.at(-1), 'uid'), rows_max: PAGE_SIZE };
      rows = await client.read(ASSIGNMENT_STATEMENTS.readNodeUsers, query);
      yield* rows;
    } while (rows.length === PAGE_SIZE);
  }
}
