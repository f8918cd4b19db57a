/** Inspects and controls nodes of the local Cassandra test cluster over JMX, as `nodetool` does. */

import * as z from 'zod';
import {
  createManagementClient,
  type JmxRequest,
  type JmxResults,
  jmxExec,
  jmxRead,
  jmxWrite,
} from '../../../app/cassandra/node/management/client.ts';
import { waitWhile } from '../../waiting.ts';
import type { TestNode } from './plan.ts';

const STORAGE_SERVICE = 'org.apache.cassandra.db:type=StorageService';
const STORAGE_PROXY = 'org.apache.cassandra.db:type=StorageProxy';
const HINTS_SERVICE = 'org.apache.cassandra.hints:type=HintsService';
/** Long enough for a compaction, snapshot or decommission on a loaded host. */
const TIMEOUT_MS = 300_000;
/**
 * The timeout for reading a node's state. It is short, so that a paused node does not delay polling the other nodes.
 */
const STATE_TIMEOUT_MS = 2000;
const FAILURE_DETECTION_TIMEOUT_MS = 180_000;
const POLL_INTERVAL_MS = 250;

/** Sends JMX requests to one node on a temporary client. @throws ManagementError if the node does not respond. */
async function callJmx<const Requests extends readonly JmxRequest<unknown>[]>(
  { managementUrl }: TestNode,
  requests: Requests,
  { timeoutMs = TIMEOUT_MS }: { readonly timeoutMs?: number } = {},
): Promise<JmxResults<Requests>> {
  const client = createManagementClient({ url: managementUrl, timeoutMs });
  try {
    return await client.request(...requests);
  } finally {
    await client.close();
  }
}

function storageServiceCall(operation: string, parameters: readonly unknown[] = []): JmxRequest<unknown> {
  return jmxExec(STORAGE_SERVICE, { operation, parameters }, z.unknown());
}

/** Reads a node's mode and its view of the cluster. @throws ManagementError on timeout. */
export async function readNodeState(node: TestNode) {
  const request = jmxRead(STORAGE_SERVICE, {
    OperationMode: z.string(),
    NativeTransportRunning: z.boolean(),
    LiveNodes: z.array(z.string()),
    /**
     * The cluster members, by IP address. `LiveNodes` is not a substitute, because it can list a peer that is not yet
     * known as a member.
     */
    EndpointToHostId: z.record(z.string(), z.string()),
  });
  const [nodeState] = await callJmx(node, [request], { timeoutMs: STATE_TIMEOUT_MS });
  return nodeState;
}

/** Returns the addresses of the peers that a node sees as down. */
export async function readUnreachablePeers(node: TestNode): Promise<readonly string[]> {
  const [{ UnreachableNodes }] = await callJmx(node, [
    jmxRead(STORAGE_SERVICE, { UnreachableNodes: z.array(z.string()) }),
  ]);
  return UnreachableNodes;
}

/** Waits until every node in `by` sees all the given nodes as down. @throws Error on timeout. */
export async function waitUntilSeenDown(
  nodes: readonly TestNode[],
  { by }: { by: readonly TestNode[] },
): Promise<void> {
  await waitWhile({ timeoutMs: FAILURE_DETECTION_TIMEOUT_MS, intervalMs: POLL_INTERVAL_MS }, async () => {
    const views = await Promise.all(by.map(readUnreachablePeers));
    if (views.every((view) => nodes.every(({ address }) => view.includes(address)))) return undefined;
    return `the nodes were not marked down within ${FAILURE_DETECTION_TIMEOUT_MS} ms`;
  });
}

/** Counts the peers for which a node has pending hints. */
export async function countPendingHints(node: TestNode): Promise<number> {
  const [{ PendingHints }] = await callJmx(node, [jmxRead(HINTS_SERVICE, { PendingHints: z.array(z.unknown()) })]);
  return PendingHints.length;
}

/** Disables hinted handoff on a node and deletes its hints. */
export async function disableHints(node: TestNode): Promise<void> {
  await callJmx(node, [
    jmxWrite(STORAGE_PROXY, 'HintedHandoffEnabled', false),
    jmxExec(HINTS_SERVICE, { operation: 'deleteAllHints()', parameters: [] }, z.unknown()),
  ]);
}

export async function enableHints(node: TestNode): Promise<void> {
  await callJmx(node, [jmxWrite(STORAGE_PROXY, 'HintedHandoffEnabled', true)]);
}

