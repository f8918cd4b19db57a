/** Brings planned nodes into a ring that has accounts: each has its rows before it answers for them. */

import { ClusterRefused } from '../../../app/operator/cluster/gate.ts';
import { type PlannedNode, raiseOrder } from '../../../app/operator/cluster/ring-plan.ts';
import { joinNode } from '../join-node.ts';
import type { OperationContext } from '../operation.ts';
import { repairNode } from '../repair/steps.ts';
import { requireOthers } from '../require-well.ts';
import { wasInterruptedAt } from '../resume-state.ts';
import { rewriteFiles } from '../rewrite-files.ts';
import { STEPS } from '../step-names.ts';
import { addReplicas, hasReplicas } from './replicas.ts';

/** The planned nodes that are no members yet, in the order in which they join. @throws ClusterRefused when no node answers */
export async function newcomersOf({
  plan,
  hosts,
}: Pick<OperationContext, 'plan' | 'hosts'>): Promise<readonly PlannedNode[]> {
  const statuses = await Promise.all(plan.nodes.map((node) => hosts.ask(node, 'status').catch(() => undefined)));
  const view = statuses.find(
    (status) => status?.operationMode === 'NORMAL' && status.keyspaces.includes('picl_claims'),
  );
  if (view === undefined) {
    throw new ClusterRefused('no node with accounts answers: a new ring is made by picl-idp cluster init');
  }
  return raiseOrder(plan, 1)
    .flat()
    .filter(({ address }) => !view.members.includes(address) || view.joining.includes(address));
}

/**
 * Goes on after a stop: the ring says who is a member, and which replicas it has.
 * @returns names of the nodes that joined in this run.
 * @throws ClusterRefused while another node is not well; GateClosed after a timeout.
 */
export async function addNodes(context: OperationContext): Promise<readonly string[]> {
  const { plan, session, lock } = context;
  const newcomers = await newcomersOf(context);
  const members = plan.nodes.filter((node) => !newcomers.includes(node));
  for (const node of newcomers) {
    await requireOthers(members, { ...context, name: node.name });
    const mode = (await hasReplicas(session, node.dataCentre)) ? 'bootstrap' : 'rebuild';
    await lock?.record(`add:joining:${node.name}`);
    members.push(node);
    // It may have joined in a run before, which its others had not heard of yet.
    await joinNode(node, context, {
      mode,
      together: members,
      mayHaveJoined: wasInterruptedAt(lock, `add:joining:${node.name}`),
    });
  }
  await lock?.record('add:replicating');
  if (newcomers.length === 0) {
    await requireOthers(members, { ...context, name: 'newcomers' });
    // Nothing says whether the last replica that a run before has added was filled.
    for (const { name } of plan.dataCentres) await fillRegion(name, context);
  }
  for (const { name } of plan.dataCentres) await addReplicas(context, name, () => fillRegion(name, context));
  // What a node no longer answers for would come back, should it have these rows again. The last one gave nothing away.
  for (const node of plan.nodes) if (node !== newcomers.at(-1)) await rewriteFiles(node, 'cleanup', context);
  await lock?.record('');
  return newcomers.map(({ name }) => name);
}

async function fillRegion(dataCentre: string, context: OperationContext): Promise<void> {
  for (const node of context.plan.nodes.filter((one) => one.dataCentre === dataCentre))
    await repairNode(STEPS.fillReplica(node.name), node, context);
}
