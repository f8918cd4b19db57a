/** Resolves the `--node` option of the `picl-idp ring` commands to a configured Cassandra node. */

import type { ClusterPlan, PlannedNode } from '../../../app/cassandra/admin/cluster-plan.ts';
import { ClusterRefused } from '../../../app/platform/concurrency/wait-for-condition.ts';

/** @throws ClusterRefused listing the valid names. */
export function findNode({ nodes }: ClusterPlan, name: string): PlannedNode {
  const found = nodes.find((node) => node.name === name);
  if (found !== undefined) return found;
  throw new ClusterRefused(`--node: got "${name}", allowed: ${nodes.map((node) => node.name).join(', ')}`);
}