/** Sets a node's hint window, in ms. The node stores no more hints for a peer that has been down for longer. */
export async function setHintWindow(node: TestNode, ms: number): Promise<void> {
  await callJmx(node, [jmxWrite(STORAGE_PROXY, 'MaxHintWindow', ms)]);
}

/**
 * Trips or resets a node's disk usage guardrail. Peers learn the new state within 30 seconds. A reset raises the
 * thresholds instead of removing them, because a node without thresholds stops measuring and would stay marked as full.
 */
export async function simulateFullDisk(node: TestNode, isFull: boolean): Promise<void> {
  const guardrails = 'org.apache.cassandra.db:type=Guardrails';
  const thresholds = {
    operation: 'setDataDiskUsagePercentageThreshold(int,int)',
    parameters: isFull ? [1, 2] : [98, 99],
  };
  await callJmx(node, [
    jmxWrite(guardrails, 'DataDiskUsageMaxDiskSize', isFull ? '1MiB' : '10GiB'),
    jmxExec(guardrails, thresholds, z.unknown()),
  ]);
}

/** Disables gossip and CQL on a node, which simulates an outage faster than a restart. */
export async function takeOffline(node: TestNode): Promise<void> {
  await callJmx(node, [storageServiceCall('stopNativeTransport()'), storageServiceCall('stopGossiping()')]);
}

/** Undoes `takeOffline`, without waiting until the others see the node. */
export async function bringOnline(node: TestNode): Promise<void> {
  await callJmx(node, [storageServiceCall('startGossiping()'), storageServiceCall('startNativeTransport()')]);
}

/** Permanently removes the node from the cluster. Its process keeps running. */
export async function decommission(node: TestNode): Promise<void> {
  await callJmx(node, [storageServiceCall('decommission(boolean)', [true])]);
}

/** Flushes a keyspace and runs a major compaction, which purges tombstones older than `gc_grace_seconds`. */
export async function compact(node: TestNode, keyspace: string): Promise<void> {
  await callJmx(node, [storageServiceCall('forceKeyspaceFlush(java.lang.String,[Ljava.lang.String;)', [keyspace, []])]);
  const compaction = 'forceKeyspaceCompaction(boolean,java.lang.String,[Ljava.lang.String;)';
  await callJmx(node, [storageServiceCall(compaction, [false, keyspace, []])]);
}

/** Flushes keyspaces and snapshots them into `snapshots/NAME` under each table's directory. */
export async function takeSnapshot(node: TestNode, name: string, keyspaces: readonly string[]): Promise<void> {
  await callJmx(node, [
    storageServiceCall('takeSnapshot(java.lang.String,java.util.Map,[Ljava.lang.String;)', [name, {}, keyspaces]),
  ]);
}

/** Returns which of the given accounts are in a node's own SSTables. */
export async function findAccountsInSstables(node: TestNode, emails: readonly string[]): Promise<readonly string[]> {
  await callJmx(node, [
    storageServiceCall('forceKeyspaceFlush(java.lang.String,[Ljava.lang.String;)', ['picl_claims', []]),
  ]);
  const table = 'org.apache.cassandra.db:type=Tables,keyspace=picl_claims,table=accounts';
  const storedEmails: string[] = [];
  for (const email of emails) {
    const operation = { operation: 'getSSTablesForKey(java.lang.String)', parameters: [email] };
    const [files] = await callJmx(node, [jmxExec(table, operation, z.array(z.string()))]);
    if (files.length > 0) storedEmails.push(email);
  }
  return storedEmails;
}

/**
 * Configures Cassandra's auto repair, which is initially off in a test cluster.
 * @param interval the minimum time between repairs, such as `60s`. Undefined disables auto repair.
 */
export async function scheduleRepairs(node: TestNode, interval: string | undefined): Promise<void> {
  const call = (operation: string, value: unknown) =>
    jmxExec('org.apache.cassandra.db:type=AutoRepairService', { operation, parameters: ['full', value] }, z.unknown());
  await callJmx(node, [
    call('setRepairMinInterval', interval ?? '3d'),
    call('setAutoRepairEnabled', interval !== undefined),
  ]);
}

/** Toggles Cassandra's automatic Paxos repair, which completes uncommitted LWTs every few minutes. */
export async function setPaxosAutoRepair(node: TestNode, enabled: boolean): Promise<void> {
  await callJmx(node, [jmxWrite(STORAGE_SERVICE, 'PaxosAutoRepairsEnabled', enabled)]);
}
