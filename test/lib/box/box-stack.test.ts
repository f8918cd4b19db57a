/** Tests the single-instance stack's template: settings, network access, retained resources and cost. */

import { expect, test } from '@jest/globals';
import { readBoxConfig } from '../../../app/box/options/config.ts';
import { resolveStorageNode, storagePort } from '../../../app/box/plan/built-in-storage.ts';
import { readAttachConfig } from '../../../app/host/boot/config.ts';
import { imagesIn } from '../../../cli/plan/images.ts';
import { asArray, asObject, resourcesOf, type StackResource, stacksOf } from '../../../cli/topology/assembly.ts';
import { extractScript, readUserData } from '../../../cli/topology/user-data.ts';
import { readUnit } from '../../../tools/rigs/unit-file.ts';
import { OTHER_RELEASE, sharedStacks, sharedTopology } from '../../support/topology/assembly.ts';
import { stacksAfter } from '../../support/topology/synthesized.ts';

const stacks = stacksOf(sharedStacks(), 'dev');
const { machines } = sharedTopology('dev');
const [box, ...otherMachines] = machines;

/** Returns the only resource of a type. */
function onlyResource(type: string, among = stacks): StackResource {
  const [found, ...others] = resourcesOf(among, type);
  if (found === undefined || others.length > 0) throw new RangeError(`dev must have one ${type}`);
  return found;
}
const propertiesOf = (type: string, among = stacks) => onlyResource(type, among).resource.Properties ?? {};
const fileOf = (name: string) => box?.userData.files[name] ?? {};
const recordOf = (type: string) =>
  resourcesOf(stacks, 'AWS::Route53::RecordSet')
    .map(({ resource }) => resource.Properties ?? {})
    .filter(({ Type }) => Type === type);

test('the stack has one instance, with the box role', () => {
  expect(otherMachines).toEqual([]);
  expect(box?.role).toBe('box');
});

test('the box runs in production mode on the configured domains and sends email through SES', () => {
  expect(readBoxConfig(fileOf('box'))).toEqual({
    mode: 'production',
    BOX_PRODUCTION: true,
    BOX_PROCESSES: 1,
    BOX_NIGHTLY_BACKUPS: false,
    BOX_PASSWORD_HISTORY_DAYS: 30,
    BOX_PUBLIC_URL: 'https://accounts.dev.idp.example.org',
    BOX_PORT: 9000,
    BOX_TOKEN_URL: 'https://tokens.dev.idp.example.org',
    BOX_TOKEN_PORT: 9002,
    BOX_STORAGE_PORT: 8000,
    BOX_MAIL_PORT: 0,
    BOX_SIGN_UP: 'closed',
    BOX_SIGN_UP_ALLOW: ['@example.org'],
    BOX_DATA_FOLDER: '/var/lib/picl-idp/box',
    BOX_MAIL_SENDER: 'accounts@dev.idp.example.org',
    BOX_SES_REGION: 'us-east-1',
    BOX_BOUNCE_QUEUE_URL: 'https://sqs.us-east-1.amazonaws.com/111111111111/dev-mail-bounces',
  });
});

test.each([
  [{ 'dev.shape.oneMachine.users': 500 }, { BOX_STORAGE_CAPACITY: '500' }],
  [{ 'dev.shape.oneMachine.passwordHistoryDays': 0 }, { BOX_PASSWORD_HISTORY_DAYS: '0' }],
])('%j becomes %j', (changes, settings) => {
  const { resource } = onlyResource('AWS::EC2::LaunchTemplate', stacksAfter(changes, 'dev'));
  const script = extractScript(asObject(resource.Properties?.['LaunchTemplateData'])['UserData']);
  expect(readUserData(script ?? '').files['box']).toMatchObject(settings);
});

test("the data directory is the unit's state directory on the data volume", () => {
  const attached = readAttachConfig(fileOf('attach'));
  expect(attached.ATTACH_MOUNT_POINT).toBe('/var/lib/picl-idp');
  expect(readUnit('picl-idp-box.service').get('StateDirectory')).toEqual(['picl-idp/box']);
  expect(readBoxConfig(fileOf('box')).BOX_DATA_FOLDER).toBe('/var/lib/picl-idp/box');
});

test("the Sync storage service uses the token server's domain", () => {
  const config = readBoxConfig(fileOf('box'));
  const before = {
    nodeSecrets: { kind: 'listed', nodes: {} },
    hasRecords: false,
    addresses: [],
    usersByNode: new Map(),
  } as const;
  expect(storagePort(config, before)).toBe(8000);
  expect(resolveStorageNode(config, 8000)).toBe('https://tokens.dev.idp.example.org');
});

test('the attach settings match the tags of the volume and the Elastic IP', () => {
  const { ATTACH_VOLUME_TAG: volume, ATTACH_ADDRESS_ALLOCATION_TAG: address } = readAttachConfig(fileOf('attach'));
  const asTag = ({ key, value }: { key: string; value: string }) => ({ Key: key, Value: value });
  expect(propertiesOf('AWS::EC2::Volume')['Tags']).toContainEqual(asTag(volume));
  expect(address).toBeDefined();
  if (address !== undefined) expect(propertiesOf('AWS::EC2::EIP')['Tags']).toContainEqual(asTag(address));
});

