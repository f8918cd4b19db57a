/**
 * Resource handlers for `npm run trial`, which emulates CloudFormation on moto (the AWS API mock). This file covers
 * launch templates, Auto Scaling groups, EBS volumes, IAM roles and instance profiles.
 * `create` calls the service API with the declared properties. `read` fetches the actual properties for comparison.
 * `writeOnly` properties are compared only if `read` returns them.
 */

import { asArray, asObject, type TemplateValue } from '../../../cli/topology/assembly.ts';
import { ec2Tags } from './network.ts';
import {
  callForResource,
  findInList,
  type ResourceContext,
  type ResourceHandlers,
  readFromList,
  toJsonString,
  valueAtPath,
  withStackTags,
} from './resource-handler.ts';

export const COMPUTE_HANDLERS: ResourceHandlers = {
  'AWS::EC2::LaunchTemplate': {
    create: async (context, declared) => {
      const parameters = {
        LaunchTemplateName: context.generatedName(128),
        ...declared,
        ...ec2Tags(context, 'launch-template', declared),
      };
      const created = await callForResource(context, 'ec2:CreateLaunchTemplate', parameters, {
        responsePath: 'LaunchTemplate',
        id: 'LaunchTemplateId',
      });
      // Templates expect the version as a string.
      return {
        ...created,
        attributes: { ...created.attributes, LatestVersionNumber: String(created.attributes['LatestVersionNumber']) },
      };
    },
    read: async (query, { physicalId }) => {
      const response = await query('ec2:DescribeLaunchTemplateVersions', {
        LaunchTemplateId: physicalId,
        Versions: ['$Latest'],
      });
      return asObject(valueAtPath(response, 'LaunchTemplateVersions.0'));
    },
  },
  'AWS::AutoScaling::AutoScalingGroup': {
    create: async (context, declared) => {
      const { MetricsCollection: metrics, Tags: tags, VPCZoneIdentifier: subnets, ...groupProperties } = declared;
      const { DesiredCapacity: instanceCount = groupProperties['MinSize'], ...createParameters } = groupProperties;
      await requireImage(context, createParameters['LaunchTemplate']);
      const name = String(createParameters['AutoScalingGroupName'] ?? context.generatedName(255));
      await context.call('autoscaling:CreateAutoScalingGroup', {
        ...createParameters,
        AutoScalingGroupName: name,
        VPCZoneIdentifier: asArray(subnets).join(','),
        // Start empty, so that `launchInstances` can choose each instance's subnet. The real minimum is set
        // afterwards.
        MinSize: 0,
        Tags: withStackTags(context, tags).map((tag) => ({ PropagateAtLaunch: true, ...tag })),
      });
      await launchInstances(context, name, {
        subnets: asArray(subnets).map(String),
        instanceCount: Number(instanceCount),
      });
      await context.call('autoscaling:UpdateAutoScalingGroup', {
        AutoScalingGroupName: name,
        VPCZoneIdentifier: asArray(subnets).join(','),
        MinSize: createParameters['MinSize'],
      });
      for (const collection of asArray(metrics)) {
        const { Granularity: granularity, Metrics: names } = asObject(collection);
        const parameters = { AutoScalingGroupName: name, Granularity: granularity, Metrics: names };
        await context.call('autoscaling:EnableMetricsCollection', parameters);
      }
      return { physicalId: name, attributes: {} };
    },
    read: async (query, created, declared) => {
      const read = readFromList('autoscaling:DescribeAutoScalingGroups', 'AutoScalingGroups', 'AutoScalingGroupName');
      const group = await read(query, created, declared);
      return group && { ...group, VPCZoneIdentifier: String(group['VPCZoneIdentifier']).split(',') };
    },
    writeOnly: ['MetricsCollection', 'DeletionProtection', 'DefaultInstanceWarmup', 'InstanceMaintenancePolicy'],
  },
  'AWS::AutoScaling::ScalingPolicy': {
    create: async (context, declared) => {
      const PolicyName = context.generatedName(255);
      await context.call('autoscaling:PutScalingPolicy', { PolicyName, ...declared });
      // Moto returns the ARN under a field name that clients ignore, so read it back.
      const parameters = { PolicyNames: [PolicyName] };
      return callForResource(context, 'autoscaling:DescribePolicies', parameters, {
        responsePath: 'ScalingPolicies.0',
        id: 'PolicyARN',
      });
    },
    read: readFromList('autoscaling:DescribePolicies', 'ScalingPolicies', 'PolicyARN'),
  },
  'AWS::EC2::Volume': {
    create: (context, declared) =>
      callForResource(
        context,
        'ec2:CreateVolume',
        { ...declared, ...ec2Tags(context, 'volume', declared) },
        { id: 'VolumeId' },
      ),
    read: readFromList('ec2:DescribeVolumes', 'Volumes', 'VolumeId'),
  },
  'AWS::IAM::Role': {
    create: async (context, declared) => {
      const {
        AssumeRolePolicyDocument: trustPolicy,
        Policies: policies,
        ManagedPolicyArns: managedPolicyArns,
        Tags: tags,
        ...roleProperties
      } = declared;
      const name = String(roleProperties['RoleName'] ?? context.generatedName(64));
      const parameters = {
        ...roleProperties,
        RoleName: name,
        AssumeRolePolicyDocument: toJsonString(trustPolicy),
        Tags: withStackTags(context, tags),
      };
      const role = await callForResource(context, 'iam:CreateRole', parameters, {
        responsePath: 'Role',
        id: 'RoleName',
      });
      for (const { PolicyName: policyName, PolicyDocument: document } of asArray(policies).map(asObject)) {
        const policy = { RoleName: name, PolicyName: policyName, PolicyDocument: toJsonString(document) };
        await context.call('iam:PutRolePolicy', policy);
      }
      for (const arn of asArray(managedPolicyArns))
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
        PermissionsBoundary:
          valueAtPath(await query('iam:GetRole', { RoleName }), 'Role.PermissionsBoundary.PermissionsBoundaryArn') ??
          null,
        Policies: role['RolePolicyList'] ?? null,
        ManagedPolicyArns: asArray(role['AttachedManagedPolicies']).map((policy) =>
          String(asObject(policy)['PolicyArn']),
        ),
      };
    },
  },
  'AWS::IAM::InstanceProfile': {
    create: async (context, declared) => {
      const name = String(declared['InstanceProfileName'] ?? context.generatedName(128));
      const profile = await callForResource(
        context,
        'iam:CreateInstanceProfile',
        { InstanceProfileName: name },
        {
          responsePath: 'InstanceProfile',
          id: 'InstanceProfileName',
        },
      );
      for (const role of asArray(declared['Roles'])) {
        await context.call('iam:AddRoleToInstanceProfile', { InstanceProfileName: name, RoleName: role });
      }
      return profile;
    },
    read: async (query, created, declared) => {
      const read = readFromList('iam:ListInstanceProfiles', 'InstanceProfiles', 'InstanceProfileName');
      const profile = await read(query, created, declared);
      return profile && { Roles: asArray(profile['Roles']).map((role) => String(asObject(role)['RoleName'])) };
    },
  },
};

/** Checks that the AMI parameter exists. Auto Scaling rejects a group without a valid image, but moto accepts it. */
async function requireImage(context: ResourceContext, launchTemplate: TemplateValue | undefined): Promise<void> {
  const id = String(asObject(launchTemplate)['LaunchTemplateId']);
  const image = String(
    valueAtPath(context.registry.byPhysicalId(id, context.region)?.declared, 'LaunchTemplateData.ImageId'),
  );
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
  { subnets, instanceCount }: { readonly subnets: readonly string[]; readonly instanceCount: number },
): Promise<void> {
  for (let started = 0; started < instanceCount; started += 1) {
    const subnetIndex = started % subnets.length;
    const VPCZoneIdentifier = [...subnets.slice(subnetIndex), ...subnets.slice(0, subnetIndex)].join(',');
    await context.call('autoscaling:UpdateAutoScalingGroup', { AutoScalingGroupName, VPCZoneIdentifier });
    await context.call('autoscaling:SetDesiredCapacity', { AutoScalingGroupName, DesiredCapacity: started + 1 });
  }
}
