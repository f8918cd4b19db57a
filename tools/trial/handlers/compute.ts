/**
 * Handlers with which `npm run trial` emulates CloudFormation on moto (the AWS API mock). They create and read back
 * launch templates, Auto Scaling groups, EBS volumes, IAM roles and instance profiles.
 */

import { asArray, asObject, type TemplateValue } from '../../../cli/assembly.ts';
import { ec2Tags } from './network.ts';
import {
  at,
  create,
  documentText,
  findInList,
  type ResourceContext,
  type ResourceHandlers,
  readFromList,
  tagsOf,
} from './resource-handler.ts';

export const COMPUTE: ResourceHandlers = {
  'AWS::EC2::LaunchTemplate': {
    make: async (context, declared) => {
      const parameters = {
        LaunchTemplateName: context.generatedName(128),
        ...declared,
        ...ec2Tags(context, 'launch-template', declared),
      };
      const made = await create(context, 'ec2:CreateLaunchTemplate', parameters, {
        answer: 'LaunchTemplate',
        id: 'LaunchTemplateId',
      });
      // Templates expect the version as a string.
      return {
        ...made,
        attributes: { ...made.attributes, LatestVersionNumber: String(made.attributes['LatestVersionNumber']) },
      };
    },
    read: async (query, { physicalId }) => {
      const response = await query('ec2:DescribeLaunchTemplateVersions', {
        LaunchTemplateId: physicalId,
        Versions: ['$Latest'],
      });
      return asObject(at(response, 'LaunchTemplateVersions.0'));
    },
  },
  'AWS::AutoScaling::AutoScalingGroup': {
    make: async (context, declared) => {
      const { MetricsCollection: metrics, Tags: tags, VPCZoneIdentifier: subnets, ...others } = declared;
      const { DesiredCapacity: machines = others['MinSize'], ...rest } = others;
      await requireImage(context, rest['LaunchTemplate']);
      const name = String(rest['AutoScalingGroupName'] ?? context.generatedName(255));
      await context.call('autoscaling:CreateAutoScalingGroup', {
        ...rest,
        AutoScalingGroupName: name,
        VPCZoneIdentifier: asArray(subnets).join(','),
        // Start empty, so that `launchInstances` can choose each instance's subnet. The real minimum is set
        // afterwards.
        MinSize: 0,
        Tags: tagsOf(context, tags).map((tag) => ({ PropagateAtLaunch: true, ...tag })),
      });
      await launchInstances(context, name, { subnets: asArray(subnets).map(String), machines: Number(machines) });
      await context.call('autoscaling:UpdateAutoScalingGroup', {
        AutoScalingGroupName: name,
        VPCZoneIdentifier: asArray(subnets).join(','),
        MinSize: rest['MinSize'],
      });
      for (const one of asArray(metrics)) {
        const { Granularity: granularity, Metrics: names } = asObject(one);
        const parameters = { AutoScalingGroupName: name, Granularity: granularity, Metrics: names };
        await context.call('autoscaling:EnableMetricsCollection', parameters);
      }
      return { physicalId: name, attributes: {} };
    },
    read: async (query, made, declared) => {
      const read = readFromList('autoscaling:DescribeAutoScalingGroups', 'AutoScalingGroups', 'AutoScalingGroupName');
      const group = await read(query, made, declared);
      return group && { ...group, VPCZoneIdentifier: String(group['VPCZoneIdentifier']).split(',') };
    },
    writeOnly: ['MetricsCollection', 'DeletionProtection', 'DefaultInstanceWarmup'],
  },
  'AWS::AutoScaling::ScalingPolicy': {
    make: async (context, declared) => {
      const PolicyName = context.generatedName(255);
      await context.call('autoscaling:PutScalingPolicy', { PolicyName, ...declared });
      // Moto returns the ARN under a field name that clients ignore, so read it back.
      const parameters = { PolicyNames: [PolicyName] };
      return create(context, 'autoscaling:DescribePolicies', parameters, {
        answer: 'ScalingPolicies.0',
        id: 'PolicyARN',
      });
    },
    read: readFromList('autoscaling:DescribePolicies', 'ScalingPolicies', 'PolicyARN'),
  },
  'AWS::EC2::Volume': {
    make: (context, declared) =>
      create(context, 'ec2:CreateVolume', { ...declared, ...ec2Tags(context, 'volume', declared) }, { id: 'VolumeId' }),
    read: readFromList('ec2:DescribeVolumes', 'Volumes', 'VolumeId'),
  },
  'AWS::IAM::Role': {
    make: async (context, declared) => {
      const {
        AssumeRolePolicyDocument: trust,
        Policies: policies,
        ManagedPolicyArns: managed,
        Tags: tags,
        ...rest
      } = declared;
      const name = String(rest['RoleName'] ?? context.generatedName(64));
      const parameters = {
        ...rest,
        RoleName: name,
        AssumeRolePolicyDocument: documentText(trust),
        Tags: tagsOf(context, tags),
      };
      const role = await create(context, 'iam:CreateRole', parameters, { answer: 'Role', id: 'RoleName' });
      for (const { PolicyName: policyName, PolicyDocument: document } of asArray(policies).map(asObject)) {
        const policy = { RoleName: name, PolicyName: policyName, PolicyDocument: documentText(document) };
        await context.call('iam:PutRolePolicy', policy);
      }
      for (const arn of asArray(managed))
        await context.call('iam:AttachRolePolicy', { RoleName: name, PolicyArn: arn });
      return role;
    },
    read: async (query, { physicalId: RoleName }) => {
      const role = findInList(
        await query('iam:GetAccountAuthorizationDetails', { Filter: ['Role'] }),
        'RoleDetailList',
        {
          RoleName,
        },
      );
      if (role === undefined) return undefined;
      return {
        ...role,
        Description: findInList(await query('iam:ListRoles'), 'Roles', { RoleName })?.['Description'] ?? null,
        Policies: role['RolePolicyList'] ?? null,
        ManagedPolicyArns: asArray(role['AttachedManagedPolicies']).map((one) => String(asObject(one)['PolicyArn'])),
      };
    },
  },
  'AWS::IAM::InstanceProfile': {
    make: async (context, declared) => {
      const name = String(declared['InstanceProfileName'] ?? context.generatedName(128));
      const profile = await create(
        context,
        'iam:CreateInstanceProfile',
        { InstanceProfileName: name },
        {
          answer: 'InstanceProfile',
          id: 'InstanceProfileName',
        },
      );
      for (const role of asArray(declared['Roles'])) {
        await context.call('iam:AddRoleToInstanceProfile', { InstanceProfileName: name, RoleName: role });
      }
      return profile;
    },
    read: async (query, made, declared) => {
      const read = readFromList('iam:ListInstanceProfiles', 'InstanceProfiles', 'InstanceProfileName');
      const profile = await read(query, made, declared);
      return profile && { Roles: asArray(profile['Roles']).map((role) => String(asObject(role)['RoleName'])) };
    },
  },
};

