/** Resource handlers for VPCs, subnets, routes, gateways, peering, endpoints, network interfaces and flow logs. */

import { items, members, type Properties } from '../../../operator/assembly.ts';
import { among, at, create, found, type ResourceHandlers, type Site, tagsOf } from './resource-handler.ts';

/** Converts tags to EC2's `TagSpecifications` format. */
export function ec2Tags(site: Site, resourceType: string, { Tags: own }: Properties) {
  const tags = tagsOf(site, own);
  // EC2 rejects a tag specification without tags.
  return { TagSpecifications: tags.length === 0 ? [] : [{ ResourceType: resourceType, Tags: tags }], Tags: undefined };
}

export const NETWORK: ResourceHandlers = {
  'AWS::EC2::VPC': {
    make: async (site, declared) => {
      const { EnableDnsHostnames: hostnames, EnableDnsSupport: support, ...rest } = declared;
      const parameters = { ...rest, ...ec2Tags(site, 'vpc', declared) };
      const vpc = await create(site, 'ec2:CreateVpc', parameters, { answer: 'Vpc', id: 'VpcId' });
      const VpcId = vpc.physicalId;
      // EC2 accepts only one attribute per call.
      await site.call('ec2:ModifyVpcAttribute', { VpcId, EnableDnsSupport: { Value: support ?? true } });
      await site.call('ec2:ModifyVpcAttribute', { VpcId, EnableDnsHostnames: { Value: hostnames ?? false } });
      return vpc;
    },
    read: async (ask, { physicalId: VpcId }) => {
      const vpc = found(await ask('ec2:DescribeVpcs'), 'Vpcs', { VpcId });
      const support = await ask('ec2:DescribeVpcAttribute', { VpcId, Attribute: 'enableDnsSupport' });
      const hostnames = await ask('ec2:DescribeVpcAttribute', { VpcId, Attribute: 'enableDnsHostnames' });
      return (
        vpc && {
          ...vpc,
          EnableDnsSupport: at(support, 'EnableDnsSupport.Value') ?? null,
          EnableDnsHostnames: at(hostnames, 'EnableDnsHostnames.Value') ?? null,
        }
      );
    },
  },
  'AWS::EC2::Subnet': {
    make: async (site, declared) => {
      const { MapPublicIpOnLaunch: isPublic, ...rest } = declared;
      const parameters = { ...rest, ...ec2Tags(site, 'subnet', declared) };
      const subnet = await create(site, 'ec2:CreateSubnet', parameters, { answer: 'Subnet', id: 'SubnetId' });
      const change = { SubnetId: subnet.physicalId, MapPublicIpOnLaunch: { Value: isPublic ?? false } };
      await site.call('ec2:ModifySubnetAttribute', change);
      return subnet;
    },
    read: among('ec2:DescribeSubnets', 'Subnets', 'SubnetId'),
  },
  'AWS::EC2::SubnetCidrReservation': {
    make: (site, declared) =>
      create(
        site,
        'ec2:CreateSubnetCidrReservation',
        { ...declared, ...ec2Tags(site, 'subnet-cidr-reservation', declared) },
        {
          answer: 'SubnetCidrReservation',
          id: 'SubnetCidrReservationId',
        },
      ),
    read: async (ask, { physicalId }, { SubnetId: subnetId }) => {
      const answer = await ask('ec2:GetSubnetCidrReservations', { SubnetId: subnetId });
      const reservation = found(answer, 'SubnetIpv4CidrReservations', { SubnetCidrReservationId: physicalId });
      // Moto drops a reservation's tags.
      return reservation && { ...reservation, Tags: null };
    },
    writeOnly: ['Description'],
  },
  'AWS::EC2::RouteTable': {
    make: (site, declared) =>
      create(
        site,
        'ec2:CreateRouteTable',
        { ...declared, ...ec2Tags(site, 'route-table', declared) },
        { answer: 'RouteTable', id: 'RouteTableId' },
      ),
    read: among('ec2:DescribeRouteTables', 'RouteTables', 'RouteTableId'),
  },
  'AWS::EC2::SubnetRouteTableAssociation': {
    make: (site, declared) => create(site, 'ec2:AssociateRouteTable', declared, { id: 'AssociationId' }),
    read: async (ask, { physicalId }, { RouteTableId: id }) => {
      const table = found(await ask('ec2:DescribeRouteTables'), 'RouteTables', { RouteTableId: String(id) });
      return found(table ?? {}, 'Associations', { RouteTableAssociationId: physicalId });
    },
  },
  'AWS::EC2::Route': {
    make: async (site, declared) => {
      await site.call('ec2:CreateRoute', declared);
      const { RouteTableId: table, DestinationCidrBlock: destination } = declared;
      return { physicalId: `${table}|${destination}`, attributes: { CidrBlock: destination ?? null } };
    },
    read: async (ask, _, { RouteTableId: id, DestinationCidrBlock: destination }) => {
      const table = found(await ask('ec2:DescribeRouteTables'), 'RouteTables', { RouteTableId: String(id) });
      const route = found(table ?? {}, 'Routes', { DestinationCidrBlock: String(destination) });
      return route && { ...route, RouteTableId: String(id) };
    },
  },
  'AWS::EC2::InternetGateway': {
    make: (site, declared) =>
      create(site, 'ec2:CreateInternetGateway', ec2Tags(site, 'internet-gateway', declared), {
        answer: 'InternetGateway',
        id: 'InternetGatewayId',
      }),
    read: among('ec2:DescribeInternetGateways', 'InternetGateways', 'InternetGatewayId'),
  },
  'AWS::EC2::VPCGatewayAttachment': {
    make: async (site, declared) => {
      await site.call('ec2:AttachInternetGateway', declared);
      return { physicalId: `IGW|${declared['VpcId']}`, attributes: { AttachmentType: 'IGW' } };
    },
    read: async (ask, _, { InternetGatewayId: id, VpcId: vpcId }) => {
      const gateways = await ask('ec2:DescribeInternetGateways');
      const gateway = found(gateways, 'InternetGateways', { InternetGatewayId: String(id) });
      const attachment = found(gateway ?? {}, 'Attachments', { VpcId: String(vpcId) });
      return attachment && { ...attachment, InternetGatewayId: String(id) };
    },
  },
  'AWS::EC2::EIP': {
    make: (site, declared) =>
      create(
        site,
        'ec2:AllocateAddress',
        { ...declared, ...ec2Tags(site, 'elastic-ip', declared) },
        { id: 'PublicIp' },
      ),
    read: among('ec2:DescribeAddresses', 'Addresses', 'PublicIp'),
  },
  'AWS::EC2::NatGateway': {
    make: (site, declared) =>
      create(
        site,
        'ec2:CreateNatGateway',
        { ...declared, ...ec2Tags(site, 'natgateway', declared) },
        { answer: 'NatGateway', id: 'NatGatewayId' },
      ),
    read: async (ask, { physicalId: NatGatewayId }) => {
      const gateway = found(await ask('ec2:DescribeNatGateways'), 'NatGateways', { NatGatewayId });
      return gateway && { ...gateway, AllocationId: at(gateway, 'NatGatewayAddresses.0.AllocationId') ?? null };
    },
  },
  'AWS::EC2::VPCPeeringConnection': {
    make: async (site, declared) => {
      const made = await create(
        site,
        'ec2:CreateVpcPeeringConnection',
        { ...declared, ...ec2Tags(site, 'vpc-peering-connection', declared) },
        { answer: 'VpcPeeringConnection', id: 'VpcPeeringConnectionId' },
      );
      // CloudFormation accepts the peering automatically if both VPCs are in the same account.
      const region = String(declared['PeerRegion'] ?? site.region);
      const accepting = { VpcPeeringConnectionId: made.physicalId };
      await site.call('ec2:AcceptVpcPeeringConnection', accepting, { region });
      return { ...made, attributes: { ...made.attributes, Id: made.physicalId } };
    },
    read: async (ask, { physicalId: id }) => {
      const answer = await ask('ec2:DescribeVpcPeeringConnections');
      const connection = found(answer, 'VpcPeeringConnections', { VpcPeeringConnectionId: id });
      const { AccepterVpcInfo: accepter, RequesterVpcInfo: requester } = connection ?? {};
      if (connection === undefined || at(connection, 'Status.Code') !== 'active') return undefined;
      const { VpcId: there, Region: region } = members(accepter);
      return {
        ...connection,
        VpcId: members(requester)['VpcId'] ?? null,
        PeerVpcId: there ?? null,
        PeerRegion: region ?? null,
      };
    },
  },
  'AWS::EC2::VPCEndpoint': {
    make: (site, declared) =>
      create(
        site,
        'ec2:CreateVpcEndpoint',
        { ...declared, ...ec2Tags(site, 'vpc-endpoint', declared) },
        { answer: 'VpcEndpoint', id: 'VpcEndpointId' },
      ),
    read: async (ask, { physicalId: id }) => {
      const endpoint = found(await ask('ec2:DescribeVpcEndpoints'), 'VpcEndpoints', { VpcEndpointId: id });
      return endpoint && { ...endpoint, SecurityGroupIds: groupIds(endpoint['Groups']) };
    },
  },
  'AWS::EC2::NetworkInterface': {
    make: (site, declared) =>
      create(
        site,
        'ec2:CreateNetworkInterface',
        {
          ...declared,
          Groups: declared['GroupSet'],
          GroupSet: undefined,
          ...ec2Tags(site, 'network-interface', declared),
        },
        { answer: 'NetworkInterface', id: 'NetworkInterfaceId' },
      ),
    read: async (ask, { physicalId: id }) => {
      const answer = await ask('ec2:DescribeNetworkInterfaces');
      const one = found(answer, 'NetworkInterfaces', { NetworkInterfaceId: id });
      return one && { ...one, GroupSet: groupIds(one['Groups']), Tags: one['TagSet'] ?? null };
    },
  },
  'AWS::EC2::FlowLog': {
    make: async (site, { ResourceId: resourceId, ...rest }) => {
      const tags = ec2Tags(site, 'vpc-flow-log', rest);
      const answer = await site.call('ec2:CreateFlowLogs', { ...rest, ...tags, ResourceIds: [resourceId] });
      const id = at(answer, 'FlowLogIds.0');
      if (typeof id !== 'string')
        throw new Error(`the flow log was not created: ${JSON.stringify(answer['Unsuccessful'])}`);
      return { physicalId: id, attributes: { Id: id } };
    },
    read: among('ec2:DescribeFlowLogs', 'FlowLogs', 'FlowLogId'),
    // The API omits the type, because the resource ID implies it.
    writeOnly: ['ResourceType'],
  },
};

function groupIds(groups: Properties[string] | undefined): readonly string[] {
  return items(groups).map((one) => String(members(one)['GroupId']));
}
