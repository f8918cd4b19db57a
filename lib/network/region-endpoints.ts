/** Creates a region's VPC endpoints from the table in `endpoints.ts`. */

import { CfnVPCEndpoint } from 'aws-cdk-lib/aws-ec2';
import { Construct } from 'constructs';
import { isWitness } from '../../regions/derived.ts';
import type { SubnetKind } from '../../regions/network-plan.ts';
import type { Environment, Region } from '../../regions/schema.ts';
import { endpointsOf, endpointZones } from '../model/endpoints.ts';
import { logArchiveName } from '../model/names.ts';
import { allowedTo, policy } from '../model/policy.ts';
import type { RegionNetwork } from './region-network.ts';
import { SecurityGroup } from './security-group.ts';

export interface RegionEndpointsProps {
  readonly environment: Environment;
  readonly region: Region;
  readonly network: RegionNetwork;
  /** Whether to place interface endpoints in all zones, or in one or two that the others share. */
  readonly zones: 'one' | 'two' | 'all';
}

/** The subnet kinds whose instances write to S3. */
const S3_KINDS: readonly SubnetKind[] = ['logRouter'];

/**
 * Gives a region's instances private access to AWS APIs.
 * Resources: the interface endpoints, a shared security group, and an S3 gateway endpoint if there is a log archive.
 * Failure behavior: if the endpoints are in one zone and it fails, new instances in all zones cannot read their
 * secrets. Running instances keep working.
 */
export class RegionEndpoints extends Construct {
  readonly securityGroup: SecurityGroup;

  constructor(scope: Construct, id: string, { environment, region, network, zones }: RegionEndpointsProps) {
    super(scope, id);
    this.securityGroup = new SecurityGroup(this, 'SecurityGroup', { vpcId: network.vpcId, name: 'endpoints of AWS' });
    const isWitnessRegion = isWitness(environment, region);
    for (const { service, kind, roles } of endpointsOf(environment)) {
      // The witness region runs only one tie-breaking Cassandra node (`ring-node`), so it needs fewer endpoints.
      if (isWitnessRegion && !roles.includes('ring-node')) continue;
      // Only environments that keep data have a log archive.
      if (kind === 'Gateway' && !environment.keepsData) continue;
      const subnetIds = endpointZones(service, region, zones).map((zone) => network.subnetId('endpoint', zone));
      new CfnVPCEndpoint(this, service, {
        vpcId: network.vpcId,
        serviceName: `com.amazonaws.${region.name}.${service}`,
        vpcEndpointType: kind,
        policyDocument: endpointPolicy(service, environment, region),
        ...(kind === 'Gateway'
          ? {
              routeTableIds: S3_KINDS.flatMap((subnetKind) =>
                network.routeTablesOf(subnetKind).map(({ routeTableId }) => routeTableId),
              ),
            }
          : { subnetIds, securityGroupIds: [this.securityGroup.groupId], privateDnsEnabled: true }),
      });
    }
  }
}

/**
 * Admits only the account's own principals, so that an attacker on an instance cannot use credentials of another
 * account to send data there. The instance roles already limit actions and resources.
 */
function endpointPolicy(service: string, environment: Environment, region: Region) {
  const ownAccount = { StringEquals: { 'aws:PrincipalAccount': environment.account } };
  // No condition on the resource's account: bakes and Run Command use SSM documents that belong to AWS.
  if (service !== 's3') return policy([allowedTo('*', ['*'], ['*'], ownAccount)]);
  // Only log routers have a route to this endpoint. They download nothing, not even updates of the SSM agent.
  const archive = `arn:aws:s3:::${logArchiveName(environment, region)}/*`;
  return policy([allowedTo('*', ['s3:PutObject'], [archive], ownAccount)]);
}
