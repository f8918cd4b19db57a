/**
 * Finds the VPC endpoint and security group that GuardDuty creates automatically to monitor instances. They belong to
 * no stack, outlive the instances and block deletion of the VPC.
 */

import type { EC2Client } from '@aws-sdk/client-ec2';
import { timeoutOptions } from '../../app/platform/aws/aws.ts';

const ENDPOINT_SERVICE = /\.guardduty-data(-fips)?$/;
const GROUP_PREFIX = 'GuardDutyManagedSecurityGroup-';

export interface GuardDutyResources {
  readonly endpointIds: readonly string[];
  readonly groupIds: readonly string[];
}

export async function findGuardDutyResources(client: EC2Client, vpcId: string): Promise<GuardDutyResources> {
  const { DescribeSecurityGroupsCommand, DescribeVpcEndpointsCommand } = (await import('@aws-sdk/client-ec2')).default;
  const vpcFilter = { Filters: [{ Name: 'vpc-id', Values: [vpcId] }] };
  const [{ VpcEndpoints: endpoints = [] }, { SecurityGroups: groups = [] }] = await Promise.all([
    client.send(new DescribeVpcEndpointsCommand(vpcFilter), timeoutOptions()),
    client.send(new DescribeSecurityGroupsCommand(vpcFilter), timeoutOptions()),
  ]);
  return {
    endpointIds: endpoints
      .filter(
        ({ ServiceName: service = '', State: state }) => ENDPOINT_SERVICE.test(service) && String(state) !== 'deleted',
      )
      .map(({ VpcEndpointId: id = '' }) => id),
    groupIds: groups
      .filter(({ GroupName: name = '' }) => name.startsWith(GROUP_PREFIX))
      .map(({ GroupId: id = '' }) => id),
  };
}
