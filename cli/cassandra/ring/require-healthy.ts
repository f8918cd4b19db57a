/** Health checks that run before a `picl-idp ring` command stops a Cassandra node or moves its data. */

import type { PlannedNode } from '../../../app/cassandra/admin/cluster-plan.ts';
import { ClusterRefused } from '../../../app/platform/concurrency/wait-for-condition.ts';
import { poll } from '../../../app/platform/concurrency/waiting.ts';
import { requireSameMajorVersion } from '../cluster/major-version.ts';
import type { StepContext } from './steps.ts';
import { describeUnhealthy } from './survey.ts';

/** Allows gossip to settle after a node has stopped. */
const SETTLE_TIMEOUT_MS = 60_000;

/**
 * Requires healthy nodes, because a row has no quorum if one replica is lost and another is down.
 * @param requirement explains the requirement in the error message.
 * @throws ClusterRefused naming the unhealthy nodes.
 */
export async function requireHealthy(
  nodes: readonly PlannedNode[],
  { hosts, clock }: Pick<StepContext, 'hosts' | 'clock'>,
  requirement: string,
): Promise<void> {
  const read = () => describeUnhealthy(hosts, nodes);
  const problems = await poll({ clock, timeoutMs: SETTLE_TIMEOUT_MS }, read, (found) => found === undefined);
  if (problems !== undefined)
    throw new ClusterRefused(
      `${requirement}, but some are unhealthy: ${problems}; fix them, then run this command again`,
    );
}

/** @throws ClusterRefused unless the peers are healthy and run the same major version, which streaming requires. */
export async function requireHealthyPeers(
  peers: readonly PlannedNode[],
  { name, ...context }: Pick<StepContext, 'hosts' | 'clock'> & { readonly name: string },
): Promise<void> {
  await requireHealthy(peers, context, `the other nodes must supply the data of ${name}`);
  await requireSameMajorVersion(context.hosts, peers);
}
