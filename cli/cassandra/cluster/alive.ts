/** Detects Cassandra nodes that are down by watching their gossip heartbeats over CQL. */

import type { PlannedNode } from '../../../app/cassandra/admin/cluster-plan.ts';
import type { CqlSession } from '../../../app/cassandra/admin/cql-session.ts';
import { HINT_WINDOW_MS } from '../../../app/cassandra/node/configuration/description.ts';
import { type Clock, poll } from '../../../app/platform/concurrency/waiting.ts';

/**
 * How long to watch for a heartbeat. A heartbeat increments every second and propagates within a few seconds, and a
 * busy host may pause for a few more.
 */
const HEARTBEAT_TIMEOUT_MS = 10_000;
const POLL_INTERVAL_MS = 500;
/** The hint window: how long peers store writes for a node that is down. */
export const HINT_WINDOW_HOURS = HINT_WINDOW_MS / 3_600_000;

/** @returns the nodes whose heartbeat did not change for ten seconds. */
export async function findNodesWithoutHeartbeat(
  session: Pick<CqlSession, 'read'>,
  { nodes, clock }: { readonly nodes: readonly PlannedNode[]; readonly clock: Clock },
): Promise<readonly PlannedNode[]> {
  const initial = await readHeartbeats(session);
  const findSilent = async () => {
    const current = await readHeartbeats(session);
    return nodes.filter(({ address }) => [undefined, initial.get(address)].includes(current.get(address)));
  };
  return poll(
    { clock, timeoutMs: HEARTBEAT_TIMEOUT_MS, intervalMs: POLL_INTERVAL_MS },
    findSilent,
    ({ length }) => length === 0,
  );
}

/**
 * Reads each node's generation and heartbeat, by address. A restart resets the heartbeat and starts a new generation.
 */
async function readHeartbeats(session: Pick<CqlSession, 'read'>): Promise<ReadonlyMap<string, string>> {
  const rows = await session.read('SELECT address, generation, heartbeat FROM system_views.gossip_info');
  return new Map(rows.map((row) => [String(row['address']), `${row['generation']} ${row['heartbeat']}`]));
}
