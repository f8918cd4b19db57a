/** A standalone VPC in which Image Builder builds (bakes) the AMIs for releases. */

import {
  CfnInternetGateway,
  CfnRoute,
  CfnRouteTable,
  CfnSubnet,
  CfnSubnetRouteTableAssociation,
  CfnVPC,
  CfnVPCGatewayAttachment,
} from 'aws-cdk-lib/aws-ec2';
import { Construct } from 'constructs';
import { acknowledge } from '../acknowledge.ts';

/** The VPC is never peered, so this range cannot conflict with another. */
const CIDR = '10.255.0.0/24';

/** Resources: a VPC with one public subnet. Instances run in it only during a bake. */
export class BakeNetwork extends Construct {
  readonly vpcId: string;
  readonly subnetId: string;

  constructor(scope: Construct, id: string) {
    super(scope, id);
    const vpc = new CfnVPC(this, 'Vpc', {
      cidrBlock: CIDR,
      enableDnsHostnames: true,
      enableDnsSupport: true,
      tags: [{ key: 'Name', value: 'picl-idp releases' }],
    });
    acknowledge(vpc, {
      'AwsSolutions-VPC7': 'The VPC contains only short-lived build instances, which accept no inbound traffic.',
    });
    this.vpcId = vpc.attrVpcId;
    const gateway = new CfnInternetGateway(this, 'InternetGateway');
    const attachment = new CfnVPCGatewayAttachment(this, 'InternetGatewayOfVpc', {
      vpcId: this.vpcId,
      internetGatewayId: gateway.attrInternetGatewayId,
    });
    const subnet = new CfnSubnet(this, 'Subnet', {
      vpcId: this.vpcId,
      cidrBlock: CIDR,
      // Image Builder assigns no public address itself.
      mapPublicIpOnLaunch: true,
    });
    this.subnetId = subnet.attrSubnetId;
    const routeTable = new CfnRouteTable(this, 'Routes', { vpcId: this.vpcId });
    new CfnSubnetRouteTableAssociation(this, 'RoutesOfSubnet', {
      subnetId: this.subnetId,
      routeTableId: routeTable.attrRouteTableId,
    });
    const route = new CfnRoute(this, 'Internet', {
      routeTableId: routeTable.attrRouteTableId,
      destinationCidrBlock: '0.0.0.0/0',
      gatewayId: gateway.attrInternetGatewayId,
    });
    route.addResourceDependency(attachment);
  }
}
