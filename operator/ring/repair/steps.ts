/** Repair steps that the other `ring` commands use. */

import { gate } from '../../../app/operator/cluster/gate.ts';
import { type PlannedNode, type RingPlan, servingRegions } from '../../../app/operator/cluster/ring-plan.ts';
import type { RingSession } from '../../../app/operator/cluster/ring-session.ts';
import { STEPS, type StepName } from '../step-names.ts';
import { type StepContext, takeStep } from '../steps.ts';
import { type RepairProgress, repairRing } from './repair.ts';

type RepairStepContext = StepContext & { readonly session: Pick<RingSession, 'read'> };

/** An instance takes minutes to terminate, and peers need about 20 s more to mark it down. */
const NOTICED_MS_MAX = 600_000;

/** Repairs every range that a node replicates. */
export function repairNode(step: StepName, only: PlannedNode, context: RepairStepContext): Promise<void> {
  return takeStep(step, context, (onWaiting) =>
    repairRing({ ...context, only, since: undefined, onProgress: told(onWaiting) }),
  );
}

/**
 * Repairs all data and Paxos state. A write may have reached only two of three replicas. If one of those is lost, the
 * repair copies the write to the third.
 * @param lost nodes to exclude.
 */
export function repairAll(context: RepairStepContext, lost: readonly PlannedNode[] = []): Promise<void> {
  const { hosts, clock } = context;
  const plan = { ...context.plan, nodes: context.plan.nodes.filter((node) => !lost.includes(node)) };
  const withoutAway = lost.length > 0;
  return takeStep(withoutAway ? STEPS.repairOthers : STEPS.repairAll, context, async (onWaiting) => {
    // A repair would wait for a dead node that is still marked up, and then fail.
    for (const { name, address } of lost) {
      await gate({ what: `${name} marked as down`, msMax: NOTICED_MS_MAX, clock, onWaiting }, async () => {
        const views = await Promise.all(plan.nodes.map((other) => hosts.ask(other, 'status')));
        return views.some(({ live }) => live.includes(address)) ? `peers still see ${name} up` : undefined;
      });
    }
    for (const only of wholeRack(context.plan, lost))
      await repairRing({ ...context, plan, only, since: undefined, withoutAway, onProgress: told(onWaiting) });
  });
}

/** Returns the nodes of one rack that has lost none. Together they hold one replica of every row. */
function wholeRack(plan: RingPlan, lost: readonly PlannedNode[]): readonly PlannedNode[] {
  const serving = plan.nodes.filter(({ dataCentre }) => servingRegions(plan).includes(dataCentre));
  const racks = Map.groupBy(serving, ({ dataCentre, rack }) => `${dataCentre} ${rack}`);
  return [...racks.values()].find((nodes) => !nodes.some((node) => lost.includes(node))) ?? [];
}

/** Converts repair progress to wait messages that name the current keyspace. */
function told(onWaiting: (detail: string) => void): (progress: RepairProgress) => void {
  return ({ node, keyspace, state, detail }) => {
    if (keyspace !== undefined && state === 'begun') onWaiting(`${keyspace} of ${node} is compared`);
    else if (state === 'waiting') onWaiting(detail ?? '');
  };
}
