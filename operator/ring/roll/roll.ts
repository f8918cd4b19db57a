/** Restarts ring nodes one after the other: each is back, seen by all, and has what it missed, before the next one goes. */

import { type Clock, ClusterRefused, gate } from '../../../app/operator/cluster/gate.ts';
import type { RingHosts } from '../../../app/operator/cluster/ring-hosts.ts';
import type { PlannedNode, RingPlan } from '../../../app/operator/cluster/ring-plan.ts';
import type { ClusterLock } from '../lock.ts';
import { wasInterruptedAt } from '../resume-state.ts';
import { MACHINE_MS_MAX } from '../steps.ts';
import { faultsOf, type NodeReport, statusAtStart, surveyRing } from '../survey.ts';
import { nodesAskedFor, type RollWish, whyRestart } from './renewals.ts';

export interface RollProgress {
  readonly node: string;
  readonly state: 'begun' | 'waiting' | 'done' | 'needs nothing' | 'warning';
  /** Why it is restarted, what is waited for, or what the warning is. */
  readonly detail?: string;
  /** From the end of its machine until the ring was whole again. */
  readonly seconds?: number;
}

export interface RollContext {
  readonly plan: RingPlan;
  readonly hosts: RingHosts;
  readonly clock: Clock;
  readonly wish: RollWish;
  /** Undefined while the ring cannot record turns. */
  readonly lock: ClusterLock | undefined;
  readonly onProgress: (progress: RollProgress) => void;
}

/** A busy node may miss a second or two of the others' gossip. Who is away for longer is not well. */
const SETTLED_MS_MAX = 20_000;
/** Writes of some minutes, at 1.3 MiB a second from each node. */
const HINTS_MS_MAX = 60 * 60_000;
/** Each node looks every ten seconds for whom it has hints, and closes the file that it writes before it sends it. */
const HINTS_SEEN_MS = 21_000;

/**
 * @returns names of the nodes that were restarted.
 * @throws ClusterRefused when another node is not well; GateClosed when one does not come back. It can be run again, and goes on.
 */
export async function rollRing(context: RollContext): Promise<readonly string[]> {
  const { plan, hosts, wish, lock, onProgress } = context;
  await awaitLeft(context);
  const restarted: string[] = [];
  for (const node of nodesAskedFor(plan, wish)) {
    const reports = await settled(context, node);
    const own = reports.find((report) => report.node.name === node.name);
    const why = own && whyRestart(own, wish);
    // Nobody knows what a node needs that does not answer.
    if (own !== undefined && own.overview === undefined && why === undefined) throw notWell([own]);
    if (own === undefined || why === undefined) {
      onProgress({ node: node.name, state: 'needs nothing' });
      continue;
    }
    onProgress({ node: node.name, state: 'begun', detail: why });
    await lock?.record(`roll:restarting:${node.name}`);
    const begunAt = context.clock.now();
    // Without a machine it only needs one.
    await (own.machine === undefined ? hosts.raise(node) : hosts.renew(node));
    await back(context, { node, formerId: own.machine?.id });
    const seconds = Math.round((context.clock.now() - begunAt) / 1000);
    await caughtUp(context, node);
    await lock?.record('');
    onProgress({ node: node.name, state: 'done', seconds });
    restarted.push(node.name);
  }
  return restarted;
}

/** Waits for the node that a run before had restarted when it was stopped. */
async function awaitLeft(context: RollContext): Promise<void> {
  const { plan, lock, wish } = context;
  const node = plan.nodes.find(({ name }) => wasInterruptedAt(lock, `roll:restarting:${name}`));
  // Whoever names that node wants it restarted, not awaited.
  if (node === undefined || node.name === wish.node) return;
  await back(context, { node });
  await caughtUp(context, node);
}

/**
 * Waits until every node but one is well, for some seconds only.
 * @returns what was seen of all.
 * @throws ClusterRefused that names those that are not.
 */
async function settled({ plan, hosts, clock }: RollContext, except: PlannedNode): Promise<readonly NodeReport[]> {
  const until = clock.now() + SETTLED_MS_MAX;
  for (;;) {
    const reports = await surveyRing(hosts, plan.nodes);
    const away = reports.filter(({ node, fault }) => node.name !== except.name && fault !== undefined);
    if (away.length === 0) return reports;
    if (clock.now() >= until) throw notWell(away);
    await clock.sleep(1000);
  }
}

/** @param away nodes at fault. */
export function notWell(away: readonly NodeReport[], cause?: Error): ClusterRefused {
  const faults = away.map(({ node, fault }) => `${node.name}: ${fault}`);
  return new ClusterRefused(
    `no node is restarted while another one is not well: ${faults.join('; ')}; mend that, then run this again`,
    { cause },
  );
}

/** @param formerId the machine that must be gone. */
async function back(
  { plan, hosts, clock, onProgress }: RollContext,
  { node, formerId }: { readonly node: PlannedNode; readonly formerId?: string | undefined },
): Promise<void> {
  const onWaiting = (detail: string) => onProgress({ node: node.name, state: 'waiting', detail });
  await gate({ what: `${node.name} back in the ring`, msMax: MACHINE_MS_MAX, clock, onWaiting }, async () => {
    const { id } = await hosts.machine(node);
    if (id === formerId) return `its former machine ${id} ends`;
    // Asked alone at first: all others are asked only when it may be back.
    const { operationMode } = await statusAtStart(hosts, node);
    if (operationMode !== 'NORMAL') return `it is ${operationMode}`;
    return faultsOf(hosts, plan.nodes);
  });
}

/** Waits until the others have sent a node what it missed. */
async function caughtUp({ plan, hosts, clock, onProgress }: RollContext, node: PlannedNode): Promise<void> {
  const onWaiting = (detail: string) => onProgress({ node: node.name, state: 'waiting', detail });
  const seenAt = clock.now() + HINTS_SEEN_MS;
  await gate({ what: `writes that ${node.name} missed`, msMax: HINTS_MS_MAX, clock, onWaiting }, async () => {
    const reports = await surveyRing(hosts, plan.nodes);
    const hostId = reports.find((report) => report.node.name === node.name)?.overview?.status?.hostId ?? '';
    const holding = reports.filter(({ overview }) => mayHold(overview, { hostId, isSeen: clock.now() >= seenAt }));
    if (holding.length === 0) return undefined;
    return `${holding.map((report) => report.node.name).join(', ')} may hold writes for it`;
  });
}

/** A file that is still written is not counted among those for a node, but is on the disk. */
function mayHold(
  overview: NodeReport['overview'],
  { hostId, isSeen }: { readonly hostId: string; readonly isSeen: boolean },
): boolean {
  if ((overview?.hintFiles?.[hostId] ?? 0) > 0) return true;
  return overview?.storedHintBytes !== 0 && !isSeen;
}
