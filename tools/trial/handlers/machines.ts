/** Resource handlers for launch templates, Auto Scaling groups, EBS volumes, IAM roles and instance profiles. */

import { items, members, type TemplateValue } from '../../../operator/assembly.ts';
import { ec2Tags } from './network.ts';
import {
  among,
  at,
  create,
  documentText,
  found,
  type ResourceHandlers,
  type Site,
  tagsOf,
} from './resource-handler.ts';

export const MACHINES: ResourceHandlers = {
  'AWS::EC2::LaunchTemplate': {
    make: async (site, declared) => {
      const parameters = {
        LaunchTemplateName: site.generatedName(128),
        ...declared,
        ...ec2Tags(site, 'launch-template', declared),
      };
      const made = await create(site, 'ec2:CreateLaunchTemplate', parameters, {
        answer: 'LaunchTemplate',
        id: 'LaunchTemplateId',
      });
      // Templates expect the version as a string.
      return {
        ...made,
        attributes: { ...made.attributes, LatestVersionNumber: String(made.attributes['LatestVersionNumber']) },
      };
    },
    read: async (ask, { physicalId }) => {
      const answer = await ask('ec2:DescribeLaunchTemplateVersions', {
        LaunchTemplateId: physicalId,
        Versions: ['$Latest'],
      });
      return members(at(answer, 'LaunchTemplateVersions.0'));
    },
  },
  'AWS::AutoScaling::AutoScalingGroup': {
    make: async (site, declared) => {
      const { MetricsCollection: metrics, Tags: tags, VPCZoneIdentifier: subnets, ...others } = declared;
      const { DesiredCapacity: machines = others['MinSize'], ...rest } = others;
      await requireImage(site, rest['LaunchTemplate']);
      const name = String(rest['AutoScalingGroupName'] ?? site.generatedName(255));
      await site.call('autoscaling:CreateAutoScalingGroup', {
        ...rest,
        AutoScalingGroupName: name,
        VPCZoneIdentifier: items(subnets).join(','),
        MinSize: 0,
        Tags: tagsOf(site, tags).map((tag) => ({ PropagateAtLaunch: true, ...tag })),
      });
      await startMachines(site, name, { subnets: items(subnets).map(String), machines: Number(machines) });
      await site.call('autoscaling:UpdateAutoScalingGroup', {
        AutoScalingGroupName: name,
        VPCZoneIdentifier: items(subnets).join(','),
        MinSize: rest['MinSize'],
      });
      for (const one of items(metrics)) {
        const { Granularity: granularity, Metrics: names } = members(one);
        const parameters = { AutoScalingGroupName: name, Granularity: granularity, Metrics: names };
        await site.call('autoscaling:EnableMetricsCollection', parameters);
      }
      return { physicalId: name, attributes: {} };
    },
    read: async (ask, made, declared) => {
      const read = among('autoscaling:DescribeAutoScalingGroups', 'AutoScalingGroups', 'AutoScalingGroupName');
      const group = await read(ask, made, declared);
      return group && { ...group, VPCZoneIdentifier: String(group['VPCZoneIdentifier']).split(',') };
    },
    writeOnly: ['MetricsCollection', 'DeletionProtection', 'DefaultInstanceWarmup'],
  },
  'AWS::AutoScaling::ScalingPolicy': {
    make: async (site, declared) => {
      const PolicyName = site.generatedName(255);
      await site.call('autoscaling:PutScalingPolicy', { PolicyName, ...declared });
      // Moto returns the ARN under a field name that clients ignore, so read it back.
      const parameters = { PolicyNames: [PolicyName] };
      return create(site, 'autoscaling:DescribePolicies', parameters, { answer: 'ScalingPolicies.0', id: 'PolicyARN' });
    },
    read: among('autoscaling:DescribePolicies', 'ScalingPolicies', 'PolicyARN'),
  },
  'AWS::EC2::Volume': {
    make: (site, declared) =>
      create(site, 'ec2:CreateVolume', { ...declared, ...ec2Tags(site, 'volume', declared) }, { id: 'VolumeId' }),
    read: among('ec2:DescribeVolumes', 'Volumes', 'VolumeId'),
  },
  'AWS::IAM::Role': {
    make: async (site, declared) => {
      const {
        AssumeRolePolicyDocument: trust,
        Policies: policies,
        ManagedPolicyArns: managed,
        Tags: tags,
        ...rest
      } = declared;
      const name = String(rest['RoleName'] ?? site.generatedName(64));
      const parameters = {
        ...rest,
        RoleName: name,
        AssumeRolePolicyDocument: documentText(trust),
        Tags: tagsOf(site, tags),
      };
      const role = await create(site, 'iam:CreateRole', parameters, { answer: 'Role', id: 'RoleName' });
      for (const { PolicyName: policyName, PolicyDocument: document } of items(policies).map(members)) {
        const policy = { RoleName: name, PolicyName: policyName, PolicyDocument: documentText(document) };
        await site.call('iam:PutRolePolicy', policy);
      }
      for (const arn of items(managed)) await site.call('iam:AttachRolePolicy', { RoleName: name, PolicyArn: arn });
      return role;
    },
    read: async (ask, { physicalId: RoleName }) => {
      const role = found(await ask('iam:GetAccountAuthorizationDetails', { Filter: ['Role'] }), 'RoleDetailList', {
        RoleName,
      });
      if (role === undefined) return undefined;
      return {
        ...role,
        Description: found(await ask('iam:ListRoles'), 'Roles', { RoleName })?.['Description'] ?? null,
        Policies: role['RolePolicyList'] ?? null,
        ManagedPolicyArns: items(role['AttachedManagedPolicies']).map((one) => String(members(one)['PolicyArn'])),
      };
    },
  },
  'AWS::IAM::InstanceProfile': {
    make: async (site, declared) => {
      const name = String(declared['InstanceProfileName'] ?? site.generatedName(128));
      const profile = await create(
        site,
        'iam:CreateInstanceProfile',
        { InstanceProfileName: name },
        {
          answer: 'InstanceProfile',
          id: 'InstanceProfileName',
        },
      );
      for (const role of items(declared['Roles'])) {
        await site.call('iam:AddRoleToInstanceProfile', { InstanceProfileName: name, RoleName: role });
      }
      return profile;
    },
    read: async (ask, made, declared) => {
      const read = among('iam:ListInstanceProfiles', 'InstanceProfiles', 'InstanceProfileName');
      const profile = await read(ask, made, declared);
      return profile && { Roles: items(profile['Roles']).map((role) => String(members(role)['RoleName'])) };
    },
  },
};

