/**
 * `cluster init` steps that start the Cassandra nodes in groups. A group starts only after all earlier nodes have
 * joined and see each other as up.
 */

import { ClusterRefused, waitForCondition } from '../../../platform/concurrency/wait-for-condition.ts';
import { explain } from '../../../platform/text/explain.ts';
import { groupByStartOrder, KEYSPACES, type PlannedNode } from '../cluster-plan.ts';
import type { InitDeps, Step } from './step.ts';

/**
 * Timeout for a group of nodes to join. Booting, attaching the volume and starting Cassandra take minutes, and
 * streaming takes longer.
 */
const START_TIMEOUT_MS = 20 * 60_000;

/** Returns one step for each group of nodes that start together. */
export function startNodeSteps(deps: Pick<InitDeps, 'plan' | 'hosts' | 'clock'>, atOnce: number): readonly Step[] {
  const groups = groupByStartOrder(deps.plan, atOnce);
  return groups.map((group, index) => startGroupStep(group, { ...deps, raised: groups.slice(0, index + 1).flat() }));
}

function startGroupStep(
  group: readonly PlannedNode[],
  {
    plan,
    hosts,
    clock,
    raised: startedNodes,
  }: Pick<InitDeps, 'plan' | 'hosts' | 'clock'> & { readonly raised: readonly PlannedNode[] },
): Step {
  const names = group.map(({ name }) => name).join(', ');
  const findFirstProblem = async () => {
    const problems = await Promise.all(
      startedNodes.map((node) => findJoinProblem(node, { hosts, raised: startedNodes })),
    );
    return problems.find((problem) => problem !== undefined);
  };
  return {
    name: `raise ${names}`,
    title: `start ${names}`,
    isDone: async () => (await findFirstProblem()) === undefined,
    run: async (onWaiting) => {
      const isNew = await isNewCluster(group, { plan, hosts });
      await Promise.all(group.map((node) => hosts.startInstance(node)));
      const admitted = new Set<PlannedNode>();
      await waitForCondition(
        { what: `${names} in the cluster`, timeoutMs: START_TIMEOUT_MS, clock, onWaiting },
        async () => {
          const waiting = group.filter((node) => !admitted.has(node));
          await Promise.all(
            waiting.map(async (node) => {
              await admit(node, { isNew, hosts });
              admitted.add(node);
            }),
          );
          return findFirstProblem();
        },
      );
    },
  };
}

/**
 * Allows a node to start on an empty volume, but only in a new cluster.
 * @throws Error if the node does not respond yet; ClusterRefused
 */
async function admit(
  node: PlannedNode,
  { isNew, hosts }: { readonly isNew: boolean; readonly hosts: InitDeps['hosts'] },
): Promise<void> {
  const state = await hosts.admit(node, isNew ? 'new' : undefined).catch((cause: unknown) => {
    throw new Error(`${node.name}: ${explain(cause)}`, { cause });
  });
  if (state === 'restored')
    throw new ClusterRefused(
      `the volume of ${node.name} was created from a backup: run picl-idp ring restore to start it`,
    );
  if (state !== 'empty') return;
  throw new ClusterRefused(
    `the cluster has data, but the volume of ${node.name} is empty: run picl-idp ring replace to stream data to it`,
  );
}

/**
 * Whether the cluster has no data yet. Only then may a node join with an empty volume, because otherwise it would
 * report existing accounts as missing.
 * @throws ClusterRefused if the cluster has data and a node of the group was never a member.
 */
async function isNewCluster(
  group: readonly PlannedNode[],
  { plan, hosts }: Pick<InitDeps, 'plan' | 'hosts'>,
): Promise<boolean> {
  const statuses = await Promise.all(plan.nodes.map((node) => hosts.runCommand(node, 'status').catch(() => undefined)));
  const statusesWithData = statuses.filter((status) => KEYSPACES.some((name) => status?.keyspaces.includes(name)));
  const nonMembers = group.filter(({ address }) =>
    statusesWithData.some((status) => !status?.members.includes(address)),
  );
  if (nonMembers.length === 0) {
    if (statusesWithData.length > 0) return false;
    if (statuses.some((status) => status !== undefined)) return true;
    // No node responds, so check whether any other volume has data.
    const otherNodes = plan.nodes.filter((node) => !group.includes(node));
    const volumeStates = await Promise.all(otherNodes.map((node) => hosts.admit(node).catch(() => undefined)));
    return !volumeStates.includes('has-rows');
  }
  const names = nonMembers.map(({ name, address }) => `${name} at ${address}`);
  throw new ClusterRefused(
    `the cluster has accounts and does not include ${names.join(', ')}: an empty node would serve reads without data; run picl-idp ring add, which streams the data first`,
  );
}

/** Returns why a node has not joined or does not see the earlier nodes, or undefined if it is ready. */
async function findJoinProblem(
  { name }: PlannedNode,
  { hosts, raised: startedNodes }: { hosts: InitDeps['hosts']; raised: readonly PlannedNode[] },
): Promise<string | undefined> {
  const node = startedNodes.find((candidate) => candidate.name === name);
  if (node === undefined) return undefined;
  try {
    const { operationMode, live } = await hosts.runCommand(node, 'status');
    if (operationMode !== 'NORMAL') return `${name} is ${operationMode}`;
    const unseen = startedNodes.filter(({ address }) => !live.includes(address)).map((other) => other.name);
    return unseen.length === 0 ? undefined : `${name} does not see ${unseen.join(', ')} up`;
  } catch (error) {
    return `${name}: ${explain(error)}`;
  }
}
