/** What must not happen while a ring has two major versions of Cassandra: they exchange neither files nor schemas. */

import { ClusterRefused } from '../../app/operator/cluster/gate.ts';
import type { RingHosts } from '../../app/operator/cluster/ring-hosts.ts';
import type { PlannedNode } from '../../app/operator/cluster/ring-plan.ts';

/** @param versions such as `5.0.9`. Cassandra's major versions have two numbers: 4.1 was one. */
export function majorsOf(versions: readonly string[]): readonly string[] {
  return [...new Set(versions.map((version) => version.split('.', 2).join('.')))].sort();
}

/** @throws ClusterRefused */
export function refuseMixedMajors(versions: readonly string[]): void {
  const majors = majorsOf(versions);
  if (majors.length <= 1) return;
  throw new ClusterRefused(
    `the ring has nodes of Cassandra ${majors.join(' and ')}, which exchange neither files nor schemas: deploy one image for all, and end the upgrade by picl-idp ring upgrade`,
  );
}

/** @throws ClusterRefused; Error when a node does not answer. */
export async function requireOneMajor(hosts: Pick<RingHosts, 'ask'>, nodes: readonly PlannedNode[]): Promise<void> {
  const statuses = await Promise.all(nodes.map((node) => hosts.ask(node, 'status')));
  refuseMixedMajors(statuses.map(({ releaseVersion }) => releaseVersion));
}
