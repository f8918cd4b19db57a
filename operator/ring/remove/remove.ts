/** Has nodes leave a ring for good, with their rows left with others: one of several in its rack, a witness, or a lost region. */

import { ClusterRefused, gate } from '../../../app/operator/cluster/gate.ts';
import { dataCentresClause, readReplication } from '../../../app/operator/cluster/replication.ts';
import {
  KEYSPACES,
  type PlannedNode,
  replicationOf,
  serialMajority,
  servingRegions,
} from '../../../app/operator/cluster/ring-plan.ts';
import { SYSTEM_KEYSPACES } from '../../../app/operator/cluster/steps/system-keyspaces.ts';
import { activeFence, FENCES } from '../../../app/storage/cassandra/fences.ts';
import { awaitAgreement } from '../../../app/storage/cassandra/schema-agreement.ts';
import type { OperationContext } from '../operation.ts';
import { repairAll } from '../repair/steps.ts';
import { requireOthers } from '../require-well.ts';
import { STEPS } from '../step-names.ts';
import { takeStep } from '../steps.ts';

const LEAVE_MS_MAX = 12 * 3_600_000;

/** @throws ClusterRefused when its rows have no other place, or another node is not well; GateClosed after a timeout. */
export async function removeNode(node: PlannedNode, context: OperationContext): Promise<void> {
  const { plan, hosts, lock } = context;
  const others = plan.nodes.filter(({ name }) => name !== node.name);
  const isLastOfRegion = !others.some(({ dataCentre }) => dataCentre === node.dataCentre);
  refuseNeeded(node, context, { others, isLastOfRegion });
  await requireOthers(others, { ...context, name: node.name });
  await lock?.record(`remove:leaving:${node.name}`);
  // Of seven replicas four decided, the witness perhaps among them. Of the six that are left any four have one of the others.
  if (isLastOfRegion) await dropReplicas(node.dataCentre, KEYSPACES, context);
  const isAlive = (await hosts.ask(firstOf(others), 'status')).live.includes(node.address);
  if (!isAlive && !isLastOfRegion) await repairAll(context, [node]);
  await leave(node, { ...context, others, isAlive });
  // Cassandra has logins wherever there is a node, so that these go last.
  if (isLastOfRegion) await dropReplicas(node.dataCentre, SYSTEM_KEYSPACES, context);
  await takeStep(STEPS.terminate(node.name), context, () => hosts.retire(node));
  await lock?.record('');
}

/** @throws ClusterRefused unless the region is fenced, none of its nodes is seen, and all others are well. */
export async function removeRegion(region: string, context: OperationContext): Promise<void> {
  const { plan, hosts, session } = context;
  const lost = plan.nodes.filter(({ dataCentre }) => dataCentre === region);
  const others = plan.nodes.filter((node) => !lost.includes(node));
  // The fence holds again as soon as the region has a replica anew, and keeps its services from rows that are not all there.
  if (activeFence(await session.read(FENCES), servingRegions(plan))?.region !== region)
    throw new ClusterRefused(`${region} is not fenced: picl-idp region fence ${region} declares it lost`);
  await requireOthers(others, { ...context, name: region });
  const { live } = await hosts.ask(firstOf(others), 'status');
  const alive = lost.filter(({ address }) => live.includes(address)).map(({ name }) => name);
  if (alive.length > 0)
    throw new ClusterRefused(
      `${region} is not lost, the others see ${alive.join(', ')}: picl-idp ring replace fills single nodes`,
    );
  // Of four that decided, three may be lost. The fourth tells the others before a majority can do without it, or at least at once after.
  const { left, needed } = serialMajority(replicationOf(plan, 'picl_claims'), region);
  if (left >= needed) await repairAll(context, lost);
  await dropReplicas(region, KEYSPACES, context);
  if (left < needed) await repairAll(context, lost);
  for (const node of lost) await leave(node, { ...context, others, isAlive: false });
  await dropReplicas(region, SYSTEM_KEYSPACES, context);
}

function firstOf([other]: readonly PlannedNode[]): PlannedNode {
  if (other === undefined) throw new ClusterRefused('nothing would be left of the ring');
  return other;
}

function leave(
  node: PlannedNode,
  {
    others,
    isAlive,
    ...context
  }: OperationContext & { readonly others: readonly PlannedNode[]; readonly isAlive: boolean },
): Promise<void> {
  const { hosts, clock } = context;
  const other = firstOf(others);
  return takeStep(STEPS.remove(node.name), context, (onWaiting) =>
    gate({ what: `${node.name} out of the ring`, msMax: LEAVE_MS_MAX, clock, onWaiting }, async () => {
      const views = await Promise.all(others.map((one) => hosts.ask(one, 'status')));
      if (!views.some(({ members }) => members.includes(node.address))) return undefined;
      const { state } = isAlive
        ? await hosts.ask(node, 'leave')
        : await hosts.ask(other, 'forget', { address: node.address });
      return state === 'running' ? 'others take its rows' : 'the others do not know it yet';
    }),
  );
}

/** A region has as many racks as replicas, and each rack has every row once. */
function refuseNeeded(
  node: PlannedNode,
  { plan }: OperationContext,
  { others, isLastOfRegion }: { readonly others: readonly PlannedNode[]; readonly isLastOfRegion: boolean },
): void {
  const region = plan.dataCentres.find(({ name }) => name === node.dataCentre);
  if (isLastOfRegion && region?.holds === 'claims') return;
  if (others.some(({ dataCentre, rack }) => dataCentre === node.dataCentre && rack === node.rack)) return;
  throw new ClusterRefused(
    `${node.name} is the only node of ${node.rack}, where each row of ${node.dataCentre} has a replica: add another one there before`,
  );
}

async function dropReplicas(
  dataCentre: string,
  keyspaces: readonly string[],
  { plan, session, clock }: OperationContext,
): Promise<void> {
  const nodes = plan.nodes.map(({ address }) => address);
  const away = plan.nodes.filter((node) => node.dataCentre === dataCentre).map(({ address }) => address);
  for (const keyspace of keyspaces) {
    const found = await readReplication(session, keyspace);
    if (found?.strategy !== 'data-centres' || !(dataCentre in found.replicas)) continue;
    await awaitAgreement(session, { nodes, away, ...clock });
    const { [dataCentre]: _gone, ...left } = found.replicas;
    await session.change(`ALTER KEYSPACE ${keyspace} WITH replication = ${dataCentresClause(left)}`);
  }
  await awaitAgreement(session, { nodes, away, ...clock });
}
