/** Selects the nodes for a rolling restart, and orders them. */

import type { ClusterPlan, PlannedNode } from '../../../../app/cassandra/admin/cluster-plan.ts';
import { findNode } from '../find-node.ts';
import type { NodeReport } from '../survey.ts';

export interface RollSelection {
  /** Restarts only this node. @default every node with pending changes */
  readonly node?: string | undefined;
  /** Also restarts nodes that started before this time, in ms. @default none */
  readonly startedBefore?: number | undefined;
}

/**
 * The witness (the tie-breaker node) restarts first, so that a bad image fails where it serves no clients. The other
 * nodes follow by region and rack.
 */
function rollOrder({ dataCentres, nodes }: ClusterPlan): readonly PlannedNode[] {
  const witnesses = dataCentres.filter(({ holds }) => holds === 'claims');
  const serving = dataCentres.filter(({ holds }) => holds === 'everything');
  return [...witnesses, ...serving].flatMap(({ name }) => {
    const regionNodes = nodes.filter(({ dataCentre }) => dataCentre === name);
    return [...Map.groupBy(regionNodes, ({ rack }) => rack).values()].flat();
  });
}

/** Returns the candidate nodes. @throws ClusterRefused for an unknown node name. */
export function selectNodes(plan: ClusterPlan, { node }: RollSelection): readonly PlannedNode[] {
  return node === undefined ? rollOrder(plan) : [findNode(plan, node)];
}

/** Returns why a node needs a restart, or undefined if it needs none. */
export function restartReason({ machine, overview }: NodeReport, { startedBefore }: RollSelection): string | undefined {
  const pendingSettings = overview?.waitsForRestart ?? [];
  if (machine?.isCurrent === false) return 'the launch template changed';
  if (pendingSettings.length > 0) return `pending settings: ${pendingSettings.join(', ')}`;
  if (startedBefore === undefined) return undefined;
  // Treat an unknown start time as old.
  return (overview?.startedAt ?? 0) < startedBefore ? 'requested' : undefined;
}
