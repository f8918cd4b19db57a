/** Tests the stateful instance construct: replacement, retention and attachment permissions. */

import { expect, test } from '@jest/globals';
import type { Stack } from 'aws-cdk-lib';
import { extractScript } from '../../../cli/topology/user-data.ts';
import { StatefulInstance, type StatefulInstanceProps } from '../../../lib/instance/stateful-instance.ts';
import { SecurityGroup } from '../../../lib/network/security-group.ts';
import { DEV, IMAGE, onlyIn, regionOf, resourcesIn, stackIn } from '../../support/construct-stack.ts';

const region = regionOf(DEV, 0);

function createInstance(options: Partial<StatefulInstanceProps>): {
  readonly machine: StatefulInstance;
  readonly stack: Stack;
} {
  const [zone] = region.zones;
  if (zone === undefined) throw new Error('dev must have one region with one zone');
  const stack = stackIn(DEV, region);
  const machine = new StatefulInstance(stack, 'Machine', {
    environment: DEV,
    region,
    zone,
    name: 'box',
    role: 'box',
    subnetId: 'subnet-1',
    image: IMAGE,
    instanceType: 't4g.small',
    securityGroups: [new SecurityGroup(stack, 'Group', { vpcId: 'vpc-1', name: 'box' })],
    settings: {
      BOX_PORT: '9000',
      BOX_MAIL_PORT: '0',
      BOX_DATA_FOLDER: '/srv/box',
      BOX_PRODUCTION: 'true',
      BOX_MAIL_SENDER: 'accounts@example.org',
    },
    statements: [],
    volumeGiB: 10,
    mountPoint: '/var/lib/picl-idp',
    replacedBy: 'deploy',
    ...options,
  });
  return { machine, stack };
}

test('a deploy terminates the old instance first, to free the volume', () => {
  const group = onlyIn(createInstance({}).stack, 'AWS::AutoScaling::AutoScalingGroup');
  expect(group.Properties).toMatchObject({ MinSize: '1', MaxSize: '1' });
  expect(group.UpdatePolicy).toMatchObject({ AutoScalingRollingUpdate: { MinInstancesInService: 0, MaxBatchSize: 1 } });
});

test('an operator-managed group starts empty and has no update policy', () => {
  const group = onlyIn(createInstance({ replacedBy: 'operators' }).stack, 'AWS::AutoScaling::AutoScalingGroup');
  expect(group.Properties).toMatchObject({ MinSize: '0', MaxSize: '1' });
  expect(group).not.toHaveProperty('UpdatePolicy');
});

test('the volume is retained on replacement, even without keepsData', () => {
  const volume = onlyIn(createInstance({}).stack, 'AWS::EC2::Volume');
  expect([volume.DeletionPolicy, volume.UpdateReplacePolicy]).toEqual(['Delete', 'Retain']);
});

test('user data identifies the Elastic IP by its tag', () => {
  const { machine, stack } = createInstance({ elasticAddress: true });
  const { Properties } = onlyIn(stack, 'AWS::EC2::EIP');
  expect(Properties.Tags).toContainEqual({ Key: 'picl-idp:elastic-address', Value: 'dev/box' });
  const { LaunchTemplateData: data } = onlyIn(stack, 'AWS::EC2::LaunchTemplate').Properties;
  expect(extractScript(data.UserData)).toContain('ATTACH_ADDRESS_ALLOCATION_TAG=picl-idp:elastic-address=dev/box\n');
  expect(data.NetworkInterfaces[0].AssociatePublicIpAddress).toBe(true);
  expect(machine.elasticAddress).toMatch(/Token/);
});

test('the role can associate only its own Elastic IP, and only with its own instance', () => {
  const { stack } = createInstance({ elasticAddress: true });
  const [{ PolicyDocument }] = onlyIn(stack, 'AWS::IAM::Role').Properties.Policies;
  const statements = PolicyDocument.Statement.filter(({ Action }: { Action: readonly string[] }) =>
    Action.includes('ec2:AssociateAddress'),
  );
  const { id: addressId } = onlyIn(stack, 'AWS::EC2::EIP');
  expect(statements).toEqual([
    expect.objectContaining({
      Resource: [
        {
          'Fn::Join': [
            '',
            ['arn:aws:ec2:us-east-1:111111111111:elastic-ip/', { 'Fn::GetAtt': [addressId, 'AllocationId'] }],
          ],
        },
      ],
    }),
    expect.objectContaining({
      Resource: ['arn:aws:ec2:us-east-1:111111111111:instance/*'],
      Condition: { StringEquals: { 'aws:ResourceTag/picl-idp:machine': 'dev/box' } },
    }),
    expect.objectContaining({ Resource: ['arn:aws:ec2:us-east-1:111111111111:network-interface/*'] }),
  ]);
});

test('without an Elastic IP, the instance has no public address and the getter throws', () => {
  const { machine, stack } = createInstance({});
  expect(() => machine.elasticAddress).toThrow('dev-us-east-1-test/Machine has no Elastic IP');
  expect(resourcesIn(stack, 'AWS::EC2::EIP')).toEqual([]);
  expect(onlyIn(stack, 'AWS::EC2::LaunchTemplate').Properties.LaunchTemplateData).not.toHaveProperty(
    'NetworkInterfaces',
  );
});

test('an invalid mount point fails synthesis', () => {
  expect(() => createInstance({ mountPoint: 'var/lib' })).toThrow(
    'ATTACH_MOUNT_POINT: got "var/lib", allowed: an absolute path',
  );
});
