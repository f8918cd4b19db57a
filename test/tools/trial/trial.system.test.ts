/** Deploys loadtest's templates to moto, and checks that invalid templates fail as they would on AWS. */

import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { type AssembledStack, asArray, asObject, resourcesOf, stacksOf } from '../../../cli/topology/assembly.ts';
import { MOTO_START_TIMEOUT_MS, type Moto, startMoto } from '../../../tools/moto/moto.ts';
import { deploy } from '../../../tools/trial/deploy.ts';
import { inspect } from '../../../tools/trial/inspect.ts';
import type { TrialResult } from '../../../tools/trial/report.ts';
import type { Coverage } from '../../../tools/trial/resource-registry.ts';
import { runTrialDeployment } from '../../../tools/trial/try-deploy.ts';
import { LOADTEST } from '../../support/construct-stack.ts';
import { stackWith } from '../../support/stack-with.ts';
import { sharedStacks } from '../../support/topology/assembly.ts';

/** The deployment takes about 20 s on an idle host. */
const DEPLOY_TIMEOUT_MS = 300_000;

let moto: Moto;
beforeAll(async () => {
  moto = await startMoto({ accountId: LOADTEST.account, managedPolicies: true });
}, MOTO_START_TIMEOUT_MS);
afterAll(() => moto?.stop());

test('a stack whose image is not baked is rejected, with the bake command', async () => {
  const stack = stackWith('prod-us-east-1-data', {});
  const unbaked = { ...stack, template: { ...stack.template, Rules: { ImageNotBaked: {} } } };
  await expect(runTrialDeployment(moto, [unbaked], [])).rejects.toThrow(
    /^images for prod-us-east-1-data are not baked yet.*npx picl-idp release bake/,
  );
});

describe('loadtest', () => {
  let trial: TrialResult;
  beforeAll(async () => {
    trial = await runTrialDeployment(moto, stacksOf(sharedStacks(), 'loadtest'), [LOADTEST.publicZone]);
  }, DEPLOY_TIMEOUT_MS);

  test('creates every resource as declared', () => {
    expect(trial.faults).toEqual([]);
    expect(trial.inspected.filter(({ differences }) => differences.length > 0)).toEqual([]);
    expect(trial.registry.resources.length).toBe(resourcesOf(trial.stacks).length);
  });

  test('reports the types that moto lacks', () => {
    const typesThatAre = (coverage: Coverage) =>
      [
        ...new Set(
          trial.registry.resources.filter((one) => one.coverage === coverage).map(({ resource }) => resource.Type),
        ),
      ].sort();
    expect(typesThatAre('modelled')).toEqual([
      'AWS::ImageBuilder::Component',
      'AWS::ImageBuilder::DistributionConfiguration',
      'AWS::ImageBuilder::Image',
      'AWS::ImageBuilder::ImageRecipe',
      'AWS::ImageBuilder::InfrastructureConfiguration',
    ]);
    expect(typesThatAre('checked')).toEqual(['AWS::SSM::Association']);
  });

  test('finds a resource by logical ID and by physical ID', () => {
    const [network] = trial.registry.ofType('AWS::EC2::VPC').filter(({ stack }) => stack.region === 'us-west-2');
    expect(network?.physicalId).toMatch(/^vpc-[0-9a-f]+$/);
    const { stack, id, physicalId = '' } = network ?? {};
    expect(trial.registry.byLogicalId(stack?.name ?? '', id ?? '')).toBe(network);
    expect(trial.registry.byPhysicalId(physicalId, 'us-west-2')).toBe(network);
    expect(trial.registry.byPhysicalId(physicalId, 'us-east-1')).toBeUndefined();
  });

  test('spreads instances across zones and registers them with their target group', async () => {
    const [webheads] = trial.registry
      .ofType('AWS::AutoScaling::AutoScalingGroup')
      .filter(({ stack, id }) => stack.name === 'loadtest-us-east-1-services' && id.startsWith('Webhead'));
    const groups = await callMoto('autoscaling', 'DescribeAutoScalingGroups', {
      AutoScalingGroupNames: [webheads?.physicalId],
    });
    const [group] = groups['AutoScalingGroups'] as unknown as readonly {
      Instances: readonly { AvailabilityZone: string }[];
    }[];
    expect(group?.Instances.map(({ AvailabilityZone: zone }) => zone)).toEqual(['us-east-1a', 'us-east-1b']);
    const [TargetGroupArn] = asArray(webheads?.declared['TargetGroupARNs']);
    const health = await callMoto('elbv2', 'DescribeTargetHealth', { TargetGroupArn });
    expect(health['TargetHealthDescriptions']).toHaveLength(2);
  });
});

