/** Raising the ring's nodes, one after the other: each is in the ring, and seen up by all before it, before the next one begins. */

import { explain } from '../../explain.ts';
import { ClusterRefused, gate } from '../gate.ts';
import { KEYSPACES, type PlannedNode, raiseOrder } from '../ring-plan.ts';
import type { Step, StepParts } from './step.ts';

/** A machine that boots, takes its volume and starts Cassandra needs minutes; one that streams from others some more. */
const RAISE_MS_MAX = 20 * 60_000;

/** A step for each group of nodes that is raised at once. */
export function raiseSteps(parts: Pick<StepParts, 'plan' | 'hosts' | 'clock'>, atOnce: number): readonly Step[] {
  const groups = raiseOrder(parts.plan, atOnce);
  return groups.map((group, index) => raiseStep(group, { ...parts, raised: groups.slice(0, index + 1).flat() }));
}

function raiseStep(
  group: readonly PlannedNode[],
  {
    plan,
    hosts,
    clock,
    raised,
  }: Pick<StepParts, 'plan' | 'hosts' | 'clock'> & { readonly raised: readonly PlannedNode[] },
): Step {
  const names = group.map(({ name }) => name).join(', ');
  const missing = async () => {
    const faults = await Promise.all(raised.map((node) => faultOf(node, { hosts, raised })));
    return faults.find((fault) => fault !== undefined);
  };
  return {
    name: `raise ${names}`,
    isDone: async () => (await missing()) === undefined,
    run: async (onWaiting) => {
      const isNew = await isNewRing(group, { plan, hosts });
      await Promise.all(group.map((node) => hosts.raise(node)));
      const admitted = new Set<PlannedNode>();
      await gate({ what: `${names} in the ring`, msMax: RAISE_MS_MAX, clock, onWaiting }, async () => {
        const waiting = group.filter((node) => !admitted.has(node));
        await Promise.all(
          waiting.map(async (node) => {
            await admit(node, { isNew, hosts });
            admitted.add(node);
          }),
        );
        return missing();
      });
    },
  };
}

/** Lets a node start whose volume is empty, in a new ring only. @throws Error that says why it cannot be asked yet; ClusterRefused */
async function admit(
  node: PlannedNode,
  { isNew, hosts }: { readonly isNew: boolean; readonly hosts: StepParts['hosts'] },
): Promise<void> {
  const state = await hosts.admit(node, isNew ? 'new' : undefined).catch((cause: unknown) => {
    throw new Error(`${node.name}: ${explain(cause)}`, { cause });
  });
  if (state === 'restored')
    throw new ClusterRefused(`the volume of ${node.name} was made of a backup: picl-idp ring restore lets it start`);
  if (state !== 'empty') return;
  throw new ClusterRefused(
    `the ring has rows, and the volume of ${node.name} has none: picl-idp ring replace has it take them from the others`,
  );
}

/**
 * Whether the ring has no rows yet, so that a node may begin with an empty volume. In one that has accounts, a node that joined like this would
 * answer for those that it never got.
 * @throws ClusterRefused when a ring with accounts never had one of the group.
 */
async function isNewRing(
  group: readonly PlannedNode[],
  { plan, hosts }: Pick<StepParts, 'plan' | 'hosts'>,
): Promise<boolean> {
  const statuses = await Promise.all(plan.nodes.map((node) => hosts.ask(node, 'status').catch(() => undefined)));
  const serving = statuses.filter((status) => KEYSPACES.some((name) => status?.keyspaces.includes(name)));
  const newcomers = group.filter(({ address }) => serving.some((status) => !status?.members.includes(address)));
  if (newcomers.length === 0) {
    if (serving.length > 0) return false;
    if (statuses.some((status) => status !== undefined)) return true;
    // No node can say what the ring has. It had rows before when others' volumes have some.
    const others = plan.nodes.filter((node) => !group.includes(node));
    const volumes = await Promise.all(others.map((node) => hosts.admit(node).catch(() => undefined)));
    return !volumes.includes('has-rows');
  }
  const names = newcomers.map(({ name, address }) => `${name} at ${address}`);
  throw new ClusterRefused(
    `the ring has accounts, and never had ${names.join(', ')}: a node that joins it empty would answer for rows that it never got; picl-idp ring add has it take its rows first`,
  );
}

/** Why a node is not in the ring yet, or does not see all nodes raised before it. */
async function faultOf(
  { name }: PlannedNode,
  { hosts, raised }: { hosts: StepParts['hosts']; raised: readonly PlannedNode[] },
): Promise<string | undefined> {
  const node = raised.find((one) => one.name === name);
  if (node === undefined) return undefined;
  try {
    const { operationMode, live } = await hosts.ask(node, 'status');
    if (operationMode !== 'NORMAL') return `${name} is ${operationMode}`;
    const unseen = raised.filter(({ address }) => !live.includes(address)).map((other) => other.name);
    return unseen.length === 0 ? undefined : `${name} does not see ${unseen.join(', ')} up`;
  } catch (error) {
    return `${name}: ${explain(error)}`;
  }
}
