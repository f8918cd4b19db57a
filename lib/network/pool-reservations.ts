/** Reserves the fixed IP addresses in a region's subnets. */

import { CfnSubnetCidrReservation } from 'aws-cdk-lib/aws-ec2';
import { Construct } from 'constructs';
import { balancersCidr, ringNodesCidr, type SubnetKind, subnetCidr } from '../../regions/network-plan.ts';
import type { Region } from '../../regions/schema.ts';
import { acknowledge } from '../acknowledge.ts';
import type { RegionNetwork } from './region-network.ts';

/**
 * The subnets whose load balancers have fixed IP addresses: those for Cassandra (`ring`), log routers and load
 * generators.
 */
const KINDS_WITH_LOAD_BALANCERS: readonly SubnetKind[] = ['ring', 'logRouter', 'generator'];

export interface PoolReservationsProps {
  readonly network: RegionNetwork;
  readonly region: Region;
}

/**
 * Prevents AWS from assigning fixed addresses to other instances.
 * Resources: subnet CIDR reservations for load balancers and Cassandra nodes.
 * Not verified on AWS: a fixed address inside a reservation. Cassandra's certificates and seeds need fixed addresses.
 */
export class PoolReservations extends Construct {
  constructor(scope: Construct, id: string, { network, region }: PoolReservationsProps) {
    super(scope, id);
    acknowledge(this, {
      'CloudFormation-Validate::F3006':
        "The CDK's list of resource types is outdated for some regions. CloudFormation's schemas have this type in all of them.",
    });
    for (const kind of KINDS_WITH_LOAD_BALANCERS.filter((candidate) => network.hasSubnets(candidate))) {
      const kindScope = new Construct(this, kind);
      for (const zone of region.zones) {
        const subnetId = network.subnetId(kind, zone);
        const subnet = subnetCidr(region.cidr, { kind, slot: zone.slot });
        const reserve = (purpose: string, cidr: string) =>
          new CfnSubnetCidrReservation(kindScope, `${purpose}OfSlot${zone.slot}`, {
            subnetId,
            cidr,
            reservationType: 'explicit',
            description: `literal addresses: ${purpose}`,
          });
        reserve('Balancers', balancersCidr(subnet));
        if (kind === 'ring') reserve('RingNodes', ringNodesCidr(subnet));
      }
    }
  }
}
