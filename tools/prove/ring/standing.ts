/** Polls test cluster nodes until they reach a given state. */

import { setTimeout as sleep } from 'node:timers/promises';
import { ManagementError } from '../../../app/cassandra-node/management/client.ts';
import { stateOf } from './management.ts';
import type { RingNode } from './plan.ts';

const POLL_MS = 250;

/** Reads a node's state, or returns undefined if it does not respond. */
async function standingOf(node: RingNode) {
  try {
    return await stateOf(node);
  } catch (error) {
    if (error instanceof ManagementError) return undefined;
    throw error;
  }
}

interface WaitOptions {
  readonly msMax: number;
  /** Called between polls. Throw from it to abort the wait. */
  readonly stillWorthIt?: () => void;
}

/** Waits until a node serves clients. @throws Error with the node's mode on timeout. */
export async function waitUntilServing(node: RingNode, { msMax, stillWorthIt }: WaitOptions): Promise<void> {
  const deadline = Date.now() + msMax;
  for (;;) {
    const standing = await standingOf(node);
    if (standing?.OperationMode === 'NORMAL' && standing.NativeTransportRunning) return;
    stillWorthIt?.();
    if (Date.now() > deadline) {
      throw new Error(`${node.name} must serve within ${msMax} ms, got ${standing?.OperationMode ?? 'no response'}`);
    }
    await sleep(POLL_MS);
  }
}

/**
 * Waits until the nodes all see each other as live members. Membership matters, because a node rejects a schema that
 * names a data center in which it knows no member.
 * @throws Error that lists the missing peers of each node.
 */
export async function waitUntilTogether(
  nodes: readonly RingNode[],
  { msMax, stillWorthIt }: WaitOptions,
): Promise<void> {
  const deadline = Date.now() + msMax;
  for (;;) {
    const faults = await Promise.all(nodes.map((node) => unseenBy(node, nodes)));
    const found = faults.filter((fault) => fault !== undefined);
    if (found.length === 0) return;
    stillWorthIt?.();
    if (Date.now() > deadline) throw new Error(`not all nodes are up after ${msMax} ms: ${found.join('; ')}`);
    await sleep(POLL_MS);
  }
}

async function unseenBy(node: RingNode, nodes: readonly RingNode[]): Promise<string | undefined> {
  const standing = await standingOf(node);
  if (standing === undefined) return `${node.name} does not respond`;
  if (!standing.NativeTransportRunning) return `${node.name} is not serving CQL`;
  const { LiveNodes: alive, EndpointToHostId: members } = standing;
  const unseen = nodes.filter(({ address }) => !alive.includes(address) || !Object.hasOwn(members, address));
  if (unseen.length === 0) return undefined;
  return `${node.name} does not see ${unseen.map(({ name }) => name).join(', ')}`;
}
