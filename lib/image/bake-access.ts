/** Network access for the Image Builder instances that build (bake) AMIs. */

import { Construct } from 'constructs';
import { HTTP_PORT, HTTPS_PORT } from '../model/ports.ts';
import { allow, INTERNET, SecurityGroup } from '../network/security-group.ts';

export interface BakeAccessProps {
  readonly vpcId: string;
  /**
   * The security group of the VPC's interface endpoints. If endpoints exist, AWS service names resolve to them.
   * @default - the VPC has no endpoints
   */
  readonly endpoints?: SecurityGroup;
}

/**
 * Resources: a security group that allows outbound HTTPS, and HTTP for Ubuntu's signed packages. It allows no inbound
 * traffic.
 */
export class BakeAccess extends Construct {
  readonly securityGroupId: string;

  constructor(scope: Construct, id: string, { vpcId, endpoints }: BakeAccessProps) {
    super(scope, id);
    const buildGroup = new SecurityGroup(this, 'BakingGroup', { vpcId, name: 'machines that bake images' });
    // Build instances call AWS APIs and download OS packages, Node and Cassandra. `reason` is the rule's description.
    allow(this, 'Https', {
      from: buildGroup,
      to: INTERNET,
      port: HTTPS_PORT,
      reason: 'AWS API calls, and downloads of OS packages, Node and Cassandra',
    });
    allow(this, 'Http', {
      from: buildGroup,
      to: INTERNET,
      port: HTTP_PORT,
      reason: 'downloads of signed OS packages',
    });
    if (endpoints !== undefined) {
      allow(this, 'Endpoints', {
        from: buildGroup,
        to: endpoints,
        port: HTTPS_PORT,
        reason: 'Image Builder runs its steps',
      });
    }
    this.securityGroupId = buildGroup.groupId;
  }
}
