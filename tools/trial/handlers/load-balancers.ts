/**
 * Resource handlers for `npm run trial`, which emulates CloudFormation on moto (the AWS API mock). This file covers
 * load balancers, listeners, target groups and WAF resources.
 * `create` calls the service API with the declared properties. `read` fetches the actual properties for comparison.
 * `writeOnly` properties are compared only if `read` returns them.
 */

import { asArray, asObject, type Properties } from '../../../cli/topology/assembly.ts';
import {
  callForResource,
  findInList,
  type ResourceContext,
  type ResourceHandler,
  type ResourceHandlers,
  valueAtPath,
  withStackTags,
} from './resource-handler.ts';

/** The AWS limit on load balancer and target group names. */
const NAME_CHARACTERS_MAX = 32;

export const LOAD_BALANCER_HANDLERS: ResourceHandlers = {
  'AWS::ElasticLoadBalancingV2::LoadBalancer': {
    create: async (context, declared) => {
      const { LoadBalancerAttributes: attributes, ...rest } = declared;
      const loadBalancer = await createTagged(context, 'LoadBalancer', rest);
      await context.call('elbv2:ModifyLoadBalancerAttributes', {
        LoadBalancerArn: loadBalancer.physicalId,
        Attributes: attributes ?? [],
      });
      const { CanonicalHostedZoneId: hostedZoneId = null } = loadBalancer.attributes;
      return {
        ...loadBalancer,
        attributes: {
          ...loadBalancer.attributes,
          CanonicalHostedZoneID: hostedZoneId,
          LoadBalancerFullName: loadBalancer.physicalId.split(':loadbalancer/')[1] ?? null,
        },
      };
    },
    read: async (query, { physicalId: LoadBalancerArn }) => {
      const loadBalancer = findInList(await query('elbv2:DescribeLoadBalancers'), 'LoadBalancers', { LoadBalancerArn });
      if (loadBalancer === undefined) return undefined;
      const { Attributes: attributes = null } = await query('elbv2:DescribeLoadBalancerAttributes', {
        LoadBalancerArn,
      });
      const zones = asArray(loadBalancer['AvailabilityZones']).map(asObject);
      return {
        ...loadBalancer,
        LoadBalancerAttributes: attributes,
        Subnets: zones.map(({ SubnetId: id = null }) => id),
        SubnetMappings: zones.map(({ SubnetId: id = null, LoadBalancerAddresses: addresses }) => ({
          SubnetId: id,
          ...asObject(valueAtPath(addresses, '0')),
        })),
      };
    },
    writeOnly: ['PrivateIPv4Address'],
  },
  'AWS::ElasticLoadBalancingV2::TargetGroup': {
    create: async (context, declared) => {
      const { TargetGroupAttributes: attributes, Targets: targets, ...rest } = declared;
      const group = await createTagged(context, 'TargetGroup', rest);
      const TargetGroupArn = group.physicalId;
      await context.call('elbv2:ModifyTargetGroupAttributes', { TargetGroupArn, Attributes: attributes ?? [] });
      if (targets !== undefined) await context.call('elbv2:RegisterTargets', { TargetGroupArn, Targets: targets });
      const name = TargetGroupArn.split(':').at(-1) ?? null;
      return { ...group, attributes: { ...group.attributes, TargetGroupFullName: name } };
    },
    read: async (query, { physicalId: TargetGroupArn }) => {
      const targetGroup = findInList(await query('elbv2:DescribeTargetGroups'), 'TargetGroups', { TargetGroupArn });
      if (targetGroup === undefined) return undefined;
      const { Attributes: attributes = null } = await query('elbv2:DescribeTargetGroupAttributes', { TargetGroupArn });
      const health = await query('elbv2:DescribeTargetHealth', { TargetGroupArn });
      const targets = asArray(health['TargetHealthDescriptions']).map(
        (description) => asObject(description)['Target'] ?? null,
      );
      return { ...targetGroup, TargetGroupAttributes: attributes, Targets: targets };
    },
  },
  'AWS::ElasticLoadBalancingV2::Listener': {
    create: (context, declared) =>
      callForResource(
        context,
        'elbv2:CreateListener',
        { ...declared, Tags: withStackTags(context, undefined) },
        { responsePath: 'Listeners.0', id: 'ListenerArn' },
      ),
    read: async (query, { physicalId: ListenerArn }, { LoadBalancerArn: balancer }) =>
      findInList(await query('elbv2:DescribeListeners', { LoadBalancerArn: balancer }), 'Listeners', { ListenerArn }),
  },
  'AWS::ElasticLoadBalancingV2::ListenerRule': {
    create: (context, declared) =>
      callForResource(
        context,
        'elbv2:CreateRule',
        { ...declared, Tags: withStackTags(context, undefined) },
        { responsePath: 'Rules.0', id: 'RuleArn' },
      ),
    read: async (query, { physicalId: RuleArn }, { ListenerArn }) => {
      const rule = findInList(await query('elbv2:DescribeRules', { ListenerArn }), 'Rules', { RuleArn });
      return rule && { ...rule, ListenerArn: ListenerArn ?? null };
    },
  },
  'AWS::ElasticLoadBalancingV2::ListenerCertificate': {
    create: async (context, declared) => {
      await context.call('elbv2:AddListenerCertificates', declared);
      return { physicalId: `${declared['ListenerArn']}|certificates`, attributes: {} };
    },
    read: async (query, _, { ListenerArn = null }) => {
      const { Certificates: listed } = await query('elbv2:DescribeListenerCertificates', { ListenerArn });
      return { ListenerArn, Certificates: asArray(listed).slice(-1) };
    },
  },
  'AWS::WAFv2::IPSet': wafHandler('IPSet'),
  'AWS::WAFv2::WebACL': wafHandler('WebACL'),
  'AWS::WAFv2::WebACLAssociation': {
    create: async (context, declared) => {
      await context.call('wafv2:AssociateWebACL', declared);
      return { physicalId: `${declared['ResourceArn']}|${declared['WebACLArn']}`, attributes: {} };
    },
    read: async (query, _, { ResourceArn = null }) => {
      const acl = valueAtPath(await query('wafv2:GetWebACLForResource', { ResourceArn }), 'WebACL.ARN');
      return acl === undefined ? undefined : { ResourceArn, WebACLArn: acl };
    },
  },
  'AWS::WAFv2::LoggingConfiguration': {
    create: async (context, declared) => {
      await context.call('wafv2:PutLoggingConfiguration', { LoggingConfiguration: declared });
      return { physicalId: String(declared['ResourceArn']), attributes: {} };
    },
    read: async (query, { physicalId: ResourceArn }) => {
      const response = await query('wafv2:GetLoggingConfiguration', { ResourceArn });
      return asObject(response['LoggingConfiguration']);
    },
  },
};

