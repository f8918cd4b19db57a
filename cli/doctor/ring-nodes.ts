/** `picl-idp doctor` check that reports which Cassandra nodes are down, and for how long. */

import type { PlannedNode } from '../../app/cassandra/admin/cluster-plan.ts';
import type { CqlSession } from '../../app/cassandra/admin/cql-session.ts';
import { HINT_WINDOW_MS } from '../../app/cassandra/node/configuration/description.ts';
import { systemClock } from '../../app/platform/concurrency/waiting.ts';
import { HOUR_MS } from '../../app/platform/durations.ts';
import { findNodesWithoutHeartbeat, HINT_WINDOW_HOURS } from '../cassandra/cluster/alive.ts';
import { type ClusterTarget, initCommand } from '../cassandra/cluster/target.ts';
import type { Finding } from './finding.ts';

export async function checkNodeHeartbeats(session: CqlSession, target: ClusterTarget): Promise<Finding> {
  const { nodes } = target.plan;
  const downNodes = await findNodesWithoutHeartbeat(session, { nodes, clock: systemClock });
  if (downNodes.length > 0) return downNodesFinding(downNodes, target);
  return { subject: 'ring nodes', verdict: 'ok', detail: `${nodes.length} are sending heartbeats` };
}

/**
 * Reports nodes without a heartbeat. A node that has been down for longer than the hinted handoff window also needs a
 * repair. After the node is back up, `picl-idp ring status` shows whether it missed writes.
 */
export async function downNodesFinding(
  downNodes: readonly PlannedNode[],
  target: Pick<ClusterTarget, 'cliArguments' | 'plan' | 'openHosts'>,
): Promise<Finding> {
  const downtimesMs = await readDowntimes(
    target,
    target.plan.nodes.filter((node) => !downNodes.includes(node)),
  );
  const nodeDescriptions = downNodes.map(({ name, address }) => {
    const ms = downtimesMs.get(address);
    return `${name} at ${address}${ms === undefined ? '' : ` for ${(ms / HOUR_MS).toFixed(1)} h`}`;
  });
  const pastHintWindow = downNodes
    .filter(({ address }) => (downtimesMs.get(address) ?? 0) > HINT_WINDOW_MS)
    .map(({ name }) => name);
  const startHint = `${initCommand(target)} starts nodes that have no instance and diagnoses the others`;
  const repairHint = `; hints are kept for only ${HINT_WINDOW_HOURS} h: repair ${pastHintWindow.join(', ')} before serving clients there again (see docs/operations/ring-operation.md)`;
  return {
    subject: 'ring nodes',
    verdict: 'fault',
    detail: `no heartbeat from ${nodeDescriptions.join(', ')}`,
    remedy: pastHintWindow.length === 0 ? startHint : startHint + repairHint,
  };
}

/**
 * Returns each node's downtime in ms, by IP address. The live nodes report how long each peer has been down (`awayMs`).
 * The longest value is used, because a node that has restarted in the meantime reports too little.
 */
async function readDowntimes(
  { openHosts }: Pick<ClusterTarget, 'openHosts'>,
  liveNodes: readonly PlannedNode[],
): Promise<ReadonlyMap<string, number>> {
  const hosts = openHosts();
  const statuses = await Promise.all(liveNodes.map((node) => hosts.runCommand(node, 'status').catch(() => undefined)));
  await hosts.close();
  const longest = new Map<string, number>();
  for (const [address, ms] of statuses.flatMap((status) => Object.entries(status?.awayMs ?? {}))) {
    longest.set(address, Math.max(ms, longest.get(address) ?? 0));
  }
  return longest;
}
