/** Reads a node's status over JMX. Operator commands such as `cluster init` poll it. */

import * as z from 'zod';
import { jmxExec, jmxRead, type ManagementClient } from '../management/client.ts';
import { findDownNodes, gossipRequest, localStateRequest, schemaVersions } from './node-view.ts';

const addresses = z.array(z.string()).readonly();

/** A node's view of itself and its peers. */
export const nodeStatus = z
  .object({
    name: z.string(),
    hostId: z.string(),
    /** NORMAL once the node has joined the cluster. */
    operationMode: z.string(),
    /** Addresses of the nodes that this node sees as up, including itself. */
    live: addresses,
    unreachable: addresses,
    /** Downtime of each unreachable node by address, capped at this node's uptime. */
    awayMs: z.record(z.string(), z.number()).readonly(),
    joining: addresses,
    /** Addresses of all cluster members, up or down. */
    members: addresses,
    /** Host IDs by address. */
    hostIds: z.record(z.string(), z.string()).readonly(),
    /** All keyspaces, including the system keyspaces. */
    keyspaces: z.array(z.string()).readonly(),
    /** Addresses of live nodes by schema version. A single entry means agreement. */
    schemaVersions: z.record(z.string(), addresses).readonly(),
    nativeTransport: z.boolean(),
    releaseVersion: z.string(),
  })
  .readonly();
export type NodeStatus = z.infer<typeof nodeStatus>;

const membershipRequest = jmxRead('org.apache.cassandra.db:type=StorageService', {
  EndpointToHostId: z.record(z.string(), z.string()),
  Keyspaces: z.array(z.string()),
});

/** @throws ManagementError if Cassandra does not respond. */
export async function readStatus(management: ManagementClient, name: string): Promise<NodeStatus> {
  const [localState, { AllEndpointStates: gossipStates }, { EndpointToHostId: hostIds, Keyspaces: keyspaces }] =
    await management.request(localStateRequest, gossipRequest, membershipRequest);
  const unreachable = findDownNodes(localState, gossipStates);
  return {
    name,
    hostId: localState.LocalHostId,
    operationMode: localState.OperationMode,
    live: localState.LiveNodes,
    unreachable,
    awayMs: await readDowntimes(management, unreachable),
    joining: localState.JoiningNodes,
    members: Object.keys(hostIds),
    hostIds,
    keyspaces,
    schemaVersions: schemaVersions(localState, gossipStates),
    nativeTransport: localState.NativeTransportRunning,
    releaseVersion: localState.ReleaseVersion,
  };
}

async function readDowntimes(
  management: ManagementClient,
  addresses: readonly string[],
): Promise<Readonly<Record<string, number>>> {
  if (addresses.length === 0) return {};
  const downtimes = await management.request(
    ...addresses.map((address) =>
      jmxExec(
        'org.apache.cassandra.net:type=Gossiper',
        { operation: 'getEndpointDowntime', parameters: [address] },
        z.number(),
      ),
    ),
  );
  return Object.fromEntries(addresses.map((address, index) => [address, downtimes[index] ?? 0]));
}
