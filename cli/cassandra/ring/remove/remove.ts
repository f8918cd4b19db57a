/**
 * Permanently removes a node, a witness (the single node of a tie-breaker region) or a lost region from the Cassandra
 * cluster.
 */

import {
  KEYSPACES,
  type PlannedNode,
  replicationOf,
  serialMajority,
  servingRegions,
} from '../../../../app/cassandra/admin/cluster-plan.ts';
import { networkTopologyClause, readReplication } from '../../../../app/cassandra/admin/replication.ts';
import { SYSTEM_KEYSPACES } from '../../../../app/cassandra/admin/steps/system-keyspaces.ts';
import { ClusterRefused, waitForCondition } from '../../../../app/platform/concurrency/wait-for-condition.ts';
import { activeFence, SELECT_FENCES } from '../../../../app/storage/cassandra/fences.ts';
import { awaitAgreement } from '../../../../app/storage/cassandra/schema-agreement.ts';
import type { OperationContext } from '../operation.ts';
import { repairAll } from '../repair/steps.ts';
import { requireHealthyPeers } from '../require-healthy.ts';
import { STEPS } from '../step-names.ts';
import { runStep } from '../steps.ts';

const REMOVAL_TIMEOUT_MS = 12 * 3_600_000;

/** @throws ClusterRefused if the node is the last in its rack or another node is unhealthy; WaitTimedOut on a timeout. */
export async function removeNode(node: PlannedNode, context: OperationContext): Promise<void> {
  const { plan, hosts, lock } = context;
  const remainingNodes = plan.nodes.filter(({ name }) => name !== node.name);
  const isLastOfRegion = !remainingNodes.some(({ dataCentre }) => dataCentre === node.dataCentre);
  assertRemovable(node, context, { others: remainingNodes, isLastOfRegion });
  await requireHealthyPeers(remainingNodes, { ...context, name: node.name });
  await lock?.record(`remove:leaving:${node.name}`);
  // The last node of a region can only be the witness. Dropping its replica loses no write: any old quorum (4 of 7)
  // includes at least 3 of the remaining 6 replicas, so it overlaps every new quorum (4 of 6).
  if (isLastOfRegion) await dropReplicas(node.dataCentre, KEYSPACES, context);
  const isAlive = (await hosts.runCommand(requireFirstNode(remainingNodes), 'status')).live.includes(node.address);
  if (!isAlive && !isLastOfRegion) await repairAll(context, [node]);
  await removeFromCluster(node, { ...context, others: remainingNodes, isAlive });
  // Cassandra requires system_auth replicas in every data center that has a node, so drop these last.
  if (isLastOfRegion) await dropReplicas(node.dataCentre, SYSTEM_KEYSPACES, context);
  await runStep(STEPS.terminate(node.name), context, () => hosts.retire(node));
  await lock?.record('');
}

/**
 * @throws ClusterRefused unless the region is fenced (declared lost), all its nodes are down, and all other nodes are
 * healthy.
 */
export async function removeRegion(region: string, context: OperationContext): Promise<void> {
  const { plan, hosts, session } = context;
  const lostNodes = plan.nodes.filter(({ dataCentre }) => dataCentre === region);
  const remainingNodes = plan.nodes.filter((node) => !lostNodes.includes(node));
  // Require a fence. If the region is added again later, the fence keeps its services from serving incomplete data.
  if (activeFence(await session.read(SELECT_FENCES), servingRegions(plan))?.region !== region)
    throw new ClusterRefused(`${region} is not fenced: run npx picl-idp region fence ${region} first`);
  await requireHealthyPeers(remainingNodes, { ...context, name: region });
  const { live } = await hosts.runCommand(requireFirstNode(remainingNodes), 'status');
  const alive = lostNodes.filter(({ address }) => live.includes(address)).map(({ name }) => name);
  if (alive.length > 0)
    throw new ClusterRefused(
      `${region} is not lost, because peers see ${alive.join(', ')} up: use npx picl-idp ring replace for single nodes`,
    );
  // An LWT is accepted by four replicas, and three of them may be in the lost region. Repair before dropping that
  // region's replicas, so that the surviving copy reaches the other nodes. If too few replicas remain for a global
  // quorum, drop the lost replicas first and repair immediately afterwards.
  const { left: remainingReplicas, needed: quorumSize } = serialMajority(replicationOf(plan, 'picl_claims'), region);
  if (remainingReplicas >= quorumSize) await repairAll(context, lostNodes);
  await dropReplicas(region, KEYSPACES, context);
  if (remainingReplicas < quorumSize) await repairAll(context, lostNodes);
  for (const node of lostNodes) await removeFromCluster(node, { ...context, others: remainingNodes, isAlive: false });
  await dropReplicas(region, SYSTEM_KEYSPACES, context);
}

