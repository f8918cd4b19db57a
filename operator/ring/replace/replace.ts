/** Gives a ring node that lost its rows all of them again: under its old name and address, and before it answers anybody. */

import type { Admission } from '../../../app/cassandra-node/configuration/admit.ts';
import { ClusterRefused } from '../../../app/operator/cluster/gate.ts';
import type { RingSession } from '../../../app/operator/cluster/ring-session.ts';
import { explain } from '../../../app/operator/explain.ts';
import { joinNode } from '../join-node.ts';
import { repairAll, repairNode } from '../repair/steps.ts';
import { requireOthers } from '../require-well.ts';
import { takeStep } from '../steps.ts';
import { faultsOf } from '../survey.ts';
import type { NodeWorkParts } from '../work-on-ring.ts';

export interface ReplaceParts extends Omit<NodeWorkParts, 'session'> {
  readonly session: Pick<RingSession, 'read'>;
  /** Whether it gets an empty volume in place of the one that is lost, or has a file that cannot be read. */
  readonly newVolume: boolean;
}

/** How a turn records what is half done, for whoever goes on after a stop. */
const STAGES = ['others compare their rows', 'takes its rows', 'misses what was written meanwhile'] as const;
type Stage = (typeof STAGES)[number];

/**
 * Goes on after a stop, from what the turn and the node's volume say.
 * @throws ClusterRefused when another node is not well, or this one has its rows; GateClosed after a timeout.
 */
export async function replaceNode(parts: ReplaceParts): Promise<void> {
  const { plan, node, newVolume, hosts, turn } = parts;
  const workAt = (stage: Stage) => `ring replace ${node.name}: ${stage}`;
  const others = plan.nodes.filter(({ name }) => name !== node.name);
  await requireOthers(others, { ...parts, name: node.name });
  const recorded = STAGES.find((stage) => turn?.left === workAt(stage));
  const left = recorded !== undefined && (await isLostAgain(parts)) ? undefined : recorded;
  if (left === undefined || left === 'others compare their rows') {
    const volume = await lookAtVolume(parts);
    if (volume !== 'joining') {
      await turn?.begin(workAt('others compare their rows'));
      if (newVolume && volume !== 'empty')
        await takeStep(`${node.name} gets a new volume`, parts, () => hosts.newVolume(node));
      // Once it takes no writes any more: one that it had confirmed would else be left with one replica.
      await repairAll(parts, [node]);
    }
  }
  if (left !== 'misses what was written meanwhile') {
    await turn?.begin(workAt('takes its rows'));
    await joinNode(node, parts, {
      ...{ mode: 'replace', together: plan.nodes },
      mayHaveJoined: left === 'takes its rows',
    });
  }
  await turn?.begin(workAt('misses what was written meanwhile'));
  await repairNode(`${node.name} gets what was written meanwhile`, node, parts);
  await turn?.begin('');
}

/** A record of a run that nobody ended may be months old. */
async function isLostAgain({ node, newVolume, hosts }: ReplaceParts): Promise<boolean> {
  const volume = await hosts.admit(node).catch(() => undefined);
  if (volume === 'empty') return true;
  return newVolume && volume !== 'joining' && (await faultsOf(hosts, [node])) !== undefined;
}

/** @throws ClusterRefused unless the node has no rows, or is to lose them. */
async function lookAtVolume({ node, newVolume, hosts }: ReplaceParts): Promise<Admission | 'unknown' | undefined> {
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
