/**
 * JMX reads of a node's view of itself and the cluster. Cassandra serves them from memory, so they never wait for a
 * node that is down.
 */

import * as z from 'zod';
import { jmxRead } from '../management/client.ts';

/** Upper bound on the cluster size across all regions, far above any planned size. */
const NODES_MAX = 256;
const addresses = z.array(z.string()).max(NODES_MAX);

/** Cassandra's own state, as it reports it. */
export const localStateRequest = jmxRead('org.apache.cassandra.db:type=StorageService', {
  OperationMode: z.string(),
  Joined: z.boolean(),
  GossipRunning: z.boolean(),
  NativeTransportRunning: z.boolean(),
  LocalHostId: z.string(),
  ReleaseVersion: z.string(),
  LiveNodes: addresses,
  UnreachableNodes: addresses,
  JoiningNodes: addresses,
  LeavingNodes: addresses,
  MovingNodes: addresses,
});
export type LocalNodeState = z.infer<typeof localStateRequest.resultSchema>;

/** Whether the node has joined and is gossiping, so that peers send it writes. */
export function isMember({ OperationMode, Joined, GossipRunning }: LocalNodeState): boolean {
  return OperationMode === 'NORMAL' && Joined && GossipRunning;
}

/** Gossip state of every node, including nodes that left the cluster days ago. */
export const gossipRequest = jmxRead('org.apache.cassandra.net:type=FailureDetector', {
  AllEndpointStates: z.string().transform(parseGossipStates),
});
type GossipStates = z.infer<typeof gossipRequest.resultSchema>['AllEndpointStates'];

/** Gossip states by address, then by name, for example `DC` or `SCHEMA`. */
function parseGossipStates(text: string): ReadonlyMap<string, ReadonlyMap<string, string>> {
  const nodes = new Map<string, Map<string, string>>();
  let states = new Map<string, string>();
  for (const line of text.split('\n')) {
    // A node is a line `NAME/ADDRESS`, where the name may be empty; its states follow as `  STATE:VERSION:VALUE`.
    const address = /^\S*\/(\S+)$/.exec(line)?.[1];
    if (address !== undefined) {
      states = new Map();
      nodes.set(address, states);
    }
    const [, state, value] = /^ {2}([A-Z_]+):\d+:(.*)$/.exec(line) ?? [];
    if (state !== undefined && value !== undefined) states.set(state, value);
  }
  return nodes;
}

/** Returns the members that are down. Excludes removed nodes, which Cassandra lists as unreachable for three days. */
export function findDownNodes(localState: LocalNodeState, gossipStates: GossipStates): readonly string[] {
  const hasLeft = (address: string) => {
    const states = gossipStates.get(address);
    return /^(?:LEFT|removed)\b/.test(states?.get('STATUS_WITH_PORT') ?? states?.get('STATUS') ?? '');
  };
  return localState.UnreachableNodes.filter((address) => !hasLeft(address));
}

/**
 * States by data center and address, as in `nodetool status`: U (up) or D (down), then N (normal), L (leaving), J
 * (joining) or M (moving).
 */
export type NodeStates = Readonly<Record<string, Readonly<Record<string, string>>>>;

/** Returns the state of every cluster member. */
export function nodeStates(localState: LocalNodeState, gossipStates: GossipStates): NodeStates {
  const states: Record<string, Record<string, string>> = {};
  const add = (address: string, letter: 'U' | 'D') => {
    const dataCentre = gossipStates.get(address)?.get('DC') ?? 'unknown';
    states[dataCentre] ??= {};
    states[dataCentre][address] = letter + membershipLetter(localState, address);
  };
  for (const address of localState.LiveNodes) add(address, 'U');
  for (const address of findDownNodes(localState, gossipStates)) add(address, 'D');
  return states;
}

function membershipLetter({ JoiningNodes, LeavingNodes, MovingNodes }: LocalNodeState, address: string): string {
  if (JoiningNodes.includes(address)) return 'J';
  if (LeavingNodes.includes(address)) return 'L';
  return MovingNodes.includes(address) ? 'M' : 'N';
}

/** Groups live nodes by schema version. A single group means that the schema is in agreement. */
export function schemaVersions(
  localState: LocalNodeState,
  gossipStates: GossipStates,
): Readonly<Record<string, readonly string[]>> {
  const versions: Record<string, string[]> = {};
  for (const address of localState.LiveNodes) {
    const version = gossipStates.get(address)?.get('SCHEMA') ?? 'unknown';
    versions[version] ??= [];
    versions[version].push(address);
  }
  return versions;
}