describe('reports an error for', () => {
  const NETWORK = { Vpc: { Type: 'AWS::EC2::VPC', Properties: { CidrBlock: '10.1.0.0/16' } } };
  const subnet = (properties: object) => ({
    Type: 'AWS::EC2::Subnet',
    Properties: { CidrBlock: '10.1.1.0/24', ...properties },
  });
  const queue = { Type: 'AWS::SQS::Queue', Properties: { QueueName: 'mails' } };

  test('an unresolved reference, and still creates the other resources', async () => {
    const stack = stackWith('refers', { ...NETWORK, Subnet: subnet({ VpcId: { Ref: 'Network' } }) });
    const { faults, registry } = await deploy([stack], moto);
    expect(faults).toEqual([
      {
        stack: 'refers',
        id: 'Subnet',
        type: 'AWS::EC2::Subnet',
        message: 'refers to Network, which the template does not have',
        waits: false,
      },
    ]);
    expect(registry.resources.map(({ id }) => id)).toEqual(['Vpc']);
  });

  test('a subnet outside its VPC, and skips its dependents', async () => {
    const stack = stackWith('outside', {
      ...NETWORK,
      Subnet: subnet({ VpcId: { Ref: 'Vpc' }, CidrBlock: '10.2.0.0/24' }),
      Interface: { Type: 'AWS::EC2::NetworkInterface', Properties: { SubnetId: { Ref: 'Subnet' } } },
    });
    expect(await messagesOf(stack)).toEqual([
      "Subnet: InvalidSubnet.Range: The CIDR '10.2.0.0/24' is invalid.",
      'Interface: outside/Subnet was not created',
    ]);
  });

  test('a circular dependency, and still deploys the next stack', async () => {
    const group = (id: string) => ({ Type: 'AWS::EC2::InternetGateway', DependsOn: id });
    const { faults, registry } = await deploy(
      [stackWith('round', { A: group('B'), B: group('A') }), stackWith('next', NETWORK)],
      moto,
    );
    expect(faults).toEqual([
      {
        stack: 'round',
        id: 'template',
        type: 'the whole',
        message: 'circular dependency: A -> B -> A',
        waits: false,
      },
    ]);
    expect(registry.resources.map(({ stack }) => stack.name)).toEqual(['next']);
  });

  test('an import that no stack exports yet', async () => {
    const exported = { Id: { Value: { Ref: 'Vpc' }, Export: { Name: 'late:Id' } } };
    const late = stackWith('late', NETWORK, { outputs: exported });
    const early = stackWith('early', { Subnet: subnet({ VpcId: { 'Fn::ImportValue': 'late:Id' } }) });
    expect(await messagesOf(early, late)).toEqual(['Subnet: imports late:Id, which no stack exports yet']);
    expect(await messagesOf({ ...early, dependencies: ['late'] }, late)).toEqual([]);
  });

  test('a failed exported resource, and marks its importers as skipped', async () => {
    const exported = { Id: { Value: { Ref: 'Subnet' }, Export: { Name: 'broken:Id' } } };
    const broken = stackWith('broken', { Subnet: subnet({ VpcId: 'vpc-0' }) }, { outputs: exported });
    const waiting = stackWith('waiting', {
      Interface: { Type: 'AWS::EC2::NetworkInterface', Properties: { SubnetId: { 'Fn::ImportValue': 'broken:Id' } } },
    });
    const { faults } = await deploy([broken, waiting], moto);
    expect(faults.map(({ id, waits }) => [id, waits])).toEqual([
      ['Subnet', false],
      ['Id', true],
      ['Interface', true],
    ]);
  });

  test('a name collision, even if the service API would accept it', async () => {
    const one = stackWith('one', { Mails: queue });
    const other = stackWith('other', { Letters: queue });
    expect(await messagesOf(one, other)).toEqual([
      expect.stringMatching(/^Letters: http.*\/mails is taken by one\/Mails$/),
    ]);
    expect(await messagesOf(other)).toEqual([
      expect.stringMatching(/^Letters: http.*\/mails is taken by a pre-existing resource$/),
    ]);
  });

  test('an Auto Scaling group whose image is not baked', async () => {
    const image = { ImageId: 'resolve:ssm:/imagebuilder/none', InstanceType: 't4g.small' };
    const launchTemplate = { LaunchTemplateId: { Ref: 'Template' }, Version: '1' };
    const stack = stackWith('unbaked', {
      ...NETWORK,
      Subnet: subnet({ VpcId: { Ref: 'Vpc' } }),
      Template: { Type: 'AWS::EC2::LaunchTemplate', Properties: { LaunchTemplateData: image } },
      Machines: {
        Type: 'AWS::AutoScaling::AutoScalingGroup',
        Properties: {
          LaunchTemplate: launchTemplate,
          MinSize: '1',
          MaxSize: '1',
          VPCZoneIdentifier: [{ Ref: 'Subnet' }],
        },
      },
    });
    expect(await messagesOf(stack)).toEqual(['Machines: ParameterNotFound: Parameter /imagebuilder/none not found.']);
  });

  test('an unknown property and an unsupported resource type', async () => {
    const stack = stackWith('misspelt', {
      Vpc: { Type: 'AWS::EC2::VPC', Properties: { CidrBlok: '10.1.0.0/16' } },
      Table: { Type: 'AWS::DynamoDB::Table' },
    });
    const messages = await messagesOf(stack);
    expect(messages[0]).toMatch(/^Vpc: ParamValidationError: .*Unknown parameter in input: "CidrBlok"/s);
    expect(messages[1]).toBe('Table: type: got AWS::DynamoDB::Table, which has no handler in tools/trial/handlers');
  });
});