function createTagged(context: ResourceContext, resourceType: 'LoadBalancer' | 'TargetGroup', declared: Properties) {
  const parameters = {
    Name: context.generatedName(NAME_CHARACTERS_MAX),
    ...declared,
    Tags: withStackTags(context, declared['Tags']),
  };
  return callForResource(context, `elbv2:Create${resourceType}`, parameters, {
    responsePath: `${resourceType}s.0`,
    id: `${resourceType}Arn`,
  });
}

function wafHandler(resourceType: 'IPSet' | 'WebACL'): ResourceHandler {
  return {
    create: async (context, declared) => {
      const parameters = {
        Name: context.generatedName(128),
        ...declared,
        Tags: withStackTags(context, declared['Tags']),
      };
      const response = await context.call(`wafv2:Create${resourceType}`, parameters);
      const { Name: name, Id: id, ARN: arn = null } = asObject(response['Summary']);
      return { physicalId: `${name}|${id}|${declared['Scope']}`, attributes: { Arn: arn, Id: id ?? null } };
    },
    read: async (query, { physicalId }) => {
      const [Name, Id, Scope = null] = physicalId.split('|');
      return { ...asObject((await query(`wafv2:Get${resourceType}`, { Name, Id, Scope }))[resourceType]), Scope };
    },
  };
}
