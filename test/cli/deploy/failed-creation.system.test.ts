/** Clears failed stacks whose resources are in moto. Each test scripts the stack's history. */

import { CloudWatchLogs } from '@aws-sdk/client-cloudwatch-logs';
import { EC2 } from '@aws-sdk/client-ec2';
import { ElasticLoadBalancingV2 } from '@aws-sdk/client-elastic-load-balancing-v2';
import { RDS } from '@aws-sdk/client-rds';
import { S3 } from '@aws-sdk/client-s3';
import { SecretsManager } from '@aws-sdk/client-secrets-manager';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from '@jest/globals';
import { clearFailedCreation } from '../../../cli/deploy/failed-creation.ts';
import type { Resource } from '../../../cli/topology/assembly.ts';
import { MOTO_START_TIMEOUT_MS, type Moto, startMoto } from '../../../tools/moto/moto.ts';
import type { Operation } from '../../../tools/rehearse/aws/api-proxy.ts';
import { type AwsApi, startAwsApi } from '../../support/aws-api.ts';

const name = 'prod-us-east-1-data';
const region = 'us-east-1';
const STUCK = ['ROLLBACK_IN_PROGRESS', 'ROLLBACK_FAILED'];

interface Created extends Resource {
  readonly id: string | undefined;
  /** `STATUS` or `STATUS:reason`, oldest first. */
  readonly events?: readonly string[];
}

let moto: Moto;
let aws: AwsApi;
let status = '';
const operations: Record<string, Operation> = {
  'cloudformation:DeleteStack': () => ({}),
  'cloudformation:UpdateTerminationProtection': () => ({}),
  'autoscaling:UpdateAutoScalingGroup': () => ({}),
  'rds:ModifyGlobalCluster': () => ({}),
  'cloudformation:DescribeStacks': () => ({
    Stacks:
      aws.parametersOf('DeleteStack').length > 0
        ? {}
        : { member: { StackStatus: status, EnableTerminationProtection: true } },
  }),
};

beforeAll(async () => {
  moto = await startMoto({ accountId: '333333333333' });
}, MOTO_START_TIMEOUT_MS);
beforeEach(async () => {
  aws = await startAwsApi(moto, operations);
  Object.assign(process.env, aws.env);
});
afterEach(() => aws.stop());
afterAll(() => moto.stop());

/** @param states the stack's states, oldest first. */
function clear(states: readonly string[], ...created: readonly Created[]): Promise<void> {
  status = states.at(-1) ?? '';
  const resources = Object.fromEntries(
    created.map((resource, index) => [`R${index}`, { DeletionPolicy: 'RetainExceptOnCreate', ...resource }]),
  );
  const members = Object.entries({ ...resources, [name]: { id: name, events: states } }).flatMap(
    ([logicalId, { id, events = ['CREATE_COMPLETE'] }]) =>
      events.map((event) => {
        const [ResourceStatus, ResourceStatusReason = ''] = event.split(':');
        return { LogicalResourceId: logicalId, PhysicalResourceId: id, ResourceStatus, ResourceStatusReason };
      }),
  );
  operations['cloudformation:DescribeStackEvents'] = () => ({ StackEvents: { member: members.toReversed() } });
  operations['cloudformation:GetTemplate'] = () => ({ TemplateBody: JSON.stringify({ Resources: resources }) });
  return clearFailedCreation({ name, region }, () => {});
}

const stackChanges = () =>
  aws.calls
    .filter(({ service, operation }) => /^(cloudformation|autoscaling):(Update|Delete)/.test(`${service}:${operation}`))
    .map(({ operation }) => operation);
const volumeIds = async () => (await new EC2({ region }).describeVolumes({})).Volumes?.map(({ VolumeId }) => VolumeId);

async function createVolume(): Promise<Created> {
  const { VolumeId } = await new EC2({ region }).createVolume({ AvailabilityZone: 'us-east-1a', Size: 1 });
  return { Type: 'AWS::EC2::Volume', id: VolumeId };
}

function protectedGroup(instances: number): Created {
  operations['autoscaling:DescribeAutoScalingGroups'] = () => ({
    AutoScalingGroups: { member: { DesiredCapacity: instances } },
  });
  return {
    Type: 'AWS::AutoScaling::AutoScalingGroup',
    id: 'ring-1',
    Properties: { DeletionProtection: 'prevent-all-deletion' },
  };
}

test.each(['CREATE_COMPLETE', 'CREATE_COMPLETE DELETE_FAILED', 'CREATE_FAILED UPDATE_COMPLETE DELETE_FAILED'])(
  'a stack with the history %s is left alone',
  async (history) => {
    await expect(clear(history.split(' '))).rejects.toThrow('may have been in use');
    expect(stackChanges()).toEqual([]);
  },
);

