/** Inspects and controls test cluster nodes over JMX, as `nodetool` does. */

import { setTimeout as wait } from 'node:timers/promises';
import * as z from 'zod';
import {
  type Answers,
  createManagementClient,
  executes,
  type Question,
  reads,
  writes,
} from '../../../app/cassandra-node/management/client.ts';
import type { RingNode } from './plan.ts';

const STORAGE_SERVICE = 'org.apache.cassandra.db:type=StorageService';
const STORAGE_PROXY = 'org.apache.cassandra.db:type=StorageProxy';
const HINTS_SERVICE = 'org.apache.cassandra.hints:type=HintsService';
/** Long enough for a compaction, snapshot or decommission on a loaded host. */
const TIMEOUT_MS = 300_000;
/** Short, so that a paused node does not delay polling the others. */
const STATE_MS_MAX = 2000;
const NOTICED_MS_MAX = 180_000;
const POLL_MS = 250;

/** Sends JMX requests to one node on a temporary client. @throws ManagementError if the node does not respond. */
async function askNode<const Questions extends readonly Question<unknown>[]>(
  { managementUrl }: RingNode,
  questions: Questions,
  { timeoutMs = TIMEOUT_MS }: { readonly timeoutMs?: number } = {},
): Promise<Answers<Questions>> {
  const client = createManagementClient({ url: managementUrl, timeoutMs });
  try {
    return await client.ask(...questions);
  } finally {
    await client.close();
  }
}

function calls(operation: string, parameters: readonly unknown[] = []): Question<unknown> {
  return executes(STORAGE_SERVICE, { operation, parameters }, z.unknown());
}

/** Reads a node's mode and its view of the cluster. @throws ManagementError on timeout. */
export async function stateOf(node: RingNode) {
  const state = reads(STORAGE_SERVICE, {
    OperationMode: z.string(),
    NativeTransportRunning: z.boolean(),
    LiveNodes: z.array(z.string()),
    /** Cluster members by address. Peers can see a node as live before they learn that it has joined. */
    EndpointToHostId: z.record(z.string(), z.string()),
  });
  const [answer] = await askNode(node, [state], { timeoutMs: STATE_MS_MAX });
  return answer;
}

/** Returns the addresses of the peers that a node sees as down. */
export async function unreachableFor(node: RingNode): Promise<readonly string[]> {
  const [{ UnreachableNodes }] = await askNode(node, [
    reads(STORAGE_SERVICE, { UnreachableNodes: z.array(z.string()) }),
  ]);
  return UnreachableNodes;
}

/** Waits until every node in `by` sees all the given nodes as down. @throws Error on timeout. */
export async function untilUnreachable(of: readonly RingNode[], { by }: { by: readonly RingNode[] }): Promise<void> {
  const deadline = Date.now() + NOTICED_MS_MAX;
  for (;;) {
    const views = await Promise.all(by.map(unreachableFor));
    if (views.every((view) => of.every(({ address }) => view.includes(address)))) return;
    if (Date.now() > deadline) throw new Error(`the nodes were not marked down within ${NOTICED_MS_MAX} ms`);
    await wait(POLL_MS);
  }
}

/** Counts the peers for which a node has pending hints. */
export async function hintsHeldBy(node: RingNode): Promise<number> {
  const [{ PendingHints }] = await askNode(node, [reads(HINTS_SERVICE, { PendingHints: z.array(z.unknown()) })]);
  return PendingHints.length;
}

/** Disables hinted handoff on a node and deletes its hints. */
export async function forgetHints(node: RingNode): Promise<void> {
  await askNode(node, [
    writes(STORAGE_PROXY, 'HintedHandoffEnabled', false),
    executes(HINTS_SERVICE, { operation: 'deleteAllHints()', parameters: [] }, z.unknown()),
  ]);
}

export async function keepHints(node: RingNode): Promise<void> {
  await askNode(node, [writes(STORAGE_PROXY, 'HintedHandoffEnabled', true)]);
}

