/**
 * Counts the writes that a Cassandra node missed because its peers dropped hints. A peer's counter (`hintsNotKept`)
 * resets only on restart, so each repair records the counts that it covered (`hintsMadeUp`).
 */

import type { PlannedNode } from '../../../../app/cassandra/admin/cluster-plan.ts';
import type { NodeReport } from '../survey.ts';

/** Returns the hints dropped for a node, keyed by peer name and start time, for example `ring-2/1798252338060`. */
export function droppedHintsFor(
  { address }: PlannedNode,
  reports: readonly NodeReport[],
): Readonly<Record<string, number>> {
  return Object.fromEntries(
    reports.flatMap(({ node, overview }) => {
      const count = overview?.hintsNotKept?.[address] ?? 0;
      return count === 0 ? [] : [[`${node.name}/${overview?.startedAt}`, count]];
    }),
  );
}

/** Returns the most hints that any one peer has dropped for the node since its last manual repair started. */
export function countMissedWrites({ node, overview }: NodeReport, reports: readonly NodeReport[]): number {
  const droppedByPeer = Object.entries(droppedHintsFor(node, reports));
  return Math.max(0, ...droppedByPeer.map(([peerKey, count]) => count - (overview?.hintsMadeUp?.[peerKey] ?? 0)));
}