test("an unstarted node's volume is deleted, but not a started node's", async () => {
  const volume = await createVolume();
  await expect(clear(STUCK, volume, protectedGroup(1))).rejects.toThrow('Nothing was deleted');
  expect(await volumeIds()).toContain(volume.id);
  await clear([...STUCK, 'DELETE_FAILED'], volume, protectedGroup(0));
  expect(await volumeIds()).not.toContain(volume.id);
  expect(stackChanges()).toEqual(['UpdateAutoScalingGroup', 'UpdateTerminationProtection', 'DeleteStack']);
  await clear(STUCK);
  expect(aws.parametersOf('DeleteStack')).toHaveLength(1);
});

test.each([
  ['ROLLBACK_COMPLETE', 'Retain'],
  ['CREATE_FAILED', 'Delete'],
])('in %s, the operator must delete a volume with the policy %s', async (state, DeletionPolicy) => {
  const volume = { ...(await createVolume()), DeletionPolicy };
  await expect(clear([state], volume)).rejects.toThrow(
    `aws ec2 delete-volume --volume-id ${volume.id} --region us-east-1`,
  );
  expect(stackChanges()).toEqual([]);
  await new EC2({ region }).deleteVolume({ VolumeId: volume.id });
  await clear([state], volume);
  expect(stackChanges()).toContain('DeleteStack');
});

test('a bucket and a secret with a value are left to the operator', async () => {
  await new S3({ region }).createBucket({ Bucket: 'archive' });
  await new SecretsManager({ region }).createSecret({ Name: 'keys', SecretString: 'value' });
  const cleared = clear(
    STUCK,
    { Type: 'AWS::S3::Bucket', id: 'archive' },
    { Type: 'AWS::SecretsManager::Secret', id: 'keys' },
  );
  await expect(cleared).rejects.toThrow(/--secret-id keys .*\n.*delete-bucket --bucket archive/);
});

test('the names of a recreated log group and of a secret scheduled for deletion become free', async () => {
  const logs = new CloudWatchLogs({ region });
  const secrets = new SecretsManager({ region });
  await logs.createLogGroup({ logGroupName: 'flow' });
  await secrets.createSecret({ Name: 'empty' });
  await secrets.deleteSecret({ SecretId: 'empty' });
  const events = ['CREATE_COMPLETE', 'DELETE_COMPLETE'];
  await clear(
    ['ROLLBACK_COMPLETE'],
    { Type: 'AWS::Logs::LogGroup', id: 'flow', events, DeletionPolicy: 'Delete' },
    { Type: 'AWS::SecretsManager::Secret', id: 'empty', events },
  );
  expect((await logs.describeLogGroups({})).logGroups).toEqual([]);
  await expect(secrets.describeSecret({ SecretId: 'empty' })).rejects.toMatchObject({
    name: 'ResourceNotFoundException',
  });
});

test('a load balancer loses its deletion protection', async () => {
  const elb = new ElasticLoadBalancingV2({ region });
  const { Subnets = [] } = await new EC2({ region }).describeSubnets({});
  const { LoadBalancers } = await elb.createLoadBalancer({
    Name: 'web',
    Subnets: Subnets.flatMap(({ SubnetId }) => SubnetId ?? []),
  });
  const LoadBalancerArn = LoadBalancers?.[0]?.LoadBalancerArn;
  const Key = 'deletion_protection.enabled';
  await elb.modifyLoadBalancerAttributes({ LoadBalancerArn, Attributes: [{ Key, Value: 'true' }] });
  await clear(STUCK, { Type: 'AWS::ElasticLoadBalancingV2::LoadBalancer', id: LoadBalancerArn });
  expect((await elb.describeLoadBalancerAttributes({ LoadBalancerArn })).Attributes).toContainEqual({
    Key,
    Value: 'false',
  });
});

describe('a protected Aurora cluster', () => {
  const shared = { GlobalClusterIdentifier: 'global', Engine: 'aurora-mysql' };
  const Properties = { ...shared, MasterUsername: 'operator' };
  const cluster = { Type: 'AWS::RDS::DBCluster', id: 'accounts', Properties };
  const clusters = async () => (await new RDS({ region }).describeDBClusters({})).DBClusters;
  beforeEach(async () => {
    if ((await clusters())?.length === 1) return;
    const rds = new RDS({ region });
    await rds.createGlobalCluster(shared);
    await rds.createDBCluster({
      ...Properties,
      DBClusterIdentifier: 'accounts',
      MasterUserPassword: 'password',
      DeletionProtection: true,
    });
  });

  test('is untouched if it existed before the stack', async () => {
    await clear(STUCK, {
      ...cluster,
      events: ['CREATE_IN_PROGRESS:Resource creation Initiated', 'CREATE_FAILED:accounts already exists'],
    });
    expect(await clusters()).toMatchObject([{ DeletionProtection: true }]);
  });

  test('is kept if it was a replica and now has the writer', async () => {
    await expect(clear(STUCK, { ...cluster, Properties: shared })).rejects.toThrow('--final-db-snapshot-identifier');
  });

  test('is deleted with its global cluster if it is new', async () => {
    await clear(STUCK, { Type: 'AWS::RDS::GlobalCluster', id: 'global' }, cluster);
    expect(await clusters()).toEqual([]);
    expect((await new RDS({ region }).describeGlobalClusters({})).GlobalClusters).toEqual([]);
  }, 60_000);
});
