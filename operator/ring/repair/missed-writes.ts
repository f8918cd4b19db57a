/** Writes that were not kept for a node. Others count them until they restart, so a repair notes how many of them it has made up for. */

import type { PlannedNode } from '../../../app/operator/cluster/ring-plan.ts';
import type { NodeReport } from '../survey.ts';

/** By who counted them since when, for example `ring-2/1798252338060`. */
export function countedFor({ address }: PlannedNode, reports: readonly NodeReport[]): Readonly<Record<string, number>> {
  return Object.fromEntries(
    reports.flatMap(({ node, overview }) => {
      const count = overview?.hintsNotKept?.[address] ?? 0;
      return count === 0 ? [] : [[`${node.name}/${overview?.startedAt}`, count]];
    }),
  );
}

/** The most that one other node has counted since the node's last repair by hand began. */
export function missedWritesOf({ node, overview }: NodeReport, reports: readonly NodeReport[]): number {
  const counted = Object.entries(countedFor(node, reports));
  return Math.max(0, ...counted.map(([counter, count]) => count - (overview?.hintsMadeUp?.[counter] ?? 0)));
}
