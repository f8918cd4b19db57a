/**
 * Creates, switches and inspects the volumes of Cassandra nodes during a restore. Each volume records its restore
 * stage, which the node command `restore-look` reads. A node on a restored volume `waits` until it is admitted (allowed
 * to start).
 */

import type { ClusterHosts } from '../../../../app/cassandra/admin/cluster-hosts.ts';
import type { PlannedNode } from '../../../../app/cassandra/admin/cluster-plan.ts';
import type { NodeResult } from '../../../../app/cassandra/node/commands/table.ts';
import { ClusterRefused, waitForCondition } from '../../../../app/platform/concurrency/wait-for-condition.ts';
import { explain } from '../../../../app/platform/text/explain.ts';
import type { Backup } from '../../cluster/target.ts';
import { STEPS } from '../step-names.ts';
import { INSTANCE_TIMEOUT_MS, runStep, type StepContext } from '../steps.ts';

export type RestoreState = NodeResult<'restore-look'>;

/** Reads a node's restore state, starting its instance if necessary. */
export async function readRestoreState(
  node: PlannedNode,
  { hosts, clock, onProgress }: StepContext,
): Promise<RestoreState> {
  const step = STEPS.inspectVolume(node.name);
  const onWaiting = (detail: string) => onProgress({ ...step, state: 'waiting', detail });
  await waitForCondition({ what: step.title, timeoutMs: INSTANCE_TIMEOUT_MS, clock, onWaiting }, async () => {
    await hosts.runCommand(node, 'restore-look').catch(async (error: unknown) => {
      await hosts.startInstance(node);
      throw error;
    });
    return undefined;
  });
  return hosts.runCommand(node, 'restore-look');
}

interface VolumeRequest {
  readonly node: PlannedNode;
  /** Undefined for an empty volume. */
  readonly backup: Backup | undefined;
}

/** Creates the nodes' next volumes without stopping a node. @throws Error that names each volume that could not be created. */
export async function prepareVolumes(requests: readonly VolumeRequest[], context: StepContext): Promise<void> {
  const { hosts } = context;
  if (hosts.prepareVolume === undefined || requests.length === 0) return;
  await runStep(STEPS.createVolumes(requests.map(({ node }) => node.name).join(', ')), context, async () => {
    const results = await Promise.allSettled(
      requests.map(({ node, backup }) => hosts.prepareVolume?.(node, backup?.id)),
    );
    const errors = results.flatMap((result) => (result.status === 'rejected' ? [explain(result.reason)] : []));
    if (errors.length > 0) throw new Error(errors.join('\n'));
  });
}

/**
 * Switches a node to a new volume, and waits until its new instance is ready for admission.
 * @param backup undefined for an empty volume.
 */
export function switchVolume(node: PlannedNode, backup: Backup | undefined, context: StepContext): Promise<void> {
  const { hosts, clock } = context;
  const step = backup === undefined ? STEPS.attachEmpty(node.name) : STEPS.attachBackup(node.name, backup.id);
  return runStep(step, context, async (onWaiting) => {
    await hosts.newVolume(node, backup?.id);
    await waitForCondition({ what: step.title, timeoutMs: INSTANCE_TIMEOUT_MS, clock, onWaiting }, async () => {
      const isAttached =
        backup === undefined
          ? (await hosts.admit(node)) === 'empty'
          : isAtStage(await hosts.runCommand(node, 'restore-look'), backup, 'waits');
      return isAttached ? undefined : 'the new volume is not attached yet';
    });
  });
}

/** Whether the volume was created from the backup and is at one of the given stages. */
export function isAtStage(
  volume: RestoreState,
  backup: Backup | undefined,
  ...stages: readonly RestoreState['stage'][]
): boolean {
  return volume.backup === backup?.id && stages.includes(volume.stage);
}

/** @throws ClusterRefused if a full restore is unfinished; Error if a node does not respond. */
export async function assertNoUnfinishedRestore(
  hosts: Pick<ClusterHosts, 'runCommand'>,
  nodes: readonly PlannedNode[],
): Promise<void> {
  const states = await Promise.all(nodes.map((node) => hosts.runCommand(node, 'restore-look')));
  if (!states.some(({ stage }) => stage === 'restore-ring')) return;
  throw new ClusterRefused(
    'the cluster is half restored and stays closed to services, because it has revoked credentials: run npx picl-idp ring restore again to finish',
  );
}
