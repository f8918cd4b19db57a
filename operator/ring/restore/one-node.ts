/** Puts one node back to its backup, in a ring that goes on. It has forgotten what it promised since, so it is repaired before anybody asks it. */

import { AWAY_DAYS_MAX } from '../../../app/cassandra-node/configuration/volume.ts';
import { ClusterRefused } from '../../../app/operator/cluster/gate.ts';
import type { PlannedNode } from '../../../app/operator/cluster/ring-plan.ts';
import type { Backup } from '../../cluster/target.ts';
import type { OperationContext } from '../operation.ts';
import { repairAll, repairNode } from '../repair/steps.ts';
import { requireOthers } from '../require-well.ts';
import { wasInterruptedAt } from '../resume-state.ts';
import { rewriteFiles } from '../rewrite-files.ts';
import { STEPS } from '../step-names.ts';
import { awaitStep } from '../steps.ts';
import { faultsOf, statusAtStart } from '../survey.ts';
import { giveVolume, isAt, prepareVolumes, reachMachine, refuseHalfRestored } from './volumes.ts';

const DAY_MS = 86_400_000;
const INSTEAD = 'take a newer one, or picl-idp ring replace --new-volume, which needs none';

/**
 * Goes on after a stop, from what the turn and the node's volume say.
 * @throws ClusterRefused when another node is not well, or the backup would bring back what is gone; GateClosed after a timeout.
 */
export async function restoreNode(node: PlannedNode, backup: Backup, context: OperationContext): Promise<void> {
  const { plan, hosts, lock } = context;
  const { name } = node;
  const others = plan.nodes.filter((one) => one !== node);
  await requireOthers(others, { ...context, name });
  const repaired = `restore:repaired:${name}:${backup.id}` as const;
  const volume = await reachMachine(node, context);
  // One that joined a moment ago may still have its mode.
  const isAside = isAt(volume, backup, 'restore-node') && (await faultsOf(hosts, [node])) !== undefined;
  // Nobody knows for how long one has been aside since its repair.
  if (!wasInterruptedAt(lock, repaired) || isAside) {
    await refuseHalfRestored(hosts, others);
    await refuseStale(backup.at, others, context);
    const hostId = await hostIdOf(node, others, context);
    await lock?.record(`restore:restoring:${name}`);
    if (!isAside) {
      if (!isAt(volume, backup, 'waits')) {
        await prepareVolumes([{ node, backup }], context);
        await giveVolume(node, backup, context);
      }
      // The volume of a node that is down is backed up each night all the same.
      await refuseStale((await hosts.ask(node, 'restore-look')).memberAt, others, context);
      await repairAll(context, [node]);
      await hosts.admit(node, 'restore-node');
    }
    await awaitStep(STEPS.startUnjoined(name), context, async () => {
      const { live, schemaVersions, hostId: restored } = await statusAtStart(hosts, node);
      // A node that was removed and added again is another one to Cassandra, with other rows.
      if (restored !== hostId)
        throw new ClusterRefused(`the backup is of a node that has left the ring since: ${INSTEAD}`);
      if ((await hosts.ask(node, 'restore-meet')).state === 'starting') return 'Cassandra starts';
      if (!others.every(({ address }) => live.includes(address))) return 'it does not see all others';
      return Object.keys(schemaVersions).length === 1 ? undefined : 'it has the schema of its backup';
    });
    await repairNode(STEPS.repairRestored(name), node, context);
    await lock?.record(repaired);
  }
  await awaitStep(STEPS.join(name), context, async () => {
    // It may have started again since its repair.
    if ((await hosts.ask(node, 'restore-meet')).state === 'starting') return 'Cassandra starts';
    await hosts.ask(node, 'join');
    return faultsOf(hosts, plan.nodes);
  });
  await repairNode(STEPS.postRepair(name), node, context);
  // Its backup may be from before `ring add`. No repair reaches the rows that it gave away then, and `ring remove` would hand them back.
  await rewriteFiles(node, 'cleanup', context);
}

/** A repair gives all others what the node has and they have not. @param at of its rows, in ms. */
async function refuseStale(
  at: number,
  others: readonly PlannedNode[],
  { hosts, clock }: OperationContext,
): Promise<void> {
  if (clock.now() - at > AWAY_DAYS_MAX * DAY_MS)
    throw new ClusterRefused(
      `the backup is not of a member of the last ${AWAY_DAYS_MAX} days, and may have rows whose deletion the ring has forgotten: ${INSTEAD}`,
    );
  const volumes = await Promise.all(others.map((other) => hosts.ask(other, 'restore-look')));
  if (volumes.some(({ ringRestoredAt }) => ringRestoredAt > at))
    throw new ClusterRefused(
      `the whole ring was restored after this backup, which has the sessions that ended then: ${INSTEAD}`,
    );
}

/** As the others know it. @throws ClusterRefused when none says. */
async function hostIdOf(
  node: PlannedNode,
  others: readonly PlannedNode[],
  { hosts }: OperationContext,
): Promise<string> {
  const views = await Promise.all(others.map((other) => hosts.ask(other, 'status')));
  const [hostId] = views.flatMap(({ hostIds }) => hostIds?.[node.address] ?? []);
  if (hostId !== undefined) return hostId;
  throw new ClusterRefused(
    views.some(({ hostIds }) => hostIds !== undefined)
      ? `${node.name} is no member of the ring: picl-idp ring add brings it in`
      : 'the release of the other nodes cannot tell whose a backup is: picl-idp ring replace --new-volume needs none',
  );
}
