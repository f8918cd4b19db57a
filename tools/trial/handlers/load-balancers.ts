/**
 * Handlers with which `npm run trial` emulates CloudFormation on moto (the AWS API mock). They create and read back
 * load balancers, listeners, target groups and WAF resources.
 */

import { asArray, asObject, type Properties } from '../../../cli/assembly.ts';
import {
  at,
  create,
  findInList,
  type ResourceContext,
  type ResourceHandler,
  type ResourceHandlers,
  tagsOf,
} from './resource-handler.ts';

/** The AWS limit on load balancer and target group names. */
const NAME_CHARACTERS_MAX = 32;

export const LOAD_BALANCERS: ResourceHandlers = {
  'AWS::ElasticLoadBalancingV2::LoadBalancer': {
    make: async (context, declared) => {
      const { LoadBalancerAttributes: attributes, ...rest } = declared;
      const arn = await createTagged(context, 'LoadBalancer', rest);
      await context.call('elbv2:ModifyLoadBalancerAttributes', {
        LoadBalancerArn: arn.physicalId,
        Attributes: attributes ?? [],
      });
      const { CanonicalHostedZoneId: zone = null } = arn.attributes;
      return {
        ...arn,
        attributes: {
          ...arn.attributes,
          CanonicalHostedZoneID: zone,
          LoadBalancerFullName: arn.physicalId.split(':loadbalancer/')[1] ?? null,
        },
      };
    },
    read: async (query, { physicalId: LoadBalancerArn }) => {
      const one = findInList(await query('elbv2:DescribeLoadBalancers'), 'LoadBalancers', { LoadBalancerArn });
      if (one === undefined) return undefined;
      const { Attributes: attributes = null } = await query('elbv2:DescribeLoadBalancerAttributes', {
        LoadBalancerArn,
      });
      const zones = asArray(one['AvailabilityZones']).map(asObject);
      return {
        ...one,
        LoadBalancerAttributes: attributes,
        Subnets: zones.map(({ SubnetId: id = null }) => id),
        SubnetMappings: zones.map(({ SubnetId: id = null, LoadBalancerAddresses: addresses }) => ({
          SubnetId: id,
          ...asObject(at(addresses, '0')),
        })),
      };
    },
    writeOnly: ['PrivateIPv4Address'],
  },
  'AWS::ElasticLoadBalancingV2::TargetGroup': {
    make: async (context, declared) => {
      const { TargetGroupAttributes: attributes, Targets: targets, ...rest } = declared;
      const group = await createTagged(context, 'TargetGroup', rest);
      const TargetGroupArn = group.physicalId;
      await context.call('elbv2:ModifyTargetGroupAttributes', { TargetGroupArn, Attributes: attributes ?? [] });
      if (targets !== undefined) await context.call('elbv2:RegisterTargets', { TargetGroupArn, Targets: targets });
      const name = TargetGroupArn.split(':').at(-1) ?? null;
      return { ...group, attributes: { ...group.attributes, TargetGroupFullName: name } };
    },
    read: async (query, { physicalId: TargetGroupArn }) => {
      const one = findInList(await query('elbv2:DescribeTargetGroups'), 'TargetGroups', { TargetGroupArn });
      if (one === undefined) return undefined;
      const { Attributes: attributes = null } = await query('elbv2:DescribeTargetGroupAttributes', { TargetGroupArn });
      const health = await query('elbv2:DescribeTargetHealth', { TargetGroupArn });
      const targets = asArray(health['TargetHealthDescriptions']).map((one) => asObject(one)['Target'] ?? null);
      return { ...one, TargetGroupAttributes: attributes, Targets: targets };
    },
  },
  'AWS::ElasticLoadBalancingV2::Listener': {
    make: (context, declared) =>
      create(
        context,
        'elbv2:CreateListener',
        { ...declared, Tags: tagsOf(context, undefined) },
        { answer: 'Listeners.0', id: 'ListenerArn' },
      ),
    read: async (query, { physicalId: ListenerArn }, { LoadBalancerArn: balancer }) =>
      findInList(await query('elbv2:DescribeListeners', { LoadBalancerArn: balancer }), 'Listeners', { ListenerArn }),
  },
  'AWS::ElasticLoadBalancingV2::ListenerRule': {
    make: (context, declared) =>
      create(
        context,
        'elbv2:CreateRule',
        { ...declared, Tags: tagsOf(context, undefined) },
        { answer: 'Rules.0', id: 'RuleArn' },
      ),
    read: async (query, { physicalId: RuleArn }, { ListenerArn }) => {
      const one = findInList(await query('elbv2:DescribeRules', { ListenerArn }), 'Rules', { RuleArn });
      return one && { ...one, ListenerArn: ListenerArn ?? null };
    },
  },
  'AWS::WAFv2::IPSet': wafHandler('IPSet'),
  'AWS::WAFv2::WebACL': wafHandler('WebACL'),
  'AWS::WAFv2::WebACLAssociation': {
    make: async (context, declared) => {
      await context.call('wafv2:AssociateWebACL', declared);
      return { physicalId: `${declared['ResourceArn']}|${declared['WebACLArn']}`, attributes: {} };
    },
    read: async (query, _, { ResourceArn = null }) => {
      const acl = at(await query('wafv2:GetWebACLForResource', { ResourceArn }), 'WebACL.ARN');
      return acl === undefined ? undefined : { ResourceArn, WebACLArn: acl };
    },
  },
  'AWS::WAFv2::LoggingConfiguration': {
    make: async (context, declared) => {
      await context.call('wafv2:PutLoggingConfiguration', { LoggingConfiguration: declared });
      return { physicalId: String(declared['ResourceArn']), attributes: {} };
    },
    read: async (query, { physicalId: ResourceArn }) => {
      const response = await query('wafv2:GetLoggingConfiguration', { ResourceArn });
      return asObject(response['LoggingConfiguration']);
    },
  },
};

function createTagged(context: ResourceContext, what: 'LoadBalancer' | 'TargetGroup', declared: Properties) {
  const parameters = {
    Name: context.generatedName(NAME_CHARACTERS_MAX),
    ...declared,
    Tags: tagsOf(context, declared['Tags']),
  };
  return create(context, `elbv2:Create${what}`, parameters, { answer: `${what}s.0`, id: `${what}Arn` });
}

function wafHandler(what: 'IPSet' | 'WebACL'): ResourceHandler {
  return {
    make: async (context, declared) => {
      const parameters = { Name: context.generatedName(128), ...declared, Tags: tagsOf(context, declared['Tags']) };
      const response = await context.call(`wafv2:Create${what}`, parameters);
      const { Name: name, Id: id, ARN: arn = null } = asObject(response['Summary']);
      return { physicalId: `${name}|${id}|${declared['Scope']}`, attributes: { Arn: arn, Id: id ?? null } };
    },
    read: async (query, { physicalId }) => {
      const [Name, Id, Scope = null] = physicalId.split('|');
      return { ...asObject((await query(`wafv2:Get${what}`, { Name, Id, Scope }))[what]), Scope };
    },
  };
}
