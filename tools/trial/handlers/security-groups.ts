/**
 * Handlers with which `npm run trial` emulates CloudFormation on moto (the AWS API mock). They create and read back
 * security groups and their standalone rules.
 */

import { asArray, asObject, type Properties, type TemplateValue } from '../../../cli/assembly.ts';
import { ec2Tags } from './network.ts';
import {
  at,
  create,
  findInList,
  type ResourceHandler,
  type ResourceHandlers,
  readFromList,
} from './resource-handler.ts';

export const SECURITY_GROUPS: ResourceHandlers = {
  'AWS::EC2::SecurityGroup': {
    make: async (context, declared) => {
      const { GroupDescription: description, GroupName: name, SecurityGroupEgress: egress, ...rest } = declared;
      const parameters = {
        VpcId: rest['VpcId'],
        GroupName: name ?? context.generatedName(255),
        Description: description,
        ...ec2Tags(context, 'security-group', declared),
      };
      const group = await create(context, 'ec2:CreateSecurityGroup', parameters, { id: 'GroupId' });
      if (asArray(egress).length > 0) {
        // A new group allows all egress. CloudFormation revokes that rule if the template declares egress rules.
        const everywhere = { IpProtocol: '-1', IpRanges: [{ CidrIp: '0.0.0.0/0' }] };
        const GroupId = group.physicalId;
        await context.call('ec2:RevokeSecurityGroupEgress', { GroupId, IpPermissions: [everywhere] });
        const permissions = asArray(egress).map((rule) => permission(asObject(rule), 'Destination'));
        await context.call('ec2:AuthorizeSecurityGroupEgress', { GroupId, IpPermissions: permissions });
      }
      return group;
    },
    read: async (query, { physicalId: GroupId }) => {
      const group = findInList(await query('ec2:DescribeSecurityGroups'), 'SecurityGroups', { GroupId });
      return group && { ...group, GroupDescription: group['Description'] ?? null };
    },
    // The actual list also contains standalone rules, which are compared separately.
    writeOnly: ['SecurityGroupEgress'],
  },
  'AWS::EC2::SecurityGroupIngress': rule('Ingress', 'Source'),
  'AWS::EC2::SecurityGroupEgress': rule('Egress', 'Destination'),
};

type Side = 'Source' | 'Destination';

function rule(direction: 'Ingress' | 'Egress', side: Side): ResourceHandler {
  return {
    make: async (context, declared) => {
      const parameters = { GroupId: declared['GroupId'], IpPermissions: [permission(declared, side)] };
      const response = await context.call(`ec2:AuthorizeSecurityGroup${direction}`, parameters);
      const id = at(response, 'SecurityGroupRules.0.SecurityGroupRuleId');
      if (typeof id !== 'string') throw new Error('EC2 did not create the rule');
      return { physicalId: id, attributes: { Id: id } };
    },
    read: async (query, made) => {
      const one = await readFromList('ec2:DescribeSecurityGroupRules', 'SecurityGroupRules', 'SecurityGroupRuleId')(
        query,
        made,
        {},
      );
      if (one === undefined || one['IsEgress'] !== (direction === 'Egress')) return undefined;
      return {
        ...one,
        CidrIp: one['CidrIpv4'] ?? null,
        [`${side}SecurityGroupId`]: at(one, 'ReferencedGroupInfo.GroupId') ?? null,
        [`${side}PrefixListId`]: one['PrefixListId'] ?? null,
      };
    },
    // Moto returns descriptions for CIDR rules, but not for group references.
    writeOnly: ['Description'],
  };
}

function permission(rule: Properties, side: Side): object {
  const { Description: description, IpProtocol: protocol, FromPort: from, ToPort: to, CidrIp: range } = rule;
  const list = (key: string, value: TemplateValue | undefined) =>
    value === undefined ? undefined : [{ [key]: value, Description: description }];
  return {
    IpProtocol: protocol,
    FromPort: from,
    ToPort: to,
    IpRanges: list('CidrIp', range),
    UserIdGroupPairs: list('GroupId', rule[`${side}SecurityGroupId`]),
    PrefixListIds: list('PrefixListId', rule[`${side}PrefixListId`]),
  };
}
