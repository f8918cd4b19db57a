/** Repairs as steps of other commands. */

import { gate } from '../../../app/operator/cluster/gate.ts';
import { type PlannedNode, type RingPlan, servingRegions } from '../../../app/operator/cluster/ring-plan.ts';
import type { RingSession } from '../../../app/operator/cluster/ring-session.ts';
import { STEPS, type StepName } from '../step-names.ts';
import { type StepContext, takeStep } from '../steps.ts';
import { type RepairProgress, repairRing } from './repair.ts';

type RepairStepContext = StepContext & { readonly session: Pick<RingSession, 'read'> };

/** A machine takes minutes to end, and nodes some 20 s to be sure of it. */
const NOTICED_MS_MAX = 600_000;

/** All replicas of a node's rows are compared. */
export function repairNode(step: StepName, only: PlannedNode, context: RepairStepContext): Promise<void> {
  return takeStep(step, context, (onWaiting) =>
    repairRing({ ...context, only, since: undefined, onProgress: told(onWaiting) }),
  );
}

/**
 * All rows of the ring are compared, and what was decided is written. Of three replicas two may have taken a write: when one of these is lost, the
 * other one gives it to the third.
 * @param lost nodes that take no part.
 */
export function repairAll(context: RepairStepContext, lost: readonly PlannedNode[] = []): Promise<void> {
  const { hosts, clock } = context;
  const plan = { ...context.plan, nodes: context.plan.nodes.filter((node) => !lost.includes(node)) };
  const withoutAway = lost.length > 0;
  return takeStep(withoutAway ? STEPS.repairOthers : STEPS.repairAll, context, async (onWaiting) => {
    // A repair that takes a dead node for alive would wait for its answer, and fail.
    for (const { name, address } of lost) {
      await gate({ what: `others miss ${name}`, msMax: NOTICED_MS_MAX, clock, onWaiting }, async () => {
        const views = await Promise.all(plan.nodes.map((other) => hosts.ask(other, 'status')));
        return views.some(({ live }) => live.includes(address)) ? `others still see ${name}` : undefined;
      });
    }
    for (const only of wholeRack(context.plan, lost))
      await repairRing({ ...context, plan, only, since: undefined, withoutAway, onProgress: told(onWaiting) });
  });
}

/** The nodes of one rack, which together have every row once: a region has as many racks as replicas. */
function wholeRack(plan: RingPlan, lost: readonly PlannedNode[]): readonly PlannedNode[] {
  const serving = plan.nodes.filter(({ dataCentre }) => servingRegions(plan).includes(dataCentre));
  const racks = Map.groupBy(serving, ({ dataCentre, rack }) => `${dataCentre} ${rack}`);
  return [...racks.values()].find((nodes) => !nodes.some((node) => lost.includes(node))) ?? [];
}

/** Says of a repair which keyspace it is at. */
function told(onWaiting: (detail: string) => void): (progress: RepairProgress) => void {
  return ({ node, keyspace, state, detail }) => {
    if (keyspace !== undefined && state === 'begun') onWaiting(`${keyspace} of ${node} is compared`);
    else if (state === 'waiting') onWaiting(detail ?? '');
  };
}
