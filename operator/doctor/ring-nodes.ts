/** Finds Cassandra nodes that are down, and for how long. */

import { HINT_WINDOW_MS } from '../../app/cassandra-node/configuration/description.ts';
import type { PlannedNode } from '../../app/operator/cluster/ring-plan.ts';
import type { RingSession } from '../../app/operator/cluster/ring-session.ts';
import { HINTS_HOURS, silentNodes } from '../cluster/alive.ts';
import { initCommand, type RingTarget } from '../cluster/target.ts';
import { systemClock } from '../this-process.ts';
import type { Finding } from './finding.ts';

const HOUR_MS = 3_600_000;

export async function findNodes(session: RingSession, target: RingTarget): Promise<Finding> {
  const { nodes } = target.plan;
  const silent = await silentNodes(session, { nodes, clock: systemClock });
  if (silent.length > 0) return silentFinding(silent, target);
  return { subject: 'ring nodes', verdict: 'ok', detail: `${nodes.length} are sending heartbeats` };
}

/**
 * Reports nodes without a heartbeat. Nodes that have been down for longer than the hint window also need a repair. Once
 * a node is back, `ring status` shows what it missed.
 */
export async function silentFinding(
  silent: readonly PlannedNode[],
  target: Pick<RingTarget, 'named' | 'plan' | 'openHosts'>,
): Promise<Finding> {
  const awayMs = await timesAway(
    target,
    target.plan.nodes.filter((node) => !silent.includes(node)),
  );
  const texts = silent.map(({ name, address }) => {
    const ms = awayMs.get(address);
    return `${name} at ${address}${ms === undefined ? '' : ` for ${(ms / HOUR_MS).toFixed(1)} h`}`;
  });
  const late = silent.filter(({ address }) => (awayMs.get(address) ?? 0) > HINT_WINDOW_MS).map(({ name }) => name);
  const raise = `${initCommand(target)} starts nodes that have no instance and diagnoses the others`;
  const repair = `; hints are kept for only ${HINTS_HOURS} h: repair ${late.join(', ')} before serving clients there again (see docs/ring-operation.md)`;
  return {
    subject: 'ring nodes',
    verdict: 'fault',
    detail: `no heartbeat from ${texts.join(', ')}`,
    remedy: late.length === 0 ? raise : raise + repair,
  };
}

/**
 * Returns each node's downtime in ms, by address. Uses the longest value that any peer reports, because a restarted
 * peer underreports it.
 */
async function timesAway(
  { openHosts }: Pick<RingTarget, 'openHosts'>,
  others: readonly PlannedNode[],
): Promise<ReadonlyMap<string, number>> {
  const hosts = openHosts();
  const statuses = await Promise.all(others.map((node) => hosts.ask(node, 'status').catch(() => undefined)));
  await hosts.close();
  const longest = new Map<string, number>();
  for (const [address, ms] of statuses.flatMap((status) => Object.entries(status?.awayMs ?? {}))) {
    longest.set(address, Math.max(ms, longest.get(address) ?? 0));
  }
  return longest;
}
