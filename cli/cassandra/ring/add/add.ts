/** Adds planned nodes to a Cassandra cluster that has data. Each node receives its data before it serves reads. */

import { groupByStartOrder, type PlannedNode } from '../../../../app/cassandra/admin/cluster-plan.ts';
import { ClusterRefused } from '../../../../app/platform/concurrency/wait-for-condition.ts';
import { joinNode } from '../join-node.ts';
import type { OperationContext } from '../operation.ts';
import { repairNode } from '../repair/steps.ts';
import { requireHealthyPeers } from '../require-healthy.ts';
import { wasInterruptedAt } from '../resume-state.ts';
import { rewriteSstables } from '../rewrite-sstables.ts';
import { STEPS } from '../step-names.ts';
import { addReplicas, hasReplicas } from './replicas.ts';

/** Returns the planned nodes that have not joined, in join order. @throws ClusterRefused if no node responds. */
export async function findNewNodes({
  plan,
  hosts,
}: Pick<OperationContext, 'plan' | 'hosts'>): Promise<readonly PlannedNode[]> {
  const statuses = await Promise.all(plan.nodes.map((node) => hosts.runCommand(node, 'status').catch(() => undefined)));
  const clusterStatus = statuses.find(
    (status) => status?.operationMode === 'NORMAL' && status.keyspaces.includes('picl_claims'),
  );
  if (clusterStatus === undefined) {
    throw new ClusterRefused('no initialized node responds: to create a cluster, run npx picl-idp cluster init');
  }
  return groupByStartOrder(plan, 1)
    .flat()
    .filter(({ address }) => !clusterStatus.members.includes(address) || clusterStatus.joining.includes(address));
}

/**
 * Resumable: progress is derived from the cluster's membership and replication settings.
 * @returns the names of the nodes that joined in this run.
 * @throws ClusterRefused if another node is unhealthy; WaitTimedOut on a timeout.
 */
export async function addNodes(context: OperationContext): Promise<readonly string[]> {
  const { plan, session, lock } = context;
  const newNodes = await findNewNodes(context);
  const members = plan.nodes.filter((node) => !newNodes.includes(node));
  for (const node of newNodes) {
    await requireHealthyPeers(members, { ...context, name: node.name });
    const mode = (await hasReplicas(session, node.dataCentre)) ? 'bootstrap' : 'rebuild';
    await lock?.record(`add:joining:${node.name}`);
    members.push(node);
    // The node may have joined during an interrupted run without its peers having noticed yet.
    await joinNode(node, context, {
      mode,
      members,
      mayHaveJoined: wasInterruptedAt(lock, `add:joining:${node.name}`),
    });
  }
  await lock?.record('add:replicating');
  if (newNodes.length === 0) {
    await requireHealthyPeers(members, { ...context, name: 'newcomers' });
    // An interrupted run may have raised a replication factor without repairing the new replica. That state cannot be
    // detected, so repair every region.
    for (const { name } of plan.dataCentres) await repairRegion(name, context);
  }
  for (const { name } of plan.dataCentres) await addReplicas(context, name, () => repairRegion(name, context));
  // Run a cleanup, so that nodes delete the data of token ranges that moved to the new nodes. That data would otherwise
  // reappear, stale, if a node later regained those ranges. Skip the last node to join, because it gave up no ranges.
  for (const node of plan.nodes) if (node !== newNodes.at(-1)) await rewriteSstables(node, 'cleanup', context);
  // Clear the resume state.
  await lock?.record('');
  return newNodes.map(({ name }) => name);
}

async function repairRegion(dataCentre: string, context: OperationContext): Promise<void> {
  for (const node of context.plan.nodes.filter((candidate) => candidate.dataCentre === dataCentre))
    await repairNode(STEPS.fillReplica(node.name), node, context);
}
