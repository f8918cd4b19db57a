/** Creates the AWS resources that the documented commands need in moto, named as in the templates. */

import { AutoScalingClient, CreateAutoScalingGroupCommand } from '@aws-sdk/client-auto-scaling';
import { CloudFormationClient, CreateStackCommand, DescribeStackResourceCommand } from '@aws-sdk/client-cloudformation';
import {
  CreateLaunchTemplateCommand,
  CreateTagsCommand,
  DescribeSubnetsCommand,
  EC2Client,
  RunInstancesCommand,
} from '@aws-sdk/client-ec2';
import { CreateAliasCommand, CreateKeyCommand, KMSClient } from '@aws-sdk/client-kms';
import {
  type AssembledStack,
  asArray,
  asObject,
  type Properties,
  resourcesOf,
  tagOf,
} from '../../../cli/topology/assembly.ts';
import { instanceGroups } from '../../../cli/topology/instance-groups.ts';

const REGION = 'us-east-1';
/** Several instances per group, so that others remain after a command terminates one. */
const INSTANCES_PER_GROUP = 3;

interface DeploymentOptions {
  readonly url: string;
  /** The environments' stacks in one region. */
  readonly stacks: readonly AssembledStack[];
  /** The webheads' certificate, which moto's CloudFormation cannot create. */
  readonly certificateArn: string;
}

export async function createFakeDeployment({ url, stacks, certificateArn }: DeploymentOptions): Promise<void> {
  const settings = { region: REGION, endpoint: url, credentials: { accessKeyId: 'moto', secretAccessKey: 'moto' } };
  const ec2 = new EC2Client(settings);
  const groups = new AutoScalingClient(settings);
  const kms = new KMSClient(settings);
  const { Subnets: [subnet] = [] } = await ec2.send(new DescribeSubnetsCommand({}));
  const LaunchTemplateName = 'any';
  const LaunchTemplateData = { ImageId: 'ami-12c6146b', InstanceType: 't3.micro' } as const;
  await ec2.send(new CreateLaunchTemplateCommand({ LaunchTemplateName, LaunchTemplateData }));
  for (const { stack, id, resource } of instanceGroups(stacks)) {
    const Name = tagOf(resource, 'Name') ?? '';
    const Tags = [{ Key: 'Name', Value: Name }];
    await groups.send(
      new CreateAutoScalingGroupCommand({
        AutoScalingGroupName: `${stack.name}-${id}`,
        LaunchTemplate: { LaunchTemplateName, Version: '1' },
        VPCZoneIdentifier: subnet?.SubnetId,
        MinSize: 0,
        MaxSize: 9,
        Tags,
      }),
    );
    const TagSpecifications = [{ ResourceType: 'instance', Tags }] as const;
    const counts = { MinCount: INSTANCES_PER_GROUP, MaxCount: INSTANCES_PER_GROUP };
    await ec2.send(
      new RunInstancesCommand({ ...LaunchTemplateData, ...counts, TagSpecifications: [...TagSpecifications] }),
    );
  }
  const { KeyMetadata: key } = await kms.send(new CreateKeyCommand({}));
  await kms.send(new CreateAliasCommand({ AliasName: 'alias/picl-idp/prod/idp-1', TargetKeyId: key?.KeyId }));
  await createStacks(new CloudFormationClient(settings), { stacks, certificateArn, vpcId: subnet?.VpcId ?? '' });
  await tagVolumes(ec2, new CloudFormationClient(settings), stacks);
  for (const client of [ec2, groups, kms]) client.destroy();
}

/** Moto's CloudFormation creates volumes without their tags. */
async function tagVolumes(
  ec2: EC2Client,
  client: CloudFormationClient,
  stacks: readonly AssembledStack[],
): Promise<void> {
  for (const { stack, id, resource } of resourcesOf(stacks, 'AWS::EC2::Volume')) {
    const place = { StackName: stack.name, LogicalResourceId: id };
    const { StackResourceDetail: made } = await client.send(new DescribeStackResourceCommand(place));
    const Tags = asArray(resource.Properties?.['Tags'])
      .map(asObject)
      .map(({ Key, Value }) => ({ Key: String(Key), Value: String(Value) }));
    await ec2.send(new CreateTagsCommand({ Resources: [made?.PhysicalResourceId ?? ''], Tags }));
  }
  client.destroy();
}

/**
 * Creates stacks with the templates' logical ids. Resources that no command uses become SNS topics, which moto creates
 * quickly.
 */
async function createStacks(
  client: CloudFormationClient,
  { stacks, certificateArn, vpcId }: Pick<DeploymentOptions, 'stacks' | 'certificateArn'> & { readonly vpcId: string },
): Promise<void> {
  const made: Readonly<Record<string, (properties: Properties) => object>> = {
    'AWS::ElasticLoadBalancingV2::TargetGroup': ({ Protocol, Port }) => ({ Protocol, Port, VpcId: vpcId }),
    'AWS::Route53::HealthCheck': (properties) => properties,
    'AWS::EC2::Volume': ({ AvailabilityZone, Size }) => ({ AvailabilityZone, Size }),
    'AWS::S3::Bucket': ({ BucketName }) => ({ BucketName }),
    'AWS::IAM::Role': ({ AssumeRolePolicyDocument }) => ({ AssumeRolePolicyDocument }),
  };
  for (const { name, template } of stacks) {
    const Resources = Object.fromEntries(
      Object.entries(template.Resources).map(([id, { Type, Properties: properties = {} }]) => {
        // Moto cannot create the certificate in a stack. A log group can stand in for it, because its physical id is
        // its name.
        if (id.startsWith('WebheadBalancerCertificate')) {
          return [id, { Type: 'AWS::Logs::LogGroup', Properties: { LogGroupName: certificateArn } }];
        }
        const make = made[Type];
        return [id, make === undefined ? { Type: 'AWS::SNS::Topic' } : { Type, Properties: make(properties) }];
      }),
    );
    await client.send(new CreateStackCommand({ StackName: name, TemplateBody: JSON.stringify({ Resources }) }));
  }
  client.destroy();
}