test('detects resources that were changed or deleted after the deployment', async () => {
  const { registry } = await deploy(
    [
      stackWith('changed', {
        Letters: { Type: 'AWS::SQS::Queue', Properties: { QueueName: 'letters', VisibilityTimeout: 30 } },
        Disk: { Type: 'AWS::EC2::Volume', Properties: { AvailabilityZone: 'eu-west-1a', Size: 10 } },
      }),
    ],
    moto,
  );
  expect((await inspect(registry, moto)).flatMap(({ differences }) => differences)).toEqual([]);
  const change = {
    QueueUrl: registry.byLogicalId('changed', 'Letters')?.physicalId,
    Attributes: { VisibilityTimeout: 60 },
  };
  await callMoto('sqs', 'SetQueueAttributes', change, 'eu-west-1');
  await callMoto('ec2', 'DeleteVolume', { VolumeId: registry.byLogicalId('changed', 'Disk')?.physicalId }, 'eu-west-1');
  const found = (await inspect(registry, moto)).map(({ resource, differences }) => [resource.id, differences]);
  expect(Object.fromEntries(found)).toEqual({
    Letters: [{ path: 'VisibilityTimeout', declared: 30, actual: '60' }],
    Disk: [{ path: '', declared: { AvailabilityZone: 'eu-west-1a', Size: 10 }, actual: undefined }],
  });
});

async function messagesOf(...stacks: readonly AssembledStack[]): Promise<readonly string[]> {
  const { faults } = await deploy(stacks, moto);
  return faults.map(({ id, message }) => `${id}: ${message}`);
}

async function callMoto(service: string, operation: string, parameters: object, region = 'us-east-1') {
  return asObject((await moto.call({ service, region, operation, parameters })) as never);
}
