/**
 * One node of the Cassandra cluster (the "ring"): a persistent IP address and volume, and a replaceable EC2 instance.
 */

import { Duration } from 'aws-cdk-lib';
import { CfnNetworkInterface } from 'aws-cdk-lib/aws-ec2';
import { Construct } from 'constructs';
import type { Environment, Region, RingNode } from '../../regions/schema.ts';
import { attachesToItself, StatefulInstance } from '../instance/stateful-instance.ts';
import { keyValues } from '../key-values.ts';
import type { StartImage } from '../model/image/start-image.ts';
import { ec2Arn, NODE_TAG, ringNodeHost } from '../model/names.ts';
import { allowed, type PolicyStatement } from '../model/policy.ts';
import { ringNodeSize, zoneOf } from '../model/ring-plan.ts';
import { addRecord } from '../network/records.ts';
import type { RegionNetwork } from '../network/region-network.ts';
import type { SecurityGroup } from '../network/security-group.ts';
import { retainWith } from '../retention.ts';
import { readsSecrets } from '../services/reads-secrets.ts';
import { DATA_FOLDER, ringNodeSettings } from './ring-node-settings.ts';

const INTERFACE_TAG = 'picl-idp:interface';

export interface RingMemberProps {
  readonly environment: Environment;
  readonly region: Region;
  readonly network: RegionNetwork;
  readonly node: RingNode;
  readonly image: StartImage;
  readonly keyArn: string;
  /** The security group of the node's persistent network interface. */
  readonly nodes: SecurityGroup;
  /** The security group of the instance's primary interface, which it uses to reach AWS and the log routers. */
  readonly instanceSecurityGroup: SecurityGroup;
  /** Permissions that all Cassandra nodes share. */
  readonly statements: readonly PolicyStatement[];
  /** Extra volume tags, such as the backup plan's selection tag. */
  readonly volumeTags: Readonly<Record<string, string>>;
}

/**
 * A Cassandra node that keeps its name, IP address and volume when its instance is replaced.
 * Resources: a network interface with a fixed IP address and a private DNS record; a volume; an IAM role limited to
 * this node's interface, volume and secret; a launch template; an Auto Scaling group of at most one instance. The
 * interface and the volume are retained if `keepsData` is set.
 * Failure behavior: a failed instance is replaced in the same zone. The new instance attaches the interface and the
 * volume, so Cassandra keeps its host ID and needs no streaming. A deploy never replaces the instance: a new launch
 * template takes effect when an operator rolls the nodes.
 */
export class RingMember extends Construct {
  readonly name: string;
  readonly groupName: string;

  constructor(scope: Construct, id: string, props: RingMemberProps) {
    super(scope, id);
    const { environment, region, network, node, nodes } = props;
    const qualifiedName = `${environment.name}/${node.name}`;
    const zone = zoneOf(region, node);
    const subnetId = network.subnetId('ring', zone);
    const networkInterface = new CfnNetworkInterface(this, 'Interface', {
      description: `address of ${node.name} of ${environment.name}`,
      subnetId,
      privateIpAddress: node.address,
      groupSet: [nodes.groupId],
      tags: keyValues({ Name: `${environment.name} ${node.name}`, [INTERFACE_TAG]: qualifiedName }),
    });
    retainWith(environment, networkInterface);
    addRecord(this, 'Name', {
      zoneId: network.privateZoneId,
      name: ringNodeHost(environment, node),
      to: { addresses: [node.address] },
      // The IP address never changes, so resolvers may cache it for longer.
      ttl: Duration.minutes(5),
    });
    const interfaceTag = `${INTERFACE_TAG}=${qualifiedName}`;
    const interfaceArn = ec2Arn(environment, region, `network-interface/${networkInterface.ref}`);
    const instance = new StatefulInstance(this, 'Node', {
      ...ringNodeSize(environment, region),
      environment,
      region,
      zone,
      name: node.name,
      role: 'ring-node',
      subnetId,
      image: props.image,
      securityGroups: [props.instanceSecurityGroup],
      settings: ringNodeSettings({ environment, region, node, interfaceTag }),
      statements: [
        // EC2 cannot limit this action to resources.
        allowed(['ec2:DescribeNetworkInterfaces'], ['*']),
        ...attachesToItself({ environment, region, name: node.name }, 'ec2:AttachNetworkInterface', interfaceArn),
        readsSecrets(environment, region, [`ring-node/${node.name}`]),
        ...props.statements,
      ],
      mountPoint: DATA_FOLDER,
      after: [networkInterface],
      keyArn: props.keyArn,
      volumeTags: { [NODE_TAG]: node.name, ...props.volumeTags },
      replacedBy: 'operators',
    });
    this.name = node.name;
    this.groupName = instance.groupName;
  }
}
