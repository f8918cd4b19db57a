/** Rejects operations on a cluster with mixed major versions of Cassandra, which cannot stream or exchange schemas. */

import type { ClusterHosts } from '../../../app/cassandra/admin/cluster-hosts.ts';
import type { PlannedNode } from '../../../app/cassandra/admin/cluster-plan.ts';
import { ClusterRefused } from '../../../app/platform/concurrency/wait-for-condition.ts';

/** Returns the distinct major versions. In Cassandra these have two components, so `5.0.9` gives `5.0`. */
export function distinctMajorVersions(versions: readonly string[]): readonly string[] {
  return [...new Set(versions.map((version) => version.split('.', 2).join('.')))].sort();
}

/** @throws ClusterRefused */
export function assertSingleMajorVersion(versions: readonly string[]): void {
  const majors = distinctMajorVersions(versions);
  if (majors.length <= 1) return;
  throw new ClusterRefused(
    `the cluster runs Cassandra ${majors.join(' and ')}, which cannot stream or exchange schemas: deploy one image for all nodes, and finish with npx picl-idp ring upgrade`,
  );
}

/** @throws ClusterRefused; Error if a node does not respond. */
export async function requireSameMajorVersion(
  hosts: Pick<ClusterHosts, 'runCommand'>,
  nodes: readonly PlannedNode[],
): Promise<void> {
  const statuses = await Promise.all(nodes.map((node) => hosts.runCommand(node, 'status')));
  assertSingleMajorVersion(statuses.map(({ releaseVersion }) => releaseVersion));
}
