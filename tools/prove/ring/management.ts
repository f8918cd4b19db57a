/** Reads and controls a ring node through its management beans, as an operator would with `nodetool`. */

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
/** A compaction, a snapshot or a node that leaves, on a busy machine. */
const TIMEOUT_MS = 300_000;
/** A paused node must not hold up readers of the other nodes' state. */
const STATE_MS_MAX = 2000;
const NOTICED_MS_MAX = 180_000;
const POLL_MS = 250;

/** Asks one node, by a client that is closed after. @throws ManagementError while the node does not answer. */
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

/** What a node says of itself and of the others. @throws ManagementError when it does not answer soon. */
export async function stateOf(node: RingNode) {
  const state = reads(STORAGE_SERVICE, {
    OperationMode: z.string(),
    NativeTransportRunning: z.boolean(),
    LiveNodes: z.array(z.string()),
    /** Members by their addresses: of a node that is alive, others may learn only later that it has joined. */
    EndpointToHostId: z.record(z.string(), z.string()),
  });
  const [answer] = await askNode(node, [state], { timeoutMs: STATE_MS_MAX });
  return answer;
}

/** Addresses of the nodes that a node takes for dead. */
export async function unreachableFor(node: RingNode): Promise<readonly string[]> {
  const [{ UnreachableNodes }] = await askNode(node, [
    reads(STORAGE_SERVICE, { UnreachableNodes: z.array(z.string()) }),
  ]);
  return UnreachableNodes;
}

/** Waits until each of some nodes takes each of others for dead. @throws Error when they do not notice for minutes */
export async function untilUnreachable(of: readonly RingNode[], { by }: { by: readonly RingNode[] }): Promise<void> {
  const deadline = Date.now() + NOTICED_MS_MAX;
  for (;;) {
    const views = await Promise.all(by.map(unreachableFor));
    if (views.every((view) => of.every(({ address }) => view.includes(address)))) return;
    if (Date.now() > deadline) throw new Error(`ring nodes are not missed within ${NOTICED_MS_MAX} ms`);
    await wait(POLL_MS);
  }
}

/** For how many nodes a node holds hints. */
export async function hintsHeldBy(node: RingNode): Promise<number> {
  const [{ PendingHints }] = await askNode(node, [reads(HINTS_SERVICE, { PendingHints: z.array(z.unknown()) })]);
  return PendingHints.length;
}

/** Deletes a node's hints, and stops it from storing new ones for nodes that are away. */
export async function forgetHints(node: RingNode): Promise<void> {
  await askNode(node, [
    writes(STORAGE_PROXY, 'HintedHandoffEnabled', false),
    executes(HINTS_SERVICE, { operation: 'deleteAllHints()', parameters: [] }, z.unknown()),
  ]);
}

export async function keepHints(node: RingNode): Promise<void> {
  await askNode(node, [writes(STORAGE_PROXY, 'HintedHandoffEnabled', true)]);
}

/** For how long after another node has gone a node stores hints for it, in ms. It counts the writes that come later. */
export async function setHintWindow(node: RingNode, ms: number): Promise<void> {
  await askNode(node, [writes(STORAGE_PROXY, 'MaxHintWindow', ms)]);
}

/**
 * The node takes its disk for full, and tells the others within half a minute; `isFull` false: not any more. Nothing is measured without thresholds,
 * so that it keeps some: it would never say that there is room again.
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

/** Takes the node out of gossip and away from clients while it runs on: faster than to stop and start it. */
export async function standAside(node: RingNode): Promise<void> {
  await askNode(node, [calls('stopNativeTransport()'), calls('stopGossiping()')]);
}

/** Undoes `standAside`, without waiting until the others see the node. */
export async function comeBack(node: RingNode): Promise<void> {
  await askNode(node, [calls('startGossiping()'), calls('startNativeTransport()')]);
}

/** The node leaves the ring for good: it leaves no rows to others, and says so to them for a while. It still runs then. */
export async function decommission(node: RingNode): Promise<void> {
  await askNode(node, [calls('decommission(boolean)', [true])]);
}

/** Writes a keyspace to disk and rewrites its files as few: tombstones past their grace are gone after it. */
export async function compact(node: RingNode, keyspace: string): Promise<void> {
  await askNode(node, [calls('forceKeyspaceFlush(java.lang.String,[Ljava.lang.String;)', [keyspace, []])]);
  const compaction = 'forceKeyspaceCompaction(boolean,java.lang.String,[Ljava.lang.String;)';
  await askNode(node, [calls(compaction, [false, keyspace, []])]);
}

/** Writes keyspaces to a node's disk and keeps what is there as it is, in folders `snapshots/NAME` beside the tables. */
export async function takeSnapshot(node: RingNode, name: string, keyspaces: readonly string[]): Promise<void> {
  await askNode(node, [
    calls('takeSnapshot(java.lang.String,java.util.Map,[Ljava.lang.String;)', [name, {}, keyspaces]),
  ]);
}

/** Which of some accounts a node has in its own files, whatever others would answer for it. */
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

/** Cassandra's own schedule of repairs, which a test ring begins without. @param every such as `60s`; undefined ends it. */
export async function scheduleRepairs(node: RingNode, every: string | undefined): Promise<void> {
  const call = (operation: string, value: unknown) =>
    executes('org.apache.cassandra.db:type=AutoRepairService', { operation, parameters: ['full', value] }, z.unknown());
  await askNode(node, [call('setRepairMinInterval', every ?? '3d'), call('setAutoRepairEnabled', every !== undefined)]);
}

/** Whether a node finishes, every few minutes and by itself, decisions of which it has seen no commit. */
export async function setOwnPaxosRepairs(node: RingNode, isOn: boolean): Promise<void> {
  await askNode(node, [writes(STORAGE_SERVICE, 'PaxosAutoRepairsEnabled', isOn)]);
}
