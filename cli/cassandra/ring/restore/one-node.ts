/**
 * Restores one Cassandra node from a snapshot into a running cluster. The node has lost its recent writes and Paxos
 * promises, so it is repaired before it joins.
 * The restored volume is at the stage `waits` until the node is admitted (allowed to start), and then at
 * `restore-node`. The node starts isolated from its peers, so that they send it no reads.
 * Two commands run on the node: `restore-meet` ends the isolation, and `restore-look` reports the volume's restore
 * state, including when the node was last up (`memberAt`).
 */

import type { PlannedNode } from '../../../../app/cassandra/admin/cluster-plan.ts';
import { MAX_DOWNTIME_DAYS } from '../../../../app/cassandra/node/configuration/volume.ts';
import { ClusterRefused } from '../../../../app/platform/concurrency/wait-for-condition.ts';
import { DAY_MS } from '../../../../app/platform/durations.ts';
import type { Backup } from '../../cluster/target.ts';
import type { OperationContext } from '../operation.ts';
import { repairAll, repairNode } from '../repair/steps.ts';
import { requireHealthyPeers } from '../require-healthy.ts';
import { wasInterruptedAt } from '../resume-state.ts';
import { rewriteSstables } from '../rewrite-sstables.ts';
import { STEPS } from '../step-names.ts';
import { awaitStep } from '../steps.ts';
import { describeUnhealthy, readStatusDuringStartup } from '../survey.ts';
import { assertNoUnfinishedRestore, isAtStage, prepareVolumes, readRestoreState, switchVolume } from './volumes.ts';

const ALTERNATIVES = 'choose a newer backup, or use npx picl-idp ring replace --new-volume, which needs none';

/**
 * Resumable: progress is derived from the resume state and the node's volume.
 * @throws ClusterRefused if another node is unhealthy or the backup would resurrect deleted data; WaitTimedOut on a
 * timeout.
 */
export async function restoreNode(node: PlannedNode, backup: Backup, context: OperationContext): Promise<void> {
  const { plan, hosts, lock } = context;
  const { name } = node;
  const peers = plan.nodes.filter((candidate) => candidate !== node);
  await requireHealthyPeers(peers, { ...context, name });
  const repairedState = `restore:repaired:${name}:${backup.id}` as const;
  const volume = await readRestoreState(node, context);
  // Whether an interrupted run started the node, but did not join it to the cluster. The stage alone is not enough,
  // because it can still be `restore-node` just after the node has joined.
  const isUnjoined =
    isAtStage(volume, backup, 'restore-node') && (await describeUnhealthy(hosts, [node])) !== undefined;
  // Skip the restore and repair only if an interrupted run completed both and the node has joined. A node that has not
  // joined is repaired again, because its earlier repair could be arbitrarily old.
  if (!wasInterruptedAt(lock, repairedState) || isUnjoined) {
    await assertNoUnfinishedRestore(hosts, peers);
    await assertDataIsRecent(backup.at, peers, context);
    const hostId = await readHostId(node, peers, context);
    await lock?.record(`restore:restoring:${name}`);
    if (!isUnjoined) {
      if (!isAtStage(volume, backup, 'waits')) {
        await prepareVolumes([{ node, backup }], context);
        await switchVolume(node, backup, context);
      }
      // A recent snapshot can hold old data, because a node's volume is also backed up while the node is down.
      await assertDataIsRecent((await hosts.runCommand(node, 'restore-look')).memberAt, peers, context);
      await repairAll(context, [node]);
      await hosts.admit(node, 'restore-node');
    }
    await awaitStep(STEPS.startUnjoined(name), context, async () => {
      const { live, schemaVersions, hostId: restoredHostId } = await readStatusDuringStartup(hosts, node);
      // A node that was removed and added again has a new host ID and different ranges.
      if (restoredHostId !== hostId)
        throw new ClusterRefused(`the backup is of a node that has since left the cluster: ${ALTERNATIVES}`);
      if ((await hosts.runCommand(node, 'restore-meet')).state === 'starting') return 'Cassandra is starting';
      if (!peers.every(({ address }) => live.includes(address))) return 'the node does not see all its peers';
      return Object.keys(schemaVersions).length === 1 ? undefined : "the node still has the backup's schema";
    });
    await repairNode(STEPS.repairRestored(name), node, context);
    await lock?.record(repairedState);
  }
  await awaitStep(STEPS.join(name), context, async () => {
    // The node may have restarted since its repair, which isolates it again.
    if ((await hosts.runCommand(node, 'restore-meet')).state === 'starting') return 'Cassandra is starting';
    await hosts.runCommand(node, 'join');
    return describeUnhealthy(hosts, plan.nodes);
  });
  await repairNode(STEPS.postRepair(name), node, context);
  // The backup may predate `ring add` and hold ranges that the node no longer owns. Repairs skip those ranges, and a
  // later `ring remove` would make their stale data live again.
  await rewriteSstables(node, 'cleanup', context);
}

/** Rejects data that is too old, because a repair would spread it to the peers. @param dataTime time of the data, in ms. */
async function assertDataIsRecent(
  dataTime: number,
  peers: readonly PlannedNode[],
  { hosts, clock }: OperationContext,
): Promise<void> {
  if (clock.now() - dataTime > MAX_DOWNTIME_DAYS * DAY_MS)
    throw new ClusterRefused(
      `the backup is not of a node that was up in the last ${MAX_DOWNTIME_DAYS} days, and could resurrect deleted data: ${ALTERNATIVES}`,
    );
  const volumes = await Promise.all(peers.map((peer) => hosts.runCommand(peer, 'restore-look')));
  if (volumes.some(({ ringRestoredAt }) => ringRestoredAt > dataTime))
    throw new ClusterRefused(
      `this backup predates a full-cluster restore, and has the sessions that the restore revoked: ${ALTERNATIVES}`,
    );
}

/** Returns the node's host ID according to its peers. @throws ClusterRefused if no peer reports one. */
async function readHostId(
  node: PlannedNode,
  peers: readonly PlannedNode[],
  { hosts }: OperationContext,
): Promise<string> {
  const statuses = await Promise.all(peers.map((peer) => hosts.runCommand(peer, 'status')));
  const [hostId] = statuses.flatMap(({ hostIds }) => hostIds[node.address] ?? []);
  if (hostId !== undefined) return hostId;
  throw new ClusterRefused(`${node.name} is not a cluster member: use npx picl-idp ring add`);
}
