/** Finds ring nodes that are down, and for how long each has been. */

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
  return { subject: 'ring nodes', verdict: 'ok', detail: `${nodes.length} give signs of life` };
}

/**
 * Reports silent nodes, and which need a repair: others keep missed writes for some hours only. Once a node is back, `ring status` says what it missed.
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
  const raise = `${initCommand(target)} raises those without a machine, and says what the others lack`;
  const repair = `; writes were kept for ${HINTS_HOURS} h: repair ${late.join(', ')} before clients are served there again, as docs/ring-operation.md says`;
  return {
    subject: 'ring nodes',
    verdict: 'fault',
    detail: `no sign of life of ${texts.join(', ')}`,
    remedy: late.length === 0 ? raise : raise + repair,
  };
}

/** How long each node has been away, by address. The longest report counts: a node that has restarted itself reports short absences. */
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
