/**
 * Rebuilds a Cassandra node that lost its data. The node keeps its name and IP address. There are three stages:
 * 1. `pre-repair`: repair the remaining nodes, so that they have every write.
 * 2. `streaming`: the node streams its data from them, and serves no reads until it has finished.
 * 3. `post-repair`: repair the node, to deliver the writes that it missed while streaming.
 */

import type { PlannedNode } from '../../../../app/cassandra/admin/cluster-plan.ts';
import type { CqlSession } from '../../../../app/cassandra/admin/cql-session.ts';
import type { Admission } from '../../../../app/cassandra/node/configuration/admit.ts';
import { ClusterRefused } from '../../../../app/platform/concurrency/wait-for-condition.ts';
import { explain } from '../../../../app/platform/text/explain.ts';
import { joinNode } from '../join-node.ts';
import type { OperationContext } from '../operation.ts';
import { repairAll, repairNode } from '../repair/steps.ts';
import { requireHealthyPeers } from '../require-healthy.ts';
import { wasInterruptedAt } from '../resume-state.ts';
import { STEPS } from '../step-names.ts';
import { runStep } from '../steps.ts';
import { describeUnhealthy } from '../survey.ts';

export interface ReplaceContext extends Omit<OperationContext, 'session'> {
  readonly node: PlannedNode;
  readonly session: Pick<CqlSession, 'read'>;
  /** Whether to first replace a lost or corrupt volume with an empty one. */
  readonly newVolume: boolean;
}

const STAGES = ['pre-repair', 'streaming', 'post-repair'] as const;
type Stage = (typeof STAGES)[number];

/**
 * Resumable: progress is derived from the stage stored in the operator lock and from the node's volume.
 * @throws ClusterRefused if another node is unhealthy or this node still has data; WaitTimedOut on a timeout.
 */
export async function replaceNode(context: ReplaceContext): Promise<void> {
  const { plan, node, newVolume, hosts, lock } = context;
  const stateAt = (stage: Stage) => `replace:${stage}:${node.name}` as const;
  const peers = plan.nodes.filter(({ name }) => name !== node.name);
  await requireHealthyPeers(peers, { ...context, name: node.name });
  const recordedStage = STAGES.find((stage) => wasInterruptedAt(lock, stateAt(stage)));
  const resumeAt = recordedStage !== undefined && (await isLostAgain(context)) ? undefined : recordedStage;
  if (resumeAt === undefined || resumeAt === 'pre-repair') {
    const volumeState = await inspectVolume(context);
    if (volumeState !== 'joining') {
      await lock?.record(stateAt('pre-repair'));
      if (newVolume && volumeState !== 'empty')
        await runStep(STEPS.replaceVolume(node.name), context, () => hosts.newVolume(node));
      // Repair only after the node has stopped. A running node could acknowledge a write after the repair, and
      // discarding its volume could then leave that write on a single replica.
      await repairAll(context, [node]);
    }
  }
  if (resumeAt !== 'post-repair') {
    await lock?.record(stateAt('streaming'));
    await joinNode(node, context, {
      mode: 'replace',
      members: plan.nodes,
      mayHaveJoined: resumeAt === 'streaming',
    });
  }
  await lock?.record(stateAt('post-repair'));
  await repairNode(STEPS.postRepair(node.name), node, context);
  await lock?.record('');
}

/** Whether the node has lost its data again since the interrupted run, which may be months ago. */
async function isLostAgain({ node, newVolume, hosts }: ReplaceContext): Promise<boolean> {
  // Without a join mode, `admit` only reads the volume's state.
  const volumeState = await hosts.admit(node).catch(() => undefined);
  if (volumeState === 'empty') return true;
  return newVolume && volumeState !== 'joining' && (await describeUnhealthy(hosts, [node])) !== undefined;
}

/** @throws ClusterRefused unless the volume is empty, is still streaming, or will be replaced. */
async function inspectVolume({ node, newVolume, hosts }: ReplaceContext): Promise<Admission | undefined> {
  let reason = `${node.name} still has data`;
  try {
    const volumeState = await hosts.admit(node);
    // An abandoned restore also reports `joining`, but has no stream to resume.
    const isRestoring = volumeState === 'joining' && (await hosts.runCommand(node, 'restore-look')).stage !== 'none';
    if (isRestoring && newVolume) return 'restored';
    if (volumeState === 'empty' || (volumeState === 'joining' && !isRestoring) || newVolume) return volumeState;
  } catch (error) {
    if (newVolume) return undefined;
    reason = `cannot inspect the volume of ${node.name}: ${explain(error)}`;
  }
  throw new ClusterRefused(`${reason}; pass --new-volume to replace the volume anyway`);
}
