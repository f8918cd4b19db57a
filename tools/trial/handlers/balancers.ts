/** Resource handlers for load balancers, listeners, target groups and WAF. */

import { items, members, type Properties } from '../../../operator/assembly.ts';
import {
  at,
  create,
  found,
  type ResourceHandler,
  type ResourceHandlers,
  type Site,
  tagsOf,
} from './resource-handler.ts';

/** The AWS limit on load balancer and target group names. */
const NAME_CHARACTERS_MAX = 32;

export const BALANCERS: ResourceHandlers = {
  'AWS::ElasticLoadBalancingV2::LoadBalancer': {
    make: async (site, declared) => {
      const { LoadBalancerAttributes: attributes, ...rest } = declared;
      const arn = await createTagged(site, 'LoadBalancer', rest);
      await site.call('elbv2:ModifyLoadBalancerAttributes', {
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
    read: async (ask, { physicalId: LoadBalancerArn }) => {
      const one = found(await ask('elbv2:DescribeLoadBalancers'), 'LoadBalancers', { LoadBalancerArn });
      if (one === undefined) return undefined;
      const { Attributes: attributes = null } = await ask('elbv2:DescribeLoadBalancerAttributes', { LoadBalancerArn });
      const zones = items(one['AvailabilityZones']).map(members);
      return {
        ...one,
        LoadBalancerAttributes: attributes,
        Subnets: zones.map(({ SubnetId: id = null }) => id),
        SubnetMappings: zones.map(({ SubnetId: id = null, LoadBalancerAddresses: addresses }) => ({
          SubnetId: id,
          ...members(at(addresses, '0')),
        })),
      };
    },
    writeOnly: ['PrivateIPv4Address'],
  },
  'AWS::ElasticLoadBalancingV2::TargetGroup': {
    make: async (site, declared) => {
      const { TargetGroupAttributes: attributes, Targets: targets, ...rest } = declared;
      const group = await createTagged(site, 'TargetGroup', rest);
      const TargetGroupArn = group.physicalId;
      await site.call('elbv2:ModifyTargetGroupAttributes', { TargetGroupArn, Attributes: attributes ?? [] });
      if (targets !== undefined) await site.call('elbv2:RegisterTargets', { TargetGroupArn, Targets: targets });
      const name = TargetGroupArn.split(':').at(-1) ?? null;
      return { ...group, attributes: { ...group.attributes, TargetGroupFullName: name } };
    },
    read: async (ask, { physicalId: TargetGroupArn }) => {
      const one = found(await ask('elbv2:DescribeTargetGroups'), 'TargetGroups', { TargetGroupArn });
      if (one === undefined) return undefined;
      const { Attributes: attributes = null } = await ask('elbv2:DescribeTargetGroupAttributes', { TargetGroupArn });
      const health = await ask('elbv2:DescribeTargetHealth', { TargetGroupArn });
      const targets = items(health['TargetHealthDescriptions']).map((one) => members(one)['Target'] ?? null);
      return { ...one, TargetGroupAttributes: attributes, Targets: targets };
    },
  },
  'AWS::ElasticLoadBalancingV2::Listener': {
    make: (site, declared) =>
      create(
        site,
        'elbv2:CreateListener',
        { ...declared, Tags: tagsOf(site, undefined) },
        { answer: 'Listeners.0', id: 'ListenerArn' },
      ),
    read: async (ask, { physicalId: ListenerArn }, { LoadBalancerArn: balancer }) =>
      found(await ask('elbv2:DescribeListeners', { LoadBalancerArn: balancer }), 'Listeners', { ListenerArn }),
  },
  'AWS::ElasticLoadBalancingV2::ListenerRule': {
    make: (site, declared) =>
      create(
        site,
        'elbv2:CreateRule',
        { ...declared, Tags: tagsOf(site, undefined) },
        { answer: 'Rules.0', id: 'RuleArn' },
      ),
    read: async (ask, { physicalId: RuleArn }, { ListenerArn }) => {
      const one = found(await ask('elbv2:DescribeRules', { ListenerArn }), 'Rules', { RuleArn });
      return one && { ...one, ListenerArn: ListenerArn ?? null };
    },
  },
  'AWS::WAFv2::IPSet': firewallPart('IPSet'),
  'AWS::WAFv2::WebACL': firewallPart('WebACL'),
  'AWS::WAFv2::WebACLAssociation': {
    make: async (site, declared) => {
      await site.call('wafv2:AssociateWebACL', declared);
      return { physicalId: `${declared['ResourceArn']}|${declared['WebACLArn']}`, attributes: {} };
    },
    read: async (ask, _, { ResourceArn = null }) => {
      const acl = at(await ask('wafv2:GetWebACLForResource', { ResourceArn }), 'WebACL.ARN');
      return acl === undefined ? undefined : { ResourceArn, WebACLArn: acl };
    },
  },
  'AWS::WAFv2::LoggingConfiguration': {
    make: async (site, declared) => {
      await site.call('wafv2:PutLoggingConfiguration', { LoggingConfiguration: declared });
      return { physicalId: String(declared['ResourceArn']), attributes: {} };
    },
    read: async (ask, { physicalId: ResourceArn }) => {
      const answer = await ask('wafv2:GetLoggingConfiguration', { ResourceArn });
      return members(answer['LoggingConfiguration']);
    },
  },
};

function createTagged(site: Site, what: 'LoadBalancer' | 'TargetGroup', declared: Properties) {
  const parameters = {
    Name: site.generatedName(NAME_CHARACTERS_MAX),
    ...declared,
    Tags: tagsOf(site, declared['Tags']),
  };
  return create(site, `elbv2:Create${what}`, parameters, { answer: `${what}s.0`, id: `${what}Arn` });
}

function firewallPart(what: 'IPSet' | 'WebACL'): ResourceHandler {
  return {
    make: async (site, declared) => {
      const parameters = { Name: site.generatedName(128), ...declared, Tags: tagsOf(site, declared['Tags']) };
      const answer = await site.call(`wafv2:Create${what}`, parameters);
      const { Name: name, Id: id, ARN: arn = null } = members(answer['Summary']);
      return { physicalId: `${name}|${id}|${declared['Scope']}`, attributes: { Arn: arn, Id: id ?? null } };
    },
    read: async (ask, { physicalId }) => {
      const [Name, Id, Scope = null] = physicalId.split('|');
      return { ...members((await ask(`wafv2:Get${what}`, { Name, Id, Scope }))[what]), Scope };
    },
  };
}
