/**
 * Resource handlers for `npm run trial`, which emulates CloudFormation on moto (the AWS API mock). This file covers
 * security groups and their standalone rules.
 * `create` calls the service API with the declared properties. `read` fetches the actual properties for comparison.
 * `writeOnly` properties are compared only if `read` returns them.
 */

import { asArray, asObject, type Properties, type TemplateValue } from '../../../cli/topology/assembly.ts';
import { ec2Tags } from './network.ts';
import {
  callForResource,
  findInList,
  type ResourceHandler,
  type ResourceHandlers,
  readFromList,
  valueAtPath,
} from './resource-handler.ts';

export const SECURITY_GROUP_HANDLERS: ResourceHandlers = {
  'AWS::EC2::SecurityGroup': {
    create: async (context, declared) => {
      const { GroupDescription: description, GroupName: name, SecurityGroupEgress: egress, ...rest } = declared;
      const parameters = {
        VpcId: rest['VpcId'],
        GroupName: name ?? context.generatedName(255),
        Description: description,
        ...ec2Tags(context, 'security-group', declared),
      };
      const group = await callForResource(context, 'ec2:CreateSecurityGroup', parameters, { id: 'GroupId' });
      if (asArray(egress).length > 0) {
        // A new group allows all egress. CloudFormation revokes that rule if the template declares egress rules.
        const allowAll = { IpProtocol: '-1', IpRanges: [{ CidrIp: '0.0.0.0/0' }] };
        const GroupId = group.physicalId;
        await context.call('ec2:RevokeSecurityGroupEgress', { GroupId, IpPermissions: [allowAll] });
        const permissions = asArray(egress).map((rule) => toIpPermission(asObject(rule), 'Destination'));
        await context.call('ec2:AuthorizeSecurityGroupEgress', { GroupId, IpPermissions: permissions });
      }
      return group;
    },
    read: async (query, { physicalId: GroupId }) => {
      const group = findInList(await query('ec2:DescribeSecurityGroups'), 'SecurityGroups', { GroupId });
      return group && { ...group, GroupDescription: group['Description'] ?? null };
    },
    // Inline egress rules are not compared, because EC2 returns them in one list with the standalone rules.
    writeOnly: ['SecurityGroupEgress'],
  },
  'AWS::EC2::SecurityGroupIngress': ruleHandler('Ingress', 'Source'),
  'AWS::EC2::SecurityGroupEgress': ruleHandler('Egress', 'Destination'),
};

type Side = 'Source' | 'Destination';

function ruleHandler(direction: 'Ingress' | 'Egress', side: Side): ResourceHandler {
  return {
    create: async (context, declared) => {
      const parameters = { GroupId: declared['GroupId'], IpPermissions: [toIpPermission(declared, side)] };
      const response = await context.call(`ec2:AuthorizeSecurityGroup${direction}`, parameters);
      const id = valueAtPath(response, 'SecurityGroupRules.0.SecurityGroupRuleId');
      if (typeof id !== 'string') throw new Error('EC2 did not create the rule');
      return { physicalId: id, attributes: { Id: id } };
    },
    read: async (query, created) => {
      const actualRule = await readFromList(
        'ec2:DescribeSecurityGroupRules',
        'SecurityGroupRules',
        'SecurityGroupRuleId',
      )(query, created, {});
      if (actualRule === undefined || actualRule['IsEgress'] !== (direction === 'Egress')) return undefined;
      return {
        ...actualRule,
        CidrIp: actualRule['CidrIpv4'] ?? null,
        [`${side}SecurityGroupId`]: valueAtPath(actualRule, 'ReferencedGroupInfo.GroupId') ?? null,
        [`${side}PrefixListId`]: actualRule['PrefixListId'] ?? null,
      };
    },
    // Moto returns descriptions for CIDR rules, but not for group references.
    writeOnly: ['Description'],
  };
}

function toIpPermission(rule: Properties, side: Side): object {
  const { Description: description, IpProtocol: protocol, FromPort: from, ToPort: to, CidrIp: range } = rule;
  const peerList = (key: string, value: TemplateValue | undefined) =>
    value === undefined ? undefined : [{ [key]: value, Description: description }];
  return {
    IpProtocol: protocol,
    FromPort: from,
    ToPort: to,
    IpRanges: peerList('CidrIp', range),
    UserIdGroupPairs: peerList('GroupId', rule[`${side}SecurityGroupId`]),
    PrefixListIds: peerList('PrefixListId', rule[`${side}PrefixListId`]),
  };
}