function requireFirstNode([peer]: readonly PlannedNode[]): PlannedNode {
  if (peer === undefined) throw new ClusterRefused('cannot remove every node of the cluster');
  return peer;
}

function removeFromCluster(
  node: PlannedNode,
  {
    others: remainingNodes,
    isAlive,
    ...context
  }: OperationContext & { readonly others: readonly PlannedNode[]; readonly isAlive: boolean },
): Promise<void> {
  const { hosts, clock } = context;
  const peer = requireFirstNode(remainingNodes);
  return runStep(STEPS.remove(node.name), context, (onWaiting) =>
    waitForCondition({ what: `remove ${node.name}`, timeoutMs: REMOVAL_TIMEOUT_MS, clock, onWaiting }, async () => {
      const statuses = await Promise.all(remainingNodes.map((member) => hosts.runCommand(member, 'status')));
      if (!statuses.some(({ members }) => members.includes(node.address))) return undefined;
      // `leave` is nodetool decommission, and `forget` is nodetool removenode.
      const { state } = isAlive
        ? await hosts.runCommand(node, 'leave')
        : await hosts.runCommand(peer, 'forget', { address: node.address });
      return state === 'running' ? 'streaming its data to other nodes' : 'some peers still list the node';
    }),
  );
}

/** Each rack holds exactly one replica of every row, so its last node cannot be removed. */
function assertRemovable(
  node: PlannedNode,
  { plan }: OperationContext,
  {
    others: remainingNodes,
    isLastOfRegion,
  }: { readonly others: readonly PlannedNode[]; readonly isLastOfRegion: boolean },
): void {
  const region = plan.dataCentres.find(({ name }) => name === node.dataCentre);
  if (isLastOfRegion && region?.holds === 'claims') return;
  if (remainingNodes.some(({ dataCentre, rack }) => dataCentre === node.dataCentre && rack === node.rack)) return;
  throw new ClusterRefused(
    `${node.name} is the only node in rack ${node.rack}, which holds one replica of ${node.dataCentre}: add another node to that rack first`,
  );
}

async function dropReplicas(
  dataCentre: string,
  keyspaces: readonly string[],
  { plan, session, clock }: OperationContext,
): Promise<void> {
  const nodes = plan.nodes.map(({ address }) => address);
  const removedAddresses = plan.nodes.filter((node) => node.dataCentre === dataCentre).map(({ address }) => address);
  for (const keyspace of keyspaces) {
    const replication = await readReplication(session, keyspace);
    if (replication?.strategy !== 'data-centres' || !(dataCentre in replication.replicas)) continue;
    await awaitAgreement(session, { nodes, downNodes: removedAddresses, ...clock });
    const { [dataCentre]: _gone, ...remainingReplicas } = replication.replicas;
    await session.change(`ALTER KEYSPACE ${keyspace} WITH replication = ${networkTopologyClause(remainingReplicas)}`);
  }
  await awaitAgreement(session, { nodes, downNodes: removedAddresses, ...clock });
}
