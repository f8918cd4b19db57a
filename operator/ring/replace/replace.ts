/** Gives a ring node that lost its rows all of them again: under its old name and address, and before it answers anybody. */

import type { Admission } from '../../../app/cassandra-node/configuration/admit.ts';
import { ClusterRefused } from '../../../app/operator/cluster/gate.ts';
import type { PlannedNode } from '../../../app/operator/cluster/ring-plan.ts';
import type { RingSession } from '../../../app/operator/cluster/ring-session.ts';
import { explain } from '../../../app/operator/explain.ts';
import { joinNode } from '../join-node.ts';
import type { OperationContext } from '../operation.ts';
import { repairAll, repairNode } from '../repair/steps.ts';
import { requireOthers } from '../require-well.ts';
import { wasInterruptedAt } from '../resume-state.ts';
import { STEPS } from '../step-names.ts';
import { takeStep } from '../steps.ts';
import { faultsOf } from '../survey.ts';

export interface ReplaceContext extends Omit<OperationContext, 'session'> {
  readonly node: PlannedNode;
  readonly session: Pick<RingSession, 'read'>;
  /** Whether it gets an empty volume in place of the one that is lost, or has a file that cannot be read. */
  readonly newVolume: boolean;
}

const STAGES = ['pre-repair', 'streaming', 'post-repair'] as const;
type Stage = (typeof STAGES)[number];

/**
 * Goes on after a stop, from what the turn and the node's volume say.
 * @throws ClusterRefused when another node is not well, or this one has its rows; GateClosed after a timeout.
 */
export async function replaceNode(context: ReplaceContext): Promise<void> {
  const { plan, node, newVolume, hosts, lock } = context;
  const stateAt = (stage: Stage) => `replace:${stage}:${node.name}` as const;
  const others = plan.nodes.filter(({ name }) => name !== node.name);
  await requireOthers(others, { ...context, name: node.name });
  const recorded = STAGES.find((stage) => wasInterruptedAt(lock, stateAt(stage)));
  const resumeAt = recorded !== undefined && (await isLostAgain(context)) ? undefined : recorded;
  if (resumeAt === undefined || resumeAt === 'pre-repair') {
    const volume = await lookAtVolume(context);
    if (volume !== 'joining') {
      await lock?.record(stateAt('pre-repair'));
      if (newVolume && volume !== 'empty')
        await takeStep(STEPS.replaceVolume(node.name), context, () => hosts.newVolume(node));
      // Once it takes no writes any more: one that it had confirmed would else be left with one replica.
      await repairAll(context, [node]);
    }
  }
  if (resumeAt !== 'post-repair') {
    await lock?.record(stateAt('streaming'));
    await joinNode(node, context, {
      mode: 'replace',
      together: plan.nodes,
      mayHaveJoined: resumeAt === 'streaming',
    });
  }
  await lock?.record(stateAt('post-repair'));
  await repairNode(STEPS.postRepair(node.name), node, context);
  await lock?.record('');
}

/** A record of a run that nobody ended may be months old. */
async function isLostAgain({ node, newVolume, hosts }: ReplaceContext): Promise<boolean> {
  const volume = await hosts.admit(node).catch(() => undefined);
  if (volume === 'empty') return true;
  return newVolume && volume !== 'joining' && (await faultsOf(hosts, [node])) !== undefined;
}

/** @throws ClusterRefused unless the node has no rows, or is to lose them. */
async function lookAtVolume({ node, newVolume, hosts }: ReplaceContext): Promise<Admission | 'unknown' | undefined> {
  let why = `${node.name} has its rows`;
  try {
    const volume = await hosts.admit(node);
    // A restore that was given up: that is no stream to go on with.
    const isRestoring = volume === 'joining' && (await hosts.ask(node, 'restore-look')).stage !== 'none';
    if (isRestoring && newVolume) return 'restored';
    if (volume === 'empty' || (volume === 'joining' && !isRestoring) || newVolume) return volume;
  } catch (error) {
    if (newVolume) return undefined;
    why = `nobody can look at the volume of ${node.name}: ${explain(error)}`;
  }
  throw new ClusterRefused(`${why}; --new-volume gives it an empty one all the same`);
}
