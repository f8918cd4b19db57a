/**
 * Counts the writes that a Cassandra node missed because its peers dropped hints. Each peer counts its dropped hints in
 * `hintsNotKept`, which a restart resets but a repair does not. A manual repair therefore saves the peers' counts in
 * `hintsMadeUp`. The difference between the two is the number of writes that are still missing.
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
