/**
 * Cross-region VPC peering and its routes. A subnet's kind is the service that it hosts, such as `ring` for Cassandra.
 */

import { ReferenceStrength, Stack } from 'aws-cdk-lib';
import { CfnRoute, CfnVPCPeeringConnection } from 'aws-cdk-lib/aws-ec2';
import { Construct } from 'constructs';
import type { SubnetKind } from '../../regions/network-plan.ts';
import type { Region } from '../../regions/schema.ts';
import type { RegionNetwork } from './region-network.ts';
import { kindCidr } from './subnets.ts';

/**
 * The subnet kinds that communicate across regions, as [client, server]. Cassandra nodes connect between all regions.
 * Other clients call the primary region only for services that their region lacks. Each pair needs routes in both
 * directions.
 */
const CROSS_REGION_FLOWS: readonly (readonly [SubnetKind, SubnetKind])[] = [
  /** Cassandra replication. */
  ['ring', 'ring'],
  /** Log routers write to OpenSearch in the primary region. */
  ['logRouter', 'search'],
  /** The tie-breaking Cassandra node in the third region has no local log routers. */
  ['ring', 'logRouter'],
  /** During load tests, dbwriters send email to the mail sink (a test inbox) in the load generators' subnets. */
  ['dbwriter', 'generator'],
];

/** With MySQL, either region may have the writer, and the other region then sends commands to its dbwriters. */
const MYSQL_ROUTES: readonly (readonly [SubnetKind, SubnetKind])[] = [
  ['webhead', 'dbwriter'],
  ['dbwriter', 'webhead'],
  ['tokenserver', 'dbwriter'],
  ['dbwriter', 'tokenserver'],
];

/** One side of a peering connection. */
export interface PeeringSide {
  readonly region: Region;
  readonly network: RegionNetwork;
  /** Whether this is the primary region, which hosts the environment's shared resources. */
  readonly primary: boolean;
}

/**
 * Peers the VPC of the local region (`local`) with that of a remote region (`peer`). Both VPCs are in one account, so
 * the request is accepted automatically. The remote VPC ID is read from its stack at deploy time.
 * Resources: a peering connection. No custom resource is needed.
 */
export function connectRegions(
  scope: Construct,
  id: string,
  { local, peer }: { local: PeeringSide; peer: PeeringSide },
) {
  return new CfnVPCPeeringConnection(scope, id, {
    vpcId: local.network.vpcId,
    peerRegion: peer.region.name,
    peerVpcId: Stack.consumeReference(peer.network.vpcId, ReferenceStrength.WEAK),
    tags: [{ key: 'Name', value: `${local.region.name} to ${peer.region.name}` }],
  }).attrId;
}

export interface PeerRoutesProps {
  readonly local: PeeringSide;
  readonly peer: PeeringSide;
  readonly connectionId: string;
}

/**
 * The routes from one region to a peer.
 * Resources: a route in each local route table for each remote subnet kind that it communicates with.
 */
export class PeerRoutes extends Construct {
  constructor(scope: Construct, id: string, { local, peer, connectionId }: PeerRoutesProps) {
    super(scope, id);
    const haveMysql = local.network.hasSubnets('mysql') && peer.network.hasSubnets('mysql');
    for (const [localKind, remoteKind] of [...routedPairs(local, peer), ...(haveMysql ? MYSQL_ROUTES : [])]) {
      const routeScope = new Construct(this, `${localKind}To${remoteKind}`);
      for (const { suffix, routeTableId } of local.network.routeTablesOf(localKind)) {
        new CfnRoute(routeScope, `Route${suffix}`, {
          routeTableId,
          destinationCidrBlock: kindCidr(peer.region, remoteKind),
          vpcPeeringConnectionId: connectionId,
        });
      }
    }
  }
}

/** Returns the [local, remote] subnet kinds that need a route, for outgoing requests and for return traffic. */
function routedPairs(local: PeeringSide, remote: PeeringSide): (readonly [SubnetKind, SubnetKind])[] {
  return CROSS_REGION_FLOWS.flatMap(([client, server]): (readonly [SubnetKind, SubnetKind])[] => {
    if (client === server)
      return local.network.hasSubnets(client) && remote.network.hasSubnets(client) ? [[client, server]] : [];
    const outgoing = isServedBy(local, remote, client, server) ? [[client, server] as const] : [];
    const returning = isServedBy(remote, local, client, server) ? [[server, client] as const] : [];
    return [...outgoing, ...returning];
  });
}

/**
 * Whether the client region lacks the service and therefore uses it in the server region, which must be the
 * primary.
 */
function isServedBy(client: PeeringSide, server: PeeringSide, clientKind: SubnetKind, serverKind: SubnetKind): boolean {
  const { network } = client;
  if (!server.primary || !server.network.hasSubnets(serverKind)) return false;
  return network.hasSubnets(clientKind) && !network.hasSubnets(serverKind);
}