test('Caddy is configured with the same domains and ports as the box', () =>
  expect(fileOf('caddy')).toEqual({
    CADDY_SITE: 'accounts.dev.idp.example.org',
    CADDY_MAILBOX: 'operators@example.org',
    CADDY_UPSTREAM: '127.0.0.1:9000',
    CADDY_TOKENS_SITE: 'tokens.dev.idp.example.org',
    CADDY_TOKENS_UPSTREAM: '127.0.0.1:9002',
    CADDY_STORAGE_UPSTREAM: '127.0.0.1:8000',
  }));

test('inbound traffic is limited to HTTP and HTTPS, and outbound traffic to HTTPS', () => {
  const groups = box?.groups.map(({ id }) => id) ?? [];
  const rules = (type: string) =>
    resourcesOf(stacks, type)
      .map(({ resource }) => resource.Properties ?? {})
      .filter(({ GroupId }) => groups.some((id) => JSON.stringify(GroupId).includes(id)))
      .map(({ IpProtocol, FromPort, ToPort, CidrIp }) => [IpProtocol, FromPort, ToPort, CidrIp]);
  expect(rules('AWS::EC2::SecurityGroupIngress').sort()).toEqual([
    ['tcp', 443, 443, '0.0.0.0/0'],
    ['tcp', 80, 80, '0.0.0.0/0'],
  ]);
  expect(rules('AWS::EC2::SecurityGroupEgress')).toEqual([['tcp', 443, 443, '0.0.0.0/0']]);
});

test('both DNS records point to the Elastic IP', () => {
  const { id } = onlyResource('AWS::EC2::EIP');
  expect(recordOf('A')).toEqual(
    ['accounts.dev.idp.example.org', 'tokens.dev.idp.example.org'].map((name) => ({
      HostedZoneId: 'Z0DEV6789ABCDEFGHIJK',
      Name: name,
      Type: 'A',
      TTL: '60',
      ResourceRecords: [{ 'Fn::GetAtt': [id, 'PublicIp'] }],
    })),
  );
});

test('the volume and the Elastic IP are deleted with the stack, but retained on replacement', () => {
  for (const type of ['AWS::EC2::Volume', 'AWS::EC2::EIP']) {
    const { DeletionPolicy, UpdateReplacePolicy } = onlyResource(type).resource;
    expect([type, DeletionPolicy, UpdateReplacePolicy]).toEqual([type, 'Delete', 'Retain']);
  }
});

test('a new release changes the image, but not the volume or the Elastic IP', () => {
  const others = stacksOf(sharedStacks(OTHER_RELEASE), 'dev');
  for (const type of ['AWS::EC2::Volume', 'AWS::EC2::EIP'])
    expect(onlyResource(type, others).resource).toEqual(onlyResource(type).resource);
  expect(imagesIn(others)).not.toEqual(imagesIn(stacks));
  // Another recipe replaces the image resource, whose id the launch template has.
  const recipeName = (among: typeof stacks) => propertiesOf('AWS::ImageBuilder::ImageRecipe', among)['Name'];
  expect(recipeName(others)).not.toEqual(recipeName(stacks));
  expect(asObject(propertiesOf('AWS::EC2::LaunchTemplate')['LaunchTemplateData'])['ImageId']).toEqual({
    'Fn::GetAtt': [onlyResource('AWS::ImageBuilder::Image').id, 'ImageId'],
  });
});

test('only the launch template and the Auto Scaling group depend on the bake', () => {
  const { id: image } = onlyResource('AWS::ImageBuilder::Image');
  const waiting = Object.entries(stacks[0]?.template.Resources ?? {})
    .filter(([, { DependsOn }]) => asArray(DependsOn).includes(image))
    .map(([, { Type }]) => Type);
  expect(waiting.sort()).toEqual(['AWS::AutoScaling::AutoScalingGroup', 'AWS::EC2::LaunchTemplate']);
});

test('a deploy terminates the old instance first, to free the volume', () => {
  const { UpdatePolicy } = onlyResource('AWS::AutoScaling::AutoScalingGroup').resource;
  expect(UpdatePolicy).toMatchObject({
    AutoScalingRollingUpdate: { MinInstancesInService: 0, MaxBatchSize: 1 },
  });
});

test('the stack has an SES identity for the domain, DKIM records and bounce queues', () => {
  expect(propertiesOf('AWS::SES::EmailIdentity')['EmailIdentity']).toBe('dev.idp.example.org');
  expect(recordOf('CNAME')).toHaveLength(3);
  const queues = resourcesOf(stacks, 'AWS::SQS::Queue').map(({ resource }) => resource.Properties?.['QueueName']);
  expect(queues.sort()).toEqual(['dev-mail-bounces', 'dev-mail-bounces-dead']);
});

test('the budget notifies the operators', () => {
  const { Budget, NotificationsWithSubscribers } = propertiesOf('AWS::Budgets::Budget');
  expect(asObject(Budget)['BudgetLimit']).toEqual({ Amount: 30, Unit: 'USD' });
  expect(JSON.stringify(NotificationsWithSubscribers)).toContain('operators@example.org');
});

test('the stack has no NAT gateway, load balancer, VPC endpoint, KMS key, OpenSearch domain or WAF', () => {
  const types = Object.values(stacks[0]?.template.Resources ?? {}).map(({ Type }) => Type);
  expect(types).toContain('AWS::EC2::EIP');
  expect(types.filter((type) => /NatGateway|LoadBalancer|VPCEndpoint|KMS|OpenSearch|WAF/.test(type))).toEqual([]);
});
