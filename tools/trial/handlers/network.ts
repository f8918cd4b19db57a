/**
 * Resource handlers for `npm run trial`, which emulates CloudFormation on moto (the AWS API mock). This file covers
 * VPCs, subnets, routes, gateways, peering connections, endpoints, network interfaces and flow logs.
 * `create` calls the service API with the declared properties. `read` fetches the actual properties for comparison.
 * `writeOnly` properties are compared only if `read` returns them.
 */

import { asArray, asObject, type Properties } from '../../../cli/topology/assembly.ts';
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

/**
 * Converts tags to EC2's `TagSpecifications` format. Spread the result after the template's properties:
 * `Tags: undefined` then erases the template's `Tags`, which the EC2 API does not accept.
 */
export function ec2Tags(context: ResourceContext, resourceType: string, { Tags: declaredTags }: Properties) {
  const tags = withStackTags(context, declaredTags);
  // EC2 rejects a tag specification without tags.
  return { TagSpecifications: tags.length === 0 ? [] : [{ ResourceType: resourceType, Tags: tags }], Tags: undefined };
}

export const NETWORK_HANDLERS: ResourceHandlers = {
  'AWS::EC2::VPC': {
    create: async (context, declared) => {
      const { EnableDnsHostnames: dnsHostnames, EnableDnsSupport: dnsSupport, ...rest } = declared;
      const parameters = { ...rest, ...ec2Tags(context, 'vpc', declared) };
      const vpc = await callForResource(context, 'ec2:CreateVpc', parameters, { responsePath: 'Vpc', id: 'VpcId' });
      const VpcId = vpc.physicalId;
      // EC2 accepts only one attribute per call.
      await context.call('ec2:ModifyVpcAttribute', { VpcId, EnableDnsSupport: { Value: dnsSupport ?? true } });
      await context.call('ec2:ModifyVpcAttribute', { VpcId, EnableDnsHostnames: { Value: dnsHostnames ?? false } });
      return vpc;
    },
    read: async (query, { physicalId: VpcId }) => {
      const vpc = findInList(await query('ec2:DescribeVpcs'), 'Vpcs', { VpcId });
      const dnsSupport = await query('ec2:DescribeVpcAttribute', { VpcId, Attribute: 'enableDnsSupport' });
      const dnsHostnames = await query('ec2:DescribeVpcAttribute', { VpcId, Attribute: 'enableDnsHostnames' });
      return (
        vpc && {
          ...vpc,
          EnableDnsSupport: valueAtPath(dnsSupport, 'EnableDnsSupport.Value') ?? null,
          EnableDnsHostnames: valueAtPath(dnsHostnames, 'EnableDnsHostnames.Value') ?? null,
        }
      );
    },
  },
  'AWS::EC2::Subnet': {
    create: async (context, declared) => {
      const { MapPublicIpOnLaunch: isPublic, ...rest } = declared;
      const parameters = { ...rest, ...ec2Tags(context, 'subnet', declared) };
      const subnet = await callForResource(context, 'ec2:CreateSubnet', parameters, {
        responsePath: 'Subnet',
        id: 'SubnetId',
      });
      const change = { SubnetId: subnet.physicalId, MapPublicIpOnLaunch: { Value: isPublic ?? false } };
      await context.call('ec2:ModifySubnetAttribute', change);
      return subnet;
    },
    read: readFromList('ec2:DescribeSubnets', 'Subnets', 'SubnetId'),
  },
  'AWS::EC2::SubnetCidrReservation': {
    create: (context, declared) =>
      callForResource(
        context,
        'ec2:CreateSubnetCidrReservation',
        { ...declared, ...ec2Tags(context, 'subnet-cidr-reservation', declared) },
        {
          responsePath: 'SubnetCidrReservation',
          id: 'SubnetCidrReservationId',
        },
      ),
    read: async (query, { physicalId }, { SubnetId: subnetId }) => {
      const response = await query('ec2:GetSubnetCidrReservations', { SubnetId: subnetId });
      const reservation = findInList(response, 'SubnetIpv4CidrReservations', { SubnetCidrReservationId: physicalId });
      // Moto drops a reservation's tags.
      return reservation && { ...reservation, Tags: null };
    },
    writeOnly: ['Description'],
  },
  'AWS::EC2::RouteTable': {
    create: (context, declared) =>
      callForResource(
        context,
        'ec2:CreateRouteTable',
        { ...declared, ...ec2Tags(context, 'route-table', declared) },
        { responsePath: 'RouteTable', id: 'RouteTableId' },
      ),
    read: readFromList('ec2:DescribeRouteTables', 'RouteTables', 'RouteTableId'),
  },
  'AWS::EC2::SubnetRouteTableAssociation': {
    create: (context, declared) =>
      callForResource(context, 'ec2:AssociateRouteTable', declared, { id: 'AssociationId' }),
    read: async (query, { physicalId }, { RouteTableId: id }) => {
      const table = findInList(await query('ec2:DescribeRouteTables'), 'RouteTables', { RouteTableId: String(id) });
      return findInList(table ?? {}, 'Associations', { RouteTableAssociationId: physicalId });
    },
  },
  'AWS::EC2::Route': {
    create: async (context, declared) => {
      await context.call('ec2:CreateRoute', declared);
      const { RouteTableId: table, DestinationCidrBlock: destination } = declared;
      return { physicalId: `${table}|${destination}`, attributes: { CidrBlock: destination ?? null } };
    },
    read: async (query, _, { RouteTableId: id, DestinationCidrBlock: destination }) => {
      const table = findInList(await query('ec2:DescribeRouteTables'), 'RouteTables', { RouteTableId: String(id) });
      const route = findInList(table ?? {}, 'Routes', { DestinationCidrBlock: String(destination) });
      return route && { ...route, RouteTableId: String(id) };
    },
  },
  'AWS::EC2::InternetGateway': {
    create: (context, declared) =>
      callForResource(context, 'ec2:CreateInternetGateway', ec2Tags(context, 'internet-gateway', declared), {
        responsePath: 'InternetGateway',
        id: 'InternetGatewayId',
      }),
    read: readFromList('ec2:DescribeInternetGateways', 'InternetGateways', 'InternetGatewayId'),
  },
  'AWS::EC2::VPCGatewayAttachment': {
    create: async (context, declared) => {
      await context.call('ec2:AttachInternetGateway', declared);
      return { physicalId: `IGW|${declared['VpcId']}`, attributes: { AttachmentType: 'IGW' } };
    },
    read: async (query, _, { InternetGatewayId: id, VpcId: vpcId }) => {
      const gateways = await query('ec2:DescribeInternetGateways');
      const gateway = findInList(gateways, 'InternetGateways', { InternetGatewayId: String(id) });
      const attachment = findInList(gateway ?? {}, 'Attachments', { VpcId: String(vpcId) });
      return attachment && { ...attachment, InternetGatewayId: String(id) };
    },
  },
  'AWS::EC2::EIP': {
    create: (context, declared) =>
      callForResource(
        context,
        'ec2:AllocateAddress',
        { ...declared, ...ec2Tags(context, 'elastic-ip', declared) },
        { id: 'PublicIp' },
      ),
    read: readFromList('ec2:DescribeAddresses', 'Addresses', 'PublicIp'),
  },
  'AWS::EC2::NatGateway': {
    create: (context, declared) =>
      callForResource(
        context,
        'ec2:CreateNatGateway',
        { ...declared, ...ec2Tags(context, 'natgateway', declared) },
        { responsePath: 'NatGateway', id: 'NatGatewayId' },
      ),
    read: async (query, { physicalId: NatGatewayId }) => {
      const gateway = findInList(await query('ec2:DescribeNatGateways'), 'NatGateways', { NatGatewayId });
      return (
        gateway && { ...gateway, AllocationId: valueAtPath(gateway, 'NatGatewayAddresses.0.AllocationId') ?? null }
      );
    },
  },
  'AWS::EC2::VPCPeeringConnection': {
    create: async (context, declared) => {
      const created = await callForResource(
        context,
        'ec2:CreateVpcPeeringConnection',
        { ...declared, ...ec2Tags(context, 'vpc-peering-connection', declared) },
        { responsePath: 'VpcPeeringConnection', id: 'VpcPeeringConnectionId' },
      );
      // CloudFormation accepts the peering automatically if both VPCs are in the same account.
      const region = String(declared['PeerRegion'] ?? context.region);
      const acceptParameters = { VpcPeeringConnectionId: created.physicalId };
      await context.call('ec2:AcceptVpcPeeringConnection', acceptParameters, { region });
      return { ...created, attributes: { ...created.attributes, Id: created.physicalId } };
    },
    read: async (query, { physicalId: id }) => {
      const response = await query('ec2:DescribeVpcPeeringConnections');
      const connection = findInList(response, 'VpcPeeringConnections', { VpcPeeringConnectionId: id });
      const { AccepterVpcInfo: accepter, RequesterVpcInfo: requester } = connection ?? {};
      if (connection === undefined || valueAtPath(connection, 'Status.Code') !== 'active') return undefined;
      const { VpcId: peerVpcId, Region: region } = asObject(accepter);
      return {
        ...connection,
        VpcId: asObject(requester)['VpcId'] ?? null,
        PeerVpcId: peerVpcId ?? null,
        PeerRegion: region ?? null,
      };
    },
  },
  'AWS::EC2::VPCEndpoint': {
    create: (context, declared) =>
      callForResource(
        context,
        'ec2:CreateVpcEndpoint',
        {
          ...declared,
          PolicyDocument: toJsonString(declared['PolicyDocument']),
          ...ec2Tags(context, 'vpc-endpoint', declared),
        },
        { responsePath: 'VpcEndpoint', id: 'VpcEndpointId' },
      ),
    read: async (query, { physicalId: id }) => {
      const endpoint = findInList(await query('ec2:DescribeVpcEndpoints'), 'VpcEndpoints', { VpcEndpointId: id });
      return endpoint && { ...endpoint, SecurityGroupIds: groupIds(endpoint['Groups']) };
    },
  },
  'AWS::EC2::NetworkInterface': {
    create: (context, declared) =>
      callForResource(
        context,
        'ec2:CreateNetworkInterface',
        {
          ...declared,
          Groups: declared['GroupSet'],
          GroupSet: undefined,
          ...ec2Tags(context, 'network-interface', declared),
        },
        { responsePath: 'NetworkInterface', id: 'NetworkInterfaceId' },
      ),
    read: async (query, { physicalId: id }) => {
      const response = await query('ec2:DescribeNetworkInterfaces');
      const networkInterface = findInList(response, 'NetworkInterfaces', { NetworkInterfaceId: id });
      return (
        networkInterface && {
          ...networkInterface,
          GroupSet: groupIds(networkInterface['Groups']),
          Tags: networkInterface['TagSet'] ?? null,
        }
      );
    },
  },
  'AWS::EC2::FlowLog': {
    create: async (context, { ResourceId: resourceId, ...rest }) => {
      const tags = ec2Tags(context, 'vpc-flow-log', rest);
      const response = await context.call('ec2:CreateFlowLogs', { ...rest, ...tags, ResourceIds: [resourceId] });
      const id = valueAtPath(response, 'FlowLogIds.0');
      if (typeof id !== 'string')
        throw new Error(`the flow log was not created: ${JSON.stringify(response['Unsuccessful'])}`);
      return { physicalId: id, attributes: { Id: id } };
    },
    read: readFromList('ec2:DescribeFlowLogs', 'FlowLogs', 'FlowLogId'),
    // The API omits the type, because the resource ID implies it.
    writeOnly: ['ResourceType'],
  },
};

function groupIds(groups: Properties[string] | undefined): readonly string[] {
  return asArray(groups).map((group) => String(asObject(group)['GroupId']));
}
