/** Polls test cluster nodes until they reach a given state. */

import { ManagementError } from '../../../app/cassandra/node/management/client.ts';
import { waitWhile } from '../../waiting.ts';
import { readNodeState } from './management.ts';
import type { TestNode } from './plan.ts';

const POLL_INTERVAL_MS = 250;

/** Reads a node's state, or returns undefined if it does not respond. */
async function tryReadState(node: TestNode) {
  try {
    return await readNodeState(node);
  } catch (error) {
    if (error instanceof ManagementError) return undefined;
    throw error;
  }
}

interface WaitOptions {
  readonly timeoutMs: number;
  /** Called between polls. Throw from it to abort the wait. */
  readonly throwIfAborted?: () => void;
}

/** Waits until a node serves clients. @throws Error with the node's mode on timeout. */
export async function waitUntilServing(node: TestNode, { timeoutMs, throwIfAborted }: WaitOptions): Promise<void> {
  await waitWhile({ timeoutMs, intervalMs: POLL_INTERVAL_MS }, async () => {
    const state = await tryReadState(node);
    if (state?.OperationMode === 'NORMAL' && state.NativeTransportRunning) return undefined;
    throwIfAborted?.();
    return `${node.name} must serve within ${timeoutMs} ms, got ${state?.OperationMode ?? 'no response'}`;
  });
}

/**
 * Waits until the nodes all see each other as live members. Membership matters, because a node rejects a schema that
 * names a data center in which it knows no member.
 * @throws Error that lists the missing peers of each node.
 */
export async function waitForGossip(
  nodes: readonly TestNode[],
  { timeoutMs, throwIfAborted }: WaitOptions,
): Promise<void> {
  await waitWhile({ timeoutMs, intervalMs: POLL_INTERVAL_MS }, async () => {
    const results = await Promise.all(nodes.map((node) => findGossipProblem(node, nodes)));
    const failures = results.filter((problem) => problem !== undefined);
    if (failures.length === 0) return undefined;
    throwIfAborted?.();
    return `not all nodes are up after ${timeoutMs} ms: ${failures.join('; ')}`;
  });
}

async function findGossipProblem(node: TestNode, nodes: readonly TestNode[]): Promise<string | undefined> {
  const state = await tryReadState(node);
  if (state === undefined) return `${node.name} does not respond`;
  if (!state.NativeTransportRunning) return `${node.name} is not serving CQL`;
  const { LiveNodes: alive, EndpointToHostId: members } = state;
  const missingPeers = nodes.filter(({ address }) => !alive.includes(address) || !Object.hasOwn(members, address));
  if (missingPeers.length === 0) return undefined;
  return `${node.name} does not see ${missingPeers.map(({ name }) => name).join(', ')}`;
}
