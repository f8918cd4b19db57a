/** Security groups that deny all traffic except explicitly allowed flows. */

import { CfnSecurityGroup, CfnSecurityGroupEgress, CfnSecurityGroupIngress } from 'aws-cdk-lib/aws-ec2';
import { Construct } from 'constructs';
import { acknowledge } from '../acknowledge.ts';

/** One end of a flow: a security group, a CIDR range or an AWS-managed prefix list. */
export type Peer = SecurityGroup | { readonly cidr: string } | { readonly prefixList: string };

/** Any IPv4 address. */
export const INTERNET: Peer = { cidr: '0.0.0.0/0' };

/** A placeholder egress rule that matches no packet. Without any egress rule, AWS would allow all outbound traffic. */
const NO_EGRESS_RULE = {
  ipProtocol: 'icmp',
  fromPort: 252,
  toPort: 86,
  cidrIp: '255.255.255.255/32',
  description: 'nothing',
};

export interface SecurityGroupProps {
  readonly vpcId: string;
  /** The group's description and Name tag. Changing it replaces the group. */
  readonly name: string;
}

/**
 * The security group of one role in a region.
 * Resources: a security group that allows nothing. Use `allow` to add rules.
 */
export class SecurityGroup extends Construct {
  readonly groupId: string;

  constructor(scope: Construct, id: string, { vpcId, name }: SecurityGroupProps) {
    super(scope, id);
    const group = new CfnSecurityGroup(this, 'Group', {
      vpcId,
      groupDescription: name,
      securityGroupEgress: [NO_EGRESS_RULE],
      tags: [{ key: 'Name', value: name }],
    });
    this.groupId = group.attrGroupId;
  }
}

interface Flow {
  readonly from: Peer;
  readonly to: Peer;
  /** The TCP port. */
  readonly port: number;
  /** The rule's description. */
  readonly reason: string;
}

/**
 * Allows a TCP flow at both ends. The rules are created in `scope`, so they are deleted with the stack that needs them.
 * Resources: an egress rule on the source group and an ingress rule on the destination group.
 */
export function allow(scope: Construct, id: string, { from, to, port, reason }: Flow): void {
  const flow = new Construct(scope, id);
  const rule = { ipProtocol: 'tcp', fromPort: port, toPort: port, description: reason };
  if (from instanceof SecurityGroup) {
    new CfnSecurityGroupEgress(flow, 'Out', { groupId: from.groupId, ...rule, ...destination(to) });
  }
  if (to instanceof SecurityGroup) {
    const ingress = new CfnSecurityGroupIngress(flow, 'In', { groupId: to.groupId, ...rule, ...source(from) });
    if (from === INTERNET)
      acknowledge(ingress, { 'AwsSolutions-EC23': 'A public service must accept clients from any address.' });
  }
}

function destination(peer: Peer) {
  if (peer instanceof SecurityGroup) return { destinationSecurityGroupId: peer.groupId };
  return 'cidr' in peer ? { cidrIp: peer.cidr } : { destinationPrefixListId: peer.prefixList };
}

function source(peer: Peer) {
  if (peer instanceof SecurityGroup) return { sourceSecurityGroupId: peer.groupId };
  return 'cidr' in peer ? { cidrIp: peer.cidr } : { sourcePrefixListId: peer.prefixList };
}
