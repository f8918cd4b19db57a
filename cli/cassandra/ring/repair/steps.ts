/** Cassandra repair steps that several `picl-idp ring` commands share. */

import { type ClusterPlan, type PlannedNode, servingRegions } from '../../../../app/cassandra/admin/cluster-plan.ts';
import type { CqlSession } from '../../../../app/cassandra/admin/cql-session.ts';
import { waitForCondition } from '../../../../app/platform/concurrency/wait-for-condition.ts';
import { STEPS, type StepName } from '../step-names.ts';
import { runStep, type StepContext } from '../steps.ts';
import { type RepairProgress, repairCluster } from './repair.ts';

type RepairStepContext = StepContext & { readonly session: Pick<CqlSession, 'read'> };

/** An instance takes minutes to terminate, and peers need about 20 s more to mark it down. */
const MARK_DOWN_TIMEOUT_MS = 600_000;

/** Repairs every range that a node replicates. */
export function repairNode(step: StepName, targetNode: PlannedNode, context: RepairStepContext): Promise<void> {
  return runStep(step, context, (onWaiting) =>
    repairCluster({ ...context, selectedNode: targetNode, since: undefined, onProgress: toWaitMessages(onWaiting) }),
  );
}

/**
 * Repairs all data and Paxos state. A quorum write may have reached only two of three replicas. If one of those two is
 * lost, a single copy remains until the repair copies the write to the third replica.
 * @param lostNodes nodes to exclude.
 */
export function repairAll(context: RepairStepContext, lostNodes: readonly PlannedNode[] = []): Promise<void> {
  const { hosts, clock } = context;
  const plan = { ...context.plan, nodes: context.plan.nodes.filter((node) => !lostNodes.includes(node)) };
  const skipDownReplicas = lostNodes.length > 0;
  return runStep(skipDownReplicas ? STEPS.repairOthers : STEPS.repairAll, context, async (onWaiting) => {
    // A repair would wait for a dead node that is still marked up, and then fail.
    for (const { name, address } of lostNodes) {
      await waitForCondition(
        { what: `${name} marked as down`, timeoutMs: MARK_DOWN_TIMEOUT_MS, clock, onWaiting },
        async () => {
          const statuses = await Promise.all(plan.nodes.map((other) => hosts.runCommand(other, 'status')));
          return statuses.some(({ live }) => live.includes(address)) ? `peers still see ${name} up` : undefined;
        },
      );
    }
    for (const targetNode of findIntactRack(context.plan, lostNodes))
      await repairCluster({
        ...context,
        plan,
        selectedNode: targetNode,
        since: undefined,
        withoutAway: skipDownReplicas,
        onProgress: toWaitMessages(onWaiting),
      });
  });
}

/** Returns the nodes of a rack that has no lost node. Together they hold one replica of every row. */
function findIntactRack(plan: ClusterPlan, lostNodes: readonly PlannedNode[]): readonly PlannedNode[] {
  const serving = plan.nodes.filter(({ dataCentre }) => servingRegions(plan).includes(dataCentre));
  const racks = Map.groupBy(serving, ({ dataCentre, rack }) => `${dataCentre} ${rack}`);
  return [...racks.values()].find((nodes) => !nodes.some((node) => lostNodes.includes(node))) ?? [];
}

/** Converts repair progress to wait messages that name the current keyspace. */
function toWaitMessages(onWaiting: (detail: string) => void): (progress: RepairProgress) => void {
  return ({ node, keyspace, state, detail }) => {
    if (keyspace !== undefined && state === 'begun') onWaiting(`${keyspace} of ${node} is compared`);
    else if (state === 'waiting') onWaiting(detail ?? '');
  };
}