/** Sets a node's hint window, in ms. Writes for a peer that has been down longer are only counted. */
export async function setHintWindow(node: RingNode, ms: number): Promise<void> {
  await askNode(node, [writes(STORAGE_PROXY, 'MaxHintWindow', ms)]);
}

/**
 * Trips or resets the disk usage guardrail; peers learn of it within 30 seconds. A reset sets high thresholds, because
 * without thresholds the node would stop measuring and never clear the state.
 */
export async function takeDiskForFull(node: RingNode, isFull: boolean): Promise<void> {
  const guardrails = 'org.apache.cassandra.db:type=Guardrails';
  const thresholds = {
    operation: 'setDataDiskUsagePercentageThreshold(int,int)',
    parameters: isFull ? [1, 2] : [98, 99],
  };
  await askNode(node, [
    writes(guardrails, 'DataDiskUsageMaxDiskSize', isFull ? '1MiB' : '10GiB'),
    executes(guardrails, thresholds, z.unknown()),
  ]);
}

/** Disables gossip and CQL on a node, which simulates an outage faster than a restart. */
export async function standAside(node: RingNode): Promise<void> {
  await askNode(node, [calls('stopNativeTransport()'), calls('stopGossiping()')]);
}

/** Undoes `standAside`, without waiting until the others see the node. */
export async function comeBack(node: RingNode): Promise<void> {
  await askNode(node, [calls('startGossiping()'), calls('startNativeTransport()')]);
}

/** Permanently removes the node from the cluster. Its process keeps running. */
export async function decommission(node: RingNode): Promise<void> {
  await askNode(node, [calls('decommission(boolean)', [true])]);
}

/** Flushes a keyspace and runs a major compaction, which purges tombstones older than `gc_grace_seconds`. */
export async function compact(node: RingNode, keyspace: string): Promise<void> {
  await askNode(node, [calls('forceKeyspaceFlush(java.lang.String,[Ljava.lang.String;)', [keyspace, []])]);
  const compaction = 'forceKeyspaceCompaction(boolean,java.lang.String,[Ljava.lang.String;)';
  await askNode(node, [calls(compaction, [false, keyspace, []])]);
}

/** Flushes keyspaces and snapshots them into `snapshots/NAME` under each table's directory. */
export async function takeSnapshot(node: RingNode, name: string, keyspaces: readonly string[]): Promise<void> {
  await askNode(node, [
    calls('takeSnapshot(java.lang.String,java.util.Map,[Ljava.lang.String;)', [name, {}, keyspaces]),
  ]);
}

/** Returns which of the given accounts are in a node's own SSTables. */
export async function accountsOn(node: RingNode, emails: readonly string[]): Promise<readonly string[]> {
  await askNode(node, [calls('forceKeyspaceFlush(java.lang.String,[Ljava.lang.String;)', ['picl_claims', []])]);
  const table = 'org.apache.cassandra.db:type=Tables,keyspace=picl_claims,table=accounts';
  const found: string[] = [];
  for (const email of emails) {
    const operation = { operation: 'getSSTablesForKey(java.lang.String)', parameters: [email] };
    const [files] = await askNode(node, [executes(table, operation, z.array(z.string()))]);
    if (files.length > 0) found.push(email);
  }
  return found;
}

/**
 * Configures Cassandra's auto repair, which is initially off in a test cluster. @param every for example `60s`;
 * undefined disables it.
 */
export async function scheduleRepairs(node: RingNode, every: string | undefined): Promise<void> {
  const call = (operation: string, value: unknown) =>
    executes('org.apache.cassandra.db:type=AutoRepairService', { operation, parameters: ['full', value] }, z.unknown());
  await askNode(node, [call('setRepairMinInterval', every ?? '3d'), call('setAutoRepairEnabled', every !== undefined)]);
}

/** Toggles Cassandra's automatic Paxos repair, which completes uncommitted LWTs every few minutes. */
export async function setOwnPaxosRepairs(node: RingNode, isOn: boolean): Promise<void> {
  await askNode(node, [writes(STORAGE_SERVICE, 'PaxosAutoRepairsEnabled', isOn)]);
}