/** Checks that the AMI parameter exists. Auto Scaling rejects a group without a valid image, but moto accepts it. */
async function requireImage(context: ResourceContext, launchTemplate: TemplateValue | undefined): Promise<void> {
  const id = String(asObject(launchTemplate)['LaunchTemplateId']);
  const image = String(at(context.registry.byPhysicalId(id, context.region)?.declared, 'LaunchTemplateData.ImageId'));
  const [, Name] = /^resolve:ssm:(.+)$/.exec(image) ?? [];
  if (Name !== undefined) await context.call('ssm:GetParameter', { Name });
}

/**
 * Balances instances across subnets as Auto Scaling does. Moto always uses the first subnet, so the list is rotated
 * before each launch.
 */
async function launchInstances(
  context: ResourceContext,
  AutoScalingGroupName: string,
  { subnets, machines }: { readonly subnets: readonly string[]; readonly machines: number },
): Promise<void> {
  for (let started = 0; started < machines; started += 1) {
    const at = started % subnets.length;
    const VPCZoneIdentifier = [...subnets.slice(at), ...subnets.slice(0, at)].join(',');
    await context.call('autoscaling:UpdateAutoScalingGroup', { AutoScalingGroupName, VPCZoneIdentifier });
    await context.call('autoscaling:SetDesiredCapacity', { AutoScalingGroupName, DesiredCapacity: started + 1 });
  }
}
