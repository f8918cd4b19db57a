/**
 * Reads which storage node a user is assigned to, from the local Cassandra data center. A region that returns from
 * an outage may have missed an evacuation, so an assignment to a node that is marked down is confirmed globally.
 * That does not cover a region that is still cut off, its first seconds back, or a node that is no longer marked down.
 */

import { SERVICE_PATTERNS, SYNC_SERVICE } from '../../../domain/assignments/services.ts';
import { withTimeout } from '../../../platform/concurrency/bounded-calls.ts';
import type { AssignmentReader, ServiceUser, UserLookupResult } from '../../assignment-ports.ts';
import type { CassandraClient, NamedValues, Row } from '../client.ts';
import { numberOf } from '../columns.ts';
import { STATEMENTS } from '../statements.ts';
import { resolveAssignment, storedAssignment } from './assignment-row.ts';
import { createNodeList, type NodeListSnapshot } from './node-list.ts';
import { ASSIGNMENT_STATEMENTS } from './statements.ts';

/** Enough for a SERIAL read's round trips between regions. */
const CONFIRMATION_TIMEOUT_MS = 1000;
/** Anyone can request a health check, so their cross-region reads are limited. */
const NODE_REPAIR_INTERVAL_MS = 5000;

interface UserSources {
  readonly read: (cql: string, keys: NamedValues) => Promise<readonly Row[]>;
  readonly nodesOf: (service: string) => Promise<NodeListSnapshot>;
}

export async function findUser(
  { service, email }: ServiceUser,
  { read, nodesOf }: UserSources,
): Promise<UserLookupResult> {
  const pattern = SERVICE_PATTERNS[service];
  if (pattern === undefined) return { pattern, user: undefined };
  const [[row], nodes] = await Promise.all([
    read(ASSIGNMENT_STATEMENTS.readAssignment, { service, email }),
    nodesOf(service),
  ]);
  return { pattern, user: resolveAssignment(storedAssignment(row), nodes) };
}

export async function isSignedOut(client: Pick<CassandraClient, 'read'>, storedId: string): Promise<boolean> {
  const [row] = await client.read(STATEMENTS.readSession, { stored_id: storedId });
  return numberOf(row, 'dead_at') > 0;
}

/** Creates a reader on a connected client. Closing the reader closes the client. */
export function createCassandraAssignmentReader({
  client,
  now,
}: {
  client: Pick<CassandraClient, 'read' | 'close'>;
  now: () => number;
}): AssignmentReader {
  const { nodesOf } = createNodeList({ client, now });
  const readConfirmed: UserSources['read'] = (cql, keys) =>
    withTimeout(client.read(cql, keys, { confirmed: 'serial' }), CONFIRMATION_TIMEOUT_MS);
  let nextRepairAt = 0;
  /** Cassandra's read repair updates the local replicas, and so the list that this region's dbwriters see too. */
  const repairNodeList = async () => {
    if (performance.now() < nextRepairAt) return;
    nextRepairAt = performance.now() + NODE_REPAIR_INTERVAL_MS;
    const { nodes } = await nodesOf(SYNC_SERVICE);
    if (nodes.length > 1)
      await client.read(ASSIGNMENT_STATEMENTS.readNodes, { service: SYNC_SERVICE }, { confirmed: 'each-quorum' });
  };
  return {
    findUser: async (user) => {
      const local = await findUser(user, { read: client.read, nodesOf });
      if (!local.user?.hasNode) return local;
      const { nodes } = await nodesOf(user.service);
      if (!nodes.some(({ node, down }) => down && node === local.user?.node)) return local;
      // Tokens must not depend on a global quorum. The client logs why Cassandra is unavailable.
      return findUser(user, { read: readConfirmed, nodesOf }).catch(() => local);
    },
    isSignedOut: (storedId) => isSignedOut(client, storedId),
    ping: async () => {
      await client.read(ASSIGNMENT_STATEMENTS.readAssignment, { service: 'none', email: 'none' });
      // Health checks reach a returning region before its clients do. They must pass without the other region.
      repairNodeList().catch(() => undefined);
    },
    close: () => client.close(),
  };
}
