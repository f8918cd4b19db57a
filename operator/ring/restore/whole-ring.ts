/** Puts all nodes back to one set of backups. No node of before ever meets a restored one: it would hand on what is to be undone. */

import { AWAY_DAYS_MAX } from '../../../app/cassandra-node/configuration/volume.ts';
import { ClusterRefused } from '../../../app/operator/cluster/gate.ts';
import type { PlannedNode, RingPlan } from '../../../app/operator/cluster/ring-plan.ts';
import { joinNode } from '../join-node.ts';
import { STEPS } from '../step-names.ts';
import { awaitStep, type StepContext } from '../steps.ts';
import { faultsOf, statusAtStart } from '../survey.ts';
import { type BackupSet, requireEnough } from './backup-sets.ts';
import { giveVolume, isAt, prepareVolumes, type RestoreState, reachMachine } from './volumes.ts';

export interface RestoreContext extends StepContext {
  /** Of the ring of before, while some region of it stands. `wasClosed`: another one has its backups already, and cannot be asked. */
  readonly close: (how: { readonly wasClosed: boolean }) => Promise<void>;
  /** Of the restored ring, when all its nodes are there. */
  readonly open: (plan: RingPlan) => Promise<void>;
}

/**
 * Goes on after a stop, from what the volumes say.
 * @throws ClusterRefused for nodes that cannot be restored; GateClosed after a timeout.
 */
export async function restoreRing(set: Pick<BackupSet, 'at' | 'backups'>, context: RestoreContext): Promise<void> {
  const { plan, hosts, onProgress } = context;
  await giveVolumes(set.backups, context);
  const restored = await keepMembers(set, context);
  await Promise.all(restored.map((node) => hosts.admit(node, 'restore-ring')));
  await awaitStep(STEPS.startRestored, context, async () => {
    for (const node of restored)
      await statusAtStart(hosts, node).catch((cause: unknown) => Promise.reject(new Error(node.name, { cause })));
    return faultsOf(hosts, restored);
  });
  const nodes = await membersOf(restored, context);
  const empty = nodes.filter((node) => !restored.includes(node));
  requireEnough(plan, { backedUp: restored.map(({ name }) => name), without: empty.map(({ name }) => name) });
  const together = [...restored];
  for (const node of empty) {
    together.push(node);
    await joinNode(node, context, { mode: 'replace', together, mayHaveJoined: true });
  }
  const dataCentres = plan.dataCentres.filter(({ name }) => nodes.some(({ dataCentre }) => dataCentre === name));
  await context.open({ ...plan, dataCentres, nodes });
  await Promise.all(nodes.map((node) => hosts.ask(node, 'restore-end')));
  for (const { name } of plan.nodes.filter((node) => !nodes.includes(node)))
    onProgress({
      step: name,
      title: name,
      state: 'warning',
      detail: 'it came after the backup: picl-idp ring add brings it in again',
    });
}

async function giveVolumes(backups: BackupSet['backups'], context: RestoreContext): Promise<void> {
  const seen = await Promise.all(
    context.plan.nodes.map(async (node) => ({
      node,
      backup: backups.get(node.name),
      volume: await reachMachine(node, context),
    })),
  );
  const isElsewhere = seen.some(
    ({ volume, backup }) => volume.stage === 'restore-ring' && volume.backup !== backup?.id,
  );
  // The first node is admitted only when all have their volumes.
  const hasStarted = !isElsewhere && seen.some(({ volume }) => volume.stage === 'restore-ring');
  const regionsWith = (isSo: (volume: RestoreState) => boolean) =>
    context.plan.dataCentres.filter(
      ({ name, holds, replicationFactor }) =>
        holds === 'everything' &&
        2 * seen.filter(({ node, volume }) => node.dataCentre === name && isSo(volume)).length > replicationFactor,
    );
  const mayServe = regionsWith(({ stage }) => stage !== 'waits' && stage !== 'no volume').length > 0;
  const lacking = seen.filter(({ volume, backup }) =>
    hasStarted ? backup !== undefined && volume.backup !== backup.id : !isAt(volume, backup, 'waits'),
  );
  // First, so that the cluster keeps serving if any volume cannot be created.
  await prepareVolumes(lacking, context);
  // Else a run before has closed it, and nothing of it is left to ask.
  if (!hasStarted && (mayServe || !seen.some(({ volume }) => volume.stage === 'waits')))
    await context.close({ wasClosed: regionsWith(({ stage }) => stage === 'waits').length > 0 });
  await Promise.all(lacking.map(({ node, backup }) => giveVolume(node, backup, context)));
}

/**
 * Volumes are backed up also while they are empty, are being filled, or their nodes have been down for weeks. Such nodes begin empty.
 * @returns the others that have a backup.
 */
async function keepMembers(
  { at, backups }: Pick<BackupSet, 'at' | 'backups'>,
  context: StepContext,
): Promise<readonly PlannedNode[]> {
  const nodes = context.plan.nodes.filter(({ name }) => backups.has(name));
  const times = await Promise.all(nodes.map(async (node) => (await context.hosts.ask(node, 'restore-look')).memberAt));
  const oldest = Math.max(1, Math.min(at, Math.max(...times)) - AWAY_DAYS_MAX * 86_400_000);
  const stale = nodes.filter((_, index) => (times[index] ?? 0) < oldest);
  await prepareVolumes(
    stale.map((node) => ({ node, backup: undefined })),
    context,
  );
  await Promise.all(stale.map((node) => giveVolume(node, undefined, context)));
  return nodes.filter((node) => !stale.includes(node));
}

/** The planned nodes that the ring had at the time of its backups. @throws ClusterRefused when it had others. */
async function membersOf(
  restored: readonly PlannedNode[],
  { plan, hosts }: StepContext,
): Promise<readonly PlannedNode[]> {
  const statuses = await Promise.all(restored.map((node) => hosts.ask(node, 'status')));
  const members = new Set(statuses.flatMap((status) => status.members));
  const strangers = [...members].filter((member) => !plan.nodes.some(({ address }) => address === member));
  if (strangers.length === 0) return plan.nodes.filter(({ address }) => members.has(address));
  throw new ClusterRefused(
    `the ring of the backup had nodes at ${strangers.join(', ')}: plan them in regions/ as they were, deploy, and run this again`,
  );
}