/** Checks that the AMI parameter exists. Auto Scaling rejects a group without a valid image, but moto accepts it. */
async function requireImage(site: Site, launchTemplate: TemplateValue | undefined): Promise<void> {
  const id = String(members(launchTemplate)['LaunchTemplateId']);
  const image = String(at(site.registry.byPhysicalId(id, site.region)?.declared, 'LaunchTemplateData.ImageId'));
  const [, Name] = /^resolve:ssm:(.+)$/.exec(image) ?? [];
  if (Name !== undefined) await site.call('ssm:GetParameter', { Name });
}

/**
 * Balances instances across subnets as Auto Scaling does. Moto always uses the first subnet, so the list is rotated
 * before each launch.
 */
async function startMachines(
  site: Site,
  AutoScalingGroupName: string,
  { subnets, machines }: { readonly subnets: readonly string[]; readonly machines: number },
): Promise<void> {
  for (let started = 0; started < machines; started += 1) {
    const at = started % subnets.length;
    const VPCZoneIdentifier = [...subnets.slice(at), ...subnets.slice(0, at)].join(',');
    await site.call('autoscaling:UpdateAutoScalingGroup', { AutoScalingGroupName, VPCZoneIdentifier });
    await site.call('autoscaling:SetDesiredCapacity', { AutoScalingGroupName, DesiredCapacity: started + 1 });
  }
}
