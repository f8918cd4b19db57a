/** The load generator instances for load tests. */

import { Construct } from 'constructs';
import type { Environment, Region, TwoRegions } from '../../regions/schema.ts';
import { acknowledge } from '../acknowledge.ts';
import { createInstanceGroup } from '../instance/instance-group.ts';
import type { StartImage } from '../model/image/start-image.ts';
import { HTTPS_PORT } from '../model/ports.ts';
import type { RegionNetwork } from '../network/region-network.ts';
import { allow, INTERNET, SecurityGroup } from '../network/security-group.ts';
import { readsSecrets } from '../services/reads-secrets.ts';

export interface GeneratorsProps {
  readonly environment: Environment;
  /** The primary region. */
  readonly region: Region;
  readonly network: RegionNetwork;
  /** The security group of the VPC interface endpoints. */
  readonly endpoints: SecurityGroup;
  readonly image: StartImage;
  readonly size: NonNullable<TwoRegions['generators']>;
}

/**
 * Stateless load generators that call the public endpoints as real clients do. An operator scales the group up for a
 * test, and a deploy does not replace running instances.
 * Resources: an initially empty Auto Scaling group, a launch template, an IAM role and a security group.
 * Failure behavior: a failed generator is replaced, but its share of the test is lost.
 */
export class Generators extends Construct {
  /** The instances' security group. */
  readonly instanceSecurityGroup: SecurityGroup;

  constructor(scope: Construct, id: string, props: GeneratorsProps) {
    super(scope, id);
    const { environment, region, network, endpoints, image, size } = props;
    this.instanceSecurityGroup = new SecurityGroup(this, 'SecurityGroup', {
      vpcId: network.vpcId,
      name: 'generator machines',
    });
    const from = this.instanceSecurityGroup;
    allow(this, 'ToInternet', {
      from,
      to: INTERNET,
      port: HTTPS_PORT,
      reason: 'load test requests to the public endpoints',
    });
    allow(this, 'ToEndpoints', { from, to: endpoints, port: HTTPS_PORT, reason: 'SSM sessions' });
    const group = createInstanceGroup(this, 'Machines', {
      environment,
      role: 'generator',
      name: `generators of ${environment.name} in ${region.name}`,
      // Generators use this key to sign assertions for simulated users.
      statements: [readsSecrets(environment, region, ['loadtest-key/private'])],
      // Operators may open SSM sessions.
      sessions: true,
      image,
      instanceType: size.instanceType,
      securityGroup: this.instanceSecurityGroup,
      subnetIds: network.subnetIds('generator'),
      files: [],
      machinesMin: 0,
      machinesMax: size.machinesMax,
    });
    acknowledge(group, {
      'AwsSolutions-AS3': 'The operator who runs a load test scales the group up and monitors it.',
    });
  }
}
