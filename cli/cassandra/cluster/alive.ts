/** Detects Cassandra nodes that are down by watching their gossip heartbeats over CQL. */

import type { PlannedNode } from '../../../app/cassandra/admin/cluster-plan.ts';
import type { CqlSession } from '../../../app/cassandra/admin/cql-session.ts';
import type { Clock } from '../../../app/cassandra/admin/gate.ts';
import { HINT_WINDOW_MS } from '../../../app/cassandra/node/configuration/description.ts';

/**
 * How long to watch for a heartbeat. A heartbeat increments every second and propagates within a few seconds, and a
 * busy host may pause for a few more.
 */
const LISTEN_MS_MAX = 10_000;
const POLL_MS = 500;
/** The hint window: how long peers store writes for a node that is down. */
export const HINTS_HOURS = HINT_WINDOW_MS / 3_600_000;

/** @returns the nodes whose heartbeat did not change for ten seconds. */
export async function silentNodes(
  session: Pick<CqlSession, 'read'>,
  { nodes, clock }: { readonly nodes: readonly PlannedNode[]; readonly clock: Clock },
): Promise<readonly PlannedNode[]> {
  const before = await heartbeats(session);
  const until = clock.now() + LISTEN_MS_MAX;
  for (;;) {
    const now = await heartbeats(session);
    const silent = nodes.filter(
      ({ address }) => now.get(address) === undefined || now.get(address) === before.get(address),
    );
    if (silent.length === 0 || clock.now() >= until) return silent;
    await clock.sleep(POLL_MS);
  }
}

/**
 * Reads each node's generation and heartbeat, by address. A restart resets the heartbeat and starts a new generation.
 */
async function heartbeats(session: Pick<CqlSession, 'read'>): Promise<ReadonlyMap<string, string>> {
  const rows = await session.read('SELECT address, generation, heartbeat FROM system_views.gossip_info');
  return new Map(rows.map((row) => [String(row['address']), `${row['generation']} ${row['heartbeat']}`]));
}
