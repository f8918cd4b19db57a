/** Fixtures for the AWS emulation tests: one instance with its role and VPC. */

import type { AssembledStack, Properties } from '../../../../cli/topology/assembly.ts';
import type { InstanceManager, NetworkInterface, RunningInstance } from '../../../../tools/rehearse/types.ts';
import { createResourceRegistry, type WritableRegistry } from '../../../../tools/trial/resource-registry.ts';

export const ACCOUNT = '222222222222';
export const REGION = 'us-east-1';

export const LINK: NetworkInterface = {
  region: REGION,
  subnetId: 'subnet-1',
  address: '127.0.0.1',
  macAddress: '02:00:00:fa:fb:bb',
  securityGroupIds: ['sg-1', 'sg-2'],
  isPublic: false,
};

export const MACHINE: RunningInstance = {
  name: 'ring-1',
  instanceId: 'i-57e97bc9a8490aed2',
  region: REGION,
  zone: 'us-east-1a',
  role: 'ring-node',
  links: [LINK],
  userData: '#!/bin/sh\ntrue\n',
  roleName: 'ring-1-role',
  pid: undefined,
};

export function machinesWith(run: InstanceManager['run'] = async () => ({ code: 0, stdout: '', stderr: '' })) {
  return { running: [MACHINE], run };
}

/** @param resources each resource's type and properties, keyed by physical ID. */
export function registryWith(
  resources: Readonly<Record<string, Properties & { readonly type: string }>>,
  stackName = `loadtest-${REGION}-data`,
): WritableRegistry {
  const registry = createResourceRegistry();
  const stack = { name: stackName, region: REGION, account: ACCOUNT } as AssembledStack;
  for (const [physicalId, { type, ...declared }] of Object.entries(resources)) {
    const id = physicalId.replaceAll(/\W/g, '');
    registry.add({ stack, id, resource: { Type: type }, coverage: 'made', physicalId, attributes: {}, declared });
  }
  return registry;
}

const SESSIONS = ['CreateControlChannel', 'CreateDataChannel', 'OpenControlChannel', 'OpenDataChannel'];
const STATEMENTS = [
  {
    Effect: 'Allow',
    Action: ['ssm:UpdateInstanceInformation', ...SESSIONS.map((one) => `ssmmessages:${one}`)],
    Resource: '*',
  },
  {
    Effect: 'Allow',
    Action: ['secretsmanager:GetSecretValue'],
    Resource: `arn:aws:secretsmanager:${REGION}:${ACCOUNT}:secret:picl-idp/loadtest/own-??????`,
  },
];

/** The instance role, which allows SSM sessions and reading one secret. */
export const ROLE = {
  [MACHINE.roleName]: {
    type: 'AWS::IAM::Role',
    Policies: [{ PolicyName: 'own', PolicyDocument: { Version: '2012-10-17', Statement: STATEMENTS } }],
  },
};

export const NETWORK = {
  'vpc-1': { type: 'AWS::EC2::VPC', CidrBlock: '10.40.0.0/16' },
  'subnet-1': { type: 'AWS::EC2::Subnet', CidrBlock: '10.40.8.0/24', VpcId: 'vpc-1' },
};
