/** A ring node's own view, read once: `cluster init` waits for it. */

import * as z from 'zod';
import { executes, type ManagementClient, reads } from '../management/client.ts';
import { awayNodes, gossip, ownState, schemaVersions } from './node-view.ts';

const addresses = z.array(z.string()).readonly();

/** What a ring node says of itself and of the others. */
export const nodeStatus = z
  .object({
    name: z.string(),
    hostId: z.string(),
    /** NORMAL, once the node is a member of the ring and serves. */
    operationMode: z.string(),
    /** Addresses of the nodes that it sees up, its own among them. */
    live: addresses,
    unreachable: addresses,
    /** For how long it has not heard of each unreachable node, in ms, by address; at most since its own start. */
    awayMs: z.record(z.string(), z.number()).readonly(),
    joining: addresses,
    /** Addresses of all members of the ring, up or down. */
    members: addresses,
    /** Of all members, by address. Older releases do not say. */
    hostIds: z.record(z.string(), z.string()).readonly().optional(),
    /** All keyspaces, also Cassandra's own. */
    keyspaces: z.array(z.string()).readonly(),
    /** Addresses of live nodes by their version: one version is agreement. */
    schemaVersions: z.record(z.string(), addresses).readonly(),
    nativeTransport: z.boolean(),
    releaseVersion: z.string(),
  })
  .readonly();
export type NodeStatus = z.infer<typeof nodeStatus>;

const ring = reads('org.apache.cassandra.db:type=StorageService', {
  EndpointToHostId: z.record(z.string(), z.string()),
  Keyspaces: z.array(z.string()),
});

/** @throws ManagementError, as long as Cassandra does not answer. */
export async function readStatus(management: ManagementClient, name: string): Promise<NodeStatus> {
  const [own, { AllEndpointStates: gossiped }, { EndpointToHostId: hostIds, Keyspaces: keyspaces }] =
    await management.ask(ownState, gossip, ring);
  const unreachable = awayNodes(own, gossiped);
  return {
    name,
    hostId: own.LocalHostId,
    operationMode: own.OperationMode,
    live: own.LiveNodes,
    unreachable,
    awayMs: await timesAway(management, unreachable),
    joining: own.JoiningNodes,
    members: Object.keys(hostIds),
    hostIds,
    keyspaces,
    schemaVersions: schemaVersions(own, gossiped),
    nativeTransport: own.NativeTransportRunning,
    releaseVersion: own.ReleaseVersion,
  };
}

async function timesAway(
  management: ManagementClient,
  addresses: readonly string[],
): Promise<Readonly<Record<string, number>>> {
  if (addresses.length === 0) return {};
  const times = await management.ask(
    ...addresses.map((address) =>
      executes(
        'org.apache.cassandra.net:type=Gossiper',
        { operation: 'getEndpointDowntime', parameters: [address] },
        z.number(),
      ),
    ),
  );
  return Object.fromEntries(addresses.map((address, index) => [address, times[index] ?? 0]));
}
