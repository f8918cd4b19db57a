/**
 * Restores all Cassandra nodes from one set of volume snapshots (`picl-idp ring restore --all`).
 * Every node is switched to its new volume before any node starts. Otherwise, nodes on old volumes would replicate the
 * changes that the restore is undoing. Nodes without a usable snapshot start empty and stream their data.
 * Each restored volume records its stage: `waits` until its node is admitted (allowed to start), and `restore-ring`
 * from then until the restore is complete.
 */

import type { ClusterPlan, PlannedNode } from '../../../../app/cassandra/admin/cluster-plan.ts';
import { MAX_DOWNTIME_DAYS } from '../../../../app/cassandra/node/configuration/volume.ts';
import { ClusterRefused } from '../../../../app/platform/concurrency/wait-for-condition.ts';
import { joinNode } from '../join-node.ts';
import { STEPS } from '../step-names.ts';
import { awaitStep, type StepContext } from '../steps.ts';
import { describeUnhealthy, readStatusDuringStartup } from '../survey.ts';
import { type BackupSet, requireBackupQuorum } from './backup-sets.ts';
import { isAtStage, prepareVolumes, type RestoreState, readRestoreState, switchVolume } from './volumes.ts';

export interface RestoreContext extends StepContext {
  /**
   * Locks services out of the old cluster. `wasClosed` means that an interrupted run already did this and switched a
   * region to restored volumes, so that region cannot be queried.
   */
  readonly close: (options: { readonly wasClosed: boolean }) => Promise<void>;
  /** Reopens the restored cluster once all its nodes are up. */
  readonly open: (plan: ClusterPlan) => Promise<void>;
}

/**
 * Resumable: progress is derived from the volumes.
 * @throws ClusterRefused if a node cannot be restored; WaitTimedOut on a timeout.
 */
export async function restoreCluster(
  backupSet: Pick<BackupSet, 'at' | 'backups'>,
  context: RestoreContext,
): Promise<void> {
  const { plan, hosts, onProgress } = context;
  await switchVolumes(backupSet.backups, context);
  const restoredNodes = await discardStaleBackups(backupSet, context);
  await Promise.all(restoredNodes.map((node) => hosts.admit(node, 'restore-ring')));
  await awaitStep(STEPS.startRestored, context, async () => {
    for (const node of restoredNodes)
      await readStatusDuringStartup(hosts, node).catch((cause: unknown) =>
        Promise.reject(new Error(node.name, { cause })),
      );
    return describeUnhealthy(hosts, restoredNodes);
  });
  const nodes = await findMembersAtBackupTime(restoredNodes, context);
  const emptyNodes = nodes.filter((node) => !restoredNodes.includes(node));
  requireBackupQuorum(plan, {
    backedUp: restoredNodes.map(({ name }) => name),
    without: emptyNodes.map(({ name }) => name),
  });
  const joinedNodes = [...restoredNodes];
  for (const node of emptyNodes) {
    joinedNodes.push(node);
    await joinNode(node, context, { mode: 'replace', members: joinedNodes, mayHaveJoined: true });
  }
  const dataCentres = plan.dataCentres.filter(({ name }) => nodes.some(({ dataCentre }) => dataCentre === name));
  await context.open({ ...plan, dataCentres, nodes });
  await Promise.all(nodes.map((node) => hosts.runCommand(node, 'restore-end')));
  for (const { name } of plan.nodes.filter((node) => !nodes.includes(node)))
    onProgress({
      step: name,
      title: name,
      state: 'warning',
      detail: 'this node was added after the backup: run npx picl-idp ring add to add it again',
    });
}

async function switchVolumes(backups: BackupSet['backups'], context: RestoreContext): Promise<void> {
  const nodeStates = await Promise.all(
    context.plan.nodes.map(async (node) => ({
      node,
      backup: backups.get(node.name),
      volume: await readRestoreState(node, context),
    })),
  );
  const usesOtherBackup = nodeStates.some(
    ({ volume, backup }) => volume.stage === 'restore-ring' && volume.backup !== backup?.id,
  );
  // No node is admitted until all nodes have their new volumes, so one admitted node shows that an earlier run
  // completed the switch.
  const isSwitchComplete = !usesOtherBackup && nodeStates.some(({ volume }) => volume.stage === 'restore-ring');
  const regionsWithQuorumOf = (matches: (volume: RestoreState) => boolean) =>
    context.plan.dataCentres.filter(
      ({ name, holds, replicationFactor }) =>
        holds === 'everything' &&
        2 * nodeStates.filter(({ node, volume }) => node.dataCentre === name && matches(volume)).length >
          replicationFactor,
    );
  const mayStillServe = regionsWithQuorumOf(({ stage }) => stage !== 'waits' && stage !== 'no volume').length > 0;
  const nodesToSwitch = nodeStates.filter(({ volume, backup }) =>
    isSwitchComplete ? backup !== undefined && volume.backup !== backup.id : !isAtStage(volume, backup, 'waits'),
  );
  // Create all volumes before stopping any node, so that the cluster keeps serving if a volume cannot be created.
  await prepareVolumes(nodesToSwitch, context);
  // Lock services out of the old cluster, unless an earlier run did so and too few old nodes remain to query.
  if (!isSwitchComplete && (mayStillServe || !nodeStates.some(({ volume }) => volume.stage === 'waits')))
    await context.close({ wasClosed: regionsWithQuorumOf(({ stage }) => stage === 'waits').length > 0 });
  await Promise.all(nodesToSwitch.map(({ node, backup }) => switchVolume(node, backup, context)));
}

/**
 * Switches a node to an empty volume if its snapshot was taken while it was empty, streaming, or down for too long.
 * @returns the nodes whose backups are usable.
 */
async function discardStaleBackups(
  { at, backups }: Pick<BackupSet, 'at' | 'backups'>,
  context: StepContext,
): Promise<readonly PlannedNode[]> {
  const nodes = context.plan.nodes.filter(({ name }) => backups.has(name));
  const lastUpTimes = await Promise.all(
    nodes.map(async (node) => (await context.hosts.runCommand(node, 'restore-look')).memberAt),
  );
  // A backup is stale if its node had been down for more than MAX_DOWNTIME_DAYS. Downtime is measured up to the last
  // time that any node was up, or up to the backup time if that is earlier. The cutoff is at least 1, so that a node
  // without a recorded time (0) counts as stale.
  const cutoff = Math.max(1, Math.min(at, Math.max(...lastUpTimes)) - MAX_DOWNTIME_DAYS * 86_400_000);
  const stale = nodes.filter((_, index) => (lastUpTimes[index] ?? 0) < cutoff);
  await prepareVolumes(
    stale.map((node) => ({ node, backup: undefined })),
    context,
  );
  await Promise.all(stale.map((node) => switchVolume(node, undefined, context)));
  return nodes.filter((node) => !stale.includes(node));
}

/** Returns the planned nodes that were members at backup time. @throws ClusterRefused if there were other members. */
async function findMembersAtBackupTime(
  restoredNodes: readonly PlannedNode[],
  { plan, hosts }: StepContext,
): Promise<readonly PlannedNode[]> {
  const statuses = await Promise.all(restoredNodes.map((node) => hosts.runCommand(node, 'status')));
  const members = new Set(statuses.flatMap((status) => status.members));
  const unplanned = [...members].filter((member) => !plan.nodes.some(({ address }) => address === member));
  if (unplanned.length === 0) return plan.nodes.filter(({ address }) => members.has(address));
  throw new ClusterRefused(
    `the backed-up cluster had nodes at ${unplanned.join(', ')}: restore their entries in regions/, deploy, and run this command again`,
  );
}
