/** Health checks that run before a `picl-idp ring` command stops a Cassandra node or moves its data. */

import type { PlannedNode } from '../../../app/cassandra/admin/cluster-plan.ts';
import { ClusterRefused } from '../../../app/cassandra/admin/gate.ts';
import { requireSameMajorVersion } from '../cluster/major-version.ts';
import type { StepContext } from './steps.ts';
import { describeUnhealthy } from './survey.ts';

/** Allows gossip to settle after a node has stopped. */
const SETTLED_MS_MAX = 60_000;

/**
 * Requires healthy nodes, because a row has no quorum if one replica is lost and another is down.
 * @param why explains the requirement in the error message.
 * @throws ClusterRefused naming the unhealthy nodes.
 */
export async function requireHealthy(
  nodes: readonly PlannedNode[],
  { hosts, clock }: Pick<StepContext, 'hosts' | 'clock'>,
  why: string,
): Promise<void> {
  const until = clock.now() + SETTLED_MS_MAX;
  for (;;) {
    const problems = await describeUnhealthy(hosts, nodes);
    if (problems === undefined) return;
    if (clock.now() >= until)
      throw new ClusterRefused(`${why}, but some are unhealthy: ${problems}; fix them, then run this command again`);
    await clock.sleep(1000);
  }
}

/** @throws ClusterRefused unless the peers are healthy and run the same major version, which streaming requires. */
export async function requireHealthyPeers(
  others: readonly PlannedNode[],
  { name, ...context }: Pick<StepContext, 'hosts' | 'clock'> & { readonly name: string },
): Promise<void> {
  await requireHealthy(others, context, `the other nodes must supply the data of ${name}`);
  await requireSameMajorVersion(context.hosts, others);
}
